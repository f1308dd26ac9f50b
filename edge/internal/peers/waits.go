package peers

import (
	"slices"
	"sync"
)

// waits keeps edges from waiting for each other in a circle, whatever each believes about members and
// trees. For one key, an edge lets others wait for it only at a greater depth than it waits itself. So the
// depth falls along every chain of waiting edges, down to an owner, which waits for no edge of its zone.
//
// Only the wait for the head of a response counts. A body comes the way that its head came, and
// [Stage.RefuseRelay] guards the rest of a body that was cut.
type waits struct {
	mu    sync.Mutex // guards byKey
	byKey map[string][]wait
}

// A wait is a pending request to a relay.
type wait struct {
	depth int
	own   bool // this edge has sent it; otherwise this edge is the relay
}

// begin records a wait until done is called. It reports false if the wait would break the order.
func (t *waits) begin(key string, w wait) (done func(), ok bool) {
	if w.depth <= depthOwner {
		return nil, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, other := range t.byKey[key] {
		if w.own && !other.own && w.depth >= other.depth || !w.own && other.own && other.depth >= w.depth {
			return nil, false
		}
	}
	if t.byKey == nil {
		t.byKey = map[string][]wait{}
	}
	t.byKey[key] = append(t.byKey[key], w)
	return func() { t.end(key, w) }, true
}

func (t *waits) end(key string, w wait) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.byKey[key]
	i := slices.Index(all, w)
	t.byKey[key] = slices.Delete(all, i, i+1)
	if len(all) == 1 {
		delete(t.byKey, key)
	}
}
