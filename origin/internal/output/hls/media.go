package hls

import (
	"slices"
	"strings"
	"time"

	"weir/internal/media"
	"weir/playlist"
)

// Multiples of the target duration, of which HLSbis makes rules for live playlists.
const (
	SkipUntil = 6 // CAN-SKIP-UNTIL "MUST be at least six times the target duration" (4.4.3.8)
	holdBack  = 3 // HOLD-BACK likewise
)

// partHoldBack is PART-HOLD-BACK in part targets: "MUST be at least twice the Part Target
// Duration" and "SHOULD be at least three times" it (HLSbis 4.4.3.8), "MUST" in authoring 14.3.
const partHoldBack = 3

// Media returns the media playlist of a listing.
func Media(l *media.Listing) *playlist.Media {
	var m *playlist.Media
	n := l.Segments.Len()
	lines := NewLines(l.Dir(), n)
	for s := range l.Segments.All() {
		if m == nil {
			m = Head(l, &s)
			m.Segments = make([]playlist.Segment, 0, n)
		}
		m.Segments = m.Segments[:len(m.Segments)+1]
		lines.Next(&m.Segments[len(m.Segments)-1], &s)
	}
	if l.Live != nil && !l.Ended {
		addEdge(m, l, lines)
	}
	return m
}

// Head returns the playlist of a listing that starts with first, without its segments.
func Head(l *media.Listing, first *media.Segment) *playlist.Media {
	m := &playlist.Media{
		TargetDuration: int(l.Target / time.Second), MediaSequence: first.Number, DiscontinuitySequence: first.Timeline,
		// "if a live stream will ever have a discontinuity": authoring 8.17. Any may.
		EmitDiscontinuitySequence: true,
		IndependentSegments:       l.Independent, IFramesOnly: l.KeyFrames, EndList: l.Ended,
		Start:      start(media.StartIn(l.Span, first.Date)),
		DateRanges: make([]playlist.DateRange, len(l.Events)),
	}
	if m.Start != nil {
		m.Type = playlist.Event
	} else if l.Live == nil {
		m.Type = playlist.VOD
	}
	for i := range l.Events {
		m.DateRanges[i] = l.Events[i].DateRange
	}
	return m
}

// start returns the EXT-X-START of an open span, which looks live to players. It is there from the first version on,
// since a server may not add it later (HLSbis 6.2.1): a span that has just started has it too, though "the TIME-OFFSET
// SHOULD NOT be within three Target Durations of the end" (4.4.2.2).
func start(offset *time.Duration) *playlist.Start {
	if offset == nil {
		return nil
	}
	return &playlist.Start{Offset: *offset, Precise: *offset > 0}
}

// Lines turns consecutive segments into their lines of a playlist.
type Lines struct {
	dir     string
	n       int             // about how many there are
	uris    strings.Builder // one allocation for all
	started bool
	before  media.Segment // as far as the next depends on it
	section *playlist.Map // of before
	key     *playlist.Key // likewise, if weir has encrypted it
}

// NewLines returns Lines for about n segments, whose URIs start with dir.
func NewLines(dir string, n int) *Lines { return &Lines{dir: dir, n: n} }

// Next sets x, which is empty, to the lines of the next segment, and returns it.
func (l *Lines) Next(x *playlist.Segment, s *media.Segment) *playlist.Segment {
	x.URI, x.ByteRange, x.Duration, x.ProgramDateTime, x.Gap = l.uri(s), byteRange(s.Location), s.Duration, s.Date, s.Gap
	// The first has no predecessor to differ from: its number says it all. Players stall at a tag in front (hls.js 1096).
	x.Discontinuity = l.started && s.StartsPeriod(&l.before)
	switch {
	case s.Init == nil:
	case s.Init == l.before.Init && s.Tags == l.before.Tags:
		x.Map = l.section
	default:
		x.Map = &playlist.Map{URI: l.dir + s.Init.Name, ByteRange: byteRange(&s.Init.Location)}
	}
	s.Tags.Apply(x)
	if s.Protection != l.before.Protection {
		l.key, l.before.Protection = keyOf(s.Protection), s.Protection
	}
	if l.key != nil {
		x.Key = l.key
	}
	// A key applies to the EXT-X-MAP tags behind it (HLSbis 4.4.4.4), so that of a clear init segment comes first.
	if l.key != nil && x.Map != nil && !s.Init.Keyless {
		x.Map.Key = l.key
	}
	l.started, l.section = true, x.Map
	l.before.Number, l.before.Timeline, l.before.Init, l.before.Tags = s.Number, s.Timeline, s.Init, s.Tags
	return x
}

func (l *Lines) uri(s *media.Segment) string {
	if s.Location != nil && l.dir == "" {
		return s.Location.Name
	}
	name, from := s.AppendName(make([]byte, 0, 64)), l.uris.Len()
	if from == 0 {
		l.uris.Grow(l.n * (len(l.dir) + len(name)))
	}
	l.uris.WriteString(l.dir)
	l.uris.Write(name)
	return l.uris.String()[from:]
}

func byteRange(at *media.Location) *playlist.ByteRange {
	if at == nil || at.Length == 0 {
		return nil
	}
	return &playlist.ByteRange{Length: at.Length, Offset: at.Offset}
}

// addEdge adds to a playlist that goes on which requests the server supports, parts, hints of what comes next, and
// "one EXT-X-RENDITION-REPORT tag for each" other rendition (HLSbis appendix B.1), with relative URIs (4.4.5.4).
func addEdge(m *playlist.Media, l *media.Listing, lines *Lines) {
	edge := l.Live
	m.PartTarget, m.Control = edge.PartTarget, &playlist.Control{CanBlockReload: edge.Waits, PartHoldBack: partHoldBack * edge.PartTarget}
	if edge.Updates {
		m.Control.CanSkipUntil, m.Control.CanSkipDateRanges, m.Control.HoldBack = SkipUntil*l.Target, true, holdBack*l.Target
	}
	for i, list := range edge.Parts {
		m.Segments[len(m.Segments)-len(edge.Parts)+i].Parts = parts(list)
	}
	if edge.Open != nil {
		m.Partial = lines.Next(&playlist.Segment{}, edge.Open)
		m.Partial.Parts = parts(edge.OpenParts)
	}
	m.NextKey = keyOf(edge.NextKey)
	if edge.NextPart != "" {
		m.Hints = append(m.Hints, playlist.Hint{URI: edge.NextPart, Length: -1})
	}
	// "If the next Partial Segment has a different Media Initialization Section, a hint for it": appendix B.1.
	if edge.NextInit != nil {
		m.Hints = append(m.Hints, playlist.Hint{Map: true, URI: edge.NextInit.Name, Length: -1})
	}
	m.Reports = make([]playlist.Report, len(edge.Others))
	for i, e := range edge.Others {
		m.Reports[i] = playlist.Report{URI: "../" + e.Track + "/" + Index, LastMSN: e.Number, LastPart: e.Part}
	}
}

func parts(list []media.Part) []playlist.Part {
	out := make([]playlist.Part, len(list))
	for i, p := range list {
		out[i] = playlist.Part{URI: p.Name, Duration: p.Duration, Independent: p.Independent}
	}
	return out
}

// delta returns the Playlist Delta Update of m, the whole playlist of a listing (HLSbis 6.2.5.1); nil: there is nothing
// to skip. It skips old date ranges too if ranges is set.
//
// Discontinuities are never skipped, though they may be. hls.js up to 1.5.18 counts them anew with each update, so
// that what it plays seems to be of another timeline each time, and 1.6.2 stops with a fatal error (hls.js 6949, 7282).
//
// Nor are segments that were only just listed, of which a fill brings many at once. video.js stops for good at a skipped
// segment that it does not know.
func delta(l *media.Listing, m *playlist.Media, ranges bool) *playlist.Media {
	// In an update hls.js 1.7.4 overlooks a discontinuity before the open segment. If it overlooks that of the video
	// and sees that of the audio, it loads no audio until the segment is complete. So it gets the whole playlist.
	if m.Control == nil || m.Control.CanSkipUntil == 0 || m.Partial != nil && m.Partial.Discontinuity {
		return nil
	}
	// It is rendered once, for all requests while this is the newest version: what is young, or was
	// removed lately, when the version is published covers later requests, too.
	since := l.Live.Published.Add(-m.Control.CanSkipUntil)
	old := func(id string) bool {
		return slices.ContainsFunc(l.Events, func(e media.Event) bool { return e.ID == id && e.Changed.Before(since) })
	}
	d, ok := m.Delta(max(m.Control.CanSkipUntil, l.Live.Unseen), ranges, old, l.Live.Removed)
	if !ok || slices.ContainsFunc(m.Segments[:d.Skip.Segments], func(s playlist.Segment) bool { return s.Discontinuity }) {
		return nil
	}
	return d
}
