package encoder

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/output"
	"weir/encoder/ladder"
	"weir/internal/base/faultlog"
)

// tick is how often a channel checks its inputs.
const tick = 100 * time.Millisecond

// stoppedTick is that of a stopped channel, which only waits for the end of its event. There may be thousands.
const stoppedTick = 2 * time.Second

// openGrace is how long a channel waits for an input that it has just opened before it resorts to the slate.
const openGrace = 5 * time.Second

// hardwareBackoff is how long a channel does not try a hardware encoder again that has failed.
const hardwareBackoff = 10 * time.Minute

// A channel keeps one of its inputs on air, and fails over to another one when that fails.
type channel struct {
	Channel
	env     *env
	log     *slog.Logger
	logged  faultlog.Log
	out     *output.Output
	sources []*source // in the order of Channel.Inputs
	demand  *demand   // nil: the channel is always open

	edition atomic.Uint64 // the encoder's, when it last received the definition

	lacksConnection atomic.Bool // isRefused, for those who must not wait for mu

	runs    sync.WaitGroup
	workers sync.WaitGroup // the feeds, which may start before the channel does

	stopUploads func() // only the channel's loop uses it

	mu         sync.Mutex // guards what follows, the sources, and Start, End, Return and Watermark
	began      time.Time
	current    *run      // on air
	next       *run      // being prepared to replace current
	seen       time.Time // date up to which media was published before the current run
	switches   int
	crashes    int  // runs that failed
	over       bool // it has ended for viewers
	displaced  bool // it lingered, and another channel has taken its connection
	leftToPeer bool // the other origin of a pair reads it
	published  ladder.Published
	fitted     *ladder.Plan // whose format the slates have
	card       card
	wasRadio   bool // it has been on air without video

	ending      ending    // is set with over
	played      bool      // it is over because its files are
	rescheduled bool      // it is over, and has received other times since
	previewed   time.Time // when an operator last requested a preview
}

// env is what all channels share.
type env struct {
	tools        *ffmpeg.Tools
	found        atomic.Pointer[ffmpeg.Tools] // replaces tools that were presumed
	limits       *ffmpeg.Limits
	rules        Rules
	origin       Origin
	hosts        hosts
	peer         Peer                      // nil: the encoder is on no origin
	isTelevision func(channel string) bool // may be nil
	capacity     capacity
	multiplexes  multiplexes
	pictureKey   pictureKey
	markPatience time.Duration
	refused      sync.Map     // has as keys the names of the channels that have had a [refusal]
	lostFrames   atomic.Int64 // of video, which runs were too slow to take
}

// ffmpeg returns what FFmpeg is known to be able to do.
func (e *env) ffmpeg() *ffmpeg.Tools { return cmp.Or(e.found.Load(), e.tools) }

func newChannel(c Channel, e *env, out *output.Output, log *slog.Logger) *channel {
	x := &channel{Channel: c, env: e, out: out, log: log.With("channel", c.Name)}
	// A chunk ends with the frame that reaches this, which gives 290 to 334 ms of video at all usual frame rates. That is
	// 85 to 100 % of the origin's PART-TARGET, as RFC 8216bis requires.
	chunk := 310 * time.Millisecond
	if !c.Ladder.Copies() {
		chunk = 66 * time.Millisecond // a longer chunk would delay the encoder
		if c.Tune == ladder.ZeroLatency {
			chunk = 33 * time.Millisecond
		}
	}
	for _, in := range c.Inputs {
		faults, reported := c.Faults, c.Reported
		if in.Kind == input.Slate {
			in, faults, reported = in.Slate(c.Name, input.UsualLook(c.Ladder.Top()), e.ffmpeg().Writes), Faults{}, Faults{}
		}
		f := newFeed(feedOptions{
			in:          in,
			tools:       e.ffmpeg(),
			limits:      e.limits,
			multiplexes: &e.multiplexes,
			chunk:       chunk,
			lead:        c.Segment + 500*time.Millisecond,
			keep:        c.Segment + 200*time.Millisecond,
			gap:         c.Stall,
			stall:       max(5*time.Second, 2*c.Stall),
			overlap:     x.overlap(),
			copied:      c.Ladder.KeepsSource(),
			noBreaks:    c.NoBreaks,
			noRelay:     c.NoTSSubtitles,
			faults:      faults,
			assumed:     c.Assumed,
			reported:    reported,
			log:         x.log,
			lostFrames:  &e.lostFrames,
			rules:       e.rulesOf(c.Name, in),
			onRefusal:   func() { e.refused.Store(x.Name, nil) },
		})
		x.sources = append(x.sources, &source{feed: f})
	}
	x.joinLate(time.Now())
	return x
}

// adjust applies a new definition to the running channel, and reports whether that is possible: it is where only the
// schedule or the watermark differs. So a match can get extra time without its publisher being disconnected.
func (c *channel) adjust(to Channel) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	adjusted := c.Channel
	if !c.played {
		adjusted.Start, adjusted.End = to.Start, to.End
	}
	adjusted.Return, adjusted.Watermark = to.Return, to.Watermark
	if !reflect.DeepEqual(adjusted, to) {
		return false
	}
	c.Return, c.Watermark = to.Return, to.Watermark
	c.reschedule(to.Start, to.End)
	return true
}

// inherit continues the renditions of the channel that this one replaces, unless the operator has configured others.
func (c *channel) inherit(former *channel) {
	if c.Stopped || former.over || c.Codec != former.Codec || !reflect.DeepEqual(c.Ladder, former.Ladder) || !slices.Equal(c.Audio, former.Audio) {
		return
	}
	c.published = former.published
	c.out.Inherit(former.out)
}

// publish runs the channel and its uploads, until ctx is done or the channel goes idle.
func (c *channel) publish(ctx context.Context) {
	c.startUploads(ctx)
	c.run(ctx)
	c.stopUploads()
}

// startUploads runs the channel's output until c.stopUploads is called.
func (c *channel) startUploads(ctx context.Context) {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	out := c.out
	var uploads sync.WaitGroup
	uploads.Go(func() { out.Run(ctx) })
	c.stopUploads = func() {
		out.Flush()
		stop()
		uploads.Wait()
	}
}

// run runs the channel until ctx is done or it goes idle.
func (c *channel) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer c.workers.Wait()
	defer c.runs.Wait()
	defer cancel()
	defer c.closeSources()
	c.began = time.Now()
	every := tick
	if c.Stopped {
		every = stoppedTick
	}
	t := time.NewTimer(every)
	defer t.Stop()
	for ctx.Err() == nil && !c.goesIdle(time.Now()) {
		c.reopen(ctx)
		c.step(ctx, time.Now(), &c.workers)
		t.Reset(every - time.Duration(time.Now().UnixNano())%every) // all channels at once, which wakes the process once
		select {
		case <-t.C:
		case <-ctx.Done():
		}
	}
}

// closeSources lets other channels take this one's connections, as its successor does after a reload.
func (c *channel) closeSources() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sources {
		s.close()
	}
}

// step opens and closes inputs, and puts the best one on air.
func (c *channel) step(ctx context.Context, now time.Time, workers *sync.WaitGroup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fitSlates()
	c.judgeContents(now)
	state := make([]condition, len(c.sources))
	played := len(c.sources) > 0 && (c.next == nil || isOver(c.next)) // all inputs are files that were played to the end
	for i, f := range c.sources {
		state[i] = f.condition(now)
		state[i].healthy = min(state[i].healthy, now.Sub(f.failed))
		state[i].fresh = f.cancel == nil || now.Sub(f.openedAt) < openGrace
		state[i].partial = state[i].partial || state[i].substitute && state[i].audioOnly && c.published.Height == 0 // the slate would lack video too
		played = played && state[i].over
	}
	if played && !c.over {
		c.log.Info("all inputs were played to their ends: the channel ends")
		c.played = true
		c.end(ctx, now, workers)
	}
	wanted := c.isWanted(ctx, now, workers)
	c.leftToPeer = c.leavesToPeer(now)
	c.lacksConnection.Store(c.isRefused())
	if c.leftToPeer {
		c.leaveToPeer()
		c.began = now
		return
	}
	if !wanted {
		c.standBy(ctx, now, workers)
		c.began = now // openGrace counts from the start of the event
		return
	}
	on := c.onAir(state)
	c.open(ctx, now, on, state, workers)
	if on >= 0 {
		c.out.SetFault(c.faultOf(on))
	}
	if on >= 0 && c.current.stream.Newest() > 0 {
		c.warnIfSlow(c.current, c.publishedUntil())
	}
	c.prepare(ctx, now, on, state)
	if on >= 0 && c.next == nil && c.card.isDue(c.current, now) {
		c.next = c.startRun(ctx, on, nil) // if the card refuses again, viewers notice nothing
	}
}

// stop closes all inputs.
func (c *channel) stop() {
	c.endRuns()
	for _, s := range c.sources {
		s.close()
	}
}

// endRuns has all runs drain their queues and end.
func (c *channel) endRuns() {
	for _, r := range []*run{c.current, c.next} {
		if r != nil {
			r.finish()
		}
	}
	c.seen = c.publishedUntil()
	c.current, c.next = nil, nil
}

// open opens the inputs that are needed, and closes the others. It needs the one on air, all that are preferred to it,
// and standbys up to the first that could take over.
func (c *channel) open(ctx context.Context, now time.Time, on int, state []condition, workers *sync.WaitGroup) {
	settled := c.current != nil || now.Sub(c.began) > openGrace/2 // the preferred input gets a head start
	spare := on >= 0 && (!c.Cold || state[on].fault)
	for i, f := range c.sources {
		skipsFirst := c.sources[0].refused != "" || c.demand != nil && state[0].failing || c.isDoubtful(0, state)
		wanted := i <= max(on, 0) || on < 0 && (settled || skipsFirst)
		if !wanted && spare && f.in.Kind != input.Slate && !state[i].over {
			wanted, spare = true, !state[i].fresh && (!c.isUsable(state[i]) || state[i].fault || f.fails > 1)
		}
		switch f.in.Kind {
		case input.Slate: // a failover to the slate must not wait for FFmpeg
			wanted = settled && !c.withholdsSlate(now, state)
		case input.Publish: // no FFmpeg runs until a publisher connects
			wanted = true
		}
		switch {
		case !wanted:
			f.close()
			f.refused = ""
		case state[i].over:
		case c.mayConnect(f, c.priorityOf(i, on, state, now), now):
			f.open(ctx, now, workers)
		default:
			f.close()
		}
	}
}

// startRun starts a run of an input. It returns nil if the feed has no key frame buffered, or the card is not free yet.
// reviewed is the run on air, if the new one is to replace it only with other renditions; otherwise it is nil.
func (c *channel) startRun(ctx context.Context, index int, reviewed *run) *run {
	if c.card.isFreeing() {
		return nil
	}
	f := c.sources[index].feed
	seen := c.seen
	if c.current != nil {
		seen = c.current.follower.endDate() // the current run will still publish its queue
	}
	x := f.join(seen, true)
	if x == nil {
		return nil
	}
	f.mayCopy(c.Segment) // deciding now saves restarting the run
	r := &run{index: index, feed: f, follower: x, ended: make(chan struct{}), began: time.Now()}
	settings := c.settings(c.card.tools(c.env.ffmpeg(), r), &f.in)
	settings.Published, settings.Rank = c.toKeep(r.began), index
	settings.Skip = x.toSplice // the run before has shown the video up to a splice
	if late := seen.Sub(x.startDate()); late > c.mayRepeat(f) && late < maxGOP {
		settings.Skip = late
	}
	settings.Barred = r.began.Before(c.sources[index].review.barred)
	r.mark = c.requestMark(index, r.began)
	c.runs.Go(func() {
		err := c.planWithin(ctx, r, *settings)
		switch {
		case err != nil, c.keeps(reviewed, r):
		case r.plan.Args == nil:
			err = r.copy(ctx, c.air)
		default:
			r.hardware = r.plan.Encoder != "" && settings.Tools.Hardware != ""
			err = r.encode(ctx, c.air)
		}
		f.leave(x)
		c.env.capacity.release(r)
		c.runEnded(r, err)
	})
	return r
}

// publishedUntil returns the date up to which media is published. It uses the input's current clock, which the
// published dates only follow in steps. The caller holds c.mu.
func (c *channel) publishedUntil() time.Time {
	if r := c.current; r != nil {
		if at := r.zero().Add(r.stream.Newest() - fragment.Zero); at.After(c.seen) {
			return at
		}
	}
	return c.seen
}

// overlap is how much media viewers may see twice at a failover. With less they would wait for a key frame.
func (c *channel) overlap() time.Duration { return c.Segment / 2 }

// mayRepeat returns how much media viewers may see twice at a change to a feed. Each repetition makes the viewers
// later, so from a second on there is no further one until a hole has taken that back. The caller holds c.mu.
func (c *channel) mayRepeat(next *feed) time.Duration {
	if r := c.current; r != nil && r.feed != next && r.stream.Lead() > time.Second {
		return 0
	}
	return c.overlap()
}

// air implements airFunc. A run goes on air with a key frame that does not repeat more than the overlap.
func (c *channel) air(r *run, h *fragment.Header, list []output.Rendition, first *fragment.Chunk) (s *output.Stream, ok bool) {
	if !first.Key || first.Track != max(0, h.Video()) {
		return nil, true
	}
	date := r.zero().Add(first.Start - fragment.Zero)
	c.out.AwaitEdge()
	c.awaitDrain(r, date)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next != r {
		return nil, false
	}
	if c.isRehearsal(r, date) || c.holdsBack(r, h, list, date) {
		return nil, true
	}
	if date.Before(c.publishedUntil().Add(-c.mayRepeat(r.feed) - 100*time.Millisecond)) {
		// An input with more delay than the one on air never catches up, so after two segments the channel accepts the
		// repeat.
		if r.early.IsZero() {
			r.early = time.Now()
		}
		if time.Since(r.early) < 2*c.Segment {
			return nil, true
		}
	}
	was := c.current
	c.seen = c.publishedUntil()
	if fault := c.faultOf(r.index); fault != "" {
		c.out.SetFault(fault) // before Begin, whose playlists let an origin change encoders before viewers see a slate
	}
	r.stream = c.out.Begin(h, list, r.zero(), !r.copiesTop())
	r.stream.Follows(c.seen)
	r.stream.FollowClock(r.zero)
	if !c.Ladder.Copies() { // if the GOPs turn out too long, prepare replaces the run, which still drains its queue
		r.stream.KeepTarget()
	}
	if r.isMarked() { // a tap would give its viewer one variant
		r.stream.Watermark(r.patternAt)
	} else if r.feed.needsTap() {
		r.stream.OpenTap()
	}
	c.current, c.next = r, nil
	c.endHeadStart()
	c.published = c.published.With(r.plan, r.feed.in.Kind == input.Slate)
	c.wasRadio = c.wasRadio || c.published.AudioOnly
	c.sources[r.index].aired(r)
	c.noteMark(r)
	if was != nil {
		was.finish()
		if was.index != r.index {
			c.switches++
		}
	}
	r.mu.Lock()
	r.onAir = time.Now()
	r.mu.Unlock()
	log := c.log
	if r.why != "" {
		log = log.With("reason", r.why)
	}
	log.Info("input is on air", "input", r.feed.in.String(), "renditions", len(list), "took", time.Since(r.began).Round(time.Millisecond))
	return r.stream, true
}

// drainTimeout is how long a run may take to publish the rest of an ended input. The next run's encoder is blocked
// meanwhile, so this has to be shorter than feed.stall.
const drainTimeout = 4 * time.Second

// awaitDrain waits for the current run to publish the rest of an ended input, if viewers would otherwise miss media.
// begins is the date of the next run's first frame.
func (c *channel) awaitDrain(next *run, begins time.Time) {
	c.mu.Lock()
	was, missing := c.current, begins.Sub(c.publishedUntil())
	c.mu.Unlock()
	if was == nil || missing < 100*time.Millisecond && was.feed != next.feed || !was.follower.isEnded() {
		return
	}
	t := time.NewTimer(drainTimeout)
	defer t.Stop()
	select {
	case <-was.ended:
	case <-t.C:
	}
}

// runEnded records the end of a run, and starts a backoff if it failed.
func (c *channel) runEnded(r *run, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(r.ended)
	source, now := c.sources[r.index], time.Now()
	r.mu.Lock()
	onAir := r.onAir
	r.mu.Unlock()
	if !onAir.IsZero() && now.Sub(onAir) > backoffResetAfter {
		source.fails = 0
	}
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	source.noRoom = errors.Is(err, ErrNoCapacity)
	if !source.noRoom {
		c.crashes++
	}
	if r.hardware && onAir.IsZero() { // a card has a few sessions only, and not every codec
		suspect := source.crashed != nil && source.crashed.stream == nil // the input may be at fault: viewers keep what they have
		if c.next != r || !suspect && c.card.free() {
			c.log.Info("hardware encoder failed while the channel changed its run: trying again", "input", r.feed.in.String(), "error", err)
			return
		}
	}
	if r.isMarked() { // the input and the card may be healthy, so it is not held against them
		c.dropMark(r, "encoding with the watermark failed: "+err.Error(), now)
		return
	}
	if r.hardware && onAir.IsZero() {
		c.card.softwareUntil = now.Add(hardwareBackoff)
		c.log.Warn("hardware encoder failed: the channel is encoded by software (encoder.hardware)", "input", r.feed.in.String(), "error", err, "retry_in", hardwareBackoff)
		return
	}
	if r.hardware && c.card.failsAgain(now) {
		if slices.Contains(c.card.runs, c.next) { // it started while r's FFmpeg was exiting
			c.cancelNext()
		}
		c.log.Warn("hardware encoder failed twice on air: the channel is encoded by software (encoder.hardware)",
			"input", r.feed.in.String(), "error", err, "retry_in", hardwareBackoff)
		return
	}
	if r.hasExtras { // the input may be healthy, so it is not held against that
		c.dropExtras(r, now)
		c.log.Warn("encoding for some viewers failed: the channel goes on without it", "input", r.feed.in.String(), "error", err, "retry_in", extrasBackoff)
		return
	}
	wait := source.fail(now, !onAir.IsZero() || source.noRoom)
	source.crashed, source.crash = r, err.Error()
	if errors.Is(err, errHangs) {
		source.fails++ // viewers have waited too long for a second attempt: the next input takes over
	}
	if r.process != nil && source.fails > 1 {
		source.reopen(r.follower, errUndecodable)
	}
	if errors.Is(err, ladder.ErrNoVideo) && !source.in.Listens() {
		source.close() // FFmpeg looks for streams only when it opens the input
	}
	log := c.logged.Logger(c.log, "publish", err.Error(), repeatAfter)
	log.Error("input cannot be published: trying again", "input", r.feed.in.String(), "error", err, "retry_in", wait)
}

// maxEncoderLag is how far an encoder may lag its input before the channel logs a warning. No startup takes that long.
const maxEncoderLag = 6 * time.Second

// warnIfSlow logs a warning if the published media, which ends at the date published, lags the input, and drops the run's
// extras. A new run has time to work off the burst that its input started with.
func (c *channel) warnIfSlow(r *run, published time.Time) {
	if age := r.follower.endDate().Sub(published); age > maxEncoderLag && time.Since(r.began) > maxEncoderLag {
		if r.fallsBehind() { // one that works off a first viewer's head start lags too
			c.dropExtras(r, time.Now())
		}
		log := c.logged.Logger(c.log, "slow", "", repeatAfter)
		log.Warn("encoding is slower than the input, and viewers fall behind: give the channel a faster preset, fewer renditions, or more of the processor", "input", r.feed.in.String(), "age", age.Round(time.Second))
	}
}

func (c *channel) status() Status {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	s := Status{Channel: c.Name, State: Failing, OnDemand: c.demand != nil, Input: -1, Switches: c.switches, Restarts: c.crashes}
	s.Start, s.End, s.Watermark = c.Start, c.End, c.Watermark
	for _, f := range c.sources {
		x := f.status()
		x.Error, x.Notes = cmp.Or(f.refused, x.Error, f.crash), slices.Concat(f.notes, x.Notes)
		x.Tracks = slices.Concat(f.tracks, x.Tracks)
		if (x.State == "ready" || x.State == "opening" || x.State == "closed" && f.cancel != nil) && x.Error == "" {
			s.State = Starting
		}
		if f.crashed != nil && s.Command == nil {
			s.Command, s.Said = f.crashed.ffmpeg()
		}
		s.Restarts += x.Restarts
		if s.Error == "" && s.State == Failing {
			s.Error = x.Error
		}
		s.Inputs = append(s.Inputs, x)
	}
	if r := c.current; r != nil && !isOver(r) {
		s.State, s.Input, s.Error = OnAir, r.index, ""
		s.Inputs[r.index].State = "on_air"
		r.describe(&s)
		s.AppsOnly = c.sources[r.index].review.obstacle != "" && r.copiesTop() // the run may be older than that finding
		s.Marked = r.isMarked()
		if c.Watermark && !s.Marked {
			s.Unmarked = c.sources[r.index].marking.unmarked
		}
		s.Command, s.Said = r.ffmpeg()
		if s.Command == nil {
			s.Command, s.Said = s.Inputs[r.index].Command, s.Inputs[r.index].Said
		}
	}
	switch {
	case c.over && !c.rescheduled, s.OnDemand && !c.End.IsZero() && !now.Before(c.End):
		s.State = Ended
	case c.Stopped:
		s.State = Stopped
	case now.Before(c.Start):
		s.State = Waiting
	case s.OnDemand && c.demand.openedAt().IsZero():
		s.State = Idle
	case c.leftToPeer:
		s.State, s.Error = Standby, ""
		s.Inputs[0].Notes = []string{"the other origin of the pair reads the inputs, since their account has a limit of connections"}
	}
	return s
}
