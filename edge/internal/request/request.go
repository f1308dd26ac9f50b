// Package request describes what an edge fetches: an object's path, cache key and class, its HLS
// directives, and the header fields that edges exchange.
//
// Each stage that fetches objects is a [Fetcher]: it answers a [Request], or passes it to the next
// stage.
package request

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"weir/cache"
	"weir/internal/transport/web"
)

// Request is one attempt to fetch a target.
type Request struct {
	Target
	Range       *ByteRange // the part of the object to fetch; nil: all of it
	Mark        string     // how far the playlist has got here, for peers
	ShieldLags  bool       // the shield has just answered that it is behind, so the origins are asked
	HasStale    bool       // a stale response is served if the fetch fails, so it does not wait for a channel to move
	Started     time.Time  // when upstream was first asked
	PreviousErr error      // error of the previous attempt; nil: there was none
	Trace       *Trace     // learns that an origin is asked before that has answered; nil: nobody wants to know
}

// Fetcher fetches what the cache lacks. Each stage of an edge is a Fetcher: it answers a request
// itself, or passes it to the next stage.
type Fetcher interface {
	// Fetch fetches r. Prior is a cached response that may be validated; nil: none. The Source of
	// the answer is valid also with an error.
	Fetch(ctx context.Context, r *Request, prior *cache.Object) (Answer, error)
}

// Upstream returns the HTTP request for a peer or an origin, with that CDN-Loop. It contains
// nothing about the viewer whose request started the fetch.
func (r *Request) Upstream(prior *cache.Object, loop string) *web.Request {
	h := r.Header.Clone()
	h.Add("CDN-Loop", loop)
	if prior != nil {
		tags, date := prior.Conditions()
		if tags != "" {
			h.Add("If-None-Match", tags)
		}
		if date != "" {
			h.Add("If-Modified-Since", date)
		}
	}
	if r.Range != nil {
		h.Set("Range", fmt.Sprintf("bytes=%d-%d", r.Range.First, r.Range.Last))
		h.Set("If-Range", r.Range.ETag)
	}
	return &web.Request{Method: http.MethodGet, Path: r.Path, Sent: r.RawPath, Query: r.Query, Header: h, Inform: r.inform, Blocks: r.Blocking}
}

// HeldUntilTimeout reports whether an origin has held r until it gave up: another origin would hold
// it for as long again.
func (r *Request) HeldUntilTimeout(resp *web.Response) bool {
	long := time.Since(r.Started) > MaxPromptDelay
	return long && (r.Blocking || resp.Status == http.StatusServiceUnavailable)
}

// PeerHeldUntilTimeout is HeldUntilTimeout for the response of a peer, which reports what an origin
// did. The object may be announced in a playlist that was not read here.
func (r *Request) PeerHeldUntilTimeout(resp *web.Response) bool {
	return r.Blocking && resp.Status == http.StatusServiceUnavailable || r.HeldUntilTimeout(resp)
}

// MaxPromptDelay is how long an upstream takes at most to answer a request that it does not hold.
const MaxPromptDelay = 2 * time.Second

// ListedButMissing reports whether resp is a 404 for an object that a playlist lists.
func (r *Request) ListedButMissing(resp *web.Response) bool {
	return r.Listed && resp.Status == http.StatusNotFound
}

// DiscardMismatch returns a peer's response if it is the requested range, or else closes it and
// returns nil.
func (r *Request) DiscardMismatch(resp *web.Response, err error) (*web.Response, error) {
	if err != nil || resp == nil || r.Range.Matches(resp) {
		return resp, err
	}
	resp.Close()
	return nil, nil
}
