package sequence

import (
	"slices"
	"time"

	"weir/origin/internal/input/pushed"
)

// Two FFmpegs that were started within a few seconds have the same names, numbers and media times. Without dates, only
// their beat tells them apart: a live encoder lists each segment one duration after the last, and uploads it at that time.

// sameMoment is how far apart two requests may arrive that an encoder has sent together.
const sameMoment = 100 * time.Millisecond

// offBeat returns how far p has come from the time when this run's next playlist was due. ok: p can be that playlist.
func (x *run) offBeat(p *Playlist) (off time.Duration, ok bool) {
	last, started := x.known[x.max]
	next := p.Last()
	if !started || next.Number != x.max+1 || !next.Clock.IsZero() || !x.windowFits(p) || x.compare(p).conflicts > 0 {
		return 0, false
	}
	return (p.Received.Sub(last.listedAt) - next.Duration).Abs(), true
}

// isOnBeat reports whether p is the next playlist of this run, and has come when that was due.
func (x *run) isOnBeat(p *Playlist) bool {
	off, ok := x.offBeat(p)
	return ok && off <= p.Last().Duration/4
}

// rivalOf returns the former run that still pushes, and whose beat p keeps better than the current run's; nil: none does.
func (rb *ReorderBuffer) rivalOf(p *Playlist) (rival *run) {
	best, ok := rb.offBeat(p)
	if !ok {
		best = rb.Patience
	}
	for _, x := range slices.Backward(rb.former) {
		off, ok := x.offBeat(p)
		if ok && off < best && (x.isOnBeat(p) || x.lastActive.After(rb.currentSince)) {
			rival, best = x, off
		}
	}
	return rival
}

// cameWithRival reports whether u came together with x's listing of segment seq, and clearly not with the current run's.
func (rb *ReorderBuffer) cameWithRival(x *run, seq uint64, u *pushed.Upload) bool {
	its, listed := x.known[seq]
	ours, both := rb.known[seq]
	return listed && both && its.path == u.Path && distance(u, its.listedAt)+sameMoment < distance(u, ours.listedAt)
}

// cameWithUpload reports whether the last segment of p was uploaded together with p, and after it was published. So p is
// no late playlist of the current run.
func (rb *ReorderBuffer) cameWithUpload(p *Playlist, f Files) bool {
	path := p.Last().Path
	u, was := f.Complete(path), rb.published[path]
	return u != nil && was.gen > 0 && u.Digest != was.sum && distance(u, p.Received) <= sameMoment
}

// distance returns how long before its start or after its end a time is from an upload.
func distance(u *pushed.Upload, at time.Time) time.Duration {
	return max(0, u.Begun.Sub(at), at.Sub(u.Done))
}
