package membership

import (
	"context"
	"crypto/tls"
	"fmt"

	"weir/internal/protocol/api"
	"weir/internal/transport/dns"
	"weir/internal/transport/tunnel"
)

// respondsAt reports whether a machine with this one's key listens at an address.
func respondsAt(ctx context.Context, s *state, address string) bool {
	at := location{Address: address}.at(s.Self.Ports.Join)
	if s.Role != api.PartOrigin {
		return showsOwnKeyAt(ctx, s, at)
	}
	c, err := newClient(s)
	if err != nil {
		return false
	}
	defer c.close()
	return hasReason(c.callOne(ctx, at, identityPath, struct{}{}, new(struct{})), reasonSelf)
}

// showsOwnKeyAt reports whether a tunnel to an edge or an encoder leads to this machine's key.
func showsOwnKeyAt(ctx context.Context, s *state, address string) bool {
	config, err := s.OwnKey.Config()
	if err != nil || s.listenAddress() == "" {
		return false
	}
	route := tunnel.Route{Address: address, Key: s.Self.Key, Service: Peers}
	route.From = tunnel.New(tunnel.Options{Config: func(tunnel.Service) *tls.Config { return config }})
	if s.Role == api.PartEncoder {
		route.Service = Nodes
	}
	socket, err := dns.Dial(dialTimeout)(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer socket.Close()
	_, err = route.Open(ctx, socket)
	return err == nil
}

// identify responds to a member that has another key than this origin.
func (sv *server) identify(context.Context, string, struct{}) (none struct{}, _ error) {
	return none, nil
}

// checkNoClone returns an error if a machine that has not started yet runs at an address. Each would take the other's place.
func checkNoClone(ctx context.Context, s *state, address string) error {
	if isOwnAddress(address) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	if !respondsAt(ctx, s, address) {
		return nil
	}
	return fmt.Errorf("the %s %s runs at %s already, so one of the two machines is a clone or a restored copy. To replace that one, stop it first. "+
		"To try a backup, restore it with --trial. To add an %[1]s, move this state directory away, and run weir join",
		s.Role, s.Self.Name, address)
}
