package cache

import (
	"math"
	"strconv"
	"sync/atomic"
	"time"

	"weir/cache/internal/header"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// An Object is a response: a header that does not change, and a body that may still be arriving.
// Whoever gets an Object releases it exactly once and does not use it afterwards. Responses made
// from it stay valid.
type Object struct {
	*head
	body    *blob        // nil: passed through
	private *private     // nil: it is, or was, stored
	filled  bool         // for requests that waited for it: they get no Age
	ended   atomic.Int32 // age at which a purge made it stale, in ms, plus 1; 0: none did; isGone: it was purged
}

// private is what an Object has that was passed through for one request.
type private struct {
	raw   web.Body // upstream's own body, for one Response
	given atomic.Bool
	tags  *string // of a Fill's prior: the entity tags for If-None-Match
}

// Status returns the status code.
func (o *Object) Status() int { return int(o.status) }

// Header returns a copy of the header.
func (o *Object) Header() *web.Header {
	h := o.header.Full()
	return &h
}

// ETag returns the entity tag, or "".
func (o *Object) ETag() string { return o.header.Get("ETag") }

// Version returns the version that Options.Judge gave the response, 0 if none, or if it has been on
// disk.
func (o *Object) Version() uint16 { return o.version }

// Len returns the length of the body in bytes, or -1 while it is not known.
func (o *Object) Len() int64 {
	if o.body == nil {
		if o.private == nil || o.private.raw == nil {
			return -1
		}
		return o.private.raw.Len()
	}
	return o.body.Len()
}

// Age returns the current age (RFC 9111 section 4.2.3).
func (o *Object) Age(now time.Time) time.Duration { return max(0, now.Sub(o.born)) }

// TTL returns how long the response stays fresh; less than 0 is how long it has been stale.
func (o *Object) TTL(now time.Time) time.Duration { return o.life() - o.Age(now) }

// Tagged reports whether the header has cache tags (Cache-Tag, Surrogate-Key).
func (o *Object) Tagged() bool { return o.has&tagFields != 0 }

// Watermarked reports whether the header has a [watermark.Field].
func (o *Object) Watermarked() bool { return o.has&patternField != 0 }

// Field returns the first value of a header field, or "".
func (o *Object) Field(name string) string { return o.header.Get(name) }

// Ended reports whether a purge has made the response stale before the time in its header.
func (o *Object) Ended() bool { return o.ended.Load() != 0 }

// Filling reports whether the body is still arriving.
func (o *Object) Filling() bool { return o.body != nil && o.body.State() == web.Open }

// Passed reports whether the response is for one request only.
func (o *Object) Passed() bool { return o.body == nil }

// Fresh reports whether the response may be used without revalidation.
func (o *Object) Fresh(now time.Time) bool { return o.body != nil && o.fresh(now) }

// StaleFor reports whether the response may be used for the given time beyond its lifetime. Some
// forbid it (RFC 9111 section 4.2.4).
func (o *Object) StaleFor(now time.Time, extra time.Duration) bool {
	return o.body != nil && o.staleFor(now, extra)
}

// StaleWhileRevalidate reports whether the response may be used now while a new one is fetched (RFC
// 5861 section 3).
func (o *Object) StaleWhileRevalidate(now time.Time) bool { return o.StaleFor(now, o.whileRevalidate) }

// StaleIfError reports whether the response may be used now if a new one cannot be fetched (RFC
// 5861 section 4).
func (o *Object) StaleIfError(now time.Time) bool { return o.StaleFor(now, o.ifError) }

// Stored reports whether the response may still be used for other requests.
func (o *Object) Stored(now time.Time) bool { return o.body != nil && o.worthKeeping(now) }

// Response returns the response with a reference of its own on the body. A stored response has an
// Age header. Requests that waited for the response get one only if upstream sent it: "The presence
// of an Age header field implies that the response was not generated or validated by the origin
// server for this request" (RFC 9111 section 5.1), and players that synchronise by Age would ask
// again and again. An object that was passed through has one Response only.
func (o *Object) Response(now time.Time) *web.Response {
	r := o.header.Shared().NewAnswer(int(o.status))
	for name, value := range o.header.Own {
		r.Header.Add(name, value)
	}
	if o.body == nil {
		given := o.private.given.Swap(true)
		if given {
			panic("BUG: cache: second Response of an object that was passed through")
		}
		r.Body = o.private.raw
		return r
	}
	o.body.ref()
	r.Body = o.body
	if !o.filled || o.hasAge {
		r.Header.Add("Age", strconv.FormatInt(int64(o.Age(now)/time.Second), 10))
	}
	return r
}

// Release gives up the caller's reference.
func (o *Object) Release() {
	switch {
	case o.body != nil:
		o.body.Close()
	case o.private != nil:
		given := o.private.given.Swap(true)
		if !given && o.private.raw != nil {
			o.private.raw.Close()
		}
	}
}

// fresh reports whether the response may be used without revalidation.
func (o *Object) fresh(now time.Time) bool {
	return !o.noCache && o.Age(now) < o.life() && o.body.State() != web.Aborted
}

// staleFor reports whether the response may be used for the given time beyond its lifetime (RFC
// 9111 section 4.2.4).
func (o *Object) staleFor(now time.Time, extra time.Duration) bool {
	return !o.noCache && !o.mustRevalidate && o.body.State() != web.Aborted && o.Age(now) < o.life()+extra
}

// hasValidator reports whether a fill can have the response revalidated.
func (o *Object) hasValidator() bool {
	return o.body.State() != web.Aborted && (o.header.Get("ETag") != "" || o.header.Get("Last-Modified") != "")
}

// isGone is the value of Object.ended after a hard purge. It stays.
const isGone = -1

// endAt makes the response stale from t on, unless it was before.
func (o *Object) endAt(t time.Time) {
	life := min(max(0, t.Sub(o.born)/time.Millisecond), math.MaxInt32-1)
	for {
		was := o.ended.Load()
		if was == isGone || was != 0 && was <= int32(life)+1 || o.ended.CompareAndSwap(was, int32(life)+1) {
			return
		}
	}
}

// life returns for how long the response is fresh, from age 0.
func (o *Object) life() time.Duration {
	if e := o.ended.Load(); e > 0 {
		return min(o.lifetime, time.Duration(e-1)*time.Millisecond)
	}
	return o.lifetime
}

// worthKeeping reports whether the response can still answer a request: fresh, stale as far as it
// allows, or revalidated.
func (o *Object) worthKeeping(now time.Time) bool {
	return o.fresh(now) || o.hasValidator() || o.staleFor(now, max(o.whileRevalidate, o.ifError))
}

// Conditions returns the values of If-None-Match and If-Modified-Since for a [Fill] that got o as
// its prior; "" for none. "A cache MUST send the relevant entity tags [...] if the entity tags were
// provided in the stored response(s) being validated", those of all variants of the key, and
// "SHOULD send the Last-Modified value" (RFC 9111 section 4.3.1).
func (o *Object) Conditions() (noneMatch, modifiedSince string) {
	if o.private == nil || o.private.tags == nil {
		return o.ETag(), o.header.Get("Last-Modified")
	}
	return *o.private.tags, o.header.Get("Last-Modified")
}

// A head is the header of a response and how the response may be used. It never changes.
type head struct {
	header                  header.Header
	born                    time.Time // time of age 0
	lifetime                time.Duration
	whileRevalidate         time.Duration // beyond lifetime, as ifError
	ifError                 time.Duration
	status                  uint16
	hasAge                  bool // upstream sent an Age: the response had been stored on its way
	mustRevalidate, noCache bool
	has                     rareFields
	version                 uint16
}

// rareFields says which of some fields a header has, so that no hit has to look for them.
type rareFields uint8

const (
	tagFields rareFields = 1 << iota
	patternField
)

func rareFieldsOf(h *web.Header) (has rareFields) {
	if h.Has("Cache-Tag") || h.Has("Surrogate-Key") {
		has |= tagFields
	}
	if h.Has(watermark.Field) {
		has |= patternField
	}
	return has
}

// stricterThan reports whether h allows less than another head of the same body, in any way.
func (h *head) stricterThan(than *head) bool {
	end := func(h *head, more time.Duration) time.Time { return h.born.Add(h.lifetime + more) }
	return h.noCache && !than.noCache || h.mustRevalidate && !than.mustRevalidate ||
		end(h, 0).Before(end(than, 0)) ||
		end(h, h.whileRevalidate).Before(end(than, than.whileRevalidate)) ||
		end(h, h.ifError).Before(end(than, than.ifError))
}

// newHead returns the head of a response, without the fields that concern one connection
// only (RFC 9111 section 3.1) and without those named in less.
func (c *Cache) newHead(a response, less ...string) *head {
	d := &head{
		status: uint16(a.resp.Status), born: a.received.Add(-a.may.InitialAge), hasAge: a.resp.Get("Age") != "",
		lifetime:        a.may.Lifetime,
		whileRevalidate: a.may.StaleWhileRevalidate, ifError: a.may.StaleIfError,
		mustRevalidate: a.may.MustRevalidate, noCache: a.may.NoCache, version: a.may.Version,
	}
	full := a.resp.Flatten()
	h := header.Without(&full, append(less, header.HopByHop(&full)...))
	if !h.Has("Date") {
		// "A recipient with a clock that receives a response message without a
		// Date header field MUST record the time it was received and append a
		// corresponding Date header field to the message's header section if
		// it is cached or forwarded downstream" (RFC 9110 section 6.6.1).
		h.Add("Date", web.FormatHTTPDate(a.received))
	}
	d.has = rareFieldsOf(&h)
	d.header = c.headers.Header(&h)
	return d
}
