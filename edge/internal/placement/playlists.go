package placement

import (
	"context"
	"strings"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/personal"
	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// Steer adapts a multivariant playlist to whether the viewer is steered, and reports whether it has made a new body.
func (p *Placer) Steer(ctx context.Context, q *Decision, resp *web.Response) (made bool) {
	return p.writer.Steer(ctx, resp, q.ThisHostOnly || p.steerer.opts() == nil)
}

// Adapt adds to v what has been decided for a playlist or an MPD. For an MPD, v needs its Site.
func (p *Placer) Adapt(req *web.Request, q *Decision, v *personal.Viewer) {
	if q.isMarked() {
		v.Mark = q.offload.mark.Query()
	}
	if q.lowered {
		v.Ceiling, v.Governor = p.ceiling(req, q), p.governor
	}
	if q.steered {
		v.List = channelList(q.Path[strings.LastIndexByte(q.Path, '/')+1:])
	}
	if !q.IsMPD() {
		return
	}
	// With another scheme, a proxy may have ended TLS, and pages could not load the absolute URLs.
	if s := p.steerer.opts(); s != nil && !q.ThisHostOnly && q.Query == "" && strings.HasPrefix(v.Site, s.Scheme+":") {
		v.Steered, v.Pathways = true, p.steerer.pathways(req)
		v.ObeysCMSD = obeysCMSD(req)
	}
}

// Sign gives a playlist that [Decision.NeedsSigning] the URLs of the viewer's CDN, and returns what it hands out. If it reports
// that it could not, the viewer requests the segments here.
func (p *Placer) Sign(ctx context.Context, req *web.Request, q *Decision, resp *web.Response, now time.Time) (audience.Handout, bool) {
	listing := p.signer.sign(ctx, req, q, resp, now)
	q.offload.signed = listing != nil
	if !q.offload.signed {
		q.offload.to = nil
		return audience.Handout{}, false
	}
	return p.offloader.handout(req, q, listing), true
}

// mayLower reports whether a playlist may need a ceiling. An edge that has this one as its origin needs the whole ladder,
// to enforce the limits of its own viewers.
func (p *Placer) mayLower(q *Decision) bool {
	return !q.Browses && (q.IsMPD() || !p.live.Media(&q.Target)) && !request.CameThroughEdge(q.CDNLoop)
}

// ceiling returns the ceiling for a list of renditions. A player reloads a live MPD, and FFmpeg quits if that has gained or
// lost a representation. So its ceiling holds for the session, and it has none where sessions are not known.
func (p *Placer) ceiling(req *web.Request, q *Decision) quality.Ceiling {
	if !q.IsMPD() || strings.HasPrefix(q.Path, "/vod/") {
		return q.ownCeiling(p.governor.Ceiling(q.Path, groupOf(p.counter, req, q)))
	}
	if !p.counter.Enabled() {
		return quality.Ceiling{}
	}
	if req.Header.Has("CDN-Loop") || req.Header.Has("Via") { // a cache hides the sessions, and spares the edge its viewers' reloads
		return quality.Ceiling{Height: p.governor.Ceiling(q.Path, 0).Height}
	}
	session, playing := p.counter.Session(req, &q.Request)
	return p.governor.SessionCeiling(q.Path, session, playing)
}
