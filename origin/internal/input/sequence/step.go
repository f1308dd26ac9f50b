package sequence

import (
	"weir/origin/internal/input/pushed"
)

// A Step is the next thing to publish: a segment with the bytes of an upload, or a gap.
type Step struct {
	Entry
	Upload   *pushed.Upload // nil: a gap
	Reason   GapReason
	NewRun   bool // nothing of its run was published yet: it may not continue the segment before
	Exact    bool // Duration was measured from the samples, as for the segments before
	FromFeed bool // it is a whole segment that a feed, which publishes uploads chunk by chunk, made of its chunks
}

// EachUpload calls do with the segment's upload and its init segment, if there are any.
func (s *Step) EachUpload(do func(*pushed.Upload)) {
	if s.Upload != nil {
		do(s.Upload)
	}
	if s.Init != nil {
		do(s.Init)
	}
}

// GapReason is why a segment is missing; it is a metric label.
type GapReason uint8

const (
	gapNone      GapReason = iota
	GapLost                // listed, and not uploaded in time
	GapUnlisted            // no playlist that lists it arrived
	gapByEncoder           // the encoder lists it as a gap
	GapNoInit              // its init segment was never uploaded
	GapFiller              // added for a discontinuity that only other renditions have
	GapSilence             // the media clock ran on without media
	GapRestart             // lost while the origin restarted
)

func (g GapReason) String() string {
	return [...]string{"none", "lost", "untold", "encoder", "no_init", "filler", "silence", "restart"}[g]
}

// DropUnloaded makes a gap of a step whose file was published before, and has left memory since.
func (s *Step) DropUnloaded() {
	if s.Upload != nil && (!s.Upload.InMemory() || s.Init != nil && !s.Init.InMemory()) {
		s.Upload, s.Init = nil, nil
		s.Reason = GapLost
	}
}
