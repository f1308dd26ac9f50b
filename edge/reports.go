package edge

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/cmcd"
	"weir/internal/transport/web"
	"weir/token"
)

// Event reports of players (CTA-5004-B, event mode) are posted beside a channel's playlist, so that its token is
// valid for them.
const (
	reportsName    = "_cmcd"
	maxReportBytes = 64 << 10
	maxRecords     = 200
)

// ReasonReport is the reason code for event reports that an edge does not take.
const ReasonReport = "report_refused"

var (
	errReportTooLarge = &web.Error{Status: http.StatusRequestEntityTooLarge, Reason: ReasonReport,
		Err: errors.New("a CMCD report may have 200 records and 64 KiB: lower the player's batch size")}
	errReportMixed = &web.Error{Status: http.StatusBadRequest, Reason: ReasonReport,
		Err: errors.New("the records of a CMCD report must have the same sid")}
	errReportLater = &web.Error{Status: http.StatusTooManyRequests, Reason: ReasonReport, RetryAfter: 10 * time.Second,
		Err: errors.New("this edge takes no CMCD report at the moment")}
)

// isReport reports whether a request is for the path of event reports.
func (e *Edge) isReport(req *web.Request) bool {
	return e.opts.Audience != nil && strings.HasSuffix(req.Path, "/"+reportsName)
}

// takeReport reads an event report. Under overload these are the first requests that are refused.
func (e *Edge) takeReport(req *web.Request) *web.Response {
	var q parsedRequest
	text, err := e.readReport(req, &q)
	if err != nil {
		return e.reply.refuse(req, cache.Other, err)
	}
	r := e.audienceRequest(req, &q, time.Now())
	r.Kind = audience.Event
	first := cmcd.OfEvent(strings.TrimSpace(strings.SplitN(text, "\n", 2)[0]))
	session, _ := first.Skim()
	for record := range strings.Lines(text) {
		r.CMCD = cmcd.OfEvent(strings.TrimSpace(record))
		if !r.CMCD.Present() {
			continue
		}
		if sid, _ := r.CMCD.Skim(); sid != session {
			return e.reply.refuse(req, cache.Other, errReportMixed)
		}
		e.opts.Audience.Record(&r)
	}
	resp := web.NewResponse(http.StatusNoContent, nil, "Cache-Control", "no-store")
	e.reply.cors.add(req, resp)
	e.reply.count(cache.Other, reported, resp.Status)
	return resp
}

// readReport admits the viewer, and returns the records.
func (e *Edge) readReport(req *web.Request, q *parsedRequest) (string, error) {
	if e.shedder.Level.Load() > 0 {
		return "", errReportLater
	}
	err := e.access.Parse(req, &q.Request)
	if err == nil {
		err = e.access.Authorize(req, &q.Request)
	}
	switch {
	case e.access.MayAdmitLater(err):
		return "", errReportLater
	case err != nil || req.Body == nil:
		return "", err
	}
	body, err := io.ReadAll(io.LimitReader(req.Body, maxReportBytes+1))
	if err != nil {
		return "", &web.Error{Status: http.StatusBadRequest, Reason: ReasonReport, Err: err}
	}
	text := strings.TrimSpace(strings.TrimPrefix(string(body), "\uFEFF"))
	if len(body) > maxReportBytes || strings.Count(text, "\n") >= maxRecords {
		return "", errReportTooLarge
	}
	return text, nil
}

// expectViewer fills r in, and announces it to the audience.
func (e *Edge) expectViewer(r *audience.Request, req *web.Request, q *parsedRequest, now time.Time) {
	*r = e.audienceRequest(req, q, now)
	r.CMCD = cmcd.OfRequest(req.Query, &req.Header)
	switch {
	case req.Method != http.MethodGet, q.Browses:
	case q.Class == cache.Segment:
		r.Kind = audience.Segment
	case q.Class == cache.Playlist:
		r.Kind = audience.Playlist
	}
	e.opts.Audience.Expect(r)
}

// countViewer tells the audience of a response, and a player that sends CMCD of the edge's load.
func (e *Edge) countViewer(r *audience.Request, resp *web.Response) {
	if resp.Status >= http.StatusMultipleChoices && resp.Status != statusDelegated {
		r.Kind = audience.File
	}
	resp.Sent = e.opts.Audience.Record(r)
	if r.CMCD.Present() {
		e.cmsd.add(resp, e.shedder.Level.Load() > 0)
	}
}

// readFailed reads what an admitted viewer reports with a request that fails, since players tell of a stall or an
// error only once. It returns resp.
func (e *Edge) readFailed(req *web.Request, q *parsedRequest, resp *web.Response) *web.Response {
	if e.opts.Audience != nil && q.Grant.Client().IsValid() {
		var viewer audience.Request
		e.expectViewer(&viewer, req, q, time.Now())
		e.countViewer(&viewer, resp)
	}
	return resp
}

func (e *Edge) audienceRequest(req *web.Request, q *parsedRequest, now time.Time) audience.Request {
	path := q.Path
	if strings.HasPrefix(path, token.PathPrefix) { // a token that is for the origin must not become a channel's name
		_, _, path, _, _ = token.Extract(path, "", "", "")
	}
	return audience.Request{Now: now, Path: path, Suffix: e.route.suffix, Claims: q.Grant.Claims, Client: q.Grant.Client(), Header: &req.Header, Catalog: e.live,
		Subscriber: q.Grant.Account != nil}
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
