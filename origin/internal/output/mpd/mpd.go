// Package mpd renders the MPDs of DASH that viewers receive, from any [media.Source] whose tracks are fragmented MP4.
//
// An MPD names the segments that the playlists name, and is rendered once for each version of its listings. It depends
// on those alone, so that it is the same after a restart and on both origins of a pair
// (docs/internals/decisions/output-formats.md). Only during an outage does the clock count too: the time-shift buffer
// then grows in steps, each of which is rendered once.
//
// A track is cut into runs, each of which fits one template. A period begins wherever a run of video or audio does, and is
// named by its date. A live source says where the first run of its window began. Media times are those of the segments in
// a live window. Elsewhere they follow the dates, from the times of the first and the last segment of each run.
package mpd

import (
	"context"
	"fmt"
	"hash/maphash"
	"path"
	"slices"
	"sync"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/output/wvtt"
	"weir/origin/internal/response"
	"weir/playlist"
)

const (
	// Index is the name of the MPD in the directory of a title or a span.
	Index = "index.mpd"
	// Steady is the name of the MPD for televisions: it has no low latency, and its subtitles are TTML.
	Steady = "steady.mpd"
	// Simple is the name of a channel's MPD with one period and segments of one duration.
	Simple = "simple.mpd"
	// MIMEType is its content type.
	MIMEType = "application/dash+xml"

	maxKept   = 32 << 20 // bytes of rendered MPDs
	entrySize = 2 << 10  // that each takes beside its text
	// renderFor bounds a rendering, which may read from a bucket. What it has read is kept for the next.
	renderFor = 30 * time.Second
)

// Is reports whether a name is that of an MPD.
func Is(name string) bool { return name == Index || name == Steady || name == Simple }

// Manifests keeps the newest MPD of each title and span. The zero value is empty.
type Manifests struct {
	inits inits

	mu    sync.Mutex // guards what follows
	all   map[string]*rendering
	bytes int
}

// A rendering is one version of an MPD.
type rendering struct {
	version uint64
	bytes   int       // guarded by Manifests.mu
	until   time.Time // when an outage changes the text; zero: never, or not known yet. Guarded by Manifests.mu.
	text    func() (*response.Playlist, error)
}

// expired reports whether the same version has to be rendered again.
func (r *rendering) expired() bool { return !r.until.IsZero() && time.Until(r.until) <= 0 }

// Serve responds with the MPD of a selection.
func (m *Manifests) Serve(ctx context.Context, req *web.Request, sel media.Selection, renderings response.Counter) (*web.Response, media.Caching, error) {
	in, caching, err := list(ctx, sel, path.Base(req.Path))
	if err != nil {
		return nil, caching, err
	}
	r := m.rendering(req.Path, in.version(), func(r *rendering) (*response.Playlist, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), renderFor) // other requests may wait for it too
		defer cancel()
		d, err := in.document(ctx, &m.inits)
		if err != nil {
			m.keep(req.Path, r, -1, time.Time{})
			return nil, err
		}
		until := d.coverOutage(time.Now())
		text := d.render()
		renderings.Inc()
		m.keep(req.Path, r, len(text)+entrySize, until)
		return response.NewPlaylist(text, append(hls.Fields(in.listings[0]), "Content-Type", MIMEType)...), nil
	})
	text, err := r.text()
	if err != nil {
		return nil, caching, err
	}
	return text.Response(req, caching.Life), caching, nil
}

// rendering returns that of a version of the MPD at a path.
func (m *Manifests) rendering(path string, version uint64, render func(*rendering) (*response.Playlist, error)) *rendering {
	m.mu.Lock()
	defer m.mu.Unlock()
	if was := m.all[path]; was != nil && was.version == version && !was.expired() {
		return was
	} else if was != nil {
		m.bytes -= was.bytes
	} else if m.all == nil {
		m.all = map[string]*rendering{}
	}
	r := &rendering{version: version}
	r.text = sync.OnceValues(func() (*response.Playlist, error) { return render(r) })
	m.all[path] = r
	return r
}

// keep notes the size of a rendering and when it expires, and drops others that do not fit beside it. With a negative
// size it drops r.
func (m *Manifests) keep(path string, r *rendering, bytes int, until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.all[path] != r {
		return
	}
	if bytes < 0 {
		delete(m.all, path)
		return
	}
	r.until = until
	r.bytes, m.bytes = bytes, m.bytes+bytes
	for other, x := range m.all {
		if m.bytes <= maxKept {
			break
		}
		if x != r {
			m.bytes -= x.bytes
			delete(m.all, other)
		}
	}
}

// An input is all that an MPD depends on.
type input struct {
	sel  media.Selection
	name string       // of the MPD
	text *wvtt.Format // of its subtitles
	*media.Presentation
	listings []*media.Listing // those of the variants first
}

// refuse says why a title has no MPD.
func refuse(title, why string) error {
	return response.Absent("no_dash", title+" has no DASH: "+why+". It plays as HLS, at "+hls.Index, 10*time.Second)
}

// list returns the presentation and its listings, and for how long caches may keep their MPD.
func list(ctx context.Context, sel media.Selection, name string) (*input, media.Caching, error) {
	p, caching, err := sel.Describe(ctx)
	if err != nil {
		return nil, caching, err
	}
	if sel.Scheme == media.AES128 {
		return nil, caching, refuse(sel.Title, "DASH players cannot decrypt aes-128, which encrypts whole files (set encryption to cbcs-cenc)")
	}
	if whole, ok := sel.Whole.(media.Recorded); ok && !p.Span.Start.IsZero() { // it is not over, and this is what it has so far
		if sel.Source, err = whole.Past(p.Span.String()[len(playlist.SpanMark):]); err != nil {
			return nil, caching, err
		}
	}
	in, missing := &input{sel: sel, name: name, text: wvtt.WebVTT, Presentation: p}, response.Absent("not_yet", "there is no video or audio yet", response.Soon)
	if name == Steady {
		in.text = wvtt.TTML
	}
	for i, track := range tracksOf(p) {
		l, c, err := sel.List(ctx, track, media.Query{Steady: name != Index, Elsewhere: name != Simple})
		switch status := web.StatusOf(err); {
		case err == nil:
			// The MPD of a video changes with its version, and that of a span that is not over with its end.
			in.listings = append(in.listings, l)
			if len(in.listings) == 1 && p.Span.Start.IsZero() && (l.Live != nil || !l.Span.Start.IsZero()) {
				caching.Life, caching.Held = c.Life, c.Held
			}
		case status != 404 && status != 410, web.ReasonOf(err) == "not_over":
			return nil, c, err
		case i == 0: // the others may have had that time
			missing = err
		}
	}
	if len(in.listings) == 0 {
		return nil, caching, missing
	}
	if name == Simple && (in.listings[0].Live == nil || sel.Scheme != media.Clear) {
		return nil, caching, response.Absent("no_dash", "only a live channel without encryption has "+Simple+". Use "+Index, 10*time.Second)
	}
	return in, caching, nil
}

// tracksOf returns the names of the tracks in the order of the presentation, each once.
func tracksOf(p *media.Presentation) (names []string) {
	add := func(name string) {
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for i := range p.Variants {
		add(p.Variants[i].Track)
	}
	for i := range p.Alternatives {
		add(p.Alternatives[i].Track)
	}
	return names
}

var seed = maphash.MakeSeed()

// version returns a hash of the input. Pointers would not do: a further part makes a new listing and no new MPD, and the
// archive makes a listing for each request.
func (in *input) version() uint64 {
	sum := media.Once(&in.Memo, Index, func() uint64 { return maphash.String(seed, fmt.Sprint(in.Variants, in.Alternatives)) })
	for _, l := range in.listings {
		sum = maphash.Comparable(seed, [2]uint64{sum, media.Once(&l.Memo, Index, func() uint64 { return versionOf(l) })})
	}
	return sum
}

func versionOf(l *media.Listing) uint64 {
	sum := maphash.String(seed, fmt.Sprint(l.Track, l.Ended, l.Publishing, l.Target, l.BitRate))
	add := func(s *media.Segment) {
		type facts struct {
			sum, number, timeline uint64
			epoch, ext, init      string
			date                  int64
			gap                   bool
		}
		is := facts{sum, s.Number, s.Timeline, s.Epoch, s.Ext, "", s.Date.UnixNano(), s.Gap}
		if s.Init != nil {
			is.init = s.Init.Name
		}
		sum = maphash.Comparable(seed, is)
		if s.Protection != nil { // a vendor's URLs can change
			sum = maphash.String(seed, fmt.Sprint(sum, s.Protection.Systems))
		}
	}
	var before media.Segment
	for s := range l.Segments.All() { // the ends of a run stand for what lies between
		if before.Duration == 0 || s.StartsRun(&before, 0) {
			add(&before)
			add(&s)
		}
		before = s
	}
	add(&before)
	if s, ok := openOf(l); ok {
		sum++ // it has the same facts when it is finished
		add(&s)
	}
	for _, e := range eventsOf(l) {
		sum = maphash.String(seed, fmt.Sprint(sum, e))
	}
	return sum
}
