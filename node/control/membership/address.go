package membership

import (
	"net/netip"

	"weir/internal/protocol/api"
	"weir/internal/transport/hostaddr"
)

// listedAddress returns that of this origin in its view.
func (s *state) listedAddress() string {
	for _, o := range s.View.Origins {
		if o.Key == s.Self.Key {
			return o.Address
		}
	}
	return s.Self.Address
}

// followInterface gives an origin the address that its interface has now, if it has lost the former one.
func (s *state) followInterface() {
	former, err := netip.ParseAddr(s.Self.Address)
	switch {
	case s.Role != api.PartOrigin, err != nil: // the operator keeps a name up to date
	case isOwnAddress(s.Self.Address):
		s.Interface = hostaddr.InterfaceOf(former)
	case s.Interface != "":
		if now := hostaddr.Primary(s.Interface, former.Is4()); now.IsValid() {
			s.Self.Address = now.String()
		}
	}
}

// setAddress gives a machine an address that an operator has chosen.
func (s *state) setAddress(address string) {
	s.Self.Address, s.Roams, s.Interface = address, false, ""
	s.followInterface()
}

// An Edge is a living member of the cluster, as gossip knows it.
type Edge struct {
	Name   string
	Zone   string
	Gossip string // its IP address, with a port
	Peers  string // the address of its listener for other edges; "": it is not known
}
