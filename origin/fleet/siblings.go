package fleet

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/transport/web"
)

// restartGrace is how long an origin counts as restarting after it went down. Then its media count as lost.
const restartGrace = 2 * time.Minute

// Siblings gives an origin clients for the other origins of its fleet. It needs them because assets, and what a
// channel recorded before it moved, may be on their disks.
type Siblings struct {
	f *Fleet

	mu        sync.Mutex           // guards downSince
	downSince map[string]time.Time // by origin: when this node last saw it go down
}

// NewSiblings returns the other origins of a fleet.
func NewSiblings(f *Fleet) *Siblings { return &Siblings{f: f, downSince: map[string]time.Time{}} }

// Run follows the fleet's view and records when origins go down, until ctx is done.
func (s *Siblings) Run(ctx context.Context) error {
	for old := s.f.view.Load(); ; {
		select {
		case <-old.replaced:
		case <-ctx.Done():
			return nil
		}
		v := s.f.view.Load()
		s.mu.Lock()
		for node, n := range old.nodes {
			if !v.nodes[node].value.Origin {
				delete(s.downSince, node)
			} else if n.value.Origin && old.pulse.states != nil && old.alive(node) && !v.alive(node) {
				s.downSince[node] = time.Now()
			}
		}
		s.mu.Unlock()
		old = v
	}
}

// restarting returns the origins that went down within restartGrace. It omits one whose peer in a pair is alive,
// since the peer has the same media.
func (s *Siblings) restarting(v *view) (nodes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, at := range s.downSince {
		group := groupOf(node, new(v.nodes[node].value))
		if node != s.f.o.Name && time.Since(at) < restartGrace && !slices.ContainsFunc(v.nodesOf(group), v.alive) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Clients returns a client of a service for each other origin that is alive, by its name. An origin that may be restarting
// has one that fails at once, so that callers can tell what may return from what is lost.
func (s *Siblings) Clients(service Service) map[string]web.Handler {
	v, clients := s.f.view.Load(), map[string]web.Handler{}
	for _, node := range s.restarting(v) {
		clients[node] = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return nil, unavailable(fmt.Errorf("origin %s is down", node))
		})
	}
	for node, n := range v.nodes {
		if node != s.f.o.Name && n.value.Origin && v.alive(node) {
			clients[node] = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				return s.f.Send(ctx, node, service, req)
			})
		}
	}
	return clients
}

// MayReturnWith reports whether an origin that may be restarting could have recordings of a channel.
// That requires that the channel was placed more than once.
func (s *Siblings) MayReturnWith(channel string) bool {
	v := s.f.view.Load()
	return v.placed.Get(channel).value.Generation > 1 && len(s.restarting(v)) > 0
}
