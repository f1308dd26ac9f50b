package dvr

import (
	"math"
	"time"
)

// An Index can hold segments beyond their time, until the archive has them.

// noHold is the hold of an index that holds nothing.
const noHold = math.MaxUint64

// Hold keeps the segments from a number on, also those that are added later, unless their log files are removed.
func (x *Index) Hold(from uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.hold = from
}

// Unhold undoes Hold.
func (x *Index) Unhold() { x.Hold(noHold) }

// Held returns the number from which on segments are held.
func (x *Index) Held() uint64 {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.hold
}

// Release moves the hold from one number to another, unless it has moved since.
func (x *Index) Release(from, to uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.hold == from {
		x.hold = to
	}
}

// TakeForfeited returns how many held segments have lost their media since the last call.
func (x *Index) TakeForfeited() (n int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	n, x.forfeited = x.forfeited, 0
	return n
}

// forfeit notes that a segment loses its media. The caller holds x.mu.
func (x *Index) forfeit(s *entry) {
	if s.number >= x.hold {
		x.forfeited++
	}
}

// lostWithin reports whether media that playlists may have listed were lost lately.
func (x *Index) lostWithin(d time.Duration) bool {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return time.Since(x.lost) < d
}
