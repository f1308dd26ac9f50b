package hlsinput

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/format/dash"
	"weir/playlist"
)

const (
	liveSegments = 3  // how far behind live a playlist is joined (HLSbis 6.3.3)
	farSegments  = 6  // how far behind live it is continued after an interruption
	staleCopies  = 10 // by how many segments a cache's copy of it may be behind

	attempts    = 3 // for a segment, before a later one is read
	maxFailures = 9 // consecutive ones, before a follower gives up

	minReload = 500 * time.Millisecond
	maxReload = 10 * time.Second
	minStall  = 20 * time.Second // without a new segment, before a follower gives up
)

// A start is where the variant was joined. The renditions are joined there too: their sequence numbers may be others.
type start struct {
	before, after time.Duration // of the playlist
	target        time.Duration
}

// A follower reads the segments of a media playlist in their order. It is for one goroutine.
type follower struct {
	source    *Source
	name      string              // for errors
	locate    func(*index) string // returns the playlist's URI
	limit     int64               // of a segment
	leads     bool                // it is the variant's, and so renews the index
	hasty     bool                // it gives up after the attempts for one segment, until one was read
	ownServer bool                // it reads only from the server of the index
	start     start               // unless it leads

	like *dash.Representation // that it follows through the periods of an MPD

	list   *listing  // nil: none has been loaded
	reload time.Time // when it may be loaded again
	behind time.Time // since when the server sends playlists that end before it; zero: it does not

	next      uint64        // media sequence number
	offset    time.Duration // where that segment starts, from the start
	continues bool          // it started where the last Read stopped
	proven    bool          // a segment was read
	broken    bool          // the segment before next was not read
	key, init resource
	breaks    breaks // if it leads

	tries, failures int // of the next segment; consecutive ones of any kind
	faults          faultlog.Log
}

// A listing is a media playlist, or a representation of an MPD in that form. It never changes.
type listing struct {
	*playlist.Media
	base   *url.URL // its address
	places []place  // of the segments of an MPD
}

// A segment is what a follower has downloaded.
type segment struct {
	number           uint64
	offset, duration time.Duration
	discontinuity    bool
	gap              bool // it has no data
	data, init       []byte
	cues             []playlist.Cue // of ad breaks
	place            place          // if it is of an MPD
}

// resume loads the variant's playlist and chooses the first segment.
func (f *follower) resume(ctx context.Context, x *index, at position) (start, error) {
	m, err := f.firstListing(ctx, x)
	if err != nil {
		return start{}, err
	}
	f.keep(m)
	f.source.marked = hasMarks(m.Media)
	f.source.recorded.Store(m.EndList)
	f.reload = time.Now().Add(f.interval(true))
	listed := at.begun && at.next >= m.First() && at.next <= m.Next()
	switch {
	case m.EndList && (at.ended || at.begun && (!listed || at.next == m.Next())):
		return start{}, ErrEnded
	case listed && (m.EndList || !at.ended && m.Next()-at.next <= farSegments):
		f.next, f.continues, f.proven = at.next, true, true
	case m.EndList:
		f.next = m.First()
	default:
		f.next = liveStart(m)
	}
	i := f.next - m.First()
	return start{before: length(m.Segments[:i]), after: length(m.Segments[i:]), target: f.target()}, nil
}

// firstListing returns the variant's playlist at the start of a Read.
func (f *follower) firstListing(ctx context.Context, x *index) (_ *listing, err error) {
	if x.mpd != nil {
		return f.listingOf(x, f.source.led)
	}
	text, base := x.media, x.base
	if text == nil {
		if text, base, err = f.getPlaylist(ctx, x); err != nil {
			return nil, fmt.Errorf("the playlist of %s: %w", f.name, err)
		}
	}
	m, err := parseMedia(text)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, ErrUnsupported)
	}
	return &listing{Media: m, base: base}, nil
}

// nextListing returns the playlist as it is now.
func (f *follower) nextListing(ctx context.Context) (*listing, error) {
	x := f.source.index.Load()
	if x.mpd != nil {
		return f.reloadMPD(ctx, x)
	}
	text, base, err := f.getPlaylist(ctx, x)
	if err != nil {
		return nil, err
	}
	m, err := parseMedia(text)
	return &listing{Media: m, base: base}, err
}

// keep makes a playlist the current one.
func (f *follower) keep(m *listing) {
	f.list, f.behind = m, time.Time{}
	if f.leads && m.places != nil {
		f.source.led = m
	}
}

// join chooses the first segment of a rendition. That is a segment early, as its playlist may be ahead of the variant's.
func (f *follower) join() {
	m, margin := f.list, f.target()
	f.next, f.offset = m.First(), f.start.after-length(m.Segments)
	if m.EndList {
		f.offset = -f.start.before
	}
	for _, g := range m.Segments {
		if f.offset+g.Duration > -margin || f.next+1 == m.Next() {
			break
		}
		f.next, f.offset = f.next+1, f.offset+g.Duration
	}
}

func liveStart(m *listing) uint64 {
	return m.Next() - uint64(min(len(m.Segments), liveSegments))
}

func length(segments []playlist.Segment) (d time.Duration) {
	for i := range segments {
		d += segments[i].Duration
	}
	return d
}

// target returns how long the newest segments last. EXT-X-TARGETDURATION may be far more, or wrong.
func (f *follower) target() (d time.Duration) {
	for _, g := range f.list.Segments[liveStart(f.list)-f.list.First():] {
		d = max(d, g.Duration)
	}
	if d == 0 {
		return time.Duration(f.list.TargetDuration) * time.Second
	}
	return d
}

// interval returns the time between two loads of the playlist (HLSbis 6.3.4).
func (f *follower) interval(changed bool) time.Duration {
	d := f.target()
	if !changed {
		d /= 2
	}
	return min(max(d, minReload), maxReload)
}

// read waits for the next segment and passes it to use, whose error counts as a failure of the download. It returns
// ErrEnded after the last one. After any other error it may be called again.
func (f *follower) read(ctx context.Context, use func(*segment) error) error {
	for began := time.Now(); ctx.Err() == nil; {
		var err error
		switch m := f.list; {
		case m != nil && f.next < m.Next():
			g := &m.Segments[f.next-m.First()]
			if g.Gap {
				defer f.advance(g, true)
				return use(&segment{number: f.next, offset: f.offset, duration: g.Duration, gap: true})
			}
			if f.tries >= attempts && (f.next+1 < m.Next() || m.EndList && f.proven) {
				f.advance(g, true)
				continue
			}
			if err = f.readSegment(ctx, g, use); err == nil {
				return nil
			}
		case m != nil && m.EndList:
			return ErrEnded
		case m != nil && time.Since(began) > max(minStall, 4*f.target()):
			return fmt.Errorf("the playlist of %s has had no new segment for %v", f.name, time.Since(began).Round(time.Second))
		default:
			if err = f.load(ctx); err == nil {
				continue
			}
		}
		if err := f.retry(ctx, err); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func (f *follower) readSegment(ctx context.Context, g *playlist.Segment, use func(*segment) error) (err error) {
	defer func() { // a follower has a goroutine of its own, where a parser's panic would end all channels
		if p := recover(); p != nil {
			f.tries++
			err = fmt.Errorf("BUG: reading segment %d of %s panicked: %v", f.next, f.name, p)
		}
	}()
	if g.Discontinuity || f.broken || f.tries > 0 {
		f.key, f.init = resource{}, resource{} // a packager that restarts writes others under the same names
	}
	data, init, err := f.download(ctx, g)
	cues, breaks := f.cuesOf(g)
	if err == nil {
		err = use(&segment{number: f.next, offset: f.offset, duration: g.Duration, discontinuity: g.Discontinuity || f.broken, data: data, init: init, cues: cues,
			place: f.list.placeOf(f.next)})
	}
	if err != nil {
		f.tries++
		return fmt.Errorf("segment %d of %s: %w", f.next, f.name, err)
	}
	if f.leads {
		f.source.loops.Store(f.source.loop.add(data, g.Duration))
	}
	f.breaks = breaks
	f.advance(g, false)
	f.failures, f.proven = 0, true
	return nil
}

// cuesOf returns the cues of the next segment, and the breaks after it.
func (f *follower) cuesOf(g *playlist.Segment) (cues []playlist.Cue, after breaks) {
	if !f.leads {
		return nil, after
	}
	if err := lostMarks(f.list.DateRanges, g); err != nil {
		if ok, _ := f.faults.Allow("marks", time.Hour); ok {
			f.source.warn(err)
		}
	}
	after = f.breaks
	cues = after.read(f.list.Media, f.next, f.offset)
	return cues, after
}

func (f *follower) advance(g *playlist.Segment, skipped bool) {
	f.next, f.offset, f.broken, f.tries = f.next+1, f.offset+g.Duration, skipped, 0
}

// retry prepares the next attempt after a failure, or returns the failure if there is to be none.
func (f *follower) retry(ctx context.Context, err error) error {
	f.failures++
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, ErrUnsupported) && (f.leads || !f.proven), errors.Is(err, errDRM), f.failures >= maxFailures, f.hasty && !f.proven && f.failures > attempts:
		return err
	case f.tries == attempts:
		f.warn(err)
	}
	pause := time.Second
	if f.list != nil {
		pause = min(f.interval(false), 2*time.Second)
	}
	backoff.Sleep(ctx, pause)
	// New tokens come with the index and the playlist. If those fail too, the next attempt reports it.
	refused := isRefusal(err)
	if f.leads && (refused || f.tries == 0 && f.failures%2 == 0) {
		_, _ = f.source.readIndex(ctx, nil)
	}
	if f.tries > 0 && (refused || !f.list.EndList && !time.Now().Before(f.reload)) {
		f.reload = time.Time{}
		_ = f.load(ctx)
	}
	return nil
}

// warn reports a failure that does not end the Read.
func (f *follower) warn(err error) {
	if ok, _ := f.faults.Allow("failed", time.Minute); ok {
		f.source.warn(err)
	}
}

// persist is read for a rendition, which must not end the variant: it reports failures and goes on trying.
func (f *follower) persist(ctx context.Context, use func(*segment) error) error {
	for {
		err := f.read(ctx, use)
		if err == nil || ctx.Err() != nil || errors.Is(err, ErrEnded) || errors.Is(err, ErrUnsupported) {
			return err
		}
		f.warn(err)
		f.failures = 0
		backoff.Sleep(ctx, maxReload)
	}
}

func (f *follower) getPlaylist(ctx context.Context, x *index) ([]byte, *url.URL, error) {
	text, base, err := f.get(ctx, x.base, f.locate(x), nil, maxPlaylist)
	if err == nil {
		text, err = tidy(text)
	}
	return text, base, err
}

// load loads the playlist when that is due.
func (f *follower) load(ctx context.Context) error {
	backoff.Sleep(ctx, time.Until(f.reload))
	began := time.Now()
	m, err := f.nextListing(ctx)
	if err != nil {
		return fmt.Errorf("the playlist of %s: %w", f.name, err)
	}
	former := f.list
	if former != nil && f.isStale(m) {
		f.reload = began.Add(f.interval(false))
		return nil
	}
	f.keep(m)
	f.reload = began.Add(f.interval(former == nil || m.Next() != former.Next()))
	switch {
	case former == nil:
		f.join()
	case m.Next() < former.Next() && m.EndList:
		f.next = m.Next()
	case m.Next() < former.Next(), f.next < m.First() && len(m.Segments) > farSegments:
		f.next, f.broken, f.tries = liveStart(m), true, 0
	case f.next < m.First():
		f.next, f.broken, f.tries = m.First(), true, 0
	}
	return nil
}

// isStale reports whether a playlist is an old copy from a cache. Otherwise one that ends earlier than the last is that of
// a packager that has restarted: it is far behind twice in a row, or a little for long.
func (f *follower) isStale(m *listing) bool {
	switch {
	case m.Next() >= f.list.Next():
		return false
	case f.behind.IsZero():
		f.behind = time.Now()
		return true
	}
	return f.list.Next()-m.Next() <= staleCopies && time.Since(f.behind) < liveSegments*f.target()
}
