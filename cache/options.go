package cache

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/storage/disk"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// Options configures a [Cache]. The zero value of a field is its default.
type Options struct {
	// Bytes is the budget for everything: stored bodies and headers, fills in flight, and bodies
	// that are still read after their eviction. Default 256 MiB. The fixed tables of the memory
	// tier, about 2 bytes per 1,000, are not counted.
	Bytes int64
	// Young is the part of Bytes for the newest objects, which are evicted first in, first out. It
	// should hold everything live. Default half of Bytes.
	Young int64
	// Shares divides Young between live, recorded and other objects. Default 70, 20 and 10 per
	// cent.
	Shares Shares
	// Disk is the tier below memory. Nil: none.
	Disk *Disk
	// MaxObject is the largest body that is stored, in bytes. Larger ones are fetched for each
	// request. Default 64 MiB, but at most a quarter of Bytes.
	MaxObject int64
	// Slab holds the bodies. Default a new one.
	Slab *spool.Slab
	// FillTimeout ends a fill that makes no progress. It must be longer than upstream may hold a
	// blocking playlist reload. Default 30 s.
	FillTimeout time.Duration
	// Judge has the last word on how a response to q may be used. It gets what the response allows
	// (RFC 9111) and returns that, or less. It is called for each response and for each renewal,
	// which has no body, and must not block. Nil: the response decides.
	Judge func(q Query, resp *web.Response, may web.Freshness) web.Freshness
	// Limits bounds what responses of each class allow. See [Limits] for the defaults.
	Limits map[Class]Limits
	// MaxWaiters bounds how many requests wait for a response that another one has requested, and
	// how many fills run. Default 400,000.
	MaxWaiters int
	// MaxBlocked bounds how many requests wait for responses that upstream holds (blocking playlist
	// reload): each viewer of a low-latency stream has one all the time. They do not count among
	// MaxWaiters. Default 1,000,000.
	MaxBlocked int
	// MaxFollowers bounds how many requests wait for one response, or read its body while it
	// arrives, so that one popular object leaves room for others. Requests that upstream holds are
	// not counted. Default half of MaxWaiters.
	MaxFollowers int
	// MaxParked bounds the memory of waiting requests: half a KiB each, and their keys and headers.
	// Default 256 MiB.
	MaxParked int64
	// WaitTimeout is how long a request waits for a response header, whatever its fill does.
	// Default a second more than FillTimeout.
	WaitTimeout time.Duration
	// Retries is how often a fill is retried that could not reach upstream, as long as requests
	// wait for it. Default 1; less than 0 is never.
	Retries int
	// Jitter returns how long to wait before a retry. Default 25 to 100 ms, at random.
	Jitter func() time.Duration

	Registerer prometheus.Registerer // nil: metrics are kept but not registered
	Log        *slog.Logger          // nil: discard
}

// setDefaults sets the defaults of the limits for waiting requests.
func (o *Options) setDefaults() {
	if o.MaxFollowers == 0 {
		o.MaxFollowers = (o.MaxWaiters + 1) / 2
	}
	o.MaxParked = cmp.Or(o.MaxParked, 256<<20)
	o.MaxBlocked = cmp.Or(o.MaxBlocked, 1_000_000)
	o.WaitTimeout = cmp.Or(o.WaitTimeout, o.FillTimeout+time.Second)
	o.Retries = cmp.Or(o.Retries, 1)
	if o.Jitter == nil {
		o.Jitter = retryJitter
	}
}

// Errors of a Cache itself. All others come from a Fill.
var (
	ErrClosed   = errors.New("the cache is closed")
	ErrStalled  = errors.New("no progress from upstream")
	ErrNoRoom   = errors.New("no room in the cache's budget")
	ErrTooLarge = web.ErrTooLarge
	ErrDisk     = errors.New("cache disk tier unavailable") // of New and Purge
)

// Disk is the tier below memory. Objects that leave memory after more than one request go there,
// and return to memory when they are requested again, also after a restart. While the disk fails
// the cache works without it.
type Disk struct {
	Dir string // used by this cache alone
	Max int64  // bytes, at least 4 MiB
	// KeepFree is how many bytes stay free on the file system.
	KeepFree int64
	FS       disk.FS // default [disk.Private]
	// Patience is how long a request waits for a read, and for how long Close moves objects from memory to the disk.
	// Close then waits twice as long for the last writes. Default 1 s.
	Patience time.Duration
}

// Limits bounds what a Cache does with the responses of one class, whatever they allow. A field
// that is 0 has its default, one below 0 means not at all.
type Limits struct {
	// How long beyond its lifetime a response is served at most: while a new one is fetched, and
	// when fetching it fails (RFC 5861). A response that does not allow it itself is never served
	// stale.
	StaleWhileRevalidate, StaleIfError time.Duration

	// Negative are the rules for error responses, by status; 0 is an upstream that could not be
	// reached. A status without a rule has the default one.
	Negative map[int]Negative
}

// A Negative says how long an error response is stored, from its arrival (negative caching):
// Default if the response does not say (not for [Query.AsSaid]), and at most Max. Server errors
// (5xx, 429) and failures to reach upstream are never stored longer than a second, so that an
// upstream that recovers is used at once.
type Negative struct{ Default, Max time.Duration }

// maxUnavailable bounds how long a server error is stored.
const maxUnavailable = time.Second

// staleLimits are the defaults of Limits by class. Players give up on a playlist that stalls;
// a segment never changes.
var staleLimits = [classes]Limits{
	Other:    {StaleWhileRevalidate: time.Hour, StaleIfError: 24 * time.Hour},
	Playlist: {StaleWhileRevalidate: time.Minute, StaleIfError: 10 * time.Minute},
	Segment:  {StaleWhileRevalidate: 10 * time.Minute, StaleIfError: 24 * time.Hour},
	Init:     {StaleWhileRevalidate: 10 * time.Minute, StaleIfError: 24 * time.Hour},
}

// negative returns the default rule for a class of objects and a status of 400 and up, or 0.
//
//	status                default   at most
//	404, live             1 s       10 s      the object may be published any moment
//	404, other            1 s       5 min
//	405 410 414           10 s      1 h       it will not change soon
//	501                   1 s       1 s
//	429, 5xx, no answer   500 ms    1 s       two requests a second for each object
//	other 4xx             -         5 min     only if upstream allows it (RFC 9110 section 15.1)
func negative(class Class, status int) Negative {
	switch {
	case status == http.StatusNotImplemented:
		return Negative{maxUnavailable, maxUnavailable}
	case unavailable(status):
		return Negative{500 * time.Millisecond, maxUnavailable}
	case status == http.StatusNotFound && class != Other:
		return Negative{time.Second, 10 * time.Second}
	case status == http.StatusNotFound:
		return Negative{time.Second, 5 * time.Minute}
	case status == http.StatusMethodNotAllowed, status == http.StatusGone, status == http.StatusRequestURITooLong:
		return Negative{10 * time.Second, time.Hour}
	}
	return Negative{-1, 5 * time.Minute}
}

// unavailable reports whether a status says that upstream cannot answer now, rather than something
// about the object; 0 is no response at all.
func unavailable(status int) bool {
	return status == 0 || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
}

// negative returns the rule for a class and a status. None of its values is below 0.
func (c *Cache) negative(class Class, status int) Negative {
	rule := negative(class, status)
	own := c.opts.Limits[class].Negative[status]
	rule = Negative{orDefault(own.Default, rule.Default), orDefault(own.Max, rule.Max)}
	if unavailable(status) {
		rule.Max = min(rule.Max, maxUnavailable)
	}
	return Negative{max(0, min(rule.Default, rule.Max)), max(0, rule.Max)}
}

func orDefault(said, byDefault time.Duration) time.Duration {
	if said == 0 {
		return byDefault
	}
	return said
}

// limit reduces what a response allows to the limits of its class.
func (c *Cache) limit(q Query, status int, may web.Freshness) web.Freshness {
	class := min(q.Class, classes-1)
	if status >= http.StatusBadRequest {
		// An error response is not served stale: that would exceed its limit.
		may.StaleWhileRevalidate, may.StaleIfError = 0, 0
		rule := c.negative(class, status)
		switch {
		case may.Explicit, q.AsSaid && may.Store && c.opts.Limits[class].Negative[status].Default <= 0:
			may.Lifetime = min(may.Lifetime, may.InitialAge+rule.Max)
		case may.Store && rule.Default > 0:
			may.Lifetime = may.InitialAge + rule.Default
		default:
			may.Lifetime = 0
		}
		return may
	}
	own, most := c.opts.Limits[class], staleLimits[class]
	may.StaleWhileRevalidate = max(0, min(may.StaleWhileRevalidate, orDefault(own.StaleWhileRevalidate, most.StaleWhileRevalidate)))
	may.StaleIfError = max(0, min(may.StaleIfError, orDefault(own.StaleIfError, most.StaleIfError)))
	return may
}
