package access

import (
	"weir/internal/protocol/lineup"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

// newImageMisses returns the limit of [Control.LimitImageMisses]. An app may request the logos of a long list at once.
func newImageMisses() *limit.Clients {
	return limit.New(limit.Rules{Address: limit.Rate{PerSecond: 100, Burst: 5000}})
}

// isForImage reports whether a request is for a logo or poster that needs no token: the page shows one before the login,
// and an EPG is the same for all viewers. [Control.EndBrowsing] takes that back if the origin is not weir's.
func (q *Request) isForImage() bool { return q.Browses && lineup.IsImage(q.Path) }

// LimitImageMisses counts a request for such an image that goes to an origin, and refuses a client that makes too many.
// Without it, strangers could load the origins of a closed edge by made-up paths.
func (a *Control) LimitImageMisses(req *web.Request, q *Request) error {
	if !q.isForImage() {
		return nil
	}
	if wait := a.imageMisses.Request(a.Client(req), q.Time()); wait > 0 {
		return rateLimited(ReasonAddressRate, "too many requests from this address for images that are not cached", wait)
	}
	return nil
}
