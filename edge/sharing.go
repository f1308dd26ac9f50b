package edge

import (
	"weir/edge/internal/access"
	"weir/internal/transport/web"
)

// A sharingPolicy tells the caches in front of the edge what they may store.
type sharingPolicy struct {
	access           *access.Control
	cdnChecksViewers func() bool // nil: no
}

// restrictCaching decides whether shared caches in front of the edge may store a response. They may only if the edge
// would have admitted any other request for the URL too. A token or a link in the URL is not enough, since it can expire,
// be revoked, or hold only for some addresses or for so many streams.
//
// Every response to a viewer passes here as it leaves the edge. A request that no check has found open to all gets a
// private one, so a new kind of response needs no line here. resp may be nil.
func (p *sharingPolicy) restrictCaching(q *parsedRequest, resp *web.Response) *web.Response {
	if resp == nil || q.HasOwnCaching() || p.access.IsOpenToAll(&q.Request) {
		return resp
	}
	if p.cdnChecksViewers == nil || !p.cdnChecksViewers() {
		resp.MakePrivate()
	}
	return resp
}

// keepForViewer keeps a response with a viewer's watermark even from a cache that checks viewers. That would send it to others,
// and a trace would name the wrong one.
func (p *sharingPolicy) keepForViewer(q *parsedRequest, resp *web.Response) {
	if q.Grant.Claims != nil && p.cdnChecksViewers != nil && p.cdnChecksViewers() {
		resp.MakePrivate()
	}
}
