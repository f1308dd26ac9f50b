package output

import (
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// minPartTarget fits a third of a second at all usual frame rates, whichever input is on air: 16 frames of AAC last
// 341 ms, and 7 frames of a movie 292 ms, which is 85 % of it.
const minPartTarget = 343 * time.Millisecond

// A part is how much of a track an origin has collected for its next partial segment.
//
// An origin makes parts of whole chunks, and "the duration of a Partial Segment MUST be at least 85% of the Part Target
// Duration" (HLSbis 4.4.4.9). FFmpeg, however, ends the chunks of all tracks at each key frame of any of them.
type part struct{ filled time.Duration }

// shortestPart is how much media an origin needs before it publishes a part.
func shortestPart(target time.Duration) time.Duration { return target * 85 / 100 }

// fit returns the next chunk of a segment, divided where a part would else be too short or too long. With an error the
// rest of it is undivided.
func (p *part) fit(c *fragment.Chunk, timescale uint32, target time.Duration) (chunks [][]byte, err error) {
	least, scale := shortestPart(target), time.Duration(timescale)
	rest, length := c.Bytes, c.Duration
	for p.filled+length > target && scale > 0 {
		if p.filled < least {
			head, tail, ticks, err := cmaf.Divide(rest, uint64((target-p.filled)*scale/time.Second))
			if err != nil || ticks == 0 && p.filled == 0 { // a single frame may be longer than a part
				p.filled = 0
				return append(chunks, rest), err
			}
			if ticks > 0 {
				chunks, rest = append(chunks, head), tail
				length -= time.Duration(ticks) * time.Second / scale
			}
		}
		p.filled = 0
	}
	p.filled += length
	if p.filled >= least && p.filled+length > target { // an origin does not wait for a shorter chunk
		p.filled = 0
	}
	return append(chunks, rest), nil
}
