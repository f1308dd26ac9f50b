package placement

import (
	"cmp"
	"errors"
	"net/http"
	"strings"

	"weir/cache"
	"weir/edge/cdn"
	"weir/edge/internal/request"
	"weir/edge/reach"
	"weir/internal/transport/web"
)

// This file has what CDNs request: segments by their pull key, and the objects of checks. It also has the segments that
// an autoscaled edge sends to the viewers of others, by signed URLs.

// timingField lets a page measure its downloads from another host.
const timingField = "Timing-Allow-Origin"

// ReasonPull is the reason code for requests of CDNs that an edge refuses.
const ReasonPull = "cdn_pull"

// ReasonSignature is the reason code for a segment's URL that no edge of the cluster has signed, or that has expired.
const ReasonSignature = "segment_signature"

var (
	errSignature = &web.Error{Status: http.StatusForbidden, Reason: ReasonSignature,
		Err: errors.New("this URL has expired, or is not signed for this segment at this edge: load the playlist again")}
	errPullKey = &web.Error{Status: http.StatusForbidden, Reason: ReasonPull,
		Err: errors.New(cdn.KeyField + " is not the pull_key of a CDN that may have media: see weir cdn")}
	errNotMedia = &web.Error{Status: http.StatusForbidden, Reason: ReasonPull,
		Err: errors.New("a CDN's pull key opens only the segments of channels and videos")}
)

// IsPull reports whether a request is a CDN's own, a check's, or signed by another edge. The default route serves those at any host.
func (c *Control) IsPull(req *web.Request) bool {
	if isSigned(req) {
		return c.overflow.table() != nil
	}
	return c.cdns != nil && (strings.HasPrefix(req.Path, cdn.TestPath) || c.cdns.InUse() && req.Header.Has(cdn.KeyField))
}

func isSigned(req *web.Request) bool { return strings.HasPrefix(req.Query, reach.SignedSegment) }

// AdmitPull reads such a request. It returns the response, or nil if the CDN gets the segment in q. No load is shed, since each
// pull stands for many viewers.
func (p *Placer) AdmitPull(req *web.Request, q *Decision) *web.Response {
	if isSigned(req) {
		return p.admitGuest(req, q)
	}
	if strings.HasPrefix(req.Path, cdn.TestPath) {
		return p.testObject(req)
	}
	q.pulled = p.cdns.AdmitPull(req.Header.Get(cdn.KeyField), q.Time())
	err := p.access.ParsePull(req, &q.Request)
	isRead := req.Method == http.MethodGet || req.Method == http.MethodHead
	switch {
	case q.pulled == nil:
		err = cmp.Or(p.access.LimitAddress(req), error(errPullKey))
	case !isRead || !web.IsPlain(req.Path) || !cdn.IsMedia(req.Path):
		err = errNotMedia
	}
	if err != nil {
		return p.reply.Refuse(req, cache.Other, err)
	}
	return nil
}

// admitGuest is AdmitPull for a signed URL. It sheds no load either: some players end at a refused segment, and the edges
// that sign send fewer when this one is full.
func (p *Placer) admitGuest(req *web.Request, q *Decision) *web.Response {
	table := p.redirector.table()
	err := p.access.LimitAddress(req)
	isRead := req.Method == http.MethodGet || req.Method == http.MethodHead
	if err == nil && !(isRead && table.Secrets.OpensSegment(req.Query, table.Self.Name, req.Path, q.Time())) {
		err = errSignature
	}
	if err == nil {
		err = p.access.ParsePull(req, &q.Request)
	}
	if err != nil {
		return p.reply.Refuse(req, cache.Other, err)
	}
	q.guest = true
	p.control.loaders.note(deviceOf(req, &q.Request), q.Time())
	return nil
}

func (p *Placer) testObject(req *web.Request) *web.Response {
	resp, err := p.cdns.TestObject(req, req.Header.Has(request.CacheField))
	if err != nil {
		return p.reply.Refuse(req, cache.Other, err)
	}
	return resp
}

// FinishPull lets the CDN keep the response to a pull for all pages, and counts its bytes.
func (q *Decision) FinishPull(resp *web.Response) {
	AllowAllPages(resp)
	request.PutField(resp, "Vary", strings.TrimPrefix(resp.Joined("Vary")+", "+cdn.KeyField, ", ")) // for any other cache on the way
	resp.Sent = q.pulled
}

// AllowAllPages lets any page read a segment that it has a signed URL for. The edge that signs has applied its rules of CORS
// to the playlist or the redirect, after which a browser may send "Origin: null".
func AllowAllPages(resp *web.Response) {
	request.HideFields(resp, "Access-Control-Allow-Credentials")
	request.PutField(resp, web.AllowOrigin, "*")
	request.PutField(resp, web.ExposeHeaders, web.ExposedHeaders)
	request.PutField(resp, timingField, "*")
}
