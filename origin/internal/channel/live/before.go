package live

import (
	"slices"
	"time"

	"weir/internal/media"
)

// A Before is the last window of a rendition at the origin that had its channel before a move. MPDs go on listing it,
// because dash.js stops for good if the period that it plays vanishes. This origin has only its init segments. It never
// changes.
type Before struct {
	Began    media.Began     // of the first segment
	Segments []media.Segment // at least one, with consecutive numbers
}

// Last returns its newest segment.
func (b *Before) Last() *media.Segment { return &b.Segments[len(b.Segments)-1] }

// Shortened returns what is left of it when its first segments have gone, so that the rest lasts no longer than needed
// for d; nil: nothing is left. rotation is as in [media.Segment.StartsRun].
func (b *Before) Shortened(d, rotation time.Duration) *Before {
	from := len(b.Segments)
	for ; from > 0 && d > 0; from-- {
		d -= b.Segments[from-1].Duration
	}
	if from == len(b.Segments) {
		return nil
	}
	return &Before{Began: b.beganAt(from, rotation), Segments: b.Segments[from:]}
}

// beganAt returns where the run of the segment at an index began.
func (b *Before) beganAt(index int, rotation time.Duration) media.Began {
	began := b.Began
	for i := range index {
		began.Follow(&b.Segments[i+1], &b.Segments[i], rotation)
	}
	return began
}

// runOf is [media.Runs.RunOf] for its segments. b may be nil.
func (b *Before) runOf(s *media.Segment, rotation time.Duration) (media.Run, bool) {
	if b == nil || s.Number != b.Began.Number {
		return media.Run{}, false
	}
	return b.Began.Run(rotation), true
}

// init returns its init segment of that name; nil: it has none. b may be nil.
func (b *Before) init(name string) *media.Init {
	for i := 0; b != nil && i < len(b.Segments); i++ {
		if init := b.Segments[i].Init; init != nil && init.Name == name {
			return init
		}
	}
	return nil
}

// continuesBefore reports whether the window, which is not empty, goes on right behind that of the former origin. Steady
// playlists then list both: the former origin has never listed the segment that it closed at the handover.
func (s *Version) continuesBefore() bool {
	return s.Before != nil && s.Before.Last().Number+1 == s.Window[0].Number && s.Before.Last().Timeline == s.Window[0].Timeline
}

// withBefore returns the listing of a version with the segments of the former origin in front.
func (s *Version) withBefore(l *media.Listing) *media.Listing {
	l.Segments = media.Slice(slices.AppendSeq(slices.Clone(s.Before.Segments), l.Segments.All()))
	return l
}
