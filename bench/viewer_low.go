package bench

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/playlist"
)

// Low has a [Viewer] play as low-latency players do: the first playlist plainly, each next one
// by a blocking request that names the part after the last one listed, and by delta update
// while its copy is fresh enough; each part as it is listed.
type Low struct {
	On bool
	// Hints has it request the part that a playlist hints at as soon as it does, as Safari
	// does and hls.js does not.
	Hints bool
	// Whole has it never request delta updates.
	Whole bool
	// Clock is that of the feed it watches, and gives latencies of parts. nil: they are not
	// measured.
	Clock *Clock
}

// piece is what a low-latency player loads next: a part, or a segment whose parts are not
// listed.
type piece struct {
	uri      string
	section  string // the initialization section
	key      string // the URI of its key
	duration time.Duration
	hold     time.Duration // how much is held before playing begins
	gap      bool
	part     bool
	late     bool      // it was listed while the player was still loading what it begins with
	ends     time.Time // the date of its end; zero: not known
	from     rendition
}

// position is a part of a segment.
type position struct {
	msn  uint64
	part int
}

// lowPlayer is a media playlist as it is followed.
type lowPlayer struct {
	*Viewer
	rules  Rulebook
	now    *playlist.Media
	loaded time.Time
	next   position
	all    atomic.Bool // what it begins with is known
	caught atomic.Bool // and it has had all that was listed

	mu     sync.Mutex
	hinted map[string]*ahead // by URI
}

// ahead is a part that was requested before it was listed.
type ahead struct {
	done chan struct{} // closed when there is an answer
	came bool
}

// play loads playlists, while what they list is loaded beside it.
func (l *lowPlayer) play(ctx context.Context, began time.Time, counts bool) error {
	ctx, cancel := context.WithCancelCause(ctx)
	pieces := make(chan piece, 1<<12)
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := l.media(ctx, pieces, began, counts); err != nil {
			cancel(err)
		}
	})
	err := l.reload(ctx, pieces)
	close(pieces)
	if err != nil {
		cancel(err)
	}
	wg.Wait()
	cancel(nil)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	return err
}

// reload loads one version after the other and hands on what each lists anew.
func (l *lowPlayer) reload(ctx context.Context, pieces chan<- piece) error {
	for {
		query, asked, from := l.query(), time.Now(), l.ladder.current()
		a, err := l.fetch(ctx, from.target+query, "playlist", maxPlaylist)
		var no *statusError
		if errors.As(err, &no) && no.status == http.StatusServiceUnavailable && query != "" {
			continue // nothing came for as long as a request may wait: it retries
		}
		if err != nil {
			return err
		}
		m, broken, err := l.rules.Read(a.body)
		for _, what := range broken {
			l.opts.Stats.breach(what)
		}
		if err != nil {
			if len(broken) == 0 {
				l.opts.Stats.breach("media playlist: " + err.Error())
			}
			return err
		}
		first := !l.all.Load()
		advanced := l.now == nil || goesOn(l.now, m)
		if first {
			l.next = startOf(m)
		}
		l.now, l.loaded = m, time.Now()
		listed, switched := l.listed(m)
		for _, p := range listed {
			p.from, p.late = from, first || !l.caught.Load()
			select {
			case pieces <- p:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		l.all.Store(true)
		if switched {
			l.now, l.rules = nil, l.rulebook()
			continue
		}
		l.hint(ctx, m)
		switch {
		case m.EndList:
			return nil
		case m.Control != nil && m.Control.CanBlockReload && advanced:
		default:
			if err := pause(ctx, time.Until(asked.Add(cadence(m, advanced)))); err != nil {
				return err
			}
		}
	}
}

// goesOn reports whether now has something behind the end of before.
func goesOn(before, now *playlist.Media) bool {
	at := func(m *playlist.Media) (n uint64, parts int) {
		if m.Partial != nil {
			parts = len(m.Partial.Parts)
		}
		return m.Next(), parts
	}
	n, parts := at(before)
	n2, parts2 := at(now)
	return n2 > n || n2 == n && parts2 > parts || now.EndList
}

// query is the delivery directives of the next request.
func (l *lowPlayer) query() string {
	m := l.now
	if m == nil || m.Control == nil {
		return ""
	}
	d := playlist.Directives{MSN: -1, Part: -1}
	if c := m.Control; c.CanBlockReload {
		d.MSN = int64(m.Next())
		if m.PartTarget > 0 {
			d.Part = 0
		}
		if m.Partial != nil {
			d.Part = int64(len(m.Partial.Parts))
		}
		// "A Client SHOULD NOT request a Playlist Delta Update unless it already has a
		// version of the Playlist that is no older than one-half of the Skip Boundary" (6.3.7).
		if !l.opts.Low.Whole && c.CanSkipUntil > 0 && time.Since(l.loaded) < c.CanSkipUntil/2 {
			d.Skip = "YES"
			if c.CanSkipDateRanges {
				d.Skip = "v2"
			}
		}
	}
	if d.None() {
		return ""
	}
	return "?" + d.Canonical()
}

// startOf is where playing begins: at the last part that a decoder can start with and that is
// PART-HOLD-BACK or more from the end; without parts three segments from the end.
func startOf(m *playlist.Media) position {
	var behind time.Duration
	hold := holdBack(m)
	for i := len(m.Segments); i >= 0 && m.PartTarget > 0; i-- {
		s := m.Partial
		if i < len(m.Segments) {
			s = &m.Segments[i]
		}
		if s == nil {
			continue
		}
		n := m.MediaSequence + uint64(i)
		if i < len(m.Segments) && len(s.Parts) == 0 {
			return position{n, 0} // from here on only whole segments are listed
		}
		for part := len(s.Parts) - 1; part >= 0; part-- {
			behind += s.Parts[part].Duration
			if behind >= hold && s.Parts[part].Independent {
				return position{n, part}
			}
		}
	}
	return position{m.MediaSequence + uint64(max(0, len(m.Segments)-3)), 0}
}

// holdBack is how far from the end a low-latency player stays.
func holdBack(m *playlist.Media) time.Duration {
	if m.Control != nil && m.Control.PartHoldBack > 0 {
		return m.Control.PartHoldBack
	}
	return 3 * m.PartTarget
}

// listed is what a version lists from where the player is, which then is behind it. The list ends early,
// before a segment, if the player switches to another variant there.
func (l *lowPlayer) listed(m *playlist.Media) (pieces []piece, switched bool) {
	if l.next.msn < m.MediaSequence {
		l.next = position{m.MediaSequence, 0}
	}
	for ; l.next.msn < m.Next(); l.next = (position{l.next.msn + 1, 0}) {
		if l.next.part == 0 && l.adapt() {
			return pieces, true
		}
		s, date := &m.Segments[l.next.msn-m.MediaSequence], dateOf(m, int(l.next.msn-m.MediaSequence))
		if len(s.Parts) == 0 {
			pieces = append(pieces, piece{s.URI, section(s), keyOf(s), s.Duration, time.Duration(m.TargetDuration) * 3 * time.Second, s.Gap, false, false, after(date, s.Duration), rendition{}})
			continue
		}
		pieces = append(pieces, partsOf(m, s, l.next.part, date)...)
	}
	if s := m.Partial; s != nil && l.next.msn == m.Next() && l.next.part < len(s.Parts) {
		if l.next.part == 0 && l.adapt() {
			return pieces, true
		}
		pieces = append(pieces, partsOf(m, s, l.next.part, dateOf(m, len(m.Segments)))...)
		l.next.part = len(s.Parts)
	}
	return pieces, false
}

// partsOf returns the parts from an index on, of a segment that begins at a date.
func partsOf(m *playlist.Media, s *playlist.Segment, from int, date time.Time) (pieces []piece) {
	hold := holdBack(m)
	for i := range s.Parts {
		p := &s.Parts[i]
		date = after(date, p.Duration)
		if i >= from {
			pieces = append(pieces, piece{p.URI, section(s), keyOf(s), p.Duration, hold, p.Gap, true, false, date, rendition{}})
		}
	}
	return pieces
}

func section(s *playlist.Segment) string {
	if s.Map == nil {
		return ""
	}
	return s.Map.URI
}

// media loads pieces in order and keeps the player's buffer.
func (l *lowPlayer) media(ctx context.Context, pieces <-chan piece, began time.Time, counts bool) error {
	var (
		init [2]string // the playlist and the initialization section that it has
		key  string    // the URI of the key that it has
	)
	d := deck{Viewer: l.Viewer, opened: began, counts: counts}
	defer d.close()
	for p := range pieces {
		if err := l.unlock(ctx, p.from.target, p.key, &key); err != nil {
			return err
		}
		if need := [2]string{p.from.target, p.section}; p.section != "" && need != init {
			if err := l.Viewer.media(ctx, p.from.target, p.section, "init"); err != nil {
				return err
			}
			init = need
		}
		if !p.gap {
			if err := l.load(ctx, p); errors.Is(err, errSkipped) {
				continue
			} else if err != nil {
				return err
			}
		}
		if l.all.Load() && len(pieces) == 0 {
			l.caught.Store(true)
		}
		d.put(p.duration, p.hold/3, p.from.bitrate, p.ends)
	}
	d.over = l.now != nil && l.now.EndList
	return nil
}

// load gets a part or segment, unless it was had ahead.
func (l *lowPlayer) load(ctx context.Context, p piece) error {
	if l.had(ctx, p.uri) {
		return nil
	}
	if !p.part && hasHost(p.uri) {
		return l.Viewer.media(ctx, p.from.target, p.uri, "segment")
	}
	target, err := resolve(p.from.target, p.uri)
	if err != nil {
		l.opts.Stats.breach("part: " + err.Error())
		return err
	}
	what := "segment"
	if p.part {
		what = "part"
	}
	a, err := l.fetch(ctx, target, what, l.kept())
	if err == nil && p.part && !p.late {
		l.delivered(a.body)
	}
	return err
}

// hint requests what a version hints at, once.
func (l *lowPlayer) hint(ctx context.Context, m *playlist.Media) {
	if !l.opts.Low.Hints {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range m.Hints {
		if h.Map || l.hinted[h.URI] != nil {
			continue
		}
		target, err := resolve(l.ladder.current().target, h.URI)
		if err != nil {
			l.opts.Stats.breach("hint: " + err.Error())
			continue
		}
		if l.hinted == nil {
			l.hinted = map[string]*ahead{}
		}
		a := &ahead{done: make(chan struct{})}
		l.hinted[h.URI] = a
		measured := l.caught.Load()
		go func() {
			defer close(a.done)
			a.came = l.ahead(ctx, target, measured)
		}()
	}
}

// ahead waits for a part that is not listed yet. That it is withdrawn, with 404, is no
// failure.
func (l *lowPlayer) ahead(ctx context.Context, target string, measured bool) bool {
	target, news := l.cmcd.report(target, "part", l.ladder.current().track)
	got, err := request{target: target, keep: l.kept()}.send(ctx, l.edges[l.at], l.line)
	if err != nil || got.status != http.StatusOK {
		l.cmcd.failed("", news) // the part is requested again once it is listed
	}
	switch {
	case ctx.Err() != nil:
	case err != nil:
		l.opts.Stats.request(0)
		l.opts.Stats.fail("hint cut")
		l.opts.Stats.stepRefused(Watching, CutShort, time.Now())
	case got.status == http.StatusOK:
		l.opts.Stats.request(got.size)
		if measured {
			l.delivered(got.body)
		}
		return true
	case got.status == http.StatusNotFound:
		l.opts.Stats.request(0)
		l.opts.Stats.withdrawal()
	default:
		l.opts.Stats.request(0)
		l.opts.Stats.fail(fmt.Sprintf("hint %d", got.status))
		l.opts.Stats.stepRefused(Watching, got.refusal(), time.Now())
	}
	return false
}

// had waits for the answer to a hint at uri, if there was one, and reports whether that was
// the part.
func (l *lowPlayer) had(ctx context.Context, uri string) bool {
	l.mu.Lock()
	a := l.hinted[uri]
	delete(l.hinted, uri)
	l.mu.Unlock()
	if a == nil {
		return false
	}
	select {
	case <-a.done:
		return a.came
	case <-ctx.Done():
		return false
	}
}

// kept is how much of media it keeps, in bytes: to read the time in it, all.
func (l *lowPlayer) kept() int64 {
	if l.opts.Low.Clock == nil {
		return 0
	}
	return maxMedia
}

// delivered takes the time of a part that is there whole.
func (l *lowPlayer) delivered(part []byte) {
	if l.opts.Low.Clock == nil {
		return
	}
	if age, ok := l.opts.Low.Clock.Age(part, time.Now()); ok {
		l.opts.Stats.part(age)
	}
}
