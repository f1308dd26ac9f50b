package recording

import (
	"slices"
	"time"

	"weir/internal/storage/seglog"
)

// A Pin is the part of a channel's past that is more than catch-up, such as a replay or a programme that is being
// recorded. A log loses its files in their order, so a pin reaches up to the present.
type Pin struct {
	From time.Time // the media from then on are the last to make room; zero: none are
	Held time.Time // those from then on also outlast the DVR; zero: none do
}

// pinSlack is how long before a pin the segment may begin that has its start.
const pinSlack = time.Minute

// first returns the index of the oldest file that has pinned media, or len(files).
func (c Pin) first(files []seglog.FileInfo) int {
	i := slices.IndexFunc(files, func(f seglog.FileInfo) bool { return f.Last.After(c.From) })
	switch {
	case c.From.IsZero() || i < 0:
		return len(files)
	case i > 0 && files[i-1].Last.After(c.From.Add(-pinSlack)):
		return i - 1
	}
	return i
}

// Depth returns how far back a channel with that DVR keeps its media.
func (r *Recorder) Depth(dvr time.Duration) time.Duration {
	if c := r.pin.Load(); c != nil && !c.Held.IsZero() {
		return max(dvr, time.Since(c.Held)+pinSlack)
	}
	return dvr
}
