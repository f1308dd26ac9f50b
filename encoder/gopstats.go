package encoder

import (
	"strings"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/ladder"
)

// gopStats measures the GOP duration, the frame rate and the bit rate of a source.
type gopStats struct {
	first, last time.Duration
	end         time.Duration // of the newest chunk
	longest     time.Duration
	keys        int
	bytes       int64
	initial     time.Duration // longest, as it was before the third key frame
	openGOP     bool
	rates       ladder.RateMeter
}

// outage is the step in media time from one chunk to the next above which frames were lost.
const outage = time.Second

func (k *gopStats) add(h *fragment.Header, c *fragment.Chunk) {
	if c.Track != max(0, h.Video()) {
		return
	}
	if !h.Tracks[c.Track].Interlaced { // or else a sample may be a field
		k.rates.Add(c.Samples, c.Duration)
	}
	lost := k.keys >= 3 && c.End()-k.end > outage
	k.end = c.End()
	if lost { // key frames may have been lost, too
		k.last = k.end
	}
	if c.Key {
		if k.keys == 0 {
			k.first = c.Start
		} else {
			k.longest = max(k.longest, c.Start-k.last)
		}
		k.last = max(k.last, c.Start)
		k.keys++
		k.openGOP = k.openGOP || strings.HasPrefix(h.Tracks[c.Track].Codec, "avc") && c.OpensGOP()
	} else if k.keys > 0 {
		k.longest = max(k.longest, c.End()-k.last) // the unfinished GOP counts, too
	}
	if k.keys < 3 {
		k.initial = k.longest
	}
	k.bytes += int64(len(c.Bytes))
}

// rate returns the bits a second up to the last key frame; 0: not known.
func (k *gopStats) rate() int64 {
	if d := k.last - k.first; d > 5*time.Second {
		return int64(float64(k.bytes) * 8 / d.Seconds())
	}
	return 0
}
