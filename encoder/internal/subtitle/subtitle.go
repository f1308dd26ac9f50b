// Package subtitle keeps the subtitles of a source, and writes them as segments of WebVTT.
//
// It promises that each segment has the cues of its time range, including those whose end is not known yet, and
// that the memory of a track is bounded.
package subtitle

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"weir/internal/format/timedtext"
)

// Open is the end of a cue that lasts until the next one.
const Open time.Duration = math.MaxInt64

// A Cue is a text that is shown for a while. One without text only ends an open one.
type Cue = timedtext.Cue

// Bounds of what is kept.
const (
	maxCues = 1000
	maxText = 4 << 10
	maxOpen = 30 * time.Second // longest open cue, in case its end was lost
)

// A Track has the cues of one language, as far as they are known.
type Track struct {
	mu   sync.Mutex
	cues []Cue // sorted by Start
}

// Add adds a cue.
func (t *Track) Add(c Cue) {
	if len(c.Text) > maxText || c.End <= c.Start {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.cues {
		if o := &t.cues[i]; o.End == Open && o.Start <= c.Start {
			if o.Text == c.Text && c.End == Open && c.Start-o.Start < maxOpen {
				return // broadcasters repeat it
			}
			o.End = min(c.Start, o.Start+maxOpen)
		}
	}
	if c.Text == "" || slices.Contains(t.cues, c) { // each segment of HLS has all cues of its time
		return
	}
	i, _ := slices.BinarySearchFunc(t.cues, c.Start+1, func(o Cue, at time.Duration) int { return int(min(1, max(-1, o.Start-at))) })
	t.cues = slices.Insert(t.cues, i, c)
	if len(t.cues) > maxCues {
		t.cues = slices.Delete(t.cues, 0, 1)
	}
}

// within returns what is shown from one time to another.
func (t *Track) within(from, to time.Duration) (list []Cue) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.cues {
		if c.End == Open {
			c.End = c.Start + maxOpen
		}
		if c.Start < to && c.End > from {
			list = append(list, c)
		}
	}
	return list
}

// A View shifts a track to the timeline of the media encoded from its source.
type View struct {
	Track *Track
	Later time.Duration // by how much that timeline is ahead of the source's
}

// Segment returns the subtitles from one media time to another.
func (v View) Segment(from, to time.Duration) []byte {
	return segment(v.Track.within(from-v.Later, to-v.Later), from, to, v.Later)
}

// Whole returns the segment that starts at a media time, with cues that keep their own times: "the start time and end
// time of each cue MUST indicate the total display time for that cue, even if part of the cue time range is outside
// the Segment period" (HLSbis 3.1.4).
func Whole(cues []Cue, from time.Duration) []byte {
	b := Empty(from, from)
	for _, c := range cues {
		b = c.Append(b)
	}
	return b
}

// Empty returns a segment without subtitles.
func Empty(from, to time.Duration) []byte { return segment(nil, from, to, 0) }

func segment(list []Cue, from, to, later time.Duration) []byte {
	// "X-TIMESTAMP-MAP=LOCAL:<cue time>,MPEGTS:<MPEG-2 time>" (HLSbis 3.1.4): 90 kHz, 33 bits.
	b := fmt.Appendf(nil, "WEBVTT\nX-TIMESTAMP-MAP=LOCAL:%s,MPEGTS:%d\n", timedtext.Stamp(from), from.Milliseconds()*90%(1<<33))
	for _, c := range list {
		// "where it is not possible to know the cue duration at the time of the segment creation ... the cue time
		// range in each Segment MAY be limited to the WebVTT time range covered by the Segment" (HLSbis 3.1.4)
		c.Start, c.End = max(c.Start+later, from), min(c.End+later, to)
		b = c.Append(b)
	}
	return b
}
