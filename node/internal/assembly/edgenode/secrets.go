package edgenode

import (
	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/token"
)

// addSecrets has the edge's secrets replaced.
func (e *Part) addSecrets(*config.Edge) error {
	p := &e.Secrets
	p.Parts = append(p.Parts, api.PartEdge)
	p.Held = append(p.Held, func() []secrets.Held { return secrets.OfEdge(e.live.Get(), e.fetchedKeys()) })
	p.Groups = append(p.Groups, secrets.Group{Name: "admin.origins", OneWay: true,
		Members: func() map[string]secrets.Neighbour { return e.adminOrigins().Neighbours() }})
	p.Groups = append(p.Groups, secrets.Group{Name: "cluster", Members: func() map[string]secrets.Neighbour {
		c := e.Seat.Cluster()
		if c == nil {
			return nil
		}
		all := map[string]secrets.Neighbour{}
		for _, m := range c.Members() {
			peer := c.Peer(m.Name)
			switch {
			case m.State == cluster.Lost && e.Transport.IsExpendable(m.Name): // if it returns, an origin tells it
			case m.State == cluster.Lost:
				all[m.Name] = secrets.Away()
			case peer != nil:
				all[m.Name] = secrets.Peer(peer)
			}
		}
		return all
	}})
	return nil
}

// fetchedKeys returns the keys that the edge and its routes have from key sets.
func (e *Part) fetchedKeys() []token.Key {
	all := e.verifier.Fetched()
	for _, r := range e.routed.all() {
		if r.verifier != nil {
			all = append(all, r.verifier.Fetched()...)
		}
	}
	return all
}
