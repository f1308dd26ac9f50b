package multivariant

import "time"

// Bandwidth measures a rendition's bit rates from the bytes that are published, over the
// last hour.
type Bandwidth struct {
	Target  time.Duration
	Planned int64 // bits a second that the encoder aims at: no less is stated

	runs   []sized    // the newest segments, at most a run's worth
	hour   [60]minute // by minute of the hour
	latest int64      // minute in which something was published last

	peakSaid, averageSaid statement
}

type sized struct {
	bytes int64
	dur   time.Duration
}

const maxRuns = 64 // segments of a run that are remembered

// minute is what was published in one.
type minute struct {
	at    int64 // minutes since 1970
	bytes int64
	dur   time.Duration
	peak  int64 // bits a second
}

// Add takes in a segment. The peak is that of HLSbis 4.1: "the largest bit rate of any
// contiguous set of segments whose total duration is between 0.5 and 1.5 times the target
// duration".
func (b *Bandwidth) Add(bytes int64, dur time.Duration, now time.Time) {
	if dur <= 0 {
		return
	}
	b.latest = max(b.latest, now.Unix()/60)
	m := &b.hour[b.latest%int64(len(b.hour))]
	if m.at != b.latest {
		*m = minute{at: b.latest}
	}
	m.bytes += bytes
	m.dur += dur
	b.runs = append(b.runs, sized{bytes, dur})
	var size int64
	var total time.Duration
	longest := b.Target*3/2 + time.Second/2
	for i := len(b.runs) - 1; i >= 0; i-- {
		size += b.runs[i].bytes
		total += b.runs[i].dur
		if total > longest {
			b.runs = append(b.runs[:0], b.runs[i+1:]...)
			break
		}
		if total >= b.Target/2 {
			m.peak = max(m.peak, rate(size, total))
		}
	}
	if len(b.runs) > maxRuns { // an encoder of tiny segments
		b.runs = append(b.runs[:0], b.runs[1:]...)
	}
}

// Cut ends a run: what follows is not contiguous.
func (b *Bandwidth) Cut() { b.runs = b.runs[:0] }

// Measured is the peak and the average of the last hour in which something was published;
// the average is the peak too while no run was long enough for one.
func (b *Bandwidth) Measured() (peak, average int64) {
	var sum minute
	for i := range b.hour {
		if m := &b.hour[i]; m.at > b.latest-int64(len(b.hour)) {
			sum.bytes += m.bytes
			sum.dur += m.dur
			sum.peak = max(sum.peak, m.peak)
		}
	}
	average = rate(sum.bytes, sum.dur)
	return max(sum.peak, average), average
}

// Recent returns the mean rate of the last one or two minutes, or that of the newest segments if it is higher.
func (b *Bandwidth) Recent() int64 {
	var mean, newest sized
	for i := range b.hour {
		if m := &b.hour[i]; m.at >= b.latest-1 {
			mean = sized{mean.bytes + m.bytes, mean.dur + m.dur}
		}
	}
	for _, s := range b.runs {
		newest = sized{newest.bytes + s.bytes, newest.dur + s.dur}
	}
	return max(rate(mean.bytes, mean.dur), rate(newest.bytes, newest.dur))
}

// A statement is a bit rate as the multivariant playlist says it.
type statement struct {
	rate    int64
	changed int64 // minute in which it was
}

// patience is for how many minutes a rate that was stated is not lowered: it may come back,
// and each change is one that every edge and every player has to fetch.
const patience = 10

// say returns what is to be stated of a measured rate: what was stated, unless that is below
// the measured one by more than up percent, or above it by more than a third for some time.
func (s *statement) say(measured, up, minute int64) int64 {
	low := measured > s.rate+s.rate*up/100
	high := measured < s.rate*3/4 && minute-s.changed >= patience
	if low || high {
		s.rate, s.changed = roundUp(measured), minute
	}
	return s.rate
}

// Restore takes over what was stated before the origin restarted; it weighs as much as ten
// minutes of media.
func (b *Bandwidth) Restore(peak, average int64, now time.Time) {
	const weight = 10 * time.Minute
	b.latest = now.Unix() / 60
	b.peakSaid, b.averageSaid = statement{peak, b.latest}, statement{average, b.latest}
	b.hour[b.latest%int64(len(b.hour))] = minute{at: b.latest, dur: weight, bytes: average / 8 * int64(weight/time.Second)}
}

// Stated returns what was stated last.
func (b *Bandwidth) Stated() (peak, average int64) { return b.peakSaid.rate, b.averageSaid.rate }

// State returns what the multivariant playlist says: "measured peak bit rate < 125 % of
// BANDWIDTH, average < 110 % of AVERAGE-BANDWIDTH" (HLS authoring 9) hold with room to spare,
// in figures that do not move with every segment.
func (b *Bandwidth) State() (peak, average int64) {
	peak, average = b.Measured()
	peak, average = max(peak, b.Planned), max(average, b.Planned)
	peak = b.peakSaid.say(peak, 0, b.latest) // "the peak": a new one is rare
	return peak, min(peak, b.averageSaid.say(average, 5, b.latest))
}

func rate(bytes int64, dur time.Duration) int64 {
	if dur <= 0 {
		return 0
	}
	return int64(float64(bytes) * 8 / dur.Seconds())
}

// roundUp rounds to three figures.
func roundUp(n int64) int64 {
	step := int64(1)
	for n/step >= 1000 {
		step *= 10
	}
	return max(1, (n+step-1)/step*step)
}
