package cache

import (
	"context"
	"time"

	"weir/internal/transport/web"
)

// A Query is one request. Key alone does not say all of it: which stored variant fits depends on
// the request's header (RFC 9111 section 4.1).
type Query struct {
	Key    string        // names the object
	Header *web.Header   // header of the request, for Vary and Authorization; it must not change any more; nil: empty
	Range  web.Range     // requested part. Objects are stored whole, so it is never part of the key
	Class  Class         // kind of object, for metrics and limits
	NoPeer bool          // do not wait for a fill that may itself wait for a peer
	Wait   time.Duration // how long to wait for a response header; 0: Options.WaitTimeout, which is also the most

	// Validate sends the request upstream even if there is a fresh object, to have it revalidated.
	// Lookup ignores it.
	Validate bool

	// Blocks says that upstream holds the request until a segment or part is published (blocking
	// playlist reload, HLSbis 6.2.5.2), so that many long waits are normal.
	Blocks bool

	// Recorded says that the object is not live, whatever its class: part of a recording, or a
	// slice of a file. See [Shares].
	Recorded bool

	// Finish lets the fill of a response that is stored go on after its last reader has left, however little has arrived.
	Finish bool

	// AsSaid stores error responses only as long as they allow themselves, as a cache in front of
	// any origin must. Those without a lifetime, and failed fills, are for the requests that wait
	// for them; later requests go upstream. By default they are stored for a moment, which protects
	// a failing upstream from a large audience (see [Negative]).
	AsSaid bool

	// Judge replaces Options.Judge for the response to this query. Nil: it does not. A pointer keeps queries comparable.
	Judge *func(q Query, resp *web.Response, may web.Freshness) web.Freshness

	// Now is the time for Lookup, if the caller has read the clock a moment ago. What was purged
	// since then may still be served. Zero: Lookup reads the clock.
	Now time.Time
}

// A Fill fetches a response from upstream, always with GET: it may be stored as the response to
// GET. Ctx is the flight's, not that of a request.
//
// Prior is not nil if something is stored that upstream may confirm: the stale response to this
// request or another variant. A Fill that sends its Conditions may return a 304. Prior is only
// valid until Fill returns.
type Fill func(ctx context.Context, prior *Object) (*web.Response, error)

// Class is the kind of object that is requested.
type Class uint8

// The classes.
const (
	Other Class = iota
	Playlist
	Segment
	Init
	classes
)

func (c Class) String() string { return [...]string{"other", "playlist", "segment", "init"}[c] }

// Outcome says how a request was answered.
type Outcome uint8

// The outcomes. With an error the outcome says what was tried.
const (
	Hit         Outcome = iota // with a fresh stored response
	Joined                     // by a fill that another request had started
	Stale                      // with a stale stored response, as it allows (RFC 5861)
	Miss                       // by a fill that this request started
	Revalidated                // with a stored response that upstream confirmed
	Bypass                     // by a fill for this request alone: the response cannot be shared, or not be stored
	outcomes
)

func (o Outcome) String() string {
	return [...]string{"hit", "joined", "stale", "miss", "revalidated", "pass"}[o]
}

var noHeader web.Header // for a Query without one; never changed
