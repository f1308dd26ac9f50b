package fleet

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/transport/web"
)

// expectBack is for how long an origin that has gone is taken to be restarting.
const expectBack = 2 * time.Minute

// Siblings are the other origins of a fleet, whose disks have assets and parts of the channels' past.
type Siblings struct {
	f *Fleet

	mu   sync.Mutex           // guards left
	left map[string]time.Time // when this node saw an origin go
}

// NewSiblings returns the other origins of a fleet.
func NewSiblings(f *Fleet) *Siblings { return &Siblings{f: f, left: map[string]time.Time{}} }

// Run notes when origins go, until ctx is done.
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
				delete(s.left, node)
			} else if n.value.Origin && old.pulse.states != nil && old.alive(node) && !v.alive(node) {
				s.left[node] = time.Now()
			}
		}
		s.mu.Unlock()
		old = v
	}
}

// expected returns the origins that have only just gone, unless the other one of their pair is there.
func (s *Siblings) expected(v *view) (nodes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, at := range s.left {
		group := groupOf(node, new(v.nodes[node].value))
		if node != s.f.o.Name && time.Since(at) < expectBack && !slices.ContainsFunc(v.nodesOf(group), v.alive) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Clients returns a client of a service for each other origin that is alive, by its name. An origin that may be restarting
// has one that fails at once, so that callers can tell what may return from what is lost.
func (s *Siblings) Clients(service Service) map[string]web.Handler {
	v, all := s.f.view.Load(), map[string]web.Handler{}
	for _, node := range s.expected(v) {
		all[node] = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return nil, unavailable(fmt.Errorf("origin %s is down", node))
		})
	}
	for node, n := range v.nodes {
		if node != s.f.o.Name && n.value.Origin && v.alive(node) {
			all[node] = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				return s.f.Send(ctx, node, service, req)
			})
		}
	}
	return all
}

// MayReturnWith reports whether an origin that may be restarting could have some of a channel's past.
func (s *Siblings) MayReturnWith(channel string) bool {
	v := s.f.view.Load()
	return v.placed.Get(channel).value.Generation > 1 && len(s.expected(v)) > 0
}
