package access

import (
	"hash/crc32"
	"net/http"
	"path"
	"strings"

	"weir/edge/internal/overload"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// LaneOf returns how a path of the catalogue gives way. The grid of the viewers' API counts as a list, since it is
// short and viewers choose from it.
func LaneOf(path string) overload.Lane {
	if path == "/guide.xml" || strings.HasPrefix(path, lineup.GuideDir) || lineup.IsImage(path) || strings.HasSuffix(path, ".jpg") {
		return overload.Extra
	}
	return overload.List
}

// AdmitExtra returns the refusal of an EPG or an image, or nil.
func (a *Control) AdmitExtra() error {
	if a.opts.Shedder.Admit(overload.Extras) {
		return nil
	}
	return overloaded(overload.Extras)
}

// GiveWay has a response take only the bandwidth that viewers leave. Its ranges must have been applied. resp may be nil.
func (a *Control) GiveWay(req *web.Request, resp *web.Response, in overload.Lane) {
	if a.MaySlow(req, resp) {
		resp.Body = a.opts.Shedder.Slow(resp.Body, in)
	}
}

// LimitReadAhead is GiveWay for what the player of a video takes beyond a rate in bytes a second, of which 0 is not known.
func (a *Control) LimitReadAhead(req *web.Request, q *Request, resp *web.Response, rate int64) {
	if a.MaySlow(req, resp) {
		track, _ := path.Split(q.Path)
		session := uint64(a.sessionOf(a.replays, q)) ^ uint64(crc32.ChecksumIEEE([]byte(track)))
		resp.Body = a.opts.Shedder.SlowVideo(resp.Body, rate, session)
	}
}

// MaySlow reports whether GiveWay and LimitReadAhead may change a response.
func (a *Control) MaySlow(req *web.Request, resp *web.Response) bool {
	if resp == nil || resp.Body == nil || resp.Status >= http.StatusMultipleChoices || req.Method == http.MethodHead {
		return false
	}
	return a.opts.Shedder.MaySlow(resp.Body.Len(), req.Remote.Addr().IsLoopback() && !a.IsForwarded(req))
}
