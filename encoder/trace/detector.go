package trace

import (
	"math"
	"slices"
	"time"

	picture "weir/encoder/watermark"
	"weir/internal/protocol/watermark"
)

const (
	// blockFrames is how many frames are read together.
	blockFrames = 48 * Rate
	// After eagerSearches in vain, only one block in searchEvery is searched, so that hours without a mark cost little.
	eagerSearches = 3
	searchEvery   = 5
)

// A Detector reads the frames of one capture, in less than 100 MB. It is for one goroutine at a time.
type Detector struct {
	layout *picture.Layout

	video    []byte    // the block that is filling
	first    int       // the number of its first frame
	evidence Evidence  // of the frames before done
	done     int       // a frame's number
	last     *geometry // where a mark was last found
	misses   int       // blocks in a row with little or no mark

	sieve            sieve
	details, changes []plane // for each frame of the block
}

// NewDetector returns a detector for the patterns of a key.
func NewDetector(key watermark.PictureKey) *Detector {
	return &Detector{layout: picture.NewLayout(key)}
}

// Write takes what FFmpeg writes with [OutputArgs], in pieces of any size. A frame's time is its number over [Rate]. Write
// never fails, and now and then works for about a second. After a break in a restream, just go on with a whole frame.
func (d *Detector) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		n := min(len(rest), blockFrames*FrameSize-len(d.video))
		d.video, rest = append(d.video, rest[:n]...), rest[n:]
		if len(d.video) == blockFrames*FrameSize {
			d.finishBlock()
		}
	}
	return len(b), nil
}

// Evidence returns what the frames so far say. It can take a second, so ask at most once for ten seconds of video.
func (d *Detector) Evidence() Evidence {
	frames := len(d.video) / FrameSize
	e := d.evidence
	e.Length, e.Readings = duration(d.first+frames), slices.Clone(e.Readings)
	if frames >= 2*Rate {
		g, division := d.locate(frames)
		d.read(&e, g, division, frames)
	}
	return e
}

func duration(frames int) time.Duration { return time.Duration(frames) * time.Second / Rate }

// finishBlock reads a full block. A segment is read against its neighbours, so the last ones begin the next block.
func (d *Detector) finishBlock() {
	g, division := d.locate(blockFrames)
	d.done = d.read(&d.evidence, g, division, blockFrames-division.length)
	if division.segments != nil {
		d.last = &g
	}
	d.misses++
	if division.frames() > blockFrames/2 {
		d.misses = 0
	}
	dropped := blockFrames - max(3*division.length, 6*Rate)
	d.first += dropped
	d.video = slices.Delete(d.video, 0, dropped*FrameSize)
}

// locate finds the mark in the block's frames. Without one, the division is empty.
func (d *Detector) locate(frames int) (g geometry, best division) {
	mayBeSearched := d.misses < eagerSearches || d.misses%searchEvery == 0
	if d.last == nil && !mayBeSearched {
		return g, best
	}
	seconds := d.sift(frames)
	try := func(other geometry) {
		if division := divide(other.spectra(d.layout, d.changes)); division.beats(best) {
			g, best = other, division
		}
	}
	if d.last != nil {
		try(refine(d.layout, seconds, *d.last).geometry)
	}
	if mayBeSearched && best.frames() <= frames/2 {
		try(search(d.layout, seconds, remains(d.video[:frames*FrameSize])))
	}
	return g, best
}

// sift works out the details and changes of the frames, and returns the sum of the changes for each second.
func (d *Detector) sift(frames int) (seconds []plane) {
	d.details = slices.Grow(d.details[:0], frames)[:frames]
	d.changes = slices.Grow(d.changes[:0], frames)[:frames]
	clear(d.changes)
	for t := range frames {
		d.sieve.detail(&d.details[t], d.video[t*FrameSize:])
	}
	usual, flat := mean(d.details), new(plane)
	for t := range frames {
		d.sieve.addChange(&d.changes[t], &d.details[t], usual, 1)
		d.sieve.addChange(&d.changes[t], &d.details[t], flat, 1)
	}
	lasting := mean(d.changes) // a logo or a still scene would look like one pattern for ever
	seconds = make([]plane, (frames+Rate-1)/Rate)
	for t := range frames {
		d.changes[t].add(lasting, -1)
		seconds[t/Rate].add(&d.changes[t], 1)
	}
	return seconds
}

// read adds the segments to the evidence that are new and end by a frame of the block. It returns the next [Detector.done].
func (d *Detector) read(e *Evidence, g geometry, division division, until int) (done int) {
	done = d.done
	for _, s := range division.segments {
		if d.first+(s.from+s.to)/2 >= done && s.to <= until {
			e.Add(Reading{duration(d.first + s.from), duration(s.to - s.from), s.pattern, d.soft(g, s, division.length)})
			done = d.first + s.to
		}
	}
	return done
}

// soft returns a segment's soft bit. What stands still cancels against the segments beside it, and the patterns that
// none of them has show how large the rest is.
func (d *Detector) soft(g geometry, s segment, length int) float64 {
	sum := make([]plane, 1)
	sum[0].add(mean(d.changes[s.from:s.to]), float32(s.to-s.from)/2)
	for _, beside := range [][]plane{d.details[max(s.from-length, 0):s.from], d.details[s.to:min(s.to+length, len(d.details))]} {
		guess := mean(beside)
		for t := s.from; t < s.to; t++ {
			d.sieve.addChange(&sum[0], &d.details[t], guess, 1)
		}
	}
	all := &g.spectra(d.layout, sum)[0]
	own := all[s.pattern]
	all[s.pattern-1], all[s.pattern], all[s.pattern+1] = 0, 0, 0
	return float64(own) / math.Sqrt(float64(power(all)))
}
