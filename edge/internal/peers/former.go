package peers

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// formerOwnerTimeout is how long the former owner may take to respond from its cache.
const formerOwnerTimeout = 500 * time.Millisecond

// askFormer asks the edge that owned the key until recently for its cached copy. So objects move between
// edges when an edge joins or leaves, and are not fetched from the origins again. It returns nil if the
// next upstream is to be asked.
//
// This cannot deadlock. The former owner responds from its cache at once or refuses: it neither begins
// nor joins a fetch. It passes on a body that is still arriving only if that comes from an origin, so
// that no body travels in a circle.
func (p *Stage) askFormer(ctx context.Context, r *request.Request, req *web.Request, prior *cache.Object) *web.Response {
	if !r.NoPeer || prior != nil || r.Blocking || r.Validate || p.opts.Cluster == nil {
		return nil
	}
	peer := p.opts.Cluster.Former(r.OwnerKey())
	if peer == nil || p.formerBackoff.active(peer.Name(), time.Now()) {
		return nil
	}
	ask := req.Clone()
	ask.Inform = nil
	ask.Header.Del(request.ListedField)
	ask.Header.Set(request.KeptField, "1")
	ask = p.withPurgeVersion(ask)
	ctx, cancel := context.WithCancelCause(ctx)
	resp, err := p.opts.Sender.Send(ctx, cancel, peer, "former", ask, min(formerOwnerTimeout, p.opts.HopTimeout/2))
	if errors.Is(err, request.ErrTimeout) {
		p.formerBackoff.start(peer.Name(), time.Now())
	}
	if err != nil {
		return nil
	}
	fits := resp.Status == http.StatusOK
	if r.Range != nil {
		fits = r.Range.Matches(resp)
	}
	if resp.Get(request.NodeField) == "" || !fits {
		resp.Close()
		return nil
	}
	return p.fromPeer(resp, peer, r, req)
}

// peerBackoff remembers former owners that did not respond in time, so that not every request waits for
// them. They remain the owners of their own keys.
type peerBackoff struct {
	mu    sync.Mutex           // guards until
	until map[string]time.Time // by name of the peer
}

const formerBackoffTime = 10 * time.Second

func (t *peerBackoff) start(name string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.until == nil || len(t.until) >= 64 {
		t.until = map[string]time.Time{}
	}
	t.until[name] = now.Add(formerBackoffTime)
}

func (t *peerBackoff) active(name string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return now.Before(t.until[name])
}
