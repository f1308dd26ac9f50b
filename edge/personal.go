package edge

import (
	"context"
	"strings"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/edge/internal/personal"
	"weir/edge/internal/placement"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
	"weir/token"
)

// A personaliser adapts the shared copy of a playlist or an MPD to a viewer.
type personaliser struct {
	writer         *personal.Writer
	access         *access.Control
	live           *live.Stage
	placer         *placement.Placer
	queryVariables func() bool   // nil: no
	publicURL      func() string // nil: there is none
}

// personalise rewrites resp for the viewer, and reports whether it has made a new body.
func (p *personaliser) personalise(
	ctx context.Context, req *web.Request, q *parsedRequest, resp *web.Response,
) (made bool, err error) {
	return p.writer.Personalise(ctx, resp, p.viewer(req, q))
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
	if q.LimitsRenditions() {
		v.MaxQuality = q.MaxQuality
	}
	if q.IsMPD() {
		v.Site, _ = p.access.Site(req, &q.Request) // with a Host that is no host name, URLs stay relative
		v.Forwarded = req.Header.Has("X-Forwarded-Host")
		v.Clock = p.clockSite(req, v)
		if prefix, ok := strings.CutSuffix(req.Path, q.Path); ok && prefix != "" {
			v.Prefix = web.EscapePath(prefix)
		}
	}
	p.placer.Adapt(req, &q.Decision, v)
	return v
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

// needsRewrite reports whether the response may be a playlist that has to be rewritten for the viewer
// and is long or still arriving, or needs the like for the catalogue or a time bar: that takes too much
// time for an event loop.
func (q *parsedRequest) needsRewrite(o *cache.Object) bool {
	if q.IsMPD() { // timelines compress to a hundredth
		n := o.Len()
		return o.Filling() || o.Passed() || n > personal.ShortBody || n > personal.ShortBody/16 && o.Header().Has("Content-Encoding")
	}
	if q.SignsSlowly() {
		return true
	}
	if !q.HandsDownToken && !q.LimitsRenditions() && !q.Browses && !q.ChangesPlaylist() {
		return q.ListsBelowPrefix && q.FiltersList(q.Grant)
	}
	if q.FiltersList(q.Grant) {
		return true
	}
	if q.Browses && (!q.Gzip || q.Path == request.ListPath || !o.Header().Has(request.CatalogField)) || strings.HasSuffix(q.Path, request.ThumbnailsName) {
		return true
	}
	n := o.Len()
	if q.NeedsSigning() { // its first viewer may wait a millisecond for each segment's signature
		n *= 8
	}
	return o.Filling() || o.Passed() || n > personal.ShortBody || n > personal.ShortBody/4 && o.Header().Has("Content-Encoding")
}
