package alerts

import (
	"context"
	"net/http"
	"sync"
	"time"
)

const (
	beatEvery   = time.Minute
	missedBeats = 2 // in a row make a warning
)

// A heartbeat is the state of the requests for one URL.
type heartbeat struct {
	url      string // "": this node sends none now
	next     time.Time
	failures int   // in a row
	err      error // of the last one
}

// beat starts a request for the heartbeat's URL, if that is due and this node's job.
func (a *Announcer) beat(ctx context.Context, running *sync.WaitGroup, url string) {
	if url != "" && a.role() != inCharge {
		url = ""
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.heartbeat.url != url {
		a.heartbeat = heartbeat{url: url}
		if a.o.Deputy != nil { // as with a message, an origin's restart is no reason to step in
			a.heartbeat.next = time.Now().Add(dueAfter)
		}
	}
	if url != "" && !time.Now().Before(a.heartbeat.next) {
		a.heartbeat.next = time.Now().Add(beatEvery - tick/2)
		running.Go(func() { a.beatOnce(ctx, url) })
	}
}

func (a *Announcer) beatOnce(ctx context.Context, url string) {
	bounded, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	err := a.o.request(bounded, url)
	paused := time.Now().Add(pauseAfter(err))
	err = explain(bounded, err, url)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch h := &a.heartbeat; {
	case h.url != url || ctx.Err() != nil:
	case err == nil:
		h.failures, h.err = 0, nil
	default:
		h.failures, h.err = h.failures+1, err
		if paused.After(h.next) {
			h.next = paused
		}
		if h.failures == 1 {
			a.o.Log.Warn("the heartbeat does not reach its monitor", "error", err)
		}
	}
}

func requestHeartbeat(ctx context.Context, url string) error {
	return call(ctx, http.MethodGet, url, http.Header{}, nil)
}
