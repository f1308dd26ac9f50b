// Package grid says where media are cut: a segment into parts, and audio at the cuts of video.
//
// It decides from media times alone, so the same chunks are always cut alike.
package grid

import (
	"time"

	"weir/origin/internal/channel/live"
)

// A Chunk is what a [PartBuilder] needs to know of a chunk.
type Chunk struct {
	To          int64 // offset in the segment at which it ends
	Dur         time.Duration
	Independent bool
}

// LeastPart is the shortest a part may be, in percent of PART-TARGET: "The duration of a Partial
// Segment MUST be at least 85% of the Part Target Duration, with the exception of Partial Segments
// with the INDEPENDENT=YES or GAP=YES attributes, Partial Segments that are directly followed by
// one with GAP=YES, and the final Partial Segment of any Parent Segment" (HLSbis 4.4.4.9).
const LeastPart = 85

// A PartBuilder groups the chunks of one segment into parts: as few as possible, none longer than Target.
// It ends a part as soon as another chunk as long as the last would exceed Target, and so need not
// wait for the next chunk. Times are truncated to whole microseconds from the beginning of the
// segment, as playlists show them, so that the durations of parts add up to that of their segment.
type PartBuilder struct {
	Target  time.Duration
	part    live.Part     // the present one, as far as it goes
	started bool          // part has a chunk
	end     time.Duration // of the chunks so far, from the beginning of the segment
	start   time.Duration // of part, likewise
}

// Add takes the next chunk and calls done with each part that is complete.
func (g *PartBuilder) Add(c Chunk, done func(live.Part)) {
	if g.started && g.end+c.Dur-g.start > g.Target {
		done(g.cut())
	}
	g.started = true
	g.part.To = c.To
	g.part.Independent = g.part.Independent || c.Independent
	g.end += c.Dur
	if lasts := g.end - g.start; lasts+c.Dur > g.Target && lasts >= g.Target*LeastPart/100 {
		done(g.cut())
	}
}

// Finish returns the last part of the segment, which may be short; ok is false where there is none.
func (g *PartBuilder) Finish() (p live.Part, ok bool) {
	if !g.started {
		return live.Part{}, false
	}
	return g.cut(), true
}

// cut ends the present part and returns it.
func (g *PartBuilder) cut() live.Part {
	p := g.part
	p.Duration = g.end.Truncate(time.Microsecond) - g.start.Truncate(time.Microsecond)
	g.part, g.started, g.start = live.Part{From: p.To, To: p.To}, false, g.end
	return p
}

// PartTargetFor returns PART-TARGET for chunks of which the longest lasts d: the duration of one
// chunk, or of as many as make about a third of a second, rounded up to a millisecond.
func PartTargetFor(d time.Duration) time.Duration {
	n := time.Duration(1)
	if d > 0 && d < 200*time.Millisecond {
		n = (333*time.Millisecond + d/2) / d
	}
	return WholeMilliseconds(n * d)
}

// WholeMilliseconds rounds up.
func WholeMilliseconds(d time.Duration) time.Duration {
	return (d + time.Millisecond - 1).Truncate(time.Millisecond)
}

// Cuts say where a channel's video is cut, for audio that has to be cut at the same places:
// "matching timestamps", and the same target duration (HLSbis 6.2.4).
type Cuts struct {
	At     time.Duration // media time at which the newest segment began
	Period time.Duration // duration of the segment before it; 0: nothing was cut yet
}

// Next returns the first cut that is at least half a period after from.
func (g Cuts) Next(from time.Duration) time.Duration {
	least := from + g.Period/2 - g.At
	n := least / g.Period
	if least > 0 && least%g.Period != 0 {
		n++
	}
	return g.At + n*g.Period
}
