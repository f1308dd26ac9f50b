package origin

import (
	"context"
	"net/http"
	"path"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/format/dash"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/output/muxed"
	"weir/origin/internal/output/playback"
	"weir/origin/internal/output/slot"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/archive"
	"weir/playlist"
)

// Viewers serves /live/{channel}/index.m3u8, /live/{channel}/{rendition}/index.m3u8,
// steady.m3u8, ts.m3u8 and iframes.m3u8 beside them, and the media they name. It checks no access: [Access] does.
func (o *Origin) Viewers() web.Handler { return o.viewers }

func (o *Origin) mountViewers() {
	busy := response.NewBusyCounter(o.opts.Registerer)
	o.viewers = &playback.Mount{Find: o.findSource, Encrypter: o.opts.Encrypter, Renderings: o.env.Metrics.Live.Renderings, Count: func(kind response.Kind, status int, err error) {
		busy.Count(err)
		o.env.Metrics.Answered(kind, status)
		if err != nil && web.ReasonOf(err) == live.ReasonStalled {
			o.env.Metrics.Live.Stalled.Inc()
		}
	}}
	answer := o.acrossRestarts(func(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
		if o.link.Load() != nil {
			return o.answerInPair(ctx, req)
		}
		return o.viewers.Respond(ctx, req)
	})
	o.viewers.Around = o.withTaps(func(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
		if o.inFleet.Load() {
			return o.answerInFleet(ctx, req, answer)
		}
		return answer(ctx, req)
	})
}

// findSource returns the asset or the channel of a name.
func (o *Origin) findSource(ctx context.Context, area, name, file string) (src media.Source, _ string, err error) {
	if area == playback.VOD {
		src, err = o.assets.Source(name)
		return src, file, err
	}
	c := o.viewed(ctx, name)
	if x := o.pastOf(name, c); x != nil {
		return o.archive.Source(x), file, nil
	}
	if c == nil {
		return nil, "", response.NoChannel(name)
	}
	return c.pub.View, file, nil
}

// slotGrace is the time that the peer has to send a slot for which this origin has waited in vain.
const slotGrace = 500 * time.Millisecond

// answerInPair responds to a viewer, or has the peer do so where that has more.
func (o *Origin) answerInPair(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
	began, isSlot := time.Now(), dash.IsSlot(req.Path)
	c, list, past := o.asked(ctx, req.Path)
	if list {
		if err := o.link.Load().Await(ctx); err != nil {
			return response.Other, nil, err
		}
		for c != nil && c.role().JustWoke() {
			if !backoff.Sleep(ctx, 10*time.Millisecond) {
				return response.Other, nil, context.Cause(ctx)
			}
		}
	}
	behind := c != nil && c.role().Lags.Load()
	forwarded := list && c != nil && (behind || past && o.lostPast(c, req.Path) && o.link.Load().PeerRecords())
	if forwarded {
		if resp := o.link.Load().Forward(ctx, req); resp != nil {
			return response.MediaPlaylist, resp, nil
		}
	}
	if behind && isPart(req.Path) { // it would wait for one that the peer has listed
		if resp := o.peersFile(ctx, req); resp != nil {
			return response.Part, resp, nil
		}
	}
	if c != nil && isSpanFile(req.Path) && o.peerHasMore(ctx, c, req) { // an edge then sends it as a stream, which is forwarded
		return response.Other, response.Status(http.StatusUnprocessableEntity, "no_length", "the other origin has recorded more of the span", response.Soon), nil
	}
	kind, resp, err := o.answerAlone(ctx, req, false)
	if isSlot { // the peer would hold it once more, for longer than players and edges wait
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, began.Add(slot.Patience+slotGrace))
		defer cancel()
	}
	if (kind == response.MediaPlaylist || kind == response.MPD || progressive.IsChunk(req.Path) || isSlot) && c != nil && !past && req.Method == http.MethodGet { // edges probe by HEAD
		c.role().Audience.Add()
	}
	if list && !past && !forwarded && isOffAir(c, resp, err) {
		resp, err = o.orPeers(ctx, req, resp, err)
		return kind, resp, err
	}
	// The peer may have finished a segment that still grows here, or that was abandoned. Its disk may have an archived one.
	lacks := err == nil && (resp.Status == http.StatusNotFound || resp.Status == http.StatusNoContent || behind && resp.Grows()) || web.ReasonOf(err) == archive.Reason
	if forwarded || !lacks || !strings.HasPrefix(req.Path, "/live/") && !strings.HasPrefix(req.Path, "/vod/") {
		return kind, resp, err
	}
	if theirs := o.peersFile(ctx, req); theirs != nil {
		if resp != nil {
			resp.Close()
		}
		return kind, theirs, nil
	}
	return kind, resp, err
}

// isSpanFile reports whether a path is that of a finished span as one file.
func isSpanFile(path string) bool {
	return strings.HasPrefix(path, "/live/") && progressive.IsOptional(path)
}

// peerHasMore reports whether the peer has recorded more of a span than this origin. A request that goes on with a
// file keeps that.
func (o *Origin) peerHasMore(ctx context.Context, c *channel, req *web.Request) bool {
	if req.Header.Get("If-Range") != "" || !o.lostPast(c, req.Path) || !o.link.Load().PeerRecords() {
		return false
	}
	head := &web.Request{Method: http.MethodHead, Path: req.Path}
	theirs := o.link.Load().Forward(ctx, head)
	if theirs == nil {
		return false
	}
	defer theirs.Close()
	_, own, err := o.viewers.Respond(ctx, head)
	if err != nil {
		return false // the request itself fails in the same way
	}
	defer own.Close()
	return muxed.HasMore(theirs, own)
}

// isOffAir reports whether a response says that the origin has no live playlists of c, which may be nil.
func isOffAir(c *channel, resp *web.Response, err error) bool {
	if err != nil {
		return web.ReasonOf(err) == ingest.ReasonRefused
	}
	return resp.Status == http.StatusGone && c != nil && c.pub.View.Withdrawn() && c.in.State() == StateLive ||
		resp.Status == http.StatusNotFound && (c == nil || c.pub.View.Multivariant() == nil)
}

// orPeers replaces such a response if the peer has the playlist, or has refused the channel for now: players
// give up at 404 and 410.
func (o *Origin) orPeers(ctx context.Context, req *web.Request, own *web.Response, err error) (*web.Response, error) {
	theirs := o.link.Load().Forward(ctx, req)
	if theirs == nil {
		return own, err
	}
	gone := err == nil && own.Status == http.StatusGone // the peer may not have heard of that yet
	plays := theirs.Status < http.StatusBadRequest && !gone
	if !plays && theirs.Get(web.OffAirField) == "" {
		theirs.Close()
		return own, err
	}
	if own != nil {
		own.Close()
	}
	return theirs, nil
}

// answerAlone responds from what this origin has, but with no live playlist that is older than the peer's.
// If the peer has forwarded the request, an origin that is behind refuses playlists of the past too.
func (o *Origin) answerAlone(ctx context.Context, req *web.Request, forPeer bool) (response.Kind, *web.Response, error) {
	if forPeer && o.mayBeTapped(req) && progressive.IsBatch(req.Path) {
		kind, resp, err := o.answerFromTap(ctx, req)
		if resp != nil || err != nil {
			return kind, resp, err
		}
	}
	if c, list, past := o.asked(ctx, req.Path); c != nil && list && (!past || forPeer) && c.role().Lags.Load() {
		if err := c.errOffAir(); err != nil && forPeer && !past {
			return response.MediaPlaylist, nil, err
		}
		e := response.Errorf(http.StatusServiceUnavailable, "catching_up", "channel %s: the other origin has published more of it than this one has, and does not answer", c.name)
		e.RetryAfter = time.Second
		return response.MediaPlaylist, nil, e
	}
	return o.viewers.Respond(ctx, req)
}

// asked returns the channel that a viewer's path names, if there is one, and whether it is the path of a playlist
// or follows the channel like one, and whether it is over the past.
func (o *Origin) asked(ctx context.Context, path string) (c *channel, list, past bool) {
	rest, ok := strings.CutPrefix(path, "/live/")
	if !ok {
		return nil, false, false
	}
	name, file, _ := strings.Cut(rest, "/")
	list = strings.HasSuffix(file, ".m3u8") || strings.HasSuffix(file, ".mpd") || progressive.Follows(file) || dash.IsSlot(file)
	return o.viewed(ctx, name), list, strings.HasPrefix(file, playlist.SpanMark)
}

func isPart(file string) bool {
	name, _, _ := media.CutMark(path.Base(file))
	_, ok := live.ParsePart(name)
	return ok
}

// peersFile returns the peer's response to a viewer; nil: it does not have the file.
func (o *Origin) peersFile(ctx context.Context, req *web.Request) *web.Response {
	resp := o.link.Load().Forward(ctx, req)
	if resp != nil && resp.Status >= http.StatusBadRequest {
		resp.Close()
		return nil
	}
	return resp
}

// lostPast reports whether the playlist at that path may lack segments that the peer's DVR has.
func (o *Origin) lostPast(c *channel, path string) bool {
	within := func(at *time.Time) bool { return at != nil && time.Since(*at) < c.pub.Config.DVR }
	return within(o.diskFailed.Load()) || within(c.switcher.HoleAt.Load()) || o.link.Load().PeerKeepsMore(c.pub.Config.DVR) && c.pub.View.Clips(path)
}
