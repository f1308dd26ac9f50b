package core

import "weir/node/control/membership"

// OpenTransport makes the tunnels of a weir serve. They start before all other parts, and stop after them.
func (n *Node) OpenTransport() (err error) {
	if n.Membership.StateDir == "" {
		return nil
	}
	n.Transport, err = membership.NewTransport(n.Membership.StateDir, n.Sockets, n.Log, n.Registry)
	if err == nil {
		n.Life.Background("tunnels", n.Transport.Run)
	}
	return err
}
