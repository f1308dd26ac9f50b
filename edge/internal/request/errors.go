package request

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/cache"
	"weir/internal/transport/web"
)

// Reason codes of the edge's own refusals and failures; package token has those of tokens.
const (
	ReasonMethod      = "method"
	ReasonLoop        = "loop"
	ReasonDirective   = "bad_directive"
	ReasonPeer        = "peer_auth"
	ReasonNoOrigin    = "no_origin"
	ReasonUnreachable = "upstream_unreachable"
	ReasonClosed      = "upstream_closed" // it closed the connection before it answered
	ReasonPool        = "upstream_busy"   // it was not asked because no connection was free
	ReasonTimeout     = "upstream_timeout"
	ReasonBad         = "upstream_bad"
	ReasonBusy        = "busy"
	ReasonClosing     = "closing"
	ReasonNotStored   = "not_stored"
	ReasonTooLong     = "playlist_too_long"
	ReasonBadMPD      = "bad_mpd" // an MPD cannot be read, and renditions have to be removed from it
	ReasonBehind      = "upstream_behind"
	ReasonFallback    = "fallback" // the owner edges are unreachable, and direct origin requests are rate-limited
)

var (
	ErrMethod = &web.Error{Status: http.StatusMethodNotAllowed, Reason: ReasonMethod,
		Header: web.NewHeader("Allow", web.ReadMethods), Err: errors.New("an edge supports only " + web.ReadMethods)}
	ErrLoop = &web.Error{Status: http.StatusLoopDetected, Reason: ReasonLoop,
		Err: errors.New("request loop: this node received its own request; check its origins")}
	ErrNoOrigin = &web.Error{Status: http.StatusBadGateway, Reason: ReasonNoOrigin,
		Err: errors.New("no origin is configured (origins)")}
	errDirectory = &web.Error{Status: http.StatusNotFound, Err: errors.New("this path is for edges only")}

	ErrTimeout      = errors.New("timed out waiting for a response")
	ErrPeerSilent   = errors.New("the peer stopped responding")
	ErrOwnerChanged = errors.New("another edge owns the key now")
)

// ErrBecameOwner says that this edge has come to own the key while it waited for another edge, or
// has to stand in for the owner. The request must go through the cache again, as the owner's
// requests do: others arrive with the same request now, and must not wait for this fetch, which may
// itself wait for a peer.
var ErrBecameOwner = errors.New("this edge owns the key now")

// BadDirective is the error for an HLS directive that cannot be parsed.
func BadDirective(err error) error {
	return &web.Error{Status: http.StatusBadRequest, Reason: ReasonDirective, Err: err}
}

// StatusError maps the error of a fetch to the status that the viewer gets.
func StatusError(err error) *web.Error {
	if e, ok := errors.AsType[*web.Error](err); ok {
		return e
	}
	f := func(status int, reason string, text string, retry time.Duration) *web.Error {
		return &web.Error{Status: status, Reason: reason, RetryAfter: retry, Err: errors.New(text)}
	}
	switch {
	case errors.Is(err, cache.ErrClosed):
		return f(http.StatusServiceUnavailable, ReasonClosing, "this edge is shutting down", time.Second)
	case errors.Is(err, cache.ErrNoRoom):
		return f(http.StatusServiceUnavailable, ReasonBusy, "the cache of this edge is full", time.Second)
	case errors.Is(err, cache.ErrStalled), errors.Is(err, ErrTimeout), errors.Is(err, ErrPeerSilent), errors.Is(err, context.DeadlineExceeded):
		return f(http.StatusGatewayTimeout, ReasonTimeout, "upstream did not answer in time", 0)
	case errors.Is(err, cache.ErrTooLarge):
		return f(http.StatusBadGateway, ReasonBad, "the upstream response is too large", 0)
	case errors.Is(err, web.ErrAborted):
		return f(http.StatusBadGateway, ReasonBad, "the upstream response was truncated", 0)
	}
	return f(http.StatusBadGateway, ReasonUnreachable, "upstream is unreachable", 0)
}
