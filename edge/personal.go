package edge

import (
	"context"
	"strings"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/counting"
	"weir/edge/internal/live"
	"weir/edge/internal/personal"
	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
	"weir/token"
)

// A personaliser adapts the shared copy of a playlist or an MPD to a viewer.
type personaliser struct {
	writer         *personal.Writer
	access         *access.Control
	live           *live.Stage
	steerer        *steerer
	governor       *quality.Governor
	counter        *counting.Counter
	queryVariables func() bool   // nil: no
	publicURL      func() string // nil: there is none
}

// personalise rewrites resp for the viewer, and reports whether it has made a new body.
func (p *personaliser) personalise(
	ctx context.Context, req *web.Request, q *parsedRequest, resp *web.Response,
) (made bool, err error) {
	return p.writer.Personalise(ctx, resp, p.viewer(req, q))
}

// steer adapts a multivariant playlist to whether the viewer is steered, and reports whether it has made a new body.
func (p *personaliser) steer(ctx context.Context, q *parsedRequest, resp *web.Response) (made bool) {
	return p.writer.Steer(ctx, resp, q.ThisHostOnly || p.steerer.opts() == nil)
}

// gzip compresses such a new body, if the viewer accepts that.
func (p *personaliser) gzip(q *parsedRequest, resp *web.Response) error {
	return p.writer.Gzip(resp, q.Path, q.Gzip)
}

// viewer returns how a playlist has to be rewritten for the viewer.
func (p *personaliser) viewer(req *web.Request, q *parsedRequest) *personal.Viewer {
	v := &personal.Viewer{Request: req, Path: q.Path, Gzip: q.Gzip, Playlist: q.Class == cache.Playlist,
		Media: p.live.Media(&q.Target)}
	if q.HandsDownToken {
		v.Token, v.Parameter = q.Token, q.Parameter()
		v.Variables = q.Carrier == token.Query && !q.NotFirst && p.queryVariables != nil && p.queryVariables()
	}
	if q.isMarked() {
		v.Mark = q.offload.mark.Query()
	}
	if q.LimitsRenditions() {
		v.MaxQuality = q.MaxQuality
	}
	if q.lowered {
		v.Ceiling, v.Governor = p.ceiling(req, q), p.governor
	}
	if q.steered {
		v.List = channelList(q.Path[strings.LastIndexByte(q.Path, '/')+1:])
	}
	if q.isMPD() {
		v.Site, _ = p.access.Site(req, &q.Request) // with a Host that is no host name, URLs stay relative
		v.Forwarded = req.Header.Has("X-Forwarded-Host")
		v.Clock = p.clockSite(req, v)
		if prefix, ok := strings.CutSuffix(req.Path, q.Path); ok && prefix != "" {
			v.Prefix = web.EscapePath(prefix)
		}
		// With another scheme, a proxy may have ended TLS, and pages could not load the absolute URLs.
		if s := p.steerer.opts(); s != nil && !q.ThisHostOnly && q.Query == "" &&
			strings.HasPrefix(v.Site, s.Scheme+":") {
			v.Steered, v.Pathways = true, p.steerer.pathways(req)
			v.ObeysCMSD = obeysCMSD(req)
		}
	}
	return v
}

// mayLower reports whether a playlist may need a ceiling. An edge that has this one as its origin needs the whole ladder,
// to enforce the limits of its own viewers.
func (p *personaliser) mayLower(q *parsedRequest) bool {
	return !q.Browses && (q.isMPD() || !p.live.Media(&q.Target)) && !request.HasPassedEdge(q.CDNLoop)
}

// ceiling returns the ceiling for a list of renditions. A player reloads a live MPD, and FFmpeg quits if that has gained or
// lost a representation. So its ceiling holds for the session, and it has none where sessions are not known.
func (p *personaliser) ceiling(req *web.Request, q *parsedRequest) quality.Ceiling {
	if !q.isMPD() || strings.HasPrefix(q.Path, "/vod/") {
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

// clockSite returns the site at which a viewer can read the time; "": none is known. Caches in front of the edge may keep
// a live MPD, so it is no host that only X-Forwarded-Host names.
func (p *personaliser) clockSite(req *web.Request, v *personal.Viewer) string {
	switch {
	case !v.Forwarded:
		return v.Site
	case p.publicURL != nil && p.publicURL() != "":
		return strings.TrimSuffix(p.publicURL(), "/")
	case strings.HasSuffix(v.Site, "://"+req.Host):
		return v.Site
	}
	return ""
}

// ownCeiling leaves a viewer on a CDN only the operator's caps, since they take none of the edge's bandwidth.
func (q *parsedRequest) ownCeiling(c quality.Ceiling) quality.Ceiling {
	if q.offload.isOnCDN() {
		return quality.Ceiling{Height: c.Height}
	}
	return c
}

// isMarked reports whether the response is a multivariant playlist whose URIs get the viewer's mark.
func (q *parsedRequest) isMarked() bool { return q.offload.starts && q.offload.mark != 0 }

func (q *parsedRequest) isMPD() bool { return q.Class == cache.Playlist && request.IsMPD(q.Path) }

// needsRewrite reports whether the response may be a playlist that has to be rewritten for the viewer
// and is long or still arriving, or needs the like for the catalogue or a time bar: that takes too much
// time for an event loop.
func (q *parsedRequest) needsRewrite(o *cache.Object) bool {
	if q.isMPD() { // timelines compress to a hundredth
		n := o.Len()
		return o.Filling() || o.Passed() || n > personal.ShortBody || n > personal.ShortBody/16 && o.Header().Has("Content-Encoding")
	}
	if q.offload.finished {
		return true
	}
	if !q.HandsDownToken && !q.LimitsRenditions() && !q.lowered && !q.steered && !q.Browses && q.offload.mark == 0 {
		return q.ListsBelowPrefix && q.FiltersList(q.Grant)
	}
	if q.FiltersList(q.Grant) {
		return true
	}
	if q.Browses && (!q.Gzip || q.Path == request.ListPath || !o.Header().Has(request.CatalogField)) || strings.HasSuffix(q.Path, request.ThumbnailsName) {
		return true
	}
	n := o.Len()
	return o.Filling() || o.Passed() || n > personal.ShortBody || n > personal.ShortBody/4 && o.Header().Has("Content-Encoding")
}
