package scale

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"path"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/internal/transport/web"
	"weir/playlist"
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

// An answer is a response as players see it.
type answer struct {
	failure string  // "": the status is 200, and the body is whole
	bytes   float64 // at full size
	text    []byte  // of all but media
	listing *listing

	location string // of a redirect
	refused  bool   // the edge has responded with an error
}

var (
	timedOut = &answer{failure: "time-out"}
	reset    = &answer{failure: "connection refused or reset"}
)

// join answers a viewer whom the edge has admitted before. The real request comes from one such viewer, so that the edge
// treats it as part of a running session.
func (e *edgeNode) join(r *request) (answered bool) {
	p, target := r.p, r.target
	c := e.cohorts[target]
	if c == nil || e.w.now-c.began >= c.span(p) {
		c = &cohort{began: e.w.now}
		e.cohorts[target] = c
		e.ask(e.regulars[p.channel], e.name, target, func(a *answer) {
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

// ask makes a real request, as an event loop does.
func (e *edgeNode) ask(from netip.AddrPort, host, target string, done func(*answer)) (answered bool) {
	w := e.w
	w.record.Real++
	name, query, _ := strings.Cut(target, "?")
	woken := make(chan struct{})
	resp, pending := e.edge.Start(&web.Request{Method: http.MethodGet, Host: host, Path: name, Query: query, Remote: from, TLS: true}, func() { close(woken) })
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
				return
			}
			var err error
			if resp, err = pending.Answer(e.ctx); err != nil {
				return // the machine is lost, and the player times out
			}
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
	if resp.Status != http.StatusOK {
		return &answer{refused: true, failure: fmt.Sprintf("%d for %s", resp.Status, kindOf(name))}
	}
	if isSegment(name) && complete(resp.Body) {
		return &answer{bytes: float64(resp.Body.Len()) * e.w.scaleOf(name)}
	}
	text, err := web.ReadAll(e.ctx, resp.Body, maxBody)
	switch {
	case err != nil:
		return &answer{failure: "body cut short"}
	case isSegment(name):
		return &answer{bytes: float64(len(text)) * e.w.scaleOf(name)}
	}
	return &answer{bytes: float64(len(text)), text: text}
}

// A listing is what players need of a playlist. Its URIs are whole paths.
type listing struct {
	variants []string // of a multivariant playlist, in the order of the ladder
	steering string

	first    uint64 // of a media playlist
	target   time.Duration
	segments []segment
}

// end returns the number of the segment after the last.
func (l *listing) end() uint64 { return l.first + uint64(len(l.segments)) }

type segment struct {
	path, init string // path is "" for a gap
	duration   time.Duration
}

// parse adds the listing to an answer that is a playlist. All edges serve the same texts, so each is parsed once.
func (w *world) parse(name string, a *answer) *answer {
	if a.failure != "" || a.location != "" || !strings.HasSuffix(name, ".m3u8") {
		return a
	}
	key := xxhash.Sum64(a.text) ^ xxhash.Sum64String(name)
	a.listing = w.parsed[key]
	if a.listing == nil {
		var err error
		if a.listing, err = w.parseListing(path.Dir(name), a.text); err != nil {
			return &answer{failure: "invalid playlist: " + err.Error()}
		}
		w.parsed[key] = a.listing
	}
	return a
}

func (w *world) parseListing(dir string, text []byte) (*listing, error) {
	if bytes.Contains(text, []byte("#EXT-X-STREAM-INF")) {
		m, err := playlist.ParseMultivariant(text)
		if err != nil {
			return nil, err
		}
		if len(m.Variants) != len(w.ladder) {
			return nil, fmt.Errorf("%d variants instead of %d", len(m.Variants), len(w.ladder))
		}
		l := &listing{variants: make([]string, len(w.ladder))}
		for _, v := range m.Variants {
			target := path.Join(dir, v.URI)
			l.variants[w.variantOf(target)] = target
		}
		if _, rest, ok := strings.Cut(string(text), `SERVER-URI="`); ok {
			uri, _, _ := strings.Cut(rest, `"`)
			l.steering = path.Join(dir, uri)
		} else if w.Steering {
			return nil, errors.New("the edge does not steer it")
		}
		return l, nil
	}
	m, err := playlist.ParseMedia(text)
	if err != nil {
		return nil, err
	}
	l := &listing{first: m.MediaSequence, target: time.Duration(m.TargetDuration) * time.Second}
	for _, s := range m.Segments {
		listed := segment{duration: s.Duration}
		if !s.Gap {
			listed.path, listed.init = path.Join(dir, s.URI), path.Join(dir, s.Map.URI)
		}
		l.segments = append(l.segments, listed)
	}
	return l, nil
}

// A pathway is an edge as a steering manifest names it.
type pathway struct {
	id   string
	edge *edgeNode
}

// parseManifest returns the edges that a steering manifest names, the best first, and the query of the next request.
func (w *world) parseManifest(text []byte) (pathways []pathway, query string, err error) {
	var m struct {
		Reload string `json:"RELOAD-URI"`
		Clones []struct {
			ID          string
			Replacement struct{ Host string } `json:"URI-REPLACEMENT"`
		} `json:"PATHWAY-CLONES"` // in the order of their priority; the common name comes last
	}
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, "", err
	}
	for _, c := range m.Clones {
		pathways = append(pathways, pathway{c.ID, w.hosts[c.Replacement.Host]})
	}
	_, query, _ = strings.Cut(m.Reload, "?")
	return pathways, query, nil
}

func kindOf(name string) string {
	if strings.HasSuffix(name, ".m3u8") {
		return "a playlist"
	}
	return "media"
}
