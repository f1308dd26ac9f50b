package peers

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// relayedBodies counts, by key, the bodies that arrive from a peer of this zone, or may do so in a
// moment. The rest of a body is never taken from an edge that has its own from such a peer: that peer
// could be this edge, or one that waits for it, and all would wait for ever. Bodies from the shield do
// not count: see RefuseRelay.
type relayedBodies struct {
	mu    sync.Mutex // guards byKey
	byKey map[string]*relayed
}

type relayed struct {
	n    int
	done chan struct{} // closed when n is 0
}

func (r *relayedBodies) add(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byKey == nil {
		r.byKey = map[string]*relayed{}
	}
	one := r.byKey[key]
	if one == nil {
		one = &relayed{done: make(chan struct{})}
		r.byKey[key] = one
	}
	one.n++
}

func (r *relayedBodies) remove(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := r.byKey[key]
	one.n--
	if one.n == 0 {
		close(one.done)
		delete(r.byKey, key)
	}
}

// has reports whether a body for key arrives from a peer.
func (r *relayedBodies) has(key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byKey[key] != nil
}

// waitUntilDone waits until no body for key arrives from a peer, for at most patience.
func (r *relayedBodies) waitUntilDone(ctx context.Context, key string, patience time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		r.mu.Lock()
		one := r.byKey[key]
		r.mu.Unlock()
		if one == nil {
			return true
		}
		select {
		case <-one.done:
		case <-ctx.Done():
			return false
		}
	}
}

// RefuseRelay refuses a peer's request for the rest of a body if this edge receives the body from a peer
// as well. It returns nil if it does not, or not any more after a short wait: when an owner dies it cuts
// the bodies of all its peers at about the same time, and the one that asks may have noticed first.
//
// Between zones the same holds for whole bodies. Edges with a shield receive bodies from the shield
// zone, which has them from an origin. So bodies travel from the shield to the others and never back: an
// edge without a shield is not given the rest by an edge that has one, since that may receive the body
// from the very edge that asks.
func (p *Stage) RefuseRelay(ctx context.Context, req *web.Request, key string) *web.Response {
	resumes := req.Header.Get(request.ResumeField)
	switch {
	case resumes == "" && !req.Header.Has(request.ShieldField):
		return nil
	case resumes != "" && resumes != resumeWithShield && p.opts.Shield != nil:
	case p.relays.waitUntilDone(ctx, key, p.opts.HopTimeout/2):
		return nil
	}
	resp := web.ErrorResponse(&web.Error{Status: http.StatusServiceUnavailable, Reason: request.ReasonBusy, Err: errRelay})
	resp.Header.Add(request.NodeField, p.opts.Node)
	resp.Header.Add(request.RefusedField, request.ReasonBusy)
	return resp
}

var errRelay = errors.New("this edge receives the body from a peer itself")

// IsRelaying reports whether the body for key arrives from a peer of this zone.
func (p *Stage) IsRelaying(key string) bool { return p.relays.has(key) }

// Relaying returns for how many keys bodies arrive from peers of this zone.
func (p *Stage) Relaying() int {
	p.relays.mu.Lock()
	defer p.relays.mu.Unlock()
	return len(p.relays.byKey)
}
