package encoder

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/splice"
	"weir/encoder/internal/subtitle"
	"weir/internal/format/mpegts"
)

// A feed keeps one input of a channel open, and distributes its chunks to followers. Its parts hold the state, and
// know neither the feed nor each other.
type feed struct {
	// These never change. See [feedOptions].
	in          input.Input
	tools       *ffmpeg.Tools
	multiplexes *multiplexes
	chunk       time.Duration
	lead        time.Duration
	gap         time.Duration
	stall       time.Duration
	noBreaks    bool
	noRelay     bool
	rules       rulesFunc
	onRefusal   func()

	isStream     bool // see [isStream]
	shouldBeLive bool // a clip is a fault

	// These guard themselves.
	slate      atomic.Pointer[input.Input] // is read in place of in; nil: in is
	refusal    atomic.Pointer[refusal]     // of the latest reading; nil: it had none
	began      atomic.Pointer[time.Time]   // when the file's first frame was due; nil: when it is opened
	health     mpegts.Health
	journal    journal
	launcher   launcher
	publishers publisherSlot
	monitor    faultMonitor

	memory sourceMemory // only run and its readings use it

	// One chunk changes all of these, and the channel has to see them at one moment, so they share a lock.
	mu       sync.Mutex
	shown    string // of in, from the first status on
	attempts attempts
	liveness liveness
	content  content
	fanout   fanout
	video    videoCheck
}

// feedOptions are the settings of a feed.
type feedOptions struct {
	in          input.Input
	tools       *ffmpeg.Tools
	limits      *ffmpeg.Limits
	multiplexes *multiplexes
	lostFrames  *atomic.Int64 // counts what the followers on air drop; nil: nothing does
	log         *slog.Logger
	rules       rulesFunc // nil: no list names the input
	onRefusal   func()    // is called after each [refusal]; it may be nil

	chunk   time.Duration // duration of its chunks
	lead    time.Duration // how far a paced input is read ahead
	keep    time.Duration // how much media is buffered for new followers
	overlap time.Duration // how much published media a new follower may repeat
	gap     time.Duration // a longer pause between frames interrupts the delivery
	stall   time.Duration // a longer pause between frames ends the reading

	copied   bool   // viewers can get its video as it is
	noBreaks bool   // SCTE 35 is ignored
	noRelay  bool   // DVB and teletext subtitles are not passed on to MPEG-TS
	faults   Faults // for which the channel fails over
	assumed  Faults // see [Channel.Assumed]
	reported Faults // which are only reported
}

func newFeed(o feedOptions) *feed {
	return &feed{
		in:           o.in,
		tools:        o.tools,
		multiplexes:  o.multiplexes,
		chunk:        o.chunk,
		lead:         o.lead,
		gap:          o.gap,
		stall:        o.stall,
		noBreaks:     o.noBreaks,
		noRelay:      o.noRelay,
		rules:        o.rules,
		journal:      journal{log: o.log, input: &o.in},
		onRefusal:    o.onRefusal,
		isStream:     isStream(&o.in),
		shouldBeLive: shouldBeLive(&o.in),
		launcher:     launcher{in: &o.in, tools: o.tools, limits: o.limits},
		publishers:   publisherSlot{arrivals: make(chan *session)},
		monitor:      faultMonitor{in: &o.in, tools: o.tools, limits: o.limits, faults: o.faults, assumed: o.assumed, reported: o.reported},
		liveness:     liveness{gap: o.gap, reported: o.reported},
		fanout:       fanout{keep: o.keep, overlap: o.overlap, copied: o.copied, lostFrames: o.lostFrames},
	}
}

// add takes the next chunk of a reading.
func (f *feed) add(h *fragment.Header, c fragment.Chunk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	if !f.fanout.isLive() {
		f.attempts.forgetError()
		f.refusal.Store(nil)
		f.liveness.begin(now)
	}
	if f.fanout.header() != h {
		f.video.restart(h, &c)
	}
	f.liveness.arrive(now, c.Track == max(0, h.Video()))
	f.video.measure(h, &c)
	f.fanout.add(h, c, now)
}

// offerTexts gives new followers the reading's subtitles.
func (f *feed) offerTexts(texts []text) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fanout.offerTexts(texts)
}

// offerRelay gives new followers the reading's subtitles for MPEG-TS.
func (f *feed) offerRelay(r *subtitle.Relay) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fanout.offerRelay(r)
}

// offerSplices gives new followers the reading's ad breaks.
func (f *feed) offerSplices(s *splice.Schedule) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fanout.offerSplices(s)
}

// join returns a follower that starts as near to the date seen as key frames allow; nil: no key frame is buffered. airs
// is true for a run, which resumes a paused file.
func (f *feed) join(seen time.Time, airs bool) *follower {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.fanout.isReady() {
		return nil
	}
	if airs && f.liveness.isPaused() {
		f.fanout.resume(seen)
	}
	return f.fanout.join(seen, airs)
}

// leave ends a follower.
func (f *feed) leave(x *follower) {
	f.mu.Lock()
	f.fanout.remove(x)
	f.mu.Unlock()
	x.end()
}

// delay dates a buffered source anew after a pause, since the pacer does not catch up.
func (f *feed) delay(next *fragment.Chunk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := time.Now(); f.fanout.isLive() && f.liveness.isInterrupted(now) {
		f.fanout.redate(next.End(), now)
	}
}

// expect records when the pacer will release the next chunk, so that its wait does not count as a stall.
func (f *feed) expect(at time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.liveness.expect(at)
}

// pause blocks while no run follows a file, so that viewers miss none of it. It returns the new date of fragment.Zero;
// zero: it did not block.
func (f *feed) pause(ctx context.Context) time.Time {
	if _, plays := f.playOrPause(); plays {
		return time.Time{}
	}
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-ctx.Done():
			return time.Time{}
		}
		if zero, plays := f.playOrPause(); plays {
			return zero
		}
	}
}

// playOrPause decides whether a file plays now. If it does after a pause, zero is the new date of fragment.Zero.
func (f *feed) playOrPause() (zero time.Time, plays bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	zero, plays = f.fanout.resumption()
	if !plays && f.liveness.givesWay() { // it has to play past the fault to become usable again
		zero = f.fanout.redate(f.fanout.position(), time.Now())
		plays = true
	}
	if plays {
		f.liveness.resume()
	} else {
		f.liveness.pause()
	}
	return zero, plays
}
