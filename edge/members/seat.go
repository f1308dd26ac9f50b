package members

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"weir/edge/cluster"
	"weir/internal/transport/web"
)

// A Seat is an edge's place in a cluster, which the edge may take while it runs. Until then it behaves as a cluster of
// this edge alone. It implements [edge.Peers] and [edge.Ledger]. The zero value is ready for use.
type Seat struct {
	cluster atomic.Pointer[cluster.Cluster]
}

var errAlone = &web.Error{Status: http.StatusForbidden, Err: errors.New("this edge is in no cluster")}

// Take makes the edge a member of c for the rest of its life.
func (s *Seat) Take(c *cluster.Cluster) { s.cluster.Store(c) }

// Cluster returns the edge's cluster; nil: it is still alone.
func (s *Seat) Cluster() *cluster.Cluster { return s.cluster.Load() }

// Owner is [cluster.Cluster.Owner].
func (s *Seat) Owner(key string) (owner cluster.Peer, self bool) {
	if c := s.Cluster(); c != nil {
		return c.Owner(key)
	}
	return nil, true
}

// Second is [cluster.Cluster.Second].
func (s *Seat) Second(key string) (owner cluster.Peer, self bool) {
	if c := s.Cluster(); c != nil {
		return c.Second(key)
	}
	return nil, false
}

// Keeper is [cluster.Cluster.Keeper].
func (s *Seat) Keeper(key string) (keeper cluster.Peer, self bool) {
	if c := s.Cluster(); c != nil {
		return c.Keeper(key)
	}
	return nil, true
}

// Former is [cluster.Cluster.Former].
func (s *Seat) Former(key string) cluster.Peer {
	if c := s.Cluster(); c != nil {
		return c.Former(key)
	}
	return nil
}

// Heir is [cluster.Cluster.Heir].
func (s *Seat) Heir(key string) bool {
	c := s.Cluster()
	return c == nil || c.Heir(key)
}

// Draining is [cluster.Cluster.Draining].
func (s *Seat) Draining() bool {
	c := s.Cluster()
	return c != nil && c.Draining()
}

// Named is [cluster.Cluster.Named].
func (s *Seat) Named(name string) cluster.Peer {
	if c := s.Cluster(); c != nil {
		return c.Named(name)
	}
	return nil
}

// Alive is [cluster.Cluster.Alive].
func (s *Seat) Alive() int {
	if c := s.Cluster(); c != nil {
		return c.Alive()
	}
	return 1
}

// ShieldedZones is [cluster.Cluster.ShieldedZones].
func (s *Seat) ShieldedZones() int {
	if c := s.Cluster(); c != nil {
		return c.ShieldedZones()
	}
	return 0
}

// Failed is [cluster.Cluster.Failed].
func (s *Seat) Failed(name string) {
	if c := s.Cluster(); c != nil {
		c.Failed(name)
	}
}

// Verify is [cluster.Cluster.Verify].
func (s *Seat) Verify(req *web.Request) error {
	if c := s.Cluster(); c != nil {
		return c.Verify(req)
	}
	return errAlone
}

// Heard is [cluster.Cluster.Heard].
func (s *Seat) Heard() uint64 {
	if c := s.Cluster(); c != nil {
		return c.Heard()
	}
	return 0
}

// Applied is [cluster.Cluster.Applied].
func (s *Seat) Applied(heard uint64) bool {
	c := s.Cluster()
	return c != nil && c.Applied(heard)
}

// Catch is [cluster.Cluster.Catch].
func (s *Seat) Catch(ctx context.Context, peer string) error {
	if c := s.Cluster(); c != nil {
		return c.Catch(ctx, peer)
	}
	return errAlone
}

// Exchange is [cluster.Cluster.Exchange].
func (s *Seat) Exchange(ctx context.Context, req *web.Request) (*web.Response, error) {
	if c := s.Cluster(); c != nil {
		return c.Exchange(ctx, req)
	}
	return nil, errAlone
}
