package eventloop

import "time"

// A steadyQueue is the kernel's queue for a viewer who has seconds of buffer. It is filled at once, and again only when
// it has nearly run dry, since each write costs the loop a wake-up. Whatever the viewer requests next waits behind it,
// as does the segment that replaces a cancelled one. So its size follows the line.
type steadyQueue struct {
	size   int32     // bytes
	filled int32     // how many it had when it was full; 0: it is being filled
	since  time.Time // when that was
	rate   float32   // of the line, in bytes a second; 0: the queue has never been full
}

const (
	firstSteady = 2 * mostLead
	leastSteady = 2 * leastLead
	mostSteady  = 1280 << 10 // it is what a viewer waits for whose line has collapsed

	// overdueAfter is longer than any queue takes on the line that it was made for.
	overdueAfter = time.Second
)

// steadyFor returns the size of a queue for a line that takes rate bytes a second. It lasts a tenth of a second for each
// Mbit/s, within bounds. The slowest lines are always busy, so every seek waits for their queue, and they take few bytes.
func steadyFor(rate float64) float64 {
	mbit := rate * 8 / 1e6
	return rate * min(max(mbit/10, 0.25), 0.75)
}

// low is below how many bytes the queue is filled again, so that the line is never idle.
func (q *steadyQueue) low() int { return max(int(q.size)/8, leastLead) }

// draining reports whether the queue was full, and is not to be filled yet.
func (q *steadyQueue) draining() bool { return q.filled > 0 }

// overdue reports whether the line has become much slower than the queue is long.
func (q *steadyQueue) overdue(now time.Time) bool {
	return q.draining() && q.size > leastSteady && now.Sub(q.since) > overdueAfter
}

// drained learns the line's rate from how many bytes are left, and ends the wait.
func (q *steadyQueue) drained(left int, now time.Time) {
	sent := float64(int(q.filled) - left)
	rate := max(sent/(now.Sub(q.since)+1).Seconds(), 1)
	q.filled, q.rate = 0, float32(rate)
	fit, size := steadyFor(rate), float64(q.size)
	if fit > size || fit < sent { // the kernel sends in bursts, so a short wait proves no slow line
		q.size = int32(max(leastSteady, min(fit, 2*size, mostSteady))) // a line that has paused takes much at once
	}
}
