package transcode

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/ladder"
)

// A packet is a frame of the file, not decoded.
type packet struct {
	stream        int
	pts, dts      time.Duration
	shift         time.Duration // that was added to both, to take jumps out
	hasPTS, timed bool          // timed: one of the two is known, and stands in for the other
	duration      time.Duration
	size, pos     int64
	key, discard  bool
}

// parsePacket reads "stream_index=0|pts_time=0.080000|flags=K_".
func parsePacket(line string) (p packet, ok bool) {
	hasDTS := false
	for field := range strings.SplitSeq(line, "|") {
		switch name, value, _ := strings.Cut(field, "="); name {
		case "stream_index":
			n, err := strconv.Atoi(value)
			p.stream, ok = n, err == nil
		case "pts_time":
			p.pts, p.hasPTS = parseSeconds(value)
		case "dts_time":
			p.dts, hasDTS = parseSeconds(value)
		case "duration_time":
			p.duration, _ = parseSeconds(value)
		case "size":
			p.size, _ = strconv.ParseInt(value, 10, 64)
		case "pos":
			p.pos, _ = strconv.ParseInt(value, 10, 64)
		case "flags":
			p.key, p.discard = strings.Contains(value, "K"), strings.Contains(value, "D")
		}
	}
	p.timed = p.hasPTS || hasDTS
	if !hasDTS {
		p.dts = p.pts
	} else if !p.hasPTS {
		p.pts = p.dts
	}
	return p, ok
}

// A timing is what the packets of a stream say, on the file's clock.
type timing struct {
	packets, bytes   int64         // of video: from its first key frame on
	first, last, end time.Duration // where its earliest frame starts, and where its latest starts and ends
	shown            int64         // packets that count for those
	gaps             bool          // audio is missing or overlaps somewhere

	keys    []key
	open    bool                    // frames follow a key frame that are shown before it
	hidden  bool                    // an edit list hides frames
	untimed bool                    // frames lack the time at which they are shown
	delay   time.Duration           // from decoding to display, if so
	pending []time.Duration         // times of the latest frames, which later ones may precede
	sorted  time.Duration           // the latest time that has left pending
	steps   map[time.Duration]int64 // how often each distance between frames occurs
	rates   ladder.RateMeter

	largest      int64         // bytes of a frame
	window       time.Duration // when the latest peakWindow started
	recent, peak int64         // bytes in that window, and in the fullest

	shows []show // of bitmap subtitles
}

// A key is a frame at which a decoder can start.
type key struct {
	pts, dts, shift time.Duration
	packet          int64
}

// A show is the packets that change what bitmap subtitles display.
type show struct {
	at, lasts time.Duration // lasts 0: until the next
	bytes     int64
}

// Bounds of what is kept of a stream.
const (
	peakWindow = 4 * time.Second
	keysApart  = 400 * time.Millisecond // some codecs have nothing but key frames
	reordered  = 32                     // frames between one's decoding and its display
	maxSteps   = 4096
	maxKept    = 1 << 19 // keys or shows: more than the longest title has
)

func (t *timing) add(s *stream, p *packet) {
	switch {
	case s.Type == "video":
		t.addFrame(s, p)
		return
	case !p.timed:
	case s.isBitmap():
		if n := len(t.shows); n > 0 && p.pts-t.shows[n-1].at < 200*time.Millisecond {
			t.shows[n-1].bytes += p.size
			t.shows[n-1].lasts = max(t.shows[n-1].lasts, p.duration)
		} else if n < maxKept {
			t.shows = append(t.shows, show{p.pts, p.duration, p.size})
		}
	case t.shown > 0 && (p.pts-t.end).Abs() > audioSlack:
		t.gaps = true
	}
	t.packets++
	t.bytes += p.size
	if p.timed && !p.discard {
		t.cover(p)
	}
}

func (t *timing) cover(p *packet) {
	if t.shown == 0 || p.pts < t.first {
		t.first = p.pts
	}
	if t.shown == 0 || p.pts >= t.last {
		t.last = p.pts
	}
	t.shown++
	if t.shown == 1 || p.pts+p.duration > t.end {
		t.end = p.pts + p.duration
	}
}

func (t *timing) addFrame(s *stream, p *packet) {
	if len(t.keys) == 0 && !(p.key && p.timed) {
		return
	}
	t.packets++
	t.bytes += p.size
	if !p.hasPTS && !t.untimed {
		t.untimed, t.delay = true, time.Duration(s.Reorder)*p.duration
	}
	if !p.timed {
		p.pts = t.end
	} else if t.untimed { // as in AVI: FFmpeg gives a frame the time of the packet at which the decoder releases it
		p.pts = p.dts + t.delay
	}
	if t.packets == 1 || (p.pts-t.window).Abs() >= peakWindow {
		t.window, t.recent = p.pts, 0
	}
	t.recent += p.size
	t.peak, t.largest = max(t.peak, t.recent), max(t.largest, p.size)
	n := len(t.keys)
	if p.key && p.timed && n < maxKept && (n == 0 || p.pts-t.keys[n-1].pts >= keysApart || p.shift != t.keys[n-1].shift) {
		t.keys = append(t.keys, key{p.pts, p.dts, p.shift, t.packets - 1})
	} else if p.pts < t.keys[n-1].pts {
		t.open = true
	}
	t.hidden = t.hidden || p.discard
	if p.discard || p.pts < t.keys[0].pts {
		return
	}
	t.cover(p)
	at, _ := slices.BinarySearch(t.pending, p.pts)
	t.pending = slices.Insert(t.pending, at, p.pts)
	if len(t.pending) > reordered {
		t.release()
	}
}

// release counts the distance to the earliest pending frame.
func (t *timing) release() {
	at := t.pending[0]
	t.pending = slices.Delete(t.pending, 0, 1)
	if t.steps == nil {
		t.steps = map[time.Duration]int64{}
	} else if step := (at - t.sorted).Round(100 * time.Microsecond); len(t.steps) < maxSteps || t.steps[step] > 0 {
		t.steps[step]++
		t.rates.Add(1, at-t.sorted)
	}
	t.sorted = at
}

// bitRate returns the average, in bits a second.
func (t *timing) bitRate() int64 {
	return int64(float64(t.bytes) * 8 / max(0.04, (t.end-t.first).Seconds()))
}

// peakRate returns the bit rate of the video's busiest seconds.
func (t *timing) peakRate() int64 { return max(t.bitRate(), t.peak*8/int64(peakWindow/time.Second)) }

// near returns how many distances between frames are about d, and their sum. Some containers round to milliseconds.
func (t *timing) near(d time.Duration) (count int64, sum time.Duration) {
	for step, n := range t.steps {
		if (step - d).Abs() <= 1100*time.Microsecond {
			count, sum = count+n, sum+step*time.Duration(n)
		}
	}
	return count, sum
}

// isMostlyPulldown reports whether for most of the time, frames last two and three fields of NTSC in turns.
func (t *timing) isMostlyPulldown() bool {
	two, _ := t.near(ntscRate.time(1))
	three, _ := t.near(ntscRate.time(3) / 2)
	return three > 10 && three*10 <= two*11 && ntscRate.time(5*three) > t.last-t.first
}

// prevailing returns the usual frame rate that the video has for most of its time; 0: there is none.
func (t *timing) prevailing(steps []time.Duration, declared float64) float64 {
	count, sum := t.near(slices.MaxFunc(steps, func(a, b time.Duration) int {
		return cmp.Compare(a*time.Duration(t.steps[a]), b*time.Duration(t.steps[b]))
	}))
	f := float64(count) / sum.Seconds()
	switch {
	case 2*sum <= t.last-t.first:
		return 0
	case math.Abs(declared/f-1) < 0.002:
		return declared
	case usualRate(f, 0.005) == f && f != math.Round(f):
		return 0
	}
	return usualRate(f, 0.005)
}

// frameRate returns the constant rate that keeps the frames of the video's fastest part, given the one it declares, and
// whether its frames have that rate already.
func (t *timing) frameRate(declared float64) (r Rate, regular bool) {
	for len(t.pending) > 0 {
		t.release()
	}
	r, regular = t.overallRate(declared)
	needed := t.rates.Raise(r.float())
	switch {
	case needed == r.float(), t.isMostlyPulldown():
		return r, regular
	case math.Abs(declared/needed-1) < 0.002:
		return rateOf(usualRate(declared, 0.0005)), false
	}
	return rateOf(needed), false
}

// smooth returns r, or twice the rate of the video's main part if that part would judder at r: a movie should not
// suffer for a trailer that is a little faster.
func (t *timing) smooth(r Rate) Rate {
	if len(t.steps) == 0 {
		return r
	}
	most := t.prevailing(slices.Sorted(maps.Keys(t.steps)), 0)
	if most > 30 || r.float() < most*1.01 || r.float() > most*1.99 || t.rates.Raise(most) == most {
		return r
	}
	if _, length := t.near(duration(1 / most)); length*4 < (t.last-t.first)*3 {
		return r
	}
	return rateOf(2 * most)
}

// overallRate returns the rate that suits most of the video, and whether its frames have that rate throughout.
func (t *timing) overallRate(declared float64) (r Rate, regular bool) {
	steps, span := slices.Sorted(maps.Keys(t.steps)), (t.last - t.first).Seconds()
	if len(steps) == 0 || span <= 0 {
		return Rate{25, 1}, false
	}
	mean := float64(t.shown-1) / span
	if steps[len(steps)-1].Seconds()*mean < 1.6 { // no frame is missing: film with pulldown has steps of 2 and 3 fields
		whole := math.Round(mean)
		if math.Abs(mean/whole*1.001-1) < 0.0002 { // a short clip of NTSC fits both
			whole /= 1.001
		}
		for _, f := range []float64{usualRate(declared, 0.0005), declared, whole, usualRate(mean, 0.01), mean} {
			r = rateOf(f)
			if f <= 0 || math.Abs(span*r.float()-float64(t.shown-1)) >= 0.3 {
				continue
			}
			regular = (steps[0]-r.time(1)).Abs() < 2*time.Millisecond && (steps[len(steps)-1]-r.time(1)).Abs() < 2*time.Millisecond
			// The mean of parts with different rates suits none of them.
			if most := t.prevailing(steps, declared); !regular && most > 0 && !t.isMostlyPulldown() {
				r = rateOf(most)
			}
			return r, regular
		}
	}
	var count int64
	for _, step := range steps { // the rate of its fastest fifth, so that motion stays smooth
		count += t.steps[step]
		if step > 0 && count*5 >= t.shown-1 {
			f := 1 / step.Seconds()
			if math.Abs(declared/f-1) < 0.06 {
				f = declared
			}
			return rateOf(usualRate(min(max(f, mean), 60), 0.06)), false
		}
	}
	return Rate{25, 1}, false
}

// usualRate returns the usual frame rate that is nearest to f, if it is within that share of it, or else f.
func usualRate(f, within float64) float64 {
	best := f
	for _, usual := range []float64{10, 12, 12.5, 15, 20, 24000. / 1001, 24, 25, 30000. / 1001, 30, 48, 50, 60000. / 1001, 60, 100, 120000. / 1001, 120} {
		if d := math.Abs(usual/f - 1); d < within {
			best, within = usual, d
		}
	}
	return best
}

// A Rate is Frames in so many Seconds.
type Rate struct{ Frames, Seconds int64 }

// rateOf returns a rate from 1 to 1000 frames a second.
func rateOf(f float64) Rate {
	f = min(1000, max(1, f))
	for _, seconds := range []float64{1, 2, 1001} {
		if frames := math.Round(f * seconds); math.Abs(frames/seconds-f) < 1e-7 {
			return Rate{int64(frames), int64(seconds)}
		}
	}
	return Rate{int64(math.Round(f * 1000)), 1000}
}

func (r Rate) float() float64 { return float64(r.Frames) / float64(r.Seconds) }

// time returns when a frame starts.
func (r Rate) time(frame int64) time.Duration { return duration(float64(frame) / r.float()) }

// frame returns the frame that starts nearest to a time.
func (r Rate) frame(at time.Duration) int64 { return int64(math.Round(at.Seconds() * r.float())) }

// usualTimescale suits all usual rates, also 24000/1001. Titles share it because players of FFmpeg keep the first
// init segment when one title follows another in a channel.
const usualTimescale = 360_000

// ticks returns a timescale in which a frame lasts a whole number of ticks, and that number.
func (r Rate) ticks() (timescale, perFrame int64) {
	if usualTimescale*r.Seconds%r.Frames == 0 {
		return usualTimescale, usualTimescale * r.Seconds / r.Frames
	}
	n := (10000 + r.Frames - 1) / r.Frames
	return r.Frames * n, r.Seconds * n
}

func (r Rate) String() string {
	return strconv.FormatInt(r.Frames, 10) + "/" + strconv.FormatInt(r.Seconds, 10)
}
