package live

import (
	"context"
	"net/http"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/transport/web"
)

// holds are the fetches that wait until a playlist lists their object.
type holds struct {
	max int

	mu  sync.Mutex // guards all
	all map[string]*heldFetch
}

// heldFetch is what waits for one key. Two fetches may share it: the cache starts a second one for
// requests that must not wait for the first.
type heldFetch struct {
	n      int           // how many fetches wait
	listed chan struct{} // closed when a playlist lists it
}

// holdUntilListed delays a 404 for an object that is due, and with it everybody who waits for this
// fetch. As soon as a playlist lists the object, upstream is asked for it once more; it is not
// polled. In case no viewer requests the playlist, the edge requests it itself when the object
// should be there, three times at most.
func (f *attempt) holdUntilListed(ctx context.Context, resp *web.Response, start time.Time) (*web.Response, error) {
	now := time.Now()
	due, ok := f.schedule.Due(f.r.Key, now)
	if !ok || f.Playlists.opts.Hold < 0 {
		return resp, nil
	}
	deadline := start.Add(min(due.Target, f.Playlists.opts.Hold))
	if deadline.Sub(now) < 0 || due.At.After(deadline) {
		return resp, nil // upstream has held the request already, or it is too early
	}
	hold := f.holds.add(f.r.Key)
	if hold == nil {
		f.metrics.holds.WithLabelValues("full").Inc()
		return resp, nil
	}
	defer f.holds.remove(f.r.Key, hold)
	resp, err := buffered(ctx, resp)
	if err != nil {
		return nil, err
	}
	end := time.NewTimer(time.Until(deadline))
	defer end.Stop()
	looks := checkTimes(due, now)
	look := time.NewTimer(time.Until(looks[0]))
	defer look.Stop()
	if !due.Listed && f.schedule.Lists(f.r.Key) { // listed since Due was called
		return f.refetchListed(ctx)
	}
	for {
		select {
		case <-hold.listed:
			return f.refetchListed(ctx)
		case <-look.C:
			if due.Listed {
				return f.refetchListed(ctx)
			}
			if c, ok := due.Copy.(*playlistCopy); ok && !identifiesViewer(c.target.Header) { // not with the identity of a viewer
				plain := c.target.ForKey(f.rendition(c.target.Key)) // the copy may be of a request that named a version
				f.pollPlaylist(&plain)
			}
			looks = looks[1:]
			if len(looks) > 0 {
				look.Reset(time.Until(looks[0]))
			}
		case <-end.C:
			f.metrics.holds.WithLabelValues("in_vain").Inc()
			return resp, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// add registers a fetch that waits for key. It returns nil if the limit is reached.
func (h *holds) add(key string) *heldFetch {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[string]*heldFetch{}
	}
	p := h.all[key]
	if p == nil {
		if len(h.all) >= h.max {
			return nil
		}
		p = &heldFetch{listed: make(chan struct{})}
		h.all[key] = p
	}
	p.n++
	return p
}

// remove ends the wait of one fetch.
func (h *holds) remove(key string, p *heldFetch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	p.n--
	if p.n == 0 && h.all[key] == p {
		delete(h.all, key)
	}
}

// wake continues the fetches for key, which a playlist lists now.
func (h *holds) wake(key string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.all[key]; p != nil {
		close(p.listed)
		delete(h.all, key)
	}
}

func (h *holds) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.all)
}

// buffered reads the few bytes of a 404 into memory, so that its upstream connection is free while
// the fetch waits.
func buffered(ctx context.Context, resp *web.Response) (*web.Response, error) {
	if resp.Body == nil {
		return resp, nil
	}
	p, err := web.ReadAll(ctx, resp.Body, 64<<10)
	resp.Body.Close()
	if err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		p = []byte("not found\n")
		resp.Header.Set("Content-Type", "text/plain; charset=utf-8")
		resp.Header.Set("Content-Encoding", "")
	}
	resp.Body = web.Bytes(p)
	return resp, nil
}

// checkTimes returns when to check whether a due object has been published: when it should be
// there; half a target duration earlier, because the segment before it was seen some time after it
// was published; and half a target duration later.
func checkTimes(due schedule.Due, now time.Time) []time.Time {
	if due.Listed {
		return []time.Time{due.At}
	}
	looks := []time.Time{due.At.Add(-due.Target / 2), due.At, due.At.Add(due.Target / 2)}
	if looks[0].Before(now) {
		looks = looks[1:]
	}
	return looks
}

// refetchListed asks upstream again for an object that a playlist lists now.
func (f *attempt) refetchListed(ctx context.Context) (*web.Response, error) {
	f.r.Listed = true
	resp, err := f.fetch(ctx, nil)
	result := "answered"
	if err != nil || resp.Status != http.StatusOK {
		result = "in_vain"
	}
	f.metrics.holds.WithLabelValues(result).Inc()
	return resp, err
}

// pollPlaylist requests a playlist as a viewer would: a fresh one in the cache causes no upstream
// request.
func (a *Stage) pollPlaylist(q *request.Target) {
	a.GetAsync(q, new(request.Trace), func(o *cache.Object, _ cache.Outcome, _ error) {
		if o != nil {
			o.Release()
		}
	})
}
