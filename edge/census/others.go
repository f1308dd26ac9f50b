package census

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/internal/base/loop"
)

const (
	// olderMemory is for how long an edge of an earlier release is not queried again: it logs each request as refused.
	olderMemory = time.Minute
	// olderCheck is the time between two looks whether such an edge has left. An edge that restarts in order is away
	// for longer.
	olderCheck = 200 * time.Millisecond
)

// others queries other edges.
type others struct {
	refused chan struct{} // holds one if an edge has refused since it was last emptied

	mu    sync.Mutex
	older map[string]time.Time // guarded by mu: when an edge has last refused
}

func newOthers() *others {
	return &others{refused: make(chan struct{}, 1), older: make(map[string]time.Time)}
}

// query sends a request to one edge, unless that is known to refuse.
func (o *others) query(ctx context.Context, p cluster.Peer, q *request) (*response, error) {
	name := p.Name()
	o.mu.Lock()
	at, older := o.older[name]
	o.mu.Unlock()
	if older && time.Since(at) < olderMemory {
		return nil, errOlder
	}
	a, err := query(ctx, p, q)
	if errors.Is(err, errOlder) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.older[name] = time.Now()
		loop.Wake(o.refused)
	}
	return a, err
}

// watch forgets the refusals of edges that leave the cluster, until ctx is done: they may come back upgraded.
func (o *others) watch(ctx context.Context, peers func() []cluster.Peer) {
	var again <-chan time.Time // nil while no refusal is remembered
	for {
		select {
		case <-o.refused:
		case <-again:
		case <-ctx.Done():
			return
		}
		again = nil
		if o.forget(peers()) > 0 {
			again = time.After(olderCheck)
		}
	}
}

// forget keeps only the recent refusals of peers, and returns how many those are.
func (o *others) forget(peers []cluster.Peer) int {
	member := make(map[string]bool, len(peers))
	for _, p := range peers {
		member[p.Name()] = true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.older, func(name string, at time.Time) bool { return !member[name] || time.Since(at) >= olderMemory })
	return len(o.older)
}
