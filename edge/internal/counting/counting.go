// Package counting describes the requests of a route's viewers to package audience, and finds their sessions there.
package counting

import (
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/history"
	"weir/edge/internal/access"
	"weir/edge/internal/cmcd"
	"weir/edge/internal/live"
	"weir/edge/internal/overload"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
	"weir/token"
)

// A Counter tells the audience of the requests of a route's viewers.
type Counter struct {
	Audience *audience.Counter // nil: viewers are not counted
	Suffix   string            // of the names of the route's channels
	IsWeir   func() bool       // whether the route's origins are known to be weir's
	Live     *live.Stage
	Shedder  *overload.Shedder
	CMSD     CMSD
}

// A CDN sends a viewer's segments in the edge's place. The zero value says that the edge sends them.
type CDN struct {
	Name string
}

// Enabled reports whether the edge counts viewers. Call Expect, Count and Record only if it does.
func (c *Counter) Enabled() bool { return c.Audience != nil }

// Record counts a request, and returns the counter for the bytes of its response.
func (c *Counter) Record(r *audience.Request) web.ByteCounter { return c.Audience.Record(r) }

// Expect fills r in, and announces it to the audience.
func (c *Counter) Expect(r *audience.Request, req *web.Request, q *access.Request, via CDN, now time.Time) {
	*r = c.Describe(req, q, now)
	r.CMCD = cmcd.OfRequest(req.Query, &req.Header)
	switch {
	case req.Method != http.MethodGet, q.Browses:
	case via.Name != "": // the edge sees no other request for these segments
		r.Kind, r.CDN = audience.Segment, via.Name
	case q.Class == cache.Segment:
		r.Kind = audience.Segment
	case q.Class == cache.Playlist:
		r.Kind = audience.Playlist
	}
	r.Entry = r.Kind != audience.File && q.Class == cache.Playlist && c.isEntry(q, r.Foreign)
	c.Audience.Expect(r)
}

// isEntry reports whether a playlist is one with which players start a title, as far as the edge knows.
func (c *Counter) isEntry(q *access.Request, foreign bool) bool {
	return request.IsMPD(q.Path) || !foreign && access.IsAtTop(q.Path) && !c.Live.Media(&q.Target)
}

// Session is [audience.Counter.Session]. Where viewers are not counted, none is playing.
func (c *Counter) Session(req *web.Request, q *access.Request) (id uint64, playing bool) {
	if !c.Enabled() {
		return 0, false
	}
	return c.Audience.Session(c.viewerOf(req, q))
}

// ReloadsMPD reports whether a request for a live MPD is from a player that already plays it.
func (c *Counter) ReloadsMPD(req *web.Request, q *access.Request) bool {
	if c.Enabled() && strings.HasSuffix(q.Path, "/index.mpd") {
		return c.Audience.ReloadsMPD(c.viewerOf(req, q))
	}
	_, playing := c.Session(req, q)
	return playing
}

func (c *Counter) viewerOf(req *web.Request, q *access.Request) audience.Request {
	r := c.Describe(req, q, q.Time())
	r.CMCD = cmcd.OfRequest(req.Query, &req.Header)
	return r
}

// Count tells the audience of a response, and a player that sends CMCD of the edge's load.
func (c *Counter) Count(r *audience.Request, resp *web.Response) {
	if resp.Status >= http.StatusMultipleChoices && resp.Status != request.StatusDelegated {
		r.Kind, r.Entry = audience.File, r.Entry && resp.Status == http.StatusNotModified
	}
	if r.Kind == audience.Segment && strings.HasPrefix(r.Path, "/vod/") {
		r.Reached = c.progressOf(r.Path, resp)
	}
	c.NoteFailure(r.Path, resp)
	resp.Sent = c.Record(r)
	if r.CMCD.Present() {
		c.CMSD.add(resp, c.Shedder.Level.Load() > 0)
	}
}

// RecordRedirect is Record for a request that is sent to a CDN. The edge does not learn where a range lies in its file, so
// that tells the progress only if the file is short.
func (c *Counter) RecordRedirect(r *audience.Request) web.ByteCounter {
	if !strings.HasPrefix(r.Path, "/vod/") {
		return c.Record(r)
	}
	// FFmpeg requests even whole segments as ranges.
	if from, to := c.Live.Place(r.Path); !r.Header.Has("Range") || to-from <= 1.0/history.Tenths {
		r.Reached = audience.ProgressOf(to)
	}
	return c.Record(r)
}

// progressOf returns how far into its video the response for a segment reaches.
func (c *Counter) progressOf(path string, resp *web.Response) audience.Progress {
	from, to := c.Live.Place(path)
	if resp.Status == http.StatusPartialContent { // a file may hold many segments
		if part, size, ok := web.ParseContentRange(resp.Get("Content-Range")); ok && size > 0 {
			to = from + (to-from)*float64(part.Last+1)/float64(size)
		}
	}
	return audience.ProgressOf(to)
}

// NoteFailure tells the audience of a response that upstream is to blame for.
func (c *Counter) NoteFailure(path string, resp *web.Response) {
	if resp.Status >= http.StatusInternalServerError && c.Enabled() {
		c.Audience.NoteFailure(path, c.Suffix, time.Now())
	}
}

// NoteArrival tells the audience of a starting player whom the edge would rather hand to another.
func (c *Counter) NoteArrival() {
	if c.Enabled() {
		c.Audience.NoteArrival()
	}
}

// ReadFailed reads what an admitted viewer reports with a request that fails, since players tell of a stall or an
// error only once. It returns resp.
func (c *Counter) ReadFailed(req *web.Request, q *access.Request, via CDN, resp *web.Response) *web.Response {
	if c.Enabled() && q.Grant.Client().IsValid() {
		var viewer audience.Request
		c.Expect(&viewer, req, q, via, time.Now())
		c.Count(&viewer, resp)
	}
	return resp
}

// Describe returns a request as the audience sees it, without its kind and its CMCD.
func (c *Counter) Describe(req *web.Request, q *access.Request, now time.Time) audience.Request {
	path := q.Path
	if strings.HasPrefix(path, token.PathPrefix) { // a token that is for the origin must not become a channel's name
		_, _, path, _, _ = token.Extract(path, "", "", "")
	}
	var created int64
	var rehearsal bool
	if a := q.Grant.Account; a != nil {
		created, rehearsal = a.Created, a.IsRehearsal()
	}
	return audience.Request{Now: now, Path: path, Suffix: c.Suffix, Claims: q.Grant.Claims, Client: q.Grant.Client(),
		Header: &req.Header, Catalog: c.Live, Foreign: !c.IsWeir(), Subscriber: q.Grant.Account != nil, Created: created, Rehearsal: rehearsal}
}

// CMSD has this edge's member of CMSD-Dynamic (CTA-5006).
type CMSD struct{ calm, duress string }

// NewCMSD returns the member for an edge that players know by a name.
func NewCMSD(name string) CMSD {
	return CMSD{`"` + name + `"`, `"` + name + `";du`}
}

// add names this edge in a response. Members of upstream servers are left out: they were about another viewer's
// request, when the object was fetched.
func (c CMSD) add(resp *web.Response, overloaded bool) {
	if overloaded {
		request.PutField(resp, "CMSD-Dynamic", c.duress)
	} else {
		request.PutField(resp, "CMSD-Dynamic", c.calm)
	}
}
