package cdn

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxListedFor bounds how long a signature outlasts its segment in a long window. Older segments are signed anew.
	maxListedFor = 5 * time.Minute
	// leastLeft is what a listed signature has to have left.
	leastLeft = 20 * time.Second
	// maxDateError is how far a playlist's dates may be from the clock, for its signatures to follow them.
	maxDateError = 20 * time.Second

	maxVersions  = 8 // of a playlist, with those that are gzipped or delta updates
	maxTexts     = 32
	windowUnused = 2 * time.Minute
)

// A Playlist is one version of a media playlist.
type Playlist struct {
	Path   string // whose directory has to be [signature.Plain]
	Digest uint64 // of its body
}

// A Reader returns the text of a playlist, and is called once for each version. Nobody may change those bytes.
type Reader func() ([]byte, error)

// A window remembers under which plan each segment of a live playlist was first listed. Players take a listed segment
// with another URL for an error (HLSbis 6.3.4), so a new plan holds only for new segments.
type window struct {
	dir      string
	used     atomic.Int64 // Unix seconds
	versions atomic.Pointer[[]*version]

	mu       sync.Mutex // is held while a version or a text is made; guards what follows
	listed   map[uint64]firstListing
	duration time.Duration // the longest that it has been
}

type firstListing struct {
	plan    *plan
	expires time.Time
}

// A version is a listing under one plan.
type version struct {
	*listing
	digest  uint64
	current *plan
	renewAt time.Time // when its first signature has too little left

	expires []time.Time // of each segment
	runOf   []int       // likewise, as an index into runs
	runs    []*plan     // of the segments in their order, without repetitions
	texts   atomic.Pointer[[]keptText]
}

type keptText struct {
	sources []source // of each run
	*Text
}

// Sign returns a live playlist with the URLs of a placed viewer's CDNs; nil: it stays as it is. Each text is made once for all
// viewers. isStrict reports whether their player refuses a playlist in which a listed segment has moved.
func (s *Set) Sign(p Playlist, read Reader, v *Viewer, isStrict func() bool, now time.Time) *Text {
	st := s.state.Load()
	w := s.windowOf(p.Path, now)
	ver := w.find(p.Digest, st.current(), now)
	if ver == nil {
		ver = w.add(p.Digest, read, s, now)
	}
	sources, isOffloaded := make([]source, 0, 8), false
	atStart := st.planAt(v.placed())
	for _, run := range ver.runs {
		if run.made < atStart.made { // this viewer has seen no playlist of that time
			run = atStart
		}
		from := sourceBy(run, ver.current, v, isStrict)
		sources, isOffloaded = append(sources, from), isOffloaded || from.Endpoint != nil
	}
	if !isOffloaded {
		return nil
	}
	if text := ver.text(sources); text != nil {
		return text
	}
	return w.render(ver, slices.Clone(sources))
}

// sourceBy returns the source of a segment that was first listed under a plan.
func sourceBy(listed, current *plan, v *Viewer, isStrict func() bool) source {
	was, _ := listed.choose(v)
	if was == nil || !was.failed.Load() {
		return source{Endpoint: was}
	}
	is, _ := current.choose(v)
	if is != nil && is.Site == was.Site || !isStrict() { // at the same site only the query changes
		return source{Endpoint: is}
	}
	return source{Endpoint: was, gap: true}
}

func (s *Set) windowOf(path string, now time.Time) *window {
	found, ok := s.windows.Load(path)
	if !ok {
		path = strings.Clone(path)
		found, _ = s.windows.LoadOrStore(path, &window{dir: dirOf(path), listed: map[uint64]firstListing{}})
	}
	w := found.(*window)
	touch(&w.used, now)
	return w
}

func (s *Set) forgetWindows(now time.Time) {
	for path, w := range s.windows.Range {
		if now.Sub(time.Unix(w.(*window).used.Load(), 0)) > windowUnused {
			s.windows.Delete(path)
		}
	}
}

func (w *window) find(digest uint64, current *plan, now time.Time) *version {
	if all := w.versions.Load(); all != nil {
		for _, v := range *all {
			if v.digest == digest && v.current == current && now.Before(v.renewAt) {
				return v
			}
		}
	}
	return nil
}

func (w *window) add(digest uint64, read Reader, s *Set, now time.Time) *version {
	w.mu.Lock()
	defer w.mu.Unlock()
	st := s.state.Load() // under the lock, so that no later segment gets an earlier plan
	if v := w.find(digest, st.current(), now); v != nil {
		return v
	}
	text, err := read()
	if err != nil { // it is too long, and its segments are redirected
		text = nil
	}
	v := &version{listing: readListing(text), digest: digest, current: st.current(), renewAt: now.Add(maxListedFor)}
	if v.finished && len(w.listed) == 0 { // no player follows it, so its signatures could not be renewed
		v.segments = nil
	}
	w.list(v, now)
	all := []*version{v}
	if former := w.versions.Load(); former != nil {
		all = append(all, (*former)[:min(len(*former), maxVersions-1)]...)
	}
	w.versions.Store(&all)
	return v
}

// list gives each segment of a version its plan and its expiry. The caller holds w.mu.
func (w *window) list(v *version, now time.Time) {
	if len(v.segments) == 0 {
		return
	}
	w.duration = max(w.duration, v.duration)
	life := min(max(w.duration.Round(expiryStep)+expiryStep, signedFor), maxListedFor)
	ends := v.ends // by the dates, all edges arrive at the same signatures
	if now.Sub(ends).Abs() > maxDateError {
		ends = now
	}
	for _, seg := range v.segments {
		first, known := w.listed[seg.sequence]
		if !known {
			first = firstListing{v.current, expiryAfter(ends.Add(seg.starts+seg.lasts-v.duration), life)}
		}
		if first.expires.Sub(now) <= leastLeft {
			first.expires = expiryAfter(now, life)
		}
		w.listed[seg.sequence] = first
		if len(v.runs) == 0 || v.runs[len(v.runs)-1] != first.plan {
			v.runs = append(v.runs, first.plan)
		}
		v.expires, v.runOf = append(v.expires, first.expires), append(v.runOf, len(v.runs)-1)
		if renewAt := first.expires.Add(-leastLeft); renewAt.Before(v.renewAt) {
			v.renewAt = renewAt
		}
	}
	// A playlist that is still listing a segment has renewed it.
	maps.DeleteFunc(w.listed, func(_ uint64, first firstListing) bool { return now.Sub(first.expires) > maxListedFor })
}

func (v *version) text(sources []source) *Text {
	if all := v.texts.Load(); all != nil {
		for _, kept := range *all {
			if slices.Equal(kept.sources, sources) {
				return kept.Text
			}
		}
	}
	return nil
}

func (w *window) render(v *version, sources []source) *Text {
	w.mu.Lock()
	defer w.mu.Unlock()
	if text := v.text(sources); text != nil {
		return text
	}
	text := newText(v.render(w.dir, func(i int) (source, time.Time) { return sources[v.runOf[i]], v.expires[i] }))
	all := []keptText{{sources, text}}
	if former := v.texts.Load(); former != nil {
		all = append(all, (*former)[:min(len(*former), maxTexts-1)]...)
	}
	v.texts.Store(&all)
	return text
}
