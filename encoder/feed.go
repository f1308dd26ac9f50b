package encoder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/hlsinput"
	"weir/encoder/internal/splice"
	"weir/encoder/ladder"
	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/format/mpegts"
)

// The backoff before an input is reopened or a run restarted. It doubles with each failure, and resets after a stable
// period.
const (
	minBackoff        = 500 * time.Millisecond
	maxBackoff        = 10 * time.Second
	backoffResetAfter = 30 * time.Second
)

// A feed keeps one input of a channel open, and distributes its chunks to followers.
type feed struct {
	in       input.Input
	tools    *ffmpeg.Tools
	limits   *ffmpeg.Limits
	chunk    time.Duration // duration of its chunks
	lead     time.Duration // how far a paced input is read ahead
	keep     time.Duration // how much media is buffered for new followers
	overlap  time.Duration // how much published media a new follower may repeat
	gap      time.Duration // a longer pause between frames restarts healthySince
	stall    time.Duration // a longer pause between frames ends the reading
	copied   bool          // viewers can get its video as it is
	noBreaks bool          // SCTE 35 is ignored
	faults   Faults
	reported Faults

	lostFrames *atomic.Int64 // counts what the followers on air drop; nil: nothing does
	log        *slog.Logger
	session    chan *session // hands over publishers as they connect

	slate       atomic.Pointer[input.Input] // is read in place of in; nil: in is
	headStart   atomic.Pointer[headStart]   // nil: no first viewer waits
	converts    atomic.Bool                 // the FFmpeg of its reading encodes the video
	multiplexes *multiplexes
	health      mpegts.Health

	// Only run and its readings use these.
	detecting sync.WaitGroup
	found     input.Listing    // what FFmpeg listed last
	finite    bool             // the source is a file, whatever its URL says
	played    bool             // an HLS source that FFmpeg reads was live, or read to its end
	hls       *hlsinput.Source // of an input by HTTP; it knows where to continue
	kept      *session         // the publisher that the next reading continues with

	logged faultlog.Log

	mu            sync.Mutex
	texts         []text
	splices       *splice.Schedule // nil: the source cannot have any
	bitmaps       bool             // it has bitmap subtitles, which was logged
	repairs       Repairs
	drift         string        // what is wrong with its clocks; "": nothing
	buffer        *gopBuffer    // nil: nothing is read
	backlogEnd    time.Duration // media time at which the reading's head start ends; 0: it has none
	backlogPlays  bool          // that has a whole segment
	followers     []*follower
	opened        time.Time               // start of the current reading; zero: there is none
	cancelReading context.CancelCauseFunc // ends the latest reading
	healthySince  time.Time               // start of uninterrupted delivery; zero: no frames arrive
	last          time.Time               // when the last frame arrived, or when the next paced chunk is due
	paused        bool                    // the input is a file that waits to go on air
	resumedZero   time.Time               // date of fragment.Zero after a pause
	gops          gopStats
	over          bool // the input is a file that was played to its end
	restarts      int
	failure       string
	process       *ffmpeg.Process // the latest, also after it failed
	command       []string
	uncopied      string // why its video cannot be the top rendition as it is; "": it can
	pushed        *session
	fault         string   // black, frozen or silent, as the detector reports; "": none
	detector      []string // command of the detector; nil: none runs
	change        string   // when and how the source changed last; "": never
	refusal       string   // why a publisher was refused since the last one was admitted; "": none was
}

// run reads until ctx is done, or a file is over.
func (f *feed) run(ctx context.Context) {
	defer f.end()
	reopened := false // the last reading was restarted without backoff; twice in a row is a failure
	for wait := time.Duration(0); ctx.Err() == nil; {
		began := time.Now()
		var err error
		if f.in.Kind == input.Publish {
			err = f.readPublisher(ctx)
		} else {
			err = f.read(ctx, nil)
		}
		f.reset()
		f.detecting.Wait()
		if ctx.Err() != nil {
			return
		}
		reopened = errors.Is(err, errStreamsChanged) && !reopened
		if reopened || errors.Is(err, errRecode) {
			continue
		}
		if isSourceChange(err) && time.Since(began) > time.Second {
			f.noteChange("source changed: reopening the input", err.Error())
			continue
		}
		if err == nil && f.in.Ends() && (f.finite || f.in.Kind == input.File) {
			f.mu.Lock()
			f.over = true
			f.mu.Unlock()
			f.log.Info("input was played to its end", "input", f.in.String())
			return
		}
		if f.in.Kind == input.Publish && f.kept == nil { // no backoff: reconnecting is up to the publisher
			if err == nil {
				f.log.Info("publisher left", "input", f.in.String())
			} else {
				f.log.Warn("publisher's stream failed", "input", f.in.String(), "error", err)
				f.noteFailure(err)
			}
			continue
		}
		if err == nil {
			err = errors.New("the source ended")
		}
		wait = nextBackoff(wait, time.Since(began))
		f.noteFailure(err)
		log := f.logged.Logger(f.log, "ended", err.Error(), repeatAfter)
		log.Warn("input ended: opening it again", "input", f.in.String(), "error", err, "retry_in", wait)
		if !backoff.Sleep(ctx, wait) {
			return
		}
	}
}

// nextBackoff returns the backoff after a reading that lasted so long. last is the one before it; 0: there was none.
func nextBackoff(last, lasted time.Duration) time.Duration {
	if lasted > backoffResetAfter {
		return minBackoff
	}
	return backoff.Next(last, minBackoff, maxBackoff)
}

// reopen has a live input read anew, if the follower is of its current reading.
func (f *feed) reopen(x *follower, why error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.buffer != nil && f.buffer.header == x.header && !f.in.Paced() {
		f.cancelReading(why)
	}
}

func (f *feed) noteFailure(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.restarts++
	f.failure = err.Error()
}

// end disconnects a publisher that was kept for the next reading, and clears the status.
func (f *feed) end() {
	if f.kept != nil {
		f.kept.end()
		f.kept = nil
	}
	f.hls = nil // a later opening starts at the live edge
	f.mu.Lock()
	f.failure, f.process = "", nil // the status is closed, not resting
	f.mu.Unlock()
}

// add buffers a chunk and passes it to all followers. Under a new header it ends them: the channel starts another run
// with this chunk.
func (f *feed) add(h *fragment.Header, c fragment.Chunk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	if f.buffer == nil {
		f.healthySince, f.failure, f.last = now, "", now
	} else if now.Sub(f.last) > f.gap {
		f.healthySince = now
	}
	if f.buffer == nil || f.buffer.header != h {
		f.endFollowers()
		f.buffer, f.gops = f.newBuffer(h, &c, now), gopStats{}
	} else if c.Splice && f.isOnGrid() {
		f.endFollowers() // only a new encoder makes a key frame here
		f.buffer.clear()
	}
	if c.Track == max(0, h.Video()) {
		f.last = now
	}
	f.buffer.clock.observe(now, c.End())
	if f.headStart.Load() == nil {
		f.buffer.keep = f.keep
	}
	f.buffer.add(c)
	f.gops.add(h, &c)
	for _, x := range f.followers {
		x.add(c)
	}
}

// reset ends all followers and drops the buffer, at the end of a reading.
func (f *feed) reset() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.endFollowers()
	f.buffer, f.drift, f.backlogEnd, f.backlogPlays = nil, "", 0, false
	f.opened, f.healthySince, f.fault, f.paused = time.Time{}, time.Time{}, "", false
}

// endFollowers ends all followers. The caller holds f.mu.
func (f *feed) endFollowers() {
	for _, x := range f.followers {
		x.end()
	}
	f.followers = nil
}

// delay dates a buffered source anew after a pause, since the pacer does not catch up.
func (f *feed) delay(next *fragment.Chunk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now := time.Now(); f.buffer != nil && now.Sub(f.last) > f.gap {
		f.buffer.clock.set(now.Add(fragment.Zero - next.End()))
	}
}

// join returns a follower that starts as near to the date seen as key frames allow; nil: no key frame is buffered. airs
// is true for a run, which resumes a paused file.
func (f *feed) join(seen time.Time, airs bool) *follower {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.buffer.ready() {
		return nil
	}
	if airs && f.paused { // a paused file resumes now, with its first buffered frame
		g := f.buffer
		shown := time.Now().Add(g.chunks[0].Start - g.newest)
		if seen.After(shown) {
			shown = seen
		}
		f.resumedZero = shown.Add(fragment.Zero - g.chunks[0].Start) // the pause may be in the middle of the file
		g.clock.set(f.resumedZero)
	}
	x := f.buffer.follow(seen.Add(-f.overlap))
	x.texts, x.splices, x.airs = f.texts, f.splices, airs
	if airs {
		x.allLost = f.lostFrames
	}
	f.followers = append(f.followers, x)
	return x
}

// leave ends a follower.
func (f *feed) leave(x *follower) {
	f.mu.Lock()
	f.followers = slices.DeleteFunc(f.followers, func(o *follower) bool { return o == x })
	f.mu.Unlock()
	x.end()
}

// A condition is a snapshot of an input's health.
type condition struct {
	open    bool          // it is being read, or about to be
	live    bool          // the current reading has delivered media
	ready   bool          // a key frame is buffered, so a run can start
	quiet   time.Duration // time since the last frame
	healthy time.Duration // duration of uninterrupted delivery
	fault   bool          // it is black, frozen or silent
	failing bool          // its last reading failed
	over    bool
	fresh   bool // the channel has not opened it, or did so within openGrace
}

func (f *feed) condition(now time.Time) condition {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := condition{open: !f.opened.IsZero(), live: f.buffer != nil, ready: f.buffer.ready(), fault: f.givesWay(), failing: f.failure != "", over: f.over}
	if !f.last.IsZero() && !f.paused {
		c.quiet = now.Sub(f.last)
	}
	if !f.healthySince.IsZero() {
		c.healthy = now.Sub(f.healthySince)
	}
	return c
}

// expect records when the pacer will release the next chunk, so that its wait does not count as a stall.
func (f *feed) expect(at time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last = at
}

// pause blocks while no run follows a file, so that viewers miss none of it. It returns the new date of fragment.Zero;
// zero: it did not block.
func (f *feed) pause(ctx context.Context) time.Time {
	t := time.NewTicker(20 * time.Millisecond)
	defer t.Stop()
	for waited := false; ; waited = true {
		f.mu.Lock()
		paused, at := !slices.ContainsFunc(f.followers, func(x *follower) bool { return x.airs }), f.resumedZero
		if paused && f.givesWay() { // it has to play past the fault to become usable again
			paused, at = false, time.Now().Add(fragment.Zero-f.buffer.newest)
			f.buffer.clock.set(at)
		}
		if f.paused && !paused {
			f.last = time.Now()
		}
		f.paused = paused
		f.mu.Unlock()
		if !paused && waited {
			return at
		} else if !paused {
			return time.Time{}
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return time.Time{}
		}
	}
}

// mayCopy reports whether the input's video can be the top rendition: its GOPs are closed and fit a segment, and its
// bit rate is moderate. A negative result holds until the channel restarts.
func (f *feed) mayCopy(segment time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.buffer == nil || f.uncopied != "" {
		return f.uncopied == ""
	}
	i := f.buffer.header.Video()
	if i < 0 {
		return true
	}
	t := &f.buffer.header.Tracks[i]
	switch usual := ladder.UsualRate(min(t.Width, t.Height), t.FrameRate); {
	case f.gops.initial > segment+segment/20, f.gops.longest > 2*segment: // after the first GOPs, tolerate one lost key frame
		f.uncopied = fmt.Sprintf("its key frames are more than %v apart (target_duration)", segment)
	case f.gops.openGOP:
		f.uncopied = "its GOPs are open"
	case f.gops.rate() > 5*usual/2:
		f.uncopied = fmt.Sprintf("it has %.1f Mbit/s", float64(f.gops.rate())/1e6)
	}
	return f.uncopied == ""
}

// isCopied reports whether viewers get the video as it is, or may when it goes on air.
func (f *feed) isCopied() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.copied && !f.isOnGrid()
}

// isOnGrid reports whether a run encodes all of the video, with key frames of its own. The caller holds f.mu.
func (f *feed) isOnGrid() bool {
	return slices.ContainsFunc(f.followers, func(x *follower) bool { return x.onGrid.Load() })
}

// media describes the tracks of a follower.
func (f *feed) media(x *follower) *ladder.Media {
	f.mu.Lock()
	var first []fragment.Chunk
	if f.buffer != nil {
		first = f.buffer.chunks
	}
	uncopied := f.uncopied
	f.mu.Unlock()
	return describe(x.header, first, uncopied)
}

func (f *feed) status() InputStatus {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := InputStatus{Input: f.in.String(), State: "closed", Fault: f.fault, Rate: f.gops.rate(), Restarts: f.restarts, Error: cmp.Or(f.refusal, f.failure), Detector: f.detector}
	s.Notes = slices.DeleteFunc([]string{f.change, f.drift}, func(note string) bool { return note == "" })
	s.Health, s.Repairs = f.health.Report(), f.repairs
	switch {
	case f.over:
		s.State = "played"
	case f.buffer.ready():
		s.State, s.Error = "ready", ""
	case !f.opened.IsZero():
		s.State = "opening"
	case f.failure != "":
		s.State = "resting"
	}
	if f.process != nil {
		s.Command, s.Said = commandOf(f.process, f.command, &f.in), f.process.Messages()
	}
	return s
}

// setFault records the detector's result, and logs changes.
func (f *feed) setFault(fault string, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fault == fault {
		return
	}
	if fault != "" {
		f.log.Warn("input has been "+fault+" for too long", "input", f.in.String())
	} else {
		f.log.Info("input is no longer "+f.fault, "input", f.in.String())
	}
	gaveWay := f.givesWay()
	f.fault = fault
	if gaveWay && !f.givesWay() {
		f.healthySince = now
	}
}

// givesWay reports whether the input has a fault for which the channel fails over. The caller holds f.mu.
func (f *feed) givesWay() bool { return f.fault != "" && f.reported.limit(f.fault) == 0 }
