package access

import (
	"cmp"
	"errors"
	"math"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/internal/protocol/streams"
	"weir/internal/transport/web"
	"weir/token"
)

// A Hold is the right to a response that lasts. It is for one goroutine at a time.
type Hold struct {
	Req *web.Request // a copy of what identifies the viewer
	Q   Request      // likewise

	// Switches says that the response itself follows a subscriber's limit of quality. Check keeps that in Q.MaxQuality.
	Switches bool

	a    *Control
	play streams.Play
}

// Hold starts to follow the right of an admitted viewer. It keeps nothing of req and q, whose memory may be used again.
func (a *Control) Hold(req *web.Request, q *Request) *Hold {
	h := &Hold{a: a, Req: &web.Request{Method: req.Method, Remote: req.Remote, Header: web.NewHeader("User-Agent", strings.Clone(req.Header.Get("User-Agent")))},
		Q: Request{Target: request.Target{Class: q.Class, Path: strings.Clone(q.TokenPath()), Unlocated: q.Unlocated}, Grant: q.Grant, MaxQuality: q.MaxQuality,
			Token: strings.Clone(q.Token), host: strings.Clone(q.host), query: strings.Clone(q.query), tls: q.tls}}
	if a.countsPlays(q.Grant) {
		h.play = a.playOf(req, q.Grant, channelOf(q.Path))
		if isEndless(q.Path) {
			a.opts.Plays.Endless(&h.play, true)
		}
	}
	return h
}

// Check returns why the response has to end, or nil. Active says that the viewer has taken bytes since the last call.
func (h *Hold) Check(active bool) error {
	a, q := h.a, &h.Q
	if request.IsRecorded(q.Path) {
		a.MarkReplay(q, time.Now())
	}
	t, err := a.Recheck(q.Grant, q)
	q.Grant = t
	if err == nil && a.opts.Revoked.MayBlock() && !t.has(pull) {
		err = a.checkViewer(&t, h.Req.Header.Get("User-Agent"), time.Now())
	}
	if err != nil || t.Claims == nil && a.opts.Doorkeeper == nil {
		return err
	}
	switch {
	case t.Account == nil || t.IsFree():
	case h.Switches:
		q.MaxQuality = t.Claims.Most
	case lowered(q.MaxQuality, t.Claims.Most): // the player reconnects, and gets what it may have now
		return Forbidden(token.ErrRendition)
	}
	if a.opts.Doorkeeper != nil && active {
		if err := a.checkSession(h.Req, q, t); err != nil && !errors.Is(err, errNewSession) {
			return err
		}
	}
	if t.IsFree() {
		return nil
	}
	if h.play.Customer == 0 {
		if active {
			return a.checkStreams(h.Req, q, t)
		}
		return nil
	}
	var signs streams.Signs
	if active {
		signs = streams.Continued | streams.Media
	}
	h.play.Limit = t.Claims.Streams
	if a.opts.Plays.Seen(&h.play, signs, time.Now()) {
		return t.tooManyStreams()
	}
	return nil
}

func lowered(from, to token.Quality) bool {
	return !token.Quality{Height: cmp.Or(from.Height, math.MaxInt), Bitrate: cmp.Or(from.Bitrate, math.MaxInt64)}.Within(to)
}

// Close notes that the response has ended.
func (h *Hold) Close() {
	if h.play.Response != 0 {
		h.a.opts.Plays.Release(&h.play, time.Now())
	}
}
