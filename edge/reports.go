package edge

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/access"
	"weir/edge/internal/cmcd"
	"weir/edge/internal/counting"
	"weir/edge/internal/overload"
	"weir/internal/format/bom"
	"weir/internal/transport/web"
)

// Event reports of players (CTA-5004-B, event mode) are posted beside a channel's playlist, so that its token is
// valid for them.
const (
	reportsName    = "_cmcd"
	maxReportBytes = 64 << 10
	maxRecords     = 200
)

// reasonReport is the reason code for event reports that an edge does not take.
const reasonReport = "report_refused"

var (
	errReportTooLarge = &web.Error{Status: http.StatusRequestEntityTooLarge, Reason: reasonReport,
		Err: errors.New("a CMCD report may have 200 records and 64 KiB: lower the player's batch size")}
	errReportMixed = &web.Error{Status: http.StatusBadRequest, Reason: reasonReport,
		Err: errors.New("the records of a CMCD report must have the same sid")}
	errReportLater = &web.Error{Status: http.StatusTooManyRequests, Reason: reasonReport, RetryAfter: 10 * time.Second,
		Err: errors.New("this edge takes no CMCD report at the moment")}
)

// A reportServer takes the event reports of players.
type reportServer struct {
	access  *access.Control
	shedder *overload.Shedder
	counter *counting.Counter
	reply   *responder
}

// serves reports whether a request is for the path of event reports.
func (s *reportServer) serves(req *web.Request) bool {
	return s.counter.Enabled() && strings.HasSuffix(req.Path, "/"+reportsName)
}

// serve reads an event report. Under overload these are the first requests that are refused.
func (s *reportServer) serve(req *web.Request) *web.Response {
	var q parsedRequest
	text, err := s.read(req, &q)
	if err != nil {
		return s.reply.Refuse(req, cache.Other, err)
	}
	r := s.counter.Describe(req, &q.Request, time.Now())
	r.Kind = audience.Event
	first := cmcd.OfEvent(strings.TrimSpace(strings.SplitN(text, "\n", 2)[0]))
	session, _ := first.Skim()
	for record := range strings.Lines(text) {
		r.CMCD = cmcd.OfEvent(strings.TrimSpace(record))
		if !r.CMCD.Present() {
			continue
		}
		if sid, _ := r.CMCD.Skim(); sid != session {
			return s.reply.Refuse(req, cache.Other, errReportMixed)
		}
		s.counter.Record(&r)
	}
	resp := web.NewResponse(http.StatusNoContent, nil, "Cache-Control", "no-store")
	s.reply.cors.Add(req, resp)
	s.reply.count(cache.Other, reported, resp.Status)
	return resp
}

// read admits the viewer, and returns the records.
func (s *reportServer) read(req *web.Request, q *parsedRequest) (string, error) {
	if s.shedder.RefusesReports() {
		return "", errReportLater
	}
	err := s.access.Parse(req, &q.Request)
	if err == nil {
		err = s.access.Authorize(req, &q.Request)
	}
	switch {
	case s.access.MayAdmitLater(err):
		return "", errReportLater
	case err != nil || req.Body == nil:
		return "", err
	}
	body, err := io.ReadAll(io.LimitReader(req.Body, maxReportBytes+1))
	if err != nil {
		return "", &web.Error{Status: http.StatusBadRequest, Reason: reasonReport, Err: err}
	}
	text := strings.TrimSpace(bom.Trim(string(body)))
	if len(body) > maxReportBytes || strings.Count(text, "\n") >= maxRecords {
		return "", errReportTooLarge
	}
	return text, nil
}
