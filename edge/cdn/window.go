package cdn

import (
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A live segment has a signature of its own, since a playlist that has stalled lists it for any time. Its URL is for
	// use during listedFor from the hour of its date. The signature lasts clockMargin longer.
	listedFor, clockMargin = 25 * time.Hour, time.Hour
	// leastLeft is how much of that has to be left when a viewer is placed. Older segments keep their relative URIs.
	leastLeft = 12 * time.Hour

	// A playlist that has outgrown one of these gets no further signatures. A removed segment stays available for its own
	// duration and that of the longest playlist (HLSbis 6.2.2), so its URL has to last for two windows.
	maxSigned, longestSigned = 7200, 6 * time.Hour

	// maxStale is by how many segments a version of a playlist may be behind the newest that the edge has served.
	maxStale = 64

	maxVersions = 8          // of a playlist, with those that are gzipped or delta updates
	maxTexts    = 2 * groups // of a version. Each group may have left a CDN at another segment
	// textsUnused is how long a window keeps its texts without a request. It lasts its playlist's duration longer than
	// windowUnused, for players that return to the rendition.
	textsUnused, windowUnused = 2 * time.Minute, 10 * time.Minute
)

// MaxPlaylistBytes bounds the text that a [Reader] returns. It is enough for a window of a day.
const MaxPlaylistBytes = 16 << 20

// A Playlist is one version of a media playlist.
type Playlist struct {
	Path   string // whose directory has to be [signature.Plain]
	Digest uint64 // of its body

	Watermarked bool // it lists a segment of which viewers get different variants, and which no shared URL may name
}

// A Reader returns the text of a playlist, and is called once for each version. Nobody may change those bytes.
type Reader func() ([]byte, error)

// A Tolerance says how much of a listed URL may change before a player stops. It matters only when a CDN has failed.
type Tolerance uint8

const (
	NoChange    Tolerance = iota // Apple's players
	QueryChange                  // hls.js
	AnyChange
)

// A window remembers under which plan the segments of a live playlist were first listed. Players take a listed segment
// with another URL for an error (HLSbis 6.3.4), so a new plan holds only for new segments.
type window struct {
	dir      string
	used     atomic.Int64 // Unix seconds
	versions atomic.Pointer[[]*version]

	mu       sync.Mutex // is held while a version is made; guards what follows
	spans    []span     // the oldest first
	next     uint64     // the first sequence number that it has not listed; 0: not known
	clean    uint64     // from which on it has only segments that a playlist without watermarks has listed, or that are unsigned
	duration time.Duration
	queries  map[segmentGrant]func() string
}

// A span is the segments from a sequence number on that were first listed alike.
type span struct {
	from uint64
	terms
}

// terms are all that a segment's URL depends on, besides its name and the viewer.
type terms struct {
	plan     *plan
	hour     int64 // since 1970. In a span, 0 stands for the hour of each segment's date
	unsigned bool  // the playlist was too long or watermarked
}

func hourOf(t time.Time) int64 { return t.Unix() / 3600 }

// until returns when the URLs are no longer for use.
func (t terms) until() time.Time { return time.Unix(3600*t.hour, 0).Add(listedFor) }

// A segmentGrant is a [grant] for one segment.
type segmentGrant struct {
	by       *Endpoint
	name     string
	sequence uint64
	hour     int64
}

// A version is a listing with the terms of its segments.
type version struct {
	*listing
	digest uint64
	end    uint64  // the listing's next, also if that was dropped
	runs   []terms // of the segments in their order, without repetitions
	runOf  []int   // of each segment, as an index into runs
	texts  atomic.Pointer[[]keptText]
}

type keptText struct {
	sources []source // of each run
	text    func() *Text
}

// Sign returns a live playlist with the URLs of a placed viewer's CDNs; nil: it stays as it is. Each text is made once for all
// viewers, and each segment is signed once for all texts.
func (s *Set) Sign(p Playlist, read Reader, v *Viewer, tolerance func() Tolerance, now time.Time) *Text {
	w := s.windowOf(p.Path, now)
	ver := w.find(p.Digest)
	if ver == nil {
		ver = w.add(p, read, s, now)
	}
	st := s.state.Load()
	sources, isOffloaded := make([]source, 0, 8), false
	atStart, leastUntil := st.planAt(v.placed()), time.UnixMilli(v.placed()).Add(leastLeft)
	for _, run := range ver.runs {
		if run.plan.made < atStart.made { // this viewer has seen no playlist of that time
			run.plan = atStart
		}
		var from source
		if until := run.until(); !run.unsigned && until.After(leastUntil) {
			from = sourceBy(run.plan, st.current(), v, tolerance)
			from.gap = from.gap || from.Endpoint != nil && now.After(until)
		}
		sources, isOffloaded = append(sources, from), isOffloaded || from.Endpoint != nil
	}
	if !isOffloaded {
		return nil
	}
	text := ver.text(sources)
	if text == nil {
		text = w.addText(ver, slices.Clone(sources))
	}
	return text()
}

// sourceBy returns the source of a segment that was first listed under a plan.
func sourceBy(listed, current *plan, v *Viewer, tolerance func() Tolerance) source {
	was, _ := listed.choose(v)
	if was == nil || !was.failed.Load() {
		return source{Endpoint: was}
	}
	is, _ := current.choose(v)
	if tolerance() >= changeBetween(was, is) {
		return source{Endpoint: is}
	}
	return source{Endpoint: was, gap: true}
}

// changeBetween returns what a player has to tolerate if a segment moves to another endpoint, or to the edge.
func changeBetween(was, is *Endpoint) Tolerance {
	switch {
	case is == nil || is.Site != was.Site:
		return AnyChange
	case is.key != was.key || is.roughSkew() != was.roughSkew():
		return QueryChange
	}
	return NoChange
}

// roughSkew is the same at all edges, though each has measured the CDN's clock by itself.
func (e *Endpoint) roughSkew() time.Duration { return e.skew.Round(clockMargin) }

// retireEndpoints marks as failed what only former plans have, and so nobody probes: a CDN whose later endpoint has failed,
// or whose pulls the edge refuses by now. A long or stalled playlist may still list it. The caller holds s.mu.
func (s *Set) retireEndpoints() {
	st := s.state.Load()
	for _, p := range st.plans[:len(st.plans)-1] {
		for _, o := range slices.Concat(p.always, p.overflow) {
			e := s.entry(o.Name)
			hasFailed := e != nil && e.Use != Off && e.serving == nil
			mayPull := slices.ContainsFunc(st.pullKeys, func(k pullKey) bool { return k.opensMedia && k.of.Name == o.Name })
			if len(o.pullKeys) > 0 && (hasFailed || !mayPull) {
				o.failed.Store(true)
			}
		}
	}
}

func (s *Set) windowOf(path string, now time.Time) *window {
	found, ok := s.windows.Load(path)
	if !ok {
		path = strings.Clone(path)
		found, _ = s.windows.LoadOrStore(path, newWindow(path, now))
	}
	w := found.(*window)
	touch(&w.used, now)
	return w
}

func newWindow(path string, now time.Time) *window {
	w := &window{dir: dirOf(path), clean: math.MaxUint64, queries: map[segmentGrant]func() string{}}
	w.used.Store(now.Unix())
	return w
}

// forgetWindows frees what nobody requests. It returns when the oldest plan was made that the rest still need.
func (s *Set) forgetWindows(now time.Time) (oldest int64) {
	oldest = math.MaxInt64
	for path, found := range s.windows.Range {
		w := found.(*window)
		unused := now.Sub(time.Unix(w.used.Load(), 0))
		w.mu.Lock()
		if unused > textsUnused && w.versions.Load() != nil {
			w.versions.Store(nil)
			w.queries = map[segmentGrant]func() string{}
		}
		if unused > windowUnused+w.duration {
			s.windows.Delete(path)
		} else if len(w.spans) > 0 {
			oldest = min(oldest, w.spans[0].plan.made)
		}
		w.mu.Unlock()
	}
	return oldest
}

func (w *window) find(digest uint64) *version {
	if all := w.versions.Load(); all != nil {
		for _, v := range *all {
			if v.digest == digest {
				return v
			}
		}
	}
	return nil
}

func (w *window) add(p Playlist, read Reader, s *Set, now time.Time) *version {
	w.mu.Lock()
	defer w.mu.Unlock()
	if v := w.find(p.Digest); v != nil {
		return v
	}
	text, err := read()
	if err != nil { // it is too long, and its segments are redirected
		text = nil
	}
	v := &version{listing: readListing(text), digest: p.Digest}
	v.end = v.next
	if len(v.segments) > 0 {
		w.follow(v.listing, p.Watermarked, s.state.Load().current(), now) // under the lock, so that no later segment gets an earlier plan
		w.list(v, p.Watermarked)
	}
	all := []*version{v}
	if former := w.versions.Load(); former != nil {
		all = append(all, (*former)[:min(len(*former), maxVersions-1)]...)
	}
	// The texts of a long window take megabytes, and no cache is likely to return these again.
	all = slices.DeleteFunc(all, func(old *version) bool { return old.end+1 < v.end })
	w.versions.Store(&all)
	return v
}

// follow gives the new segments of a listing their terms, and forgets those that have left it. The caller holds w.mu.
func (w *window) follow(l *listing, watermarked bool, current *plan, now time.Time) {
	// The channel's numbers may have begun anew, also during a restart, after which only the spans tell.
	if n := len(w.spans); n > 0 && l.next+maxStale < max(w.next, w.spans[n-1].from) {
		w.spans, w.next, w.clean = nil, 0, math.MaxUint64
		clear(w.queries)
	}
	if l.next <= w.next {
		return
	}
	if first := l.segments[0].sequence; !watermarked && (w.clean == math.MaxUint64 || first > w.next) {
		w.clean = first
	}
	w.duration = max(w.duration, l.span())
	fresh := terms{plan: current, unsigned: watermarked || l.next-l.first > maxSigned || l.span() > longestSigned}
	// Old dates are right in a playlist that has stalled, but not in one that the edge has seen grow.
	if date := l.newest(); date.IsZero() || date.Sub(now) > clockMargin || w.next > 0 && now.Sub(date) > leastLeft {
		fresh.hour = hourOf(now)
	}
	// A window from before a restart has no next, and may have listed all of these.
	if len(w.spans) == 0 || w.next > 0 && w.spans[len(w.spans)-1].terms != fresh {
		w.spans = append(w.spans, span{w.next, fresh})
	}
	w.next = l.next
	for len(w.spans) > 1 && w.spans[1].from+maxStale <= l.first {
		w.spans = w.spans[1:]
	}
	maps.DeleteFunc(w.queries, func(g segmentGrant, _ func() string) bool { return g.sequence+maxStale < l.first })
}

// list gives each segment of a version its terms. The caller holds w.mu.
func (w *window) list(v *version, watermarked bool) {
	spans := w.spans
	for _, seg := range v.segments {
		for len(spans) > 1 && spans[1].from <= seg.sequence {
			spans = spans[1:]
		}
		run := spans[0].terms
		run.unsigned = run.unsigned || watermarked && seg.sequence < w.clean
		if run.hour == 0 {
			run.hour = hourOf(seg.date)
		}
		if len(v.runs) == 0 || v.runs[len(v.runs)-1] != run {
			v.runs = append(v.runs, run)
		}
		v.runOf = append(v.runOf, len(v.runs)-1)
	}
	if !slices.ContainsFunc(v.runs, func(run terms) bool { return !run.unsigned }) { // its megabytes are never rendered
		v.listing, v.runs, v.runOf = nil, nil, nil
	}
}

func (v *version) text(sources []source) func() *Text {
	if all := v.texts.Load(); all != nil {
		for _, kept := range *all {
			if slices.Equal(kept.sources, sources) {
				return kept.text
			}
		}
	}
	return nil
}

// addText leaves the rendering to its caller. That of a long playlist may take seconds, for which delta updates must not wait.
func (w *window) addText(v *version, sources []source) func() *Text {
	w.mu.Lock()
	defer w.mu.Unlock()
	if text := v.text(sources); text != nil {
		return text
	}
	sourceOf := func(i int) source { return sources[v.runOf[i]] }
	queryOf := func(i int) string { return w.query(sourceOf(i).Endpoint, v, i) }
	text := sync.OnceValue(func() *Text {
		return newText(v.render(w.dir, sourceOf, queryOf), v.handedOut(w.dir, sourceOf, false))
	})
	all := []keptText{{sources, text}}
	if former := v.texts.Load(); former != nil {
		all = append(all, (*former)[:min(len(*former), maxTexts-1)]...)
	}
	v.texts.Store(&all)
	return text
}

// query signs a segment once. The endpoint's own memory of signatures would not hold some long windows.
func (w *window) query(by *Endpoint, v *version, i int) string {
	seg, run := v.segments[i], v.runs[v.runOf[i]]
	key := segmentGrant{by, string(v.listing.text[seg.from:seg.to]), seg.sequence, run.hour}
	w.mu.Lock()
	signed := w.queries[key]
	if signed == nil {
		signed = sync.OnceValue(func() string { return by.sign(w.dir+key.name, run.until().Add(clockMargin+by.roughSkew())) })
		w.queries[key] = signed
	}
	w.mu.Unlock()
	return signed()
}
