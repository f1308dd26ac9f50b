package edge

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/cmcd"
	"weir/edge/internal/live"
	"weir/edge/internal/overload"
	"weir/internal/transport/web"
	"weir/token"
)

// A viewerCounter tells the audience of the requests of a route's viewers.
type viewerCounter struct {
	audience *audience.Counter // nil: viewers are not counted
	suffix   string            // of the names of the route's channels
	isWeir   func() bool       // whether the route's origins are known to be weir's
	live     *live.Stage
	shedder  *overload.Shedder
	titles   *titleReader
	cmsd     cmsd
}

// enabled reports whether the edge counts viewers. Call expect, count and record only if it does.
func (c *viewerCounter) enabled() bool { return c.audience != nil }

// record counts a request, and returns the counter for the bytes of its response.
func (c *viewerCounter) record(r *audience.Request) *atomic.Int64 { return c.audience.Record(r) }

// expect fills r in, and announces it to the audience.
func (c *viewerCounter) expect(r *audience.Request, req *web.Request, q *parsedRequest, now time.Time) {
	*r = c.audienceRequest(req, q, now)
	r.CMCD = cmcd.OfRequest(req.Query, &req.Header)
	switch {
	case req.Method != http.MethodGet, q.Browses:
	case q.offload.to != nil: // the edge sees no other request for these segments
		r.Kind, r.CDN, r.Bitrate = audience.Segment, q.offload.to.Name, c.titles.bitrateOf(q)
	case q.Class == cache.Segment:
		r.Kind = audience.Segment
	case q.Class == cache.Playlist:
		r.Kind = audience.Playlist
	}
	c.audience.Expect(r)
}

// session is [audience.Counter.Session]. Where viewers are not counted, none is playing.
func (c *viewerCounter) session(req *web.Request, q *parsedRequest) (id uint64, playing bool) {
	if !c.enabled() {
		return 0, false
	}
	return c.audience.Session(c.viewerOf(req, q))
}

// reloadsMPD reports whether a request for a live MPD is from a player that already plays it.
func (c *viewerCounter) reloadsMPD(req *web.Request, q *parsedRequest) bool {
	if c.enabled() && strings.HasSuffix(q.Path, "/index.mpd") {
		return c.audience.ReloadsMPD(c.viewerOf(req, q))
	}
	_, playing := c.session(req, q)
	return playing
}

func (c *viewerCounter) viewerOf(req *web.Request, q *parsedRequest) audience.Request {
	r := c.audienceRequest(req, q, q.Time())
	r.CMCD = cmcd.OfRequest(req.Query, &req.Header)
	return r
}

// count tells the audience of a response, and a player that sends CMCD of the edge's load.
func (c *viewerCounter) count(r *audience.Request, resp *web.Response) {
	if resp.Status >= http.StatusMultipleChoices && resp.Status != statusDelegated {
		r.Kind = audience.File
	}
	c.noteFailure(r.Path, resp)
	resp.Sent = c.record(r)
	if r.CMCD.Present() {
		c.cmsd.add(resp, c.shedder.Level.Load() > 0)
	}
}

// noteFailure tells the audience of a response that upstream is to blame for.
func (c *viewerCounter) noteFailure(path string, resp *web.Response) {
	if resp.Status >= http.StatusInternalServerError && c.enabled() {
		c.audience.NoteFailure(path, c.suffix, time.Now())
	}
}

// readFailed reads what an admitted viewer reports with a request that fails, since players tell of a stall or an
// error only once. It returns resp.
func (c *viewerCounter) readFailed(req *web.Request, q *parsedRequest, resp *web.Response) *web.Response {
	if c.enabled() && q.Grant.Client().IsValid() {
		var viewer audience.Request
		c.expect(&viewer, req, q, time.Now())
		c.count(&viewer, resp)
	}
	return resp
}

func (c *viewerCounter) audienceRequest(req *web.Request, q *parsedRequest, now time.Time) audience.Request {
	path := q.Path
	if strings.HasPrefix(path, token.PathPrefix) { // a token that is for the origin must not become a channel's name
		_, _, path, _, _ = token.Extract(path, "", "", "")
	}
	var created int64
	if a := q.Grant.Account; a != nil {
		created = a.Created
	}
	return audience.Request{Now: now, Path: path, Suffix: c.suffix, Claims: q.Grant.Claims, Client: q.Grant.Client(),
		Header: &req.Header, Catalog: c.live, Foreign: !c.isWeir(), Subscriber: q.Grant.Account != nil, Created: created}
}

// cmsd has this edge's member of CMSD-Dynamic (CTA-5006).
type cmsd struct{ calm, duress string }

func newCMSD(o *Options) cmsd {
	name := o.Node
	if o.HideCacheStatus {
		name = o.Cluster
	}
	return cmsd{`"` + name + `"`, `"` + name + `";du`}
}

// add names this edge in a response. Members of upstream servers are left out: they were about another viewer's
// request, when the object was fetched.
func (c cmsd) add(resp *web.Response, overloaded bool) {
	if overloaded {
		put(resp, "CMSD-Dynamic", c.duress)
	} else {
		put(resp, "CMSD-Dynamic", c.calm)
	}
}
