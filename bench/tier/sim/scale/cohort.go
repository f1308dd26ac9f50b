package scale

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/internal/transport/web"
)

// One real request stands for all requests of an edge's viewers for the same URL within cohortSpan. A failure, or a
// playlist without news for a player, stands for shortSpan: else the model would delay what the edge already has.
const cohortSpan, shortSpan = time.Second, 50 * time.Millisecond

// A cohort is the players that share one real request.
type cohort struct {
	began   time.Duration
	answer  *answer // nil: the edge has not responded yet
	waiting []*request
}

func (c *cohort) span(p *player) time.Duration {
	if a := c.answer; a != nil && (a.failure != "" || a.listing != nil && a.listing.end() <= p.next) {
		return shortSpan
	}
	return cohortSpan
}

// A following is the viewers of one channel with one kind of app, who request the same URLs.
type following struct {
	channel int
	app     app
}

// An answer is a response as players see it.
type answer struct {
	failure string  // "": the status is 200, and the body is whole
	bytes   float64 // at full size
	text    []byte  // of all but media
	listing *listing
	variant int     // the place in the ladder of a segment
	stream  *stream // of endless MPEG-TS
	ceiling int64   // the highest bit rate that the edge suggests, in the terms of [listedVariant]; 0: any

	location   string // of a redirect
	status     int    // of an error response; 0: there was none
	reason     string // that status with its reason code
	retryAfter time.Duration
}

var (
	timedOut = &answer{failure: "time-out"}
	reset    = &answer{failure: "connection refused or reset"}
)

// isRefusal reports whether the viewer was turned away.
func (a *answer) isRefusal() bool {
	return a.status == http.StatusServiceUnavailable || a.status == http.StatusTooManyRequests || a.status == http.StatusForbidden
}

// drop ends an answer that no player waits for any more.
func (a *answer) drop() {
	if a.stream != nil {
		a.stream.cancel()
	}
}

// join answers a viewer whom the edge has admitted before. The real request comes from one such viewer, so that the edge
// treats it as part of a running session.
func (e *edgeNode) join(r *request) (answered bool) {
	p, target := r.p, r.target
	c := e.cohorts[target]
	if c == nil || e.w.now-c.began >= c.span(p) {
		c = &cohort{began: e.w.now}
		e.cohorts[target] = c
		e.ask(question{identity: e.regulars[following{p.channel, p.app}], host: e.name, target: target}, func(a *answer) {
			c.answer = a
			for _, waiting := range c.waiting {
				waiting.respond(a)
			}
		})
	}
	if c.answer == nil {
		c.waiting = append(c.waiting, r)
		return false
	}
	r.respond(c.answer)
	return true
}

// A question is a real request of a viewer. Their link goes before its target.
type question struct {
	identity
	host, target string
	body         string // "": it is a GET
	gzip         bool   // nobody reads the response, so it may be compressed as for real apps
}

func (q *question) request() *web.Request {
	name, query, _ := strings.Cut(q.target, "?")
	req := &web.Request{Method: http.MethodGet, Host: q.host, Path: q.link + name, Query: query, Remote: q.address, TLS: true}
	if q.body != "" {
		req.Method, req.Body = http.MethodPost, strings.NewReader(q.body)
	}
	if q.agent != "" {
		req.Header.Add("User-Agent", q.agent)
	}
	if q.page {
		req.Header.Add("Sec-Fetch-Mode", "cors")
	}
	if q.gzip {
		req.Header.Add("Accept-Encoding", "gzip")
	}
	return req
}

// ask makes a real request, as an event loop does.
func (e *edgeNode) ask(q question, done func(*answer)) (answered bool) {
	w, name := e.w, pathOf(q.target)
	w.record.Real++
	woken := make(chan struct{})
	resp, pending := e.edge.Start(q.request(), func() { close(woken) })
	if resp != nil && (resp.Body == nil || complete(resp.Body)) {
		done(w.parse(name, e.read(name, resp)))
		return true
	}
	w.tasks.Go(func() {
		if pending != nil {
			select {
			case <-woken:
			case <-e.ctx.Done():
				pending.Cancel()
				w.post(func() { done(timedOut) })
				return
			}
			var err error
			if resp, err = pending.Answer(e.ctx); err != nil {
				w.post(func() { done(timedOut) }) // the machine is lost
				return
			}
		}
		if resp.Endless {
			e.pump(resp, done)
			return
		}
		a := e.read(name, resp)
		w.post(func() { done(w.parse(name, a)) })
	})
	return false
}

func (e *edgeNode) read(name string, resp *web.Response) *answer {
	defer resp.Close()
	if resp.Status == http.StatusFound {
		return &answer{location: resp.Get("Location")}
	}
	if resp.Status != http.StatusOK || resp.Body == nil {
		wait, _ := strconv.Atoi(resp.Get("Retry-After")) // most errors have none
		return &answer{status: resp.Status, reason: reasonOf(resp), failure: fmt.Sprintf("%d for %s", resp.Status, kindOf(name)),
			retryAfter: time.Duration(wait) * time.Second}
	}
	a := &answer{ceiling: ceilingOf(resp)}
	isMedia := isSegment(name)
	if !isMedia || !complete(resp.Body) {
		text, err := web.ReadAll(e.ctx, resp.Body, maxBody)
		if err != nil {
			return &answer{failure: "body cut short"}
		}
		a.bytes, a.text = float64(len(text)), text
	}
	if isMedia {
		a.bytes, a.text = e.w.bytesOf(name), nil
		a.variant = e.w.variantOf(name)
	}
	return a
}

// reasonOf returns the status of an error response, and the code with which its text begins.
func reasonOf(resp *web.Response) string {
	status := strconv.Itoa(resp.Status)
	if resp.Body == nil {
		return status
	}
	text, _ := resp.Body.View(0)
	code, _, found := strings.Cut(string(text), ": ")
	if !found || strings.Contains(code, " ") {
		return status
	}
	return status + " " + code
}

// ceilingOf returns the maximum suggested bit rate of CMSD (CTA-5006), or 0.
func ceilingOf(resp *web.Response) int64 {
	_, rest, found := strings.Cut(resp.Get("CMSD-Dynamic"), ";mb=")
	if !found {
		return 0
	}
	digits, _, _ := strings.Cut(rest, ";")
	kbits, _ := strconv.ParseInt(digits, 10, 64) // players ignore what is malformed
	return 1000 * kbits
}

func kindOf(name string) string {
	switch {
	case strings.HasSuffix(name, ".m3u8"):
		return "a playlist"
	case strings.HasSuffix(name, ".json"):
		return "a steering manifest"
	case strings.Contains(name, "/live/"):
		return "media"
	case strings.HasPrefix(name, profilesPath):
		return "a profile"
	case name == epgPath:
		return "an EPG"
	}
	return "a login or a list"
}
