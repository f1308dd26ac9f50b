package transmux

import (
	"fmt"
	"math"
	"slices"

	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

// An audioTrack holds the frames of an audio stream until they are cut.
type audioTrack struct {
	stream   mpegts.Stream
	splitter audio.Splitter
	queue    []audioFrame
	audioWait

	// Where its frames belong.
	begun         bool
	era           int
	offset        int64 // the timeline's in that era
	bias, former  int64 // its own beyond that, if it has another clock than the leading track; and the one before
	corrected     int64 // what is added to its timestamps for drift
	stamp         int64 // media time of the last frame that had a timestamp
	since, perSec int64 // samples since then, and their rate
	skew          int64 // how far it usually arrives behind the leading track
	led, alone    int64 // the leading track's newest time, and how much of this one has come since
	drift         drift // against the programme's clock
	videoDrift    drift
	wallDrift     drift

	// What is written.
	config    *audio.Config // in the header; nil: the track is in none
	named     mpegts.Stream // as the header has it
	latest    *audio.Config // of the last frame that was written
	silence   []byte        // a frame of that; nil: not made yet
	cursor    int64         // in samples: where the next frame goes
	off       int64         // for how long frames have been written too late; negative: too early
	fixing    bool          // frames are added or dropped until one fits
	hasSource bool          // a frame of the source was written since the header started
}

type audioFrame struct {
	at      int64
	samples int64
	config  *audio.Config
	data    []byte
	lost    bool // frames before it were
}

// maxQueued bounds the frames that wait for video: half a minute.
const maxQueued = 1500

func (a *audioTrack) String() string {
	if a.stream.Language == "" {
		return fmt.Sprintf("the audio on PID %d", a.stream.PID)
	}
	return fmt.Sprintf("the audio on PID %d (%s)", a.stream.PID, a.stream.Language)
}

// next returns the media time at which the newest frame ends.
func (a *audioTrack) next() int64 { return a.stamp + a.since*second/max(1, a.perSec) }

func (a *audioTrack) rate() int64 { return int64(a.config.Entry.Timescale) }

// add queues the frames of a unit.
func (a *audioTrack) add(m *Muxer, u *mpegts.Unit) {
	lost := u.Lost
	if lost {
		a.splitter.Reset()
	}
	if a.led != m.timeline.newest {
		a.led, a.alone = m.timeline.newest, 0
	}
	stalls := a.alone > 2*m.timeline.usual() // the video does, which says nothing about clocks
	leads := m.video == nil && m.audio[0] == a
	err := a.splitter.Write(u.Data, func(p audio.Piece) {
		if p.Samples == 0 {
			if n := len(a.queue); n > 0 && len(a.queue[n-1].data) < 1<<16 {
				a.queue[n-1].data = append(a.queue[n-1].data, p.Data...)
			}
			return
		}
		if rate := int64(p.Config.Entry.Timescale); rate != a.perSec {
			a.stamp, a.since, a.perSec = a.next(), 0, rate
		}
		placed, expected := false, a.next()
		if timestamp, ok := m.timestampOf(u, (!a.begun || lost) && (m.video == nil || m.timeline.begun)); ok && p.First {
			m.timeline.anchor(timestamp, m.opts.Anchored)
			placed = leads
			if leads {
				m.push(frame{at: m.lead(timestamp), key: true})
			}
			if !u.Timed { // it is made up from the video's clock
				timestamp -= a.corrected
			}
			a.place(&m.timeline, timestamp)
		}
		if !a.begun {
			return
		}
		if leads && !placed {
			m.push(frame{at: m.lead(a.next() - a.offset - a.bias - a.corrected), key: true})
		}
		if len(a.queue) == maxQueued {
			a.queue = slices.Delete(a.queue, 0, maxQueued/4)
		}
		a.queue = append(a.queue, audioFrame{at: a.next(), samples: int64(p.Samples), config: p.Config, data: slices.Clone(p.Data), lost: lost})
		a.alone += int64(p.Samples) * second / a.perSec
		a.onAudio(abs(a.next()-expected) <= maxJitter, a.alone)
		a.since += int64(p.Samples)
		lost = false
	})
	if err != nil {
		m.err = fmt.Errorf("%w: %w", ErrConvert, err)
	}
	if m.opts.RealTime && a.begun && m.video != nil && m.timeline.begun && a.era == m.timeline.era && !stalls {
		a.followDrift(m, u)
	}
}

// place decides at which media time the frame with a timestamp belongs. When a source's timestamps jump, those of one
// track do so up to a second before the other's, and sometimes only one jumps. So the track continues by itself until
// the leading track's new offset fits it.
func (a *audioTrack) place(t *timeline, timestamp int64) {
	next, own := a.next(), t.time(timestamp+a.corrected, a.offset+a.bias)
	shared := t.time(timestamp+a.corrected, t.offset)
	fits := func(at int64) bool { return abs(t.newest-at-a.skew) < 2*second+a.jitter() }
	if jump := mpegts.Since(a.offset, t.offset); (jump < 0 || jump > maxOutage) && !fits(shared) && fits(shared-a.corrected) {
		shared -= a.corrected // the source has restarted, which has undone its drift
		a.bias, a.corrected, a.drift, a.videoDrift = a.bias+a.corrected, 0, drift{}, drift{}
	}
	biases := []int64{0, a.former, a.bias} // after an outage, a track with a clock of its own keeps its distance
	i := slices.IndexFunc(biases, func(bias int64) bool { return fits(t.time(shared, bias)) })
	continues := abs(own-next) < second/2
	switch behind := a.era != t.era; {
	case !a.begun && shared <= t.newest+maxSkew && shared >= t.newest-max(maxSkew, min(a.videoAhead+second, maxBlock)):
		a.adopt(t, 0)
	case !a.begun:
		a.adopt(t, t.newest-shared)
	case continues && (!behind || own < t.eraStart):
	case !behind && fits(own) && own > next-maxBack: // frames were lost
	case i >= 0 && (behind || t.time(shared, biases[i]) > next-maxBack):
		a.adopt(t, biases[i])
	case continues, fits(own) && own > next-maxBack: // only the leading track has jumped
		a.adopt(t, own-shared)
	default:
		a.adopt(t, max(next, t.newest-a.skew-second/2)-shared)
	}
	a.stamp, a.since = t.time(timestamp+a.corrected, a.offset+a.bias), 0
	if skew := t.newest - a.stamp; !a.begun {
		a.begun, a.skew = true, skew
	} else if a.alone == 0 { // or else the video stalls
		a.skew += max(-second/10, min(second/10, skew-a.skew))
	}
	overlap := int64(second / 2) // which timestamps that jitter stay below
	if a.stamp != own {
		overlap = 0
	}
	for n := len(a.queue); n > 0 && a.queue[n-1].at >= a.stamp+overlap; n-- { // those were placed too late
		a.queue = a.queue[:n-1]
	}
}

// adopt gives the track the timeline's offset, and a bias of its own.
func (a *audioTrack) adopt(t *timeline, bias int64) {
	if a.era != t.era {
		a.wallDrift = drift{}
	}
	a.drift.jump()
	a.videoDrift.jump()
	a.era, a.offset, a.bias, a.former = t.era, t.offset, bias, a.bias
}

// followDrift corrects the track's clock if it drifts against the programme's clock and the video alike. The first has
// the say, since a multiplexer sends video ahead by a varying time. But it may be wrong itself.
func (a *audioTrack) followDrift(m *Muxer, u *mpegts.Unit) {
	t, now, own := &m.timeline, m.wall(u), a.next()-a.corrected
	a.wallDrift.observe(now, now-own)
	a.videoDrift.observe(now, t.newest-own)
	pcr := t.time(u.PCR, t.offset)
	if u.PCR < 0 || abs(pcr-t.newest) > maxSkew { // that of some cameras is nonsense
		pcr = t.newest
	}
	if a.drift.observe(now, pcr-own) {
		// The clock may tick only once a frame. Unless audio arrives at all times between, its lag is that uncertain.
		least := float64(minDrift + max(0, t.usual()-a.drift.spread))
		// Another clock may be the wrong one, and the video's gets one window more to show that.
		if m.video.drift.found || a.drift.n <= minWindows || math.Abs(a.videoDrift.lag-a.drift.lag) > 2*second {
			a.drift.found = false
		} else if a.drift.judge(math.Abs(a.drift.lag) > least && a.videoDrift.lag/a.drift.lag > 0.5) {
			m.report(Drifted, 0, "the clock of %v runs %s against the video: weir adds or drops audio frames to keep them together", a, pace(a.drift.slope()))
		}
	}
	a.videoDrift.found = a.drift.found
	correction := a.drift.correction(now)
	a.stamp, a.corrected = a.stamp+correction-a.corrected, correction
}

// pace says how a clock runs whose lag grows by that share of the time.
func pace(slope float64) string {
	if slope < 0 {
		return fmt.Sprintf("%.2g %% fast", -100*slope)
	}
	return fmt.Sprintf("%.2g %% slow", 100*slope)
}

// configAt returns the format that the track has by a time; nil: it has had no frame.
func (a *audioTrack) configAt(at int64) *audio.Config {
	c := a.latest
	for i := range a.queue {
		if c != nil && a.queue[i].at >= at {
			break
		}
		c = a.queue[i].config
	}
	return c
}

func (a *audioTrack) isRenamed() bool {
	return a.named.Language != a.stream.Language || a.named.Role != a.stream.Role
}

// start makes the track part of a new header from a time on, and returns its entry.
func (a *audioTrack) start(c *audio.Config, at int64) cmaf.Entry {
	a.config, a.latest, a.silence, a.named, a.fixing, a.hasSource = c, c, nil, a.stream, true, false
	a.queue = slices.DeleteFunc(a.queue, func(f audioFrame) bool { return f.at+f.samples*second/int64(f.config.Entry.Timescale)/2 < at })
	a.cursor = at * a.rate() / second
	if i := slices.IndexFunc(a.queue, func(f audioFrame) bool { return f.config.Continues(c) }); i >= 0 { // in step with the source's frames
		n := int64(c.Samples)
		a.cursor += (a.queue[i].at*a.rate()/second-a.cursor+n/2)%n - n/2
	}
	e := c.Entry
	e.Language = a.stream.Language
	return e
}

// take puts the track's frames up to a time into m.samples and m.scratch. Players play audio frames back to back, so it
// adds silence where frames are missing, and drops those that there is no time for.
func (a *audioTrack) take(m *Muxer, until int64) {
	m.samples, m.scratch = m.samples[:0], m.scratch[:0]
	write := func(data []byte, samples int64) {
		m.samples, m.scratch = append(m.samples, cmaf.Frame{Duration: uint32(samples), Size: uint32(len(data)), Key: true}), append(m.scratch, data...)
		a.cursor += samples
	}
	length := int64(a.config.Samples) * second / a.rate()
	var filled, dropped int64
	rest := a.queue
	for {
		at := a.cursor * second / a.rate()
		if at+length/2 >= until || len(rest) == 0 && a.next() >= until && until-at <= maxJitter {
			break
		}
		verdict := fill
		if len(rest) > 0 {
			verdict = a.judge(&rest[0], at, length)
		}
		switch verdict {
		case fill:
			if a.silence == nil {
				a.silence = a.latest.Silence()
			}
			write(a.silence, int64(a.latest.Samples))
			a.fixing = true
			if a.hasSource || a.videoAhead > minWait { // silence before a track's first frame repairs nothing
				filled += length
			}
			continue
		case keep:
			write(rest[0].data, rest[0].samples)
			if a.latest != rest[0].config {
				a.latest, a.silence = rest[0].config, nil
			}
			if !a.hasSource { // what came before only aligned the track
				filled, dropped, a.hasSource = 0, 0, true
			}
		case drop:
			dropped += length
		}
		rest = rest[1:]
	}
	a.queue = slices.Delete(a.queue, 0, len(a.queue)-len(rest))
	a.report(m, filled, dropped)
}

// report reports the repairs of a chunk.
func (a *audioTrack) report(m *Muxer, filled, dropped int64) {
	switch {
	case filled > 0 && a.videoAhead > a.waitLimit():
		m.report(Filled, duration(filled), "%v has stopped: viewers get silence", a)
	case filled > 0:
		m.report(Filled, duration(filled), "frames of %v are missing: weir adds silence", a)
	}
	if dropped > 0 && a.hasSource {
		m.report(Dropped, duration(dropped), "frames of %v overlap, or come too late: weir drops them", a)
	}
}

// maxJitter is how far a frame may be from its timestamp for a moment.
const maxJitter = second / 10

// A verdict is what becomes of an audio frame.
type verdict int

const (
	keep verdict = iota
	fill         // silence comes before it
	drop
)

// judge decides about the next frame, which would be written at a time. Timestamps may jitter by several frames, so a
// small error counts only when it lasts, or when packets were lost.
func (a *audioTrack) judge(f *audioFrame, at, length int64) verdict {
	early := f.at - at
	if !f.config.Continues(a.config) { // a new header has to wait for a key frame
		if early > 0 {
			return fill
		}
		return drop
	}
	if abs(early) <= length*6/10 {
		a.off, a.fixing = 0, false
		return keep
	}
	if a.off*early < 0 {
		a.off = 0
	}
	a.off += length * early / abs(early)
	a.fixing = a.fixing || f.lost || abs(early) > maxJitter || abs(a.off) > second/2
	switch {
	case !a.fixing:
		return keep
	case early > 0:
		return fill
	}
	return drop
}

// Mute returns the PIDs of the audio tracks in which no frame has been found yet.
func (m *Muxer) Mute() (pids []uint16) {
	for _, a := range m.audio {
		if a.perSec == 0 {
			pids = append(pids, a.stream.PID)
		}
	}
	return pids
}
