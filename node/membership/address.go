package membership

import (
	"context"
	"net"
	"net/netip"
	"time"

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

// SetAddress has the other machines reach this origin at another address or name. Without force, the origin must reach itself there.
func (m *Member) SetAddress(ctx context.Context, r api.AddressRequest) (none api.JoinedMachine, _ error) {
	s := m.state.Load()
	switch {
	case s == nil:
		return none, cannotJoin("no machine has joined this one: give --address to weir invite")
	case m.registry == nil:
		return none, cannotJoin("this machine is an %s: stop it, and run weir join again with --address", s.Role)
	}
	address, err := cleanAddress(r.Address)
	if err != nil {
		return none, api.About("address", api.BadRequest("%v", err))
	}
	if (place{Address: address}).isLoopback() && !s.Self.isLoopback() {
		return none, api.About("address", cannotJoin("the other machines cannot reach %s", address))
	}
	if !r.Force && !s.respondsAt(ctx, address) {
		return none, api.About("address", cannotJoin("this origin does not reach itself at %s, on port %d: correct the address, "+
			"or give --force if only the other machines reach it there", address, s.Self.Ports.Join))
	}
	m.changing.Lock()
	defer m.changing.Unlock()
	if err := m.change(func(s *state) { s.setAddress(address) }); err != nil {
		return none, err
	}
	m.o.Log.Info("this origin has a new address", "address", address, "former_address", s.Self.Address)
	return m.state.Load().Self.shown(), m.followRecords(ctx)
}

// formerWithin is how long an origin tries the former address of another.
const formerWithin = 2 * time.Second

// noteMove records another origin's new address. That origin records it too, but a pair copies the record only by the new
// address. One that still responds at its former address has not moved, or can be copied from there.
func (m *Member) noteMove(ctx context.Context, was machine, q inquiry) {
	if q.Address == was.Address || q.place.check() != nil {
		return
	}
	trying, cancel := context.WithTimeout(ctx, formerWithin)
	defer cancel()
	if reaches(trying, "tcp", was.at(was.Ports.Join)) || ctx.Err() != nil {
		return
	}
	if now, _ := m.registry.machine(was.Key); now == was {
		m.note(ctx, was, q)
	}
}

// An Edge is a living member of the cluster, as gossip knows it.
type Edge struct {
	Name   string
	Zone   string
	Gossip string // its IP address, with a port
	Peers  string // the address of its listener for other edges; "": it is not known
}

func (m *Member) edges() []Edge {
	if m.o.Edges == nil {
		return nil
	}
	return m.o.Edges()
}

// gossipedOrigins returns where origins may have moved: to the addresses from which their edges gossip. Only one that has the
// service's key there gets a request.
func (m *Member) gossipedOrigins(s *state) (contacts []string) {
	edges := m.edges()
	for _, o := range s.otherOrigins() {
		for _, e := range edges {
			if host, _, _ := net.SplitHostPort(e.Gossip); e.Name == o.edge() && host != o.Address {
				contacts = append(contacts, place{Address: host}.at(o.Ports.Join))
			}
		}
	}
	return contacts
}
