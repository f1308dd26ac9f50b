package cache

import (
	"errors"
	"time"

	"weir/internal/transport/web"
)

// bypassTTL is how long it is remembered that responses for a key are private, so that requests for
// it do not wait for each other in vain. The first response that could be shared ends it.
const bypassTTL = 5 * time.Second

// maxRemembered bounds how many failures, and how many private keys, a shard remembers.
const maxRemembered = 1024

var (
	errPanic          = errors.New("fill panicked")
	errNoResponse     = errors.New("fill returned no response")
	errUpstreamStatus = errors.New("upstream sent an error")
	errCut            = errors.New("upstream cut the body short")
	errAbandoned      = errors.New("all waiting requests were cancelled")
	errAlreadySettled = errors.New("the waiting requests have a response already")
	errTwinSettled    = errors.New("another fill for the same key finished first")
	errTooMany        = errors.New("too many waiting requests: raise MaxWaiters")
)

// A failure is the error of a fill, and until when it answers other requests.
type failure struct {
	err   error
	until time.Time
	// hidden says that a stale response replaced the error. When that response is evicted or too old, the next
	// request starts a fill instead of getting the error: upstream may be back, or the fill may have its own copy.
	hidden bool
}

// failureTTL returns how long the error of a fill answers other requests: a failing upstream gets
// two requests a second for each object, not one for each viewer's retry. For requests with
// [Query.AsSaid] nothing is remembered.
func (c *Cache) failureTTL(class Class, err error) time.Duration {
	status := 0
	if errors.Is(err, errUpstreamStatus) {
		status = web.StatusOf(err)
	}
	return c.negative(min(class, classes-1), status).Default
}

// limitSize makes room for one more entry: it removes those that are over, or else any.
func limitSize[V any](m map[uint64]V, over func(V) bool) {
	if len(m) < maxRemembered {
		return
	}
	for h, v := range m {
		if over(v) {
			delete(m, h)
		}
	}
	for h := range m {
		if len(m) < maxRemembered {
			return
		}
		delete(m, h)
	}
}
