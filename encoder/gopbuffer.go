package encoder

import (
	"slices"
	"time"

	"weir/encoder/internal/fragment"
)

// A gopBuffer holds an input's latest GOPs, so that a new follower starts at once and with a whole segment.
type gopBuffer struct {
	id     int64 // tells it from the input's other buffers
	added  int64 // how many chunks it has taken
	header *fragment.Header
	clock  clock
	keep   time.Duration // the least duration to retain
	chunks []fragment.Chunk
	keys   []int         // indexes of the chunks that start a GOP
	newest time.Duration // media time at which the newest chunk ends
	bytes  int           // of the chunks
}

// maxGOP bounds the buffer when no further key frame arrives.
const maxGOP = 30 * time.Second

// clear drops all chunks. The clock goes on, so those that follow are dated without a jump.
func (g *gopBuffer) clear() {
	g.chunks = nil
	g.keys = nil
	g.bytes = 0
}

// add appends a chunk, and drops the GOPs that are no longer needed.
func (g *gopBuffer) add(c fragment.Chunk) {
	begins := c.Track == max(0, g.header.Video()) && c.Key // true for every chunk of an audio-only input
	if len(g.keys) == 1 && (c.End()-g.chunks[0].Start > maxGOP || g.bytes+len(c.Bytes) > maxBehind) {
		g.clear()
	}
	if begins {
		g.keys = append(g.keys, len(g.chunks))
	} else if len(g.chunks) == 0 {
		return
	}
	g.chunks = append(g.chunks, c)
	g.added++
	g.bytes += len(c.Bytes)
	g.newest = max(g.newest, c.End())
	for len(g.keys) > 1 && g.newest-g.chunks[g.keys[1]].Start >= g.keep {
		drop := g.keys[1]
		for i := range g.chunks[:drop] {
			g.bytes -= len(g.chunks[i].Bytes)
		}
		g.chunks = slices.Clone(g.chunks[drop:]) // so that the others can be freed
		g.keys = g.keys[1:]
		for i := range g.keys {
			g.keys[i] -= drop
		}
	}
}

// ready reports whether a key frame is buffered.
func (g *gopBuffer) ready() bool { return g != nil && len(g.chunks) > 0 }

// follow returns a follower that starts at the first key frame not dated before after, or else at the newest.
func (g *gopBuffer) follow(after time.Time) *follower {
	from := g.keys[len(g.keys)-1]
	for _, key := range g.keys {
		if !g.clock.date(g.chunks[key].Start).Before(after) {
			from = key
			break
		}
	}
	return newFollower(g.header, &g.clock, g.chunks[from:])
}
