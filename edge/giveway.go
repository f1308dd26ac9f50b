package edge

import (
	"strings"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/overload"
	"weir/internal/transport/web"
)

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
