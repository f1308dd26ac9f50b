package trial

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/playlist"
)

// held is well within the three target durations for which an origin holds a blocking request.
const held = 2 * time.Second

// watchLow follows a playlist of parts as low-latency players do, through all lives: by blocking
// requests and by plain ones, each part as it is listed and what is hinted at before it is. It
// holds what it gets to the same memory as [audience.watch].
//
// An origin that is killed lists the parts of the segment that was open no more: that number must
// be a gap, or have the very same bytes.
func (a *audience) watchLow(ctx context.Context, rendition string) {
	base := a.n.view + "/live/" + a.channel + "/" + rendition + "/"
	rules := &bench.Rulebook{Strict: true, Remember: 1 << 40}
	var life int64
	var flowing int64 // the last life that has listed parts of an open segment
	var was *playlist.Media
	var text string
	var hints sync.WaitGroup
	defer hints.Wait()
	hinted := map[string]bool{}
	for ctx.Err() == nil {
		now := a.n.life.Load()
		query := ""
		if now == life && was != nil && a.roll(4) > 0 {
			query = "?" + after(was).Canonical()
		}
		began := time.Now()
		status, _, body, err := a.n.get(base + "index.m3u8" + query)
		switch {
		case now%2 == 0 || a.n.life.Load() != now: // it was killed meanwhile, or is
			time.Sleep(20 * time.Millisecond)
			continue
		case err == nil && status == http.StatusServiceUnavailable && query != "" && time.Since(began) > held:
			// Until parts flow again after a start, the origin may hold back what it accepts.
			if flowing == now && a.uploaded(rendition, period{began, began.Add(held)}) {
				a.say("held in vain: %s%s is 503, though a whole segment was pushed meanwhile", rendition, query)
			}
			continue
		case err != nil || status != http.StatusOK:
			if life == now {
				a.say("no low-latency playlist: %s%s, %v after a start: %d %v", rendition, query, a.n.age().Round(time.Millisecond), status, err)
			}
			time.Sleep(50 * time.Millisecond)
			continue
		}
		if m, err := playlist.ParseMedia(body); err == nil && !a.accepts(now, rendition, m) {
			continue
		}
		fresh := now != life
		m, broken, err := rules.Read(body)
		if err != nil {
			a.say("garbage: %s: %v %v", rendition, err, broken)
			continue
		}
		for _, what := range broken {
			if fresh && strings.HasPrefix(what, "LL-27: the end went back") {
				continue // parts of the open segment were in memory alone
			}
			if full(m) && strings.HasSuffix(what, "were never listed") {
				continue // the viewer was away for a window
			}
			a.prove("\nwas, in life "+fmt.Sprint(life/2+1)+":\n"+text+"\nis:\n"+string(body), fmt.Sprintf("%s (%s, life %d)", what, rendition, now/2+1))
		}
		if query != "" && !fresh && m.Next() == was.Next() && open(m) <= open(was) && !m.EndList {
			a.say("answered too early: %s%s is at %d.%d", rendition, query, m.Next(), open(m))
		}
		life, was, text = now, m, string(body)
		a.meets(now)
		a.mu.Lock()
		a.versions++
		if n := len(m.Segments); n > 0 && !m.Segments[n-1].Gap {
			a.newest[rendition] = m.Next() - 1
		}
		if open(m) > 0 {
			a.opened[rendition], flowing = m.Next(), now
		}
		a.mu.Unlock()
		a.read(base, m, now, fresh)
		a.readParts(base, m, now, fresh)
		for _, h := range m.Hints {
			if h.Map || hinted[h.URI] {
				continue
			}
			hinted[h.URI] = true
			hints.Go(func() { a.ahead(base+h.URI, now) })
		}
		if query == "" {
			time.Sleep(a.every)
		}
	}
}

func open(m *playlist.Media) int {
	if m.Partial == nil {
		return 0
	}
	return len(m.Partial.Parts)
}

// after is what comes next in a playlist.
func after(m *playlist.Media) playlist.Directives {
	d := playlist.Directives{MSN: int64(m.Next()), Part: -1}
	if m.PartTarget > 0 {
		d.Part = int64(open(m))
	}
	return d
}

// readParts is read for parts.
func (a *audience) readParts(base string, m *playlist.Media, life int64, all bool) {
	each := func(s *playlist.Segment) {
		for i := range s.Parts {
			a.fetch(base+s.Parts[i].URI, life, all || a.roll(40) == 0)
			a.mu.Lock()
			a.parts[s.Parts[i].URI] = true
			a.mu.Unlock()
		}
	}
	for i := range m.Segments {
		each(&m.Segments[i])
	}
	if m.Partial != nil {
		each(m.Partial)
	}
}

// ahead gets what is hinted at: the part, or 404.
func (a *audience) ahead(target string, life int64) {
	status, header, body, err := a.n.get(target)
	if a.n.life.Load() != life {
		return
	}
	switch {
	case err != nil:
		a.say("hint cut: %s: %v", target, err)
	case status == http.StatusNotFound, status == http.StatusServiceUnavailable:
	case status != http.StatusOK || header.Get("Content-Length") != strconv.Itoa(len(body)) || len(body) == 0:
		a.say("hint short: %s: %d, %d bytes of %s", target, status, len(body), header.Get("Content-Length"))
	default:
		a.holds(target, body)
	}
}

var segmentUpload = regexp.MustCompile(`/chunk-stream(\d+)-`)

// noteUploads returns an uplink that notes each segment which the origin accepts.
func (a *audience) noteUploads(uplink web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		from, stream := time.Now(), segmentUpload.FindStringSubmatch(req.Path)
		resp, err := uplink.Serve(ctx, req)
		if stream != nil && err == nil && resp.Status < 300 {
			rendition := "media_" + stream[1]
			a.mu.Lock()
			defer a.mu.Unlock()
			a.uploads[rendition] = append(a.uploads[rendition], period{from, time.Now()})
		}
		return resp, err
	})
}

// uploaded reports whether the upload of a segment both began and was accepted within a period.
func (a *audience) uploaded(rendition string, p period) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.uploads[rendition], func(u period) bool { return u.from.After(p.from) && u.to.Before(p.to) })
}

// chunks pushes the audience's channel by chunks until ctx is done. again has the encoder restarted.
func (a *audience) chunks(ctx context.Context, again func() bool) {
	n := a.n
	feed, err := bench.NewChunkFeed(bench.ChunkOptions{
		Ingest: a.noteUploads(n.uplink()), Channel: a.channel, Sources: []string{"hi", "sound"}, Segment: 2 * bench.Unit, Part: 200 * time.Millisecond,
	})
	if err != nil {
		n.Error(err)
		return
	}
	for ctx.Err() == nil {
		if again() {
			if err := feed.Restart(); err != nil {
				n.Error(err)
			}
		}
		_ = feed.Step(ctx, bench.Unit/2) // what fails is lost
	}
	feed.Kill()
}

// openedAt is which segments were seen by parts before they were whole, the newest by rendition.
func (a *audience) openedAt() map[string]uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.opened)
}
