package sim

import (
	"errors"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/playlist"
)

// chunked is encoder NAME chunked=yes [sources=hi,lo,sound] [part=333ms] [segment=2s]: it pushes
// by chunks, one stream a source, called media_0, media_1...; step then takes a duration.
func (w *world) chunked(l line) (string, error) {
	o := bench.ChunkOptions{Channel: l.word(1), Clock: &w.clock, Drip: l.opts["drip"] != ""}
	if s := l.opts["sources"]; s != "" {
		o.Sources = strings.Split(s, ",")
	}
	for name, d := range map[string]*time.Duration{"part": &o.Part, "segment": &o.Segment} {
		var err error
		if v := l.opts[name]; v != "" {
			if *d, err = time.ParseDuration(v); err != nil {
				return "", err
			}
		}
	}
	var feeds []*bench.ChunkFeed
	for i, origin := range w.origins {
		o.Ingest, o.Channel = origin.ingest, pushedAs(l, i)
		f, err := bench.NewChunkFeed(o)
		if err != nil {
			return "", err
		}
		feeds = append(feeds, f)
	}
	w.feeds[l.word(1)] = feeds
	w.stops = append(w.stops, func() {
		for _, f := range feeds {
			f.Kill()
		}
	})
	return "", nil
}

// feed does f with the feeds of a channel, to each origin that does not lag, at once.
func (w *world) feed(name string, f func(i int, feed *bench.ChunkFeed) error) error {
	feeds := w.feeds[name]
	if feeds == nil {
		return fmt.Errorf("no encoder %q pushes by chunks", name)
	}
	errs := make([]error, len(feeds))
	var wg sync.WaitGroup
	for i, feed := range feeds {
		if !w.origins[i].lags {
			wg.Go(func() { errs[i] = f(i, feed) })
		}
	}
	wg.Wait()
	w.settle()
	return errors.Join(errs...)
}

// stepChunks is step NAME DURATION for an encoder that pushes by chunks: what is due in that
// time is pushed, each chunk at its moment.
func (w *world) stepChunks(l line) (string, error) {
	d, err := time.ParseDuration(l.word(2))
	if err != nil {
		return "", err
	}
	err = w.feed(l.word(1), func(_ int, f *bench.ChunkFeed) error { return f.Step(w.ctx, d) })
	return w.answers(), err
}

// freeze NAME DURATION: the source of an encoder by chunks brings nothing for so long.
func (w *world) freeze(l line) (string, error) {
	d, err := time.ParseDuration(l.word(2))
	if err != nil {
		return "", err
	}
	err = w.feed(l.word(1), func(_ int, f *bench.ChunkFeed) error { return f.Freeze(w.ctx, d) })
	return w.answers(), err
}

// die NAME: the encoder dies in the middle of a chunk in each stream. restart brings it back.
func (w *world) die(l line) (string, error) {
	err := w.feed(l.word(1), func(_ int, f *bench.ChunkFeed) error { f.Kill(); return nil })
	return w.answers(), err
}

// blocked is the path and query of viewers N wait CHANNEL/RENDITION [msn=next] [part=next]
// [skip=YES]: next is the segment, and the part of it, that the origin's playlist will list
// next; next+N and next-N lie beyond and before, and a number is itself. Without part= a whole
// segment is waited for.
func (w *world) blocked(l line) (string, error) {
	m, err := w.listing(l.word(3))
	if err != nil {
		return "", err
	}
	d := playlist.Directives{Part: -1, Skip: l.opts["skip"]}
	if d.MSN, err = number(l.opts["msn"], int64(m.Next())); err != nil {
		return "", err
	}
	if part := l.opts["part"]; part != "" {
		next := int64(0)
		if m.Partial != nil {
			next = int64(len(m.Partial.Parts))
		}
		if d.Part, err = number(part, next); err != nil {
			return "", err
		}
	}
	return "/live/" + l.word(3) + playlistOf(l) + "?" + d.Canonical(), nil
}

// number reads next, next+N, next-N or N.
func number(s string, next int64) (int64, error) {
	rest, relative := strings.CutPrefix(s, "next")
	switch {
	case s == "" || relative && rest == "":
		return next, nil
	case !relative:
		return strconv.ParseInt(s, 10, 64)
	}
	n, err := strconv.ParseInt(rest, 10, 64)
	return next + n, err
}

// hinted is the path of viewers N hint CHANNEL/RENDITION: the part that the origin's playlist
// hints at.
func (w *world) hinted(l line) (string, error) {
	m, err := w.listing(l.word(3))
	if err != nil {
		return "", err
	}
	if len(m.Hints) == 0 {
		return "", errors.New("nothing is hinted at")
	}
	return "/live/" + l.word(3) + "/" + m.Hints[0].URI, nil
}

// parts CHANNEL/RENDITION: which parts are listed, a digit a segment from the last one back that
// has any, and how many are behind the last segment.
func (w *world) parts(l line) (string, error) {
	m, err := w.listing(l.word(1))
	if err != nil {
		return "", err
	}
	var listed []string
	for _, s := range m.Segments {
		if len(s.Parts) > 0 {
			listed = append(listed, strconv.Itoa(len(s.Parts)))
		}
	}
	open, hint := 0, "no hint"
	if m.Partial != nil {
		open = len(m.Partial.Parts)
	}
	if len(m.Hints) > 0 {
		_, name, _ := strings.Cut(m.Hints[0].URI, "-")
		digits, part, _ := strings.Cut(name, ".")
		n, _ := strconv.ParseUint(digits, 10, 64)
		hint = fmt.Sprintf("hint at %s of segment next+%d", strings.TrimSuffix(part, ".m4s"), n-m.Next())
	}
	return fmt.Sprintf("%s: part target %v, parts of the last segments %s, open %d, %s", l.word(1), m.PartTarget, strings.Join(listed, " "), open, hint), nil
}

// work: what each origin has done since the last work: playlists rendered, which is at most
// one for each change that somebody asked for; and how many requests it holds now.
func (w *world) work(line) (string, error) {
	var out []string
	for _, o := range w.origins {
		rendered, parked := o.counter("weir_origin_renderings_total"), o.counter("weir_origin_parked")
		out = append(out, fmt.Sprintf("%s renderings %d, parked %d", o.name, int64(rendered-o.rendered), int64(parked)))
		o.rendered = rendered
	}
	return strings.Join(out, "; "), nil
}

// latency: how long parts were on their way to players with low latency, from when their
// encoder sent the last byte.
func (w *world) latency(line) (string, error) {
	r := w.stats.Report()
	return fmt.Sprintf("parts: median %v, 99 %% within %v, hints withdrawn %d", r.Part[0], r.Part[1], r.Withdrawn), nil
}

// asked counts requests for what has one answer for ever: parts, and versions of playlists.
type asked struct {
	mu    sync.Mutex
	times map[string]int
}

func (a *asked) note(req *web.Request) {
	if req.Method != http.MethodGet || !strings.Contains(req.Query, "_HLS_part=") && !strings.Contains(path.Base(req.Path), ".p") {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.times == nil {
		a.times = map[string]int{}
	}
	a.times[req.Path+"?"+req.Query]++
}

// most: how often each origin was asked for one and the same version or part at most, since
// the last most.
func (w *world) most(line) (string, error) {
	var out []string
	for _, o := range w.origins {
		o.asked.mu.Lock()
		most, what := 0, ""
		for key, n := range o.asked.times {
			if n > most {
				most, what = n, key
			}
		}
		o.asked.times = nil
		o.asked.mu.Unlock()
		if most > 1 {
			out = append(out, fmt.Sprintf("%s was asked %d times for %s", o.name, most, what))
		} else {
			out = append(out, fmt.Sprintf("%s was asked once for each version and part", o.name))
		}
	}
	return strings.Join(out, "; "), nil
}
