package edge

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/access"
	"weir/edge/internal/counting"
	"weir/edge/internal/live"
	"weir/edge/internal/overload"
	"weir/edge/internal/picking"
	"weir/edge/internal/placement"
	"weir/edge/internal/request"
	"weir/edge/internal/vlc"
	"weir/internal/protocol/presence"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/token"
)

// A deliverer turns a cached object into the response for an admitted viewer. Hits and misses both end here.
type deliverer struct {
	access       *access.Control
	live         *live.Stage
	presence     *presence.Reporter
	catalog      *catalogFilter
	personaliser *personaliser
	placer       *placement.Placer
	delegator    *delegator
	videos       *videoBudget
	counter      *counting.Counter
	picker       *picking.Picker
	sharing      *sharingPolicy
	reply        *responder
	minRate      func(path string) int64 // nil: there is no minimum
}

// answer makes the response for a viewer from a cached object, which it releases.
func (d *deliverer) answer(
	ctx context.Context, req *web.Request, q *parsedRequest, o *cache.Object, how cache.Outcome, from request.Source,
) (*web.Response, error) {
	if q.IsPull() {
		return d.answerPull(ctx, req, q, o, how)
	}
	if q.needsPick(o) {
		return d.answerPicked(ctx, req, q, o, how, from)
	}
	now := q.Time()
	var viewer audience.Request
	if d.counter.Enabled() && q.IsGuest() {
		viewer = d.counter.Describe(req, &q.Request, now)
		viewer.Path, _ = watermark.ListedPath(viewer.Path)
		viewer.Kind = audience.Playlist // the bytes count here, and the viewer at the edge that has signed
	} else if d.counter.Enabled() {
		d.counter.Expect(&viewer, req, &q.Request, d.placer.Sender(&q.Decision), now)
	}
	s := statusParams{how: how, fwd: q.fwd, upstream: int(q.upstream), ttl: o.TTL(now), from: from}
	s.stored = how == cache.Hit || o.Stored(now)
	d.live.RecordRequest(&q.Target, now)
	d.presence.Served(q.Path, q.CDNLoop, now)
	resp := o.Response(now)
	if o.Tagged() {
		untag(resp)
	}
	if o.Ended() {
		live.CapLifetime(resp, 0, now)
	}
	cached, marked, size := !o.Passed(), o.Watermarked(), int64(0)
	if resp.Body != nil {
		size = resp.Body.Len()
	}
	o.Release()
	if err := q.CheckAired(resp); err != nil && !q.guarded { // the path of catch-up as one file has told its times
		resp.Close()
		return d.reply.Refuse(req, q.Class, err), nil
	}
	if q.MaxAge > 0 {
		live.CapLifetime(resp, q.MaxAge, now)
	}
	if q.Browses {
		if instead, err := d.catalog.browse(ctx, req, q, resp); instead != nil || err != nil {
			return instead, err
		}
	} else if q.ListsBelowPrefix && q.FiltersList(q.Grant) {
		if instead, err := d.catalog.listBelowPrefix(ctx, req, q, resp); instead != nil || err != nil {
			return instead, err
		}
	}
	// The field may also be that of a playlist on disk from before steering was switched off.
	made := q.Class != cache.Segment && resp.Get(request.SteerableField) != "" && d.placer.Steer(ctx, &q.Decision, resp)
	viewer.Steered = made
	if q.NeedsSigning() {
		handout, signed := d.placer.Sign(ctx, req, &q.Decision, resp, now)
		viewer.Handout = handout
		if !signed {
			viewer.Kind = audience.File // the viewer is counted by their requests for segments
		}
	}
	if q.HandsDownToken || q.LimitsRenditions() || q.NeedsAdapting() || q.IsMPD() {
		own, err := d.personaliser.personalise(ctx, req, q, resp)
		made = made || own
		if err != nil {
			resp.Close()
			switch {
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case errors.Is(err, token.ErrRendition):
				return d.reply.Refuse(req, q.Class, access.Forbidden(err)), nil
			}
			return d.reply.Fail(req, q.Class, q.Path, err), nil
		}
	}
	if made {
		if err := d.personaliser.gzip(q, resp); err != nil {
			resp.Close()
			return d.reply.Fail(req, q.Class, q.Path, err), nil
		}
	}
	sliced := size == 0 && resp.Get(request.SlicesField) != ""
	var to recipient
	if sliced {
		to = d.videos.recipient(req, q)
	} else if q.Class != cache.Playlist && cached && s.stored && !made {
		resp = d.delegator.delegate(req, q, resp, &viewer)
	}
	resp, err := d.reply.present(ctx, withoutOriginConditions(req), &q.Target, resp, to)
	if err != nil {
		return d.reply.failUnlessGone(ctx, req, q, err)
	}
	if marked {
		picking.Hide(resp)
	}
	if q.Picked {
		d.finishPicked(q, resp)
	}
	if q.Renewable != nil && !q.Browses { // only watching prolongs a token
		d.access.Renew(req, resp, &q.Request, now)
	}
	if q.Class == cache.Segment && d.minRate != nil {
		resp.MinRate = d.minRate(q.Path) // a client that reads more slowly cannot play the rendition
	}
	if vlc.NeedsHiddenLength(req, &q.Target) {
		vlc.HideLength(req, resp)
	}
	recorded := q.Class != cache.Playlist && d.live.Recorded(q.Path)
	if sliced || recorded && q.Class == cache.Segment {
		d.access.MarkReplay(&q.Request, now)
	}
	if recorded && cached { // what passes through holds a connection to upstream
		resp.MayPause = (&pause{videos: d.videos, key: q.Key, size: size}).permit
	}
	if recorded || sliced || q.Browses || q.ListsBelowPrefix {
		d.giveWay(req, q, resp, sliced)
	}
	resp.Header.Grow(4)
	d.reply.status.add(resp, s)
	d.reply.cors.Add(req, resp)
	if q.IsGuest() {
		placement.AllowAllPages(resp)
	}
	if d.counter.Enabled() {
		d.counter.Count(&viewer, resp)
	}
	if d.placer.Advises() && !q.guarded {
		d.placer.Advise(req, &q.Decision, resp, now)
	}
	d.reply.count(q.Class, outcome(how), resp.Status)
	if resp.Status >= http.StatusNotFound {
		d.reply.refusals.ofOrigin(req, q, resp.Status)
	}
	if q.Blocking {
		countEncoderStall(resp, d.reply.metrics.stalled)
	}
	return resp, nil
}

// mayBlock reports whether making the response from o may have to wait for upstream.
func mayBlock(req *web.Request, o *cache.Object) bool {
	if o.Filling() && o.Header().Has(request.SteerableField) {
		return true // it is read as a whole first
	}
	switch o.Len() {
	case -1:
		return req.Method == http.MethodGet && req.Header.Has("Range")
	case 0:
		return o.Header().Has(request.SlicesField)
	}
	return false
}

// answerPull is answer for a CDN, which may keep the segment for all pages.
func (d *deliverer) answerPull(
	ctx context.Context, req *web.Request, q *parsedRequest, o *cache.Object, how cache.Outcome,
) (*web.Response, error) {
	now := q.Time()
	d.live.RecordRequest(&q.Target, now)
	resp := o.Response(now)
	o.Release()
	untag(resp)
	resp, err := d.reply.present(ctx, withoutOriginConditions(req), &q.Target, resp, recipient{})
	if err != nil {
		return d.reply.failUnlessGone(ctx, req, q, err)
	}
	picking.Hide(resp) // the CDN would repeat it to viewers
	q.FinishPull(resp)
	d.counter.NoteFailure(q.Path, resp)
	d.reply.count(q.Class, outcome(how), resp.Status)
	return resp, nil
}

// giveWay has a cached response for the catalogue or for a video leave the bandwidth to live viewers.
func (d *deliverer) giveWay(req *web.Request, q *parsedRequest, resp *web.Response, sliced bool) {
	switch {
	case !d.access.MaySlow(req, resp):
	case q.Browses, q.ListsBelowPrefix:
		d.access.GiveWay(req, resp, access.LaneOf(q.Path))
	case q.guarded:
		d.access.LimitReadAhead(req, &q.Request, resp, int64(q.fileRate))
	case q.Class == cache.Segment && !d.live.Recorded(q.Path) && d.live.Rate(q.Path) > 0: // a live segment in slices
	case q.Class == cache.Segment, sliced:
		d.access.LimitReadAhead(req, &q.Request, resp, d.live.Rate(q.Path))
	case strings.HasSuffix(q.Path, ".jpg"): // the thumbnails of a seek bar
		d.access.GiveWay(req, resp, overload.Extra)
	}
}
