package playout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
)

const (
	updateEvery = 6 * time.Second
	// Programmes are read when they are due within readAhead, so that playlists go on while storage is away.
	readAhead    = time.Hour
	maxReadAhead = 50
	readTimeout  = 20 * time.Second // at most, for one programme
	// A programme that cannot be read holds up a change for patience. Then it is left out, and tried again at that rate.
	retryFor = time.Minute
	// distrustClockFor is how long a clock that has jumped back does not replace what has aired since that time.
	distrustClockFor = time.Hour
)

// A planner keeps the history of a channel up to date with its config, its programmes and the other origins.
// One goroutine uses it.
type planner struct {
	*channel

	checkpoints     sync.WaitGroup
	checkpointing   bool // keepCheckpoint runs
	unsaved         error
	outlines        map[string]*outline // by key
	failures        map[string]*failure // by key
	surveyed        survey
	holds           map[string]func()
	withdrawn       map[string]bool // the keys of aired programmes that were removed
	exchanged       time.Time
	bucketNumbering numbering
	faults          faultlog.Log
}

// A failure is why a programme could not be read.
type failure struct {
	err         error
	since, last time.Time
}

// A survey is what a config comes to with the programmes that are there.
type survey struct {
	config  *Channel
	found   map[string]Programme
	series  map[string][]string
	plan    *plan        // nil: nothing can be aired
	skipped problem.List // why, for each programme that is left out
	settled bool         // no programme is to be tried again
}

func newPlanner(c *channel) *planner {
	return &planner{channel: c, outlines: map[string]*outline{}, failures: map[string]*failure{}, holds: map[string]func(){}}
}

// run follows the config and the programmes until ctx is done.
func (c *planner) run(ctx context.Context) {
	defer c.metrics.forget(c.name)
	defer c.hold(nil)
	defer c.checkpoints.Wait()
	ticker := time.NewTicker(min(updateEvery, c.segmentDuration.at(1).duration()))
	defer ticker.Stop()
	for {
		c.report(c.update(ctx))
		select {
		case <-ticker.C:
		case <-c.woken:
		case <-ctx.Done():
			return
		}
	}
}

// update brings the history up to date and reads the programmes that are due. It returns what hinders that.
func (c *planner) update(ctx context.Context) (blocked error) {
	if c.last() < 2*c.window {
		c.started.Store(true)
		return fmt.Errorf("this machine's clock is before %d: set it", epochYear)
	}
	if c.restored.Load() == nil {
		c.start(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if c.opts.paired() && c.opts.Journal != nil && !c.checkpointing {
		c.checkpointing = true
		c.checkpoints.Go(func() { c.keepCheckpoint(ctx) })
	}
	if err := c.exchange(ctx); err != nil {
		c.faults.Of("note", c.name).Warn(c.opts.Log, "a scheduled channel cannot compare its numbers with those of other origins (store.s3)", "channel", c.name, "error", err)
	}
	unread := c.readDue(ctx, c.history.Load()) // before the survey, which may take long
	c.started.Store(true)
	c.takePast(ctx)
	blocked = c.survey(ctx)
	if h := c.revised(blocked == nil); h != c.history.Load() {
		unread = c.readDue(ctx, h)
		c.publish(ctx, h)
	} else if c.unsaved != nil {
		c.unsaved = c.store(ctx, h)
	}
	if blocked == nil {
		blocked = c.withdrawRemoved()
		c.tried.Store(true)
	}
	if c.opts.paired() {
		c.setProgrammesDigest()
	}
	c.raiseFloor()
	c.cache.sweep()
	return errors.Join(blocked, unread)
}

// plan works out a schedule for the time that viewers can ask about.
func (c *planner) plan(s schedule, outlines map[string]*outline) (*plan, error) {
	since, until := c.reach()
	return newPlan(s, outlines, c.segmentDuration, since, until)
}

// reach returns the time that viewers can ask about.
func (c *planner) reach() (since, until millis) {
	now := c.segmentDuration.at(c.last())
	return now - c.segmentDuration.at(c.depth) - day, now + horizon
}

// fresh returns a plan that is worked out far enough, also after the clock was set.
func (c *planner) fresh(x *plan, last int64) *plan {
	if x == nil || x.covers(max(0, last-c.depth)) && x.covers(last+c.segmentDuration.from(horizon/2)) {
		return x
	}
	again, err := x.during(c.reach())
	if err != nil { // its time zone has gone from the machine
		c.faults.Of("plan", c.name).Error(c.opts.Log, "the schedule of a channel cannot be worked out further", "channel", c.name, "error", err)
		return x
	}
	return again
}

// survey finds out which plan the channel should have. With an error that is not known yet.
func (c *planner) survey(ctx context.Context) error {
	cfg := c.config.Load()
	names, series, found, err := c.findProgrammes(cfg)
	if err != nil {
		return err
	}
	unavailable := c.dropUnavailable(found)
	if c.surveyed.settled && c.surveyed.config == cfg && maps.Equal(c.surveyed.found, found) && maps.EqualFunc(c.surveyed.series, series, slices.Equal) {
		return nil
	}
	next := survey{config: cfg, found: found, series: series, settled: true}
	var fit []*outline
	for began, i := time.Now(), 0; i < len(names); i++ {
		if why := unavailable[names[i]]; why != nil {
			next.skipped = append(next.skipped, problem.Newf(problem.ProgrammeSkipped, names[i],
				"%s is left out: %v", names[i], why))
			next.settled = false
			continue
		}
		p, ok := found[names[i]]
		if !ok {
			next.skipped = append(next.skipped, problem.Newf(problem.ProgrammeSkipped, names[i],
				"%s is left out: there is no video, series or asset of that name (weir vod list)", names[i]))
			continue
		}
		if time.Since(began) > readTimeout {
			return errors.New("its programmes are still being read")
		}
		o, f := c.outline(ctx, p)
		switch {
		case f == nil:
			fit, next.settled = append(fit, o), next.settled && o.hasSetups()
			continue
		case errors.Is(f.err, errUnfit):
		case time.Since(f.since) < retryFor:
			return f.err
		default:
			next.settled = false
		}
		next.skipped = append(next.skipped, problem.Newf(problem.ProgrammeSkipped, p.Name,
			"%s is left out: %v", p.Name, f.err))
	}
	s := c.scheduleOf(&next, fit)
	if was := c.surveyed.plan; was != nil && was.equal(&s) {
		next.plan = was
	} else if len(s.Entries) > 0 {
		if next.plan, err = c.plan(s, c.outlines); err != nil {
			return err
		}
		c.noteLostSurround(slices.DeleteFunc(fit, func(o *outline) bool { return s.Keys[o.Name] == "" }))
	}
	c.noteArrivals(found)
	c.surveyed = next
	current := func(key string) bool { return found[nameIn(key)].key() == key }
	maps.DeleteFunc(c.outlines, func(key string, _ *outline) bool { return !current(key) })
	maps.DeleteFunc(c.failures, func(key string, _ *failure) bool { return !current(key) })
	return nil
}

// dropUnavailable takes the programmes that no origin can serve out of found and out of all listings, and returns why by
// their names.
func (c *planner) dropUnavailable(found map[string]Programme) map[string]error {
	why := map[string]error{}
	for name, p := range found {
		if err := c.opts.Unavailable(p); err != nil {
			why[name] = err
			c.cache.markGone(p)
			delete(found, name)
		}
	}
	return why
}

// withdrawRemoved takes the programmes that were removed out of the catch-up, once live viewers have passed them.
func (c *planner) withdrawRemoved() error {
	h, last := c.history.Load(), c.last()
	if h == nil {
		return nil
	}
	past := h.outlines()
	maps.DeleteFunc(past, func(_ string, o *outline) bool { return c.surveyed.found[o.Name].Name != "" })
	for s := range h.stretches(last-c.window, last+changeLead) {
		delete(past, s.of.key())
	}
	var names []string
	for _, o := range past {
		names = append(names, o.Name)
	}
	found, err := c.opts.Find(names)
	if err != nil {
		return err
	}
	gone := map[string]bool{}
	for key, o := range past {
		if _, exists := found[o.Name]; !exists {
			gone[key] = true
			c.cache.markGone(o.Programme)
		}
	}
	for key := range c.withdrawn {
		if !gone[key] {
			c.cache.forgetGone(key)
		}
	}
	if !maps.Equal(gone, c.withdrawn) {
		c.setHistory(h.withEditions(h.editions)) // listings are kept for as long as their history
	}
	c.withdrawn = gone
	return nil
}

// onAir returns the plan that is in force; nil: none is.
func (c *planner) onAir() *plan {
	if h := c.history.Load(); h != nil {
		return h.editions[h.editionAt(c.last())].plan
	}
	return nil
}

// findProgrammes returns the names of a schedule's programmes in order, with the episodes in place of each series, and
// those that exist. A video or an asset wins over a series of its name. If only the series are not known, found has the
// other programmes beside the error.
func (c *channel) findProgrammes(cfg *Channel) (names []string, series map[string][]string, found map[string]Programme, err error) {
	names = cfg.names()
	if found, err = c.opts.Find(names); err != nil || c.opts.Episodes == nil {
		return names, nil, found, err
	}
	var all Channel
	series = map[string][]string{}
	for _, name := range names {
		list := []string{name}
		if _, ok := found[name]; !ok {
			episodes, err := c.opts.Episodes(name)
			if err != nil {
				return names, nil, found, err
			}
			if len(episodes) > 0 {
				series[name], list = episodes, episodes
			}
		}
		for _, name := range list {
			all.Schedule = append(all.Schedule, Entry{Programme: name})
		}
	}
	if len(series) > 0 {
		names = all.names()
		found, err = c.opts.Find(names)
	}
	return names, series, found, err
}

// noteLostSurround logs why the channel does not offer surround audio that some of its programmes have.
func (c *planner) noteLostSurround(all []*outline) {
	for _, codec := range surroundOf(all) {
		if o := firstWithout(all, codec); o != nil {
			c.opts.Log.Info("a scheduled channel has no surround audio, because one of its programmes lacks it: encode them all with vod.surround",
				"channel", c.name, "film", o.Name, "reason", "it has no audio in "+codec)
		}
	}
}

// raiseFloor moves the floor behind the finished airings of programmes that are gone. Live playlists have left those out,
// and must not list them again when the cache forgets that the programme was gone.
func (c *planner) raiseFloor() {
	if h, last := c.history.Load(), c.last(); h != nil {
		for s := range h.stretches(last-c.window+1, last) {
			if _, err := c.cache.peek(s.of); isGone(err) && s.next <= last {
				c.floor.Store(max(c.floor.Load(), s.next))
			}
		}
	}
}

// noteArrivals has the programmes that the last survey did not find read again, if they were taken for gone.
func (c *planner) noteArrivals(found map[string]Programme) {
	c.raiseFloor()
	for _, p := range found {
		if c.surveyed.found[p.Name] != p {
			c.cache.forgetGone(p.key())
		}
	}
}

// outline returns that of a programme, or why there is none. Each version is read once.
func (c *planner) outline(ctx context.Context, is Programme) (*outline, *failure) {
	key := is.key()
	f := c.failures[key]
	known := c.outlines[key]
	if known != nil && (known.Detailed && known.hasSetups() || f != nil && time.Since(f.last) < retryFor) {
		return known, nil
	}
	if known == nil && f != nil && (errors.Is(f.err, errUnfit) || time.Since(f.since) > retryFor && time.Since(f.last) < retryFor) {
		return nil, f
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	p, err := c.reader.read(ctx, is)
	if known != nil && (err != nil || !p.is(known)) { // what the journal of an earlier release says is enough to air it
		c.failures[key] = &failure{err, time.Now(), time.Now()}
		return known, nil
	}
	if err != nil {
		if f == nil {
			f = &failure{since: time.Now()}
		}
		f.err, f.last, c.failures[key] = err, time.Now(), f
		return nil, f
	}
	o := p.outline // a copy, which does not keep the tracks in memory
	c.outlines[key] = &o
	return &o, nil
}

// scheduleOf returns the schedule with the programmes of one format: that which is on the air as long as any has it, else
// that of the first.
func (c *planner) scheduleOf(into *survey, fit []*outline) schedule {
	s := schedule{Zone: into.config.Zone, Keys: map[string]string{}, Joins: true, Exact: true}
	if len(fit) == 0 {
		return s
	}
	model := fit[0]
	if on := c.onAir(); on != nil {
		model = fit[max(0, slices.IndexFunc(fit, func(o *outline) bool { return o.Format == on.format }))]
	}
	for _, o := range fit {
		if o.Format == model.Format {
			s.Keys[o.Name], s.Joins = o.key(), s.Joins && o.hasSetups()
			continue
		}
		into.skipped = append(into.skipped, problem.Newf(problem.ProgrammeSkipped, o.Name,
			"%s is left out: it has %v, but %s has %v, and players cannot change between them: store both in one way",
			o.Name, o.Format, model.Name, model.Format))
	}
	missing := func(name string) bool { return s.Keys[name] == "" }
	s.Series = map[string][]string{}
	for name, episodes := range into.series {
		s.Series[name] = slices.DeleteFunc(slices.Clone(episodes), missing)
	}
	s.Entries = slices.DeleteFunc(slices.Clone(into.config.Schedule), func(e Entry) bool { return missing(s.programmesOf(e)[0]) })
	return s
}

// revised returns the history as it should be now; the one in force if it is. surveyed: the survey is up to date.
func (c *planner) revised(surveyed bool) *history {
	h, last := c.history.Load(), c.last()
	c.surveyed.plan = c.fresh(c.surveyed.plan, last)
	want := c.surveyed.plan
	if h == nil {
		if !surveyed || want == nil {
			return nil
		}
		want = c.first(want)
		born := last - c.window
		if c.opts.Backdate {
			born = last - c.depth
		}
		// The first plan counts as having always been in force, as it may have been on other origins.
		return (&history{firstListed: born}).withEditions(c.converge([]edition{{Plan: want.id, plan: want}}, last))
	}
	if h.firstListed > last { // it began by a fast clock
		h = (&history{firstListed: last - c.window, renditions: h.renditions}).withEditions(h.editions)
	}
	// What has aired ages only while the origin runs.
	jumped := max(0, c.opts.ClockJumped(c.segmentDuration.at(c.depth).duration()))
	list := slices.Clone(h.editions[h.editionAt(last-c.depth-c.segmentDuration.from(millisOf(jumped))):])
	plans := map[*plan]*plan{}
	for i, e := range list {
		if e.plan != nil && want != nil && e.Plan == want.id && e.plan.details < want.details {
			e.plan = want
		}
		if plans[e.plan] == nil {
			plans[e.plan] = c.fresh(e.plan, last)
		}
		list[i].plan = plans[e.plan]
	}
	// A change drops the editions after it. Those may have aired, if the clock is behind.
	if behind := h.newestEdition().From > last+changeLead && c.opts.ClockJumped(distrustClockFor) < 0; surveyed && !behind {
		known := (&history{editions: list}).editionsAfterChange(want, c.decidesAt(last), c.window, func(o *outline) bool { return c.cutsShort(o, want, last) })
		if n := len(known) - 1; n < len(list) && list[n].Plan == known[n].Plan {
			known[n].plan = list[n].plan // the same, as the journal had it
		}
		list = known
	}
	list = c.converge(list, last)
	if slices.Equal(list, h.editions) {
		return h
	}
	return h.withEditions(list)
}

// first returns the plan with which a channel without a journal begins. It migrates the numbering that an earlier
// release has left in the bucket: the channel goes on from that plan, so that its discontinuity numbers do not fall.
func (c *planner) first(want *plan) *plan {
	if _, aired := c.others(want.id); aired {
		return want
	}
	for _, s := range want.earlier() {
		earlier, err := c.plan(s, c.outlines)
		if err != nil { // want, which has the same entries, would have failed too
			break
		}
		if _, aired := c.others(earlier.id); aired {
			return earlier
		}
	}
	return want
}

// spreadWithin is how long a saved schedule may take to reach the other origins.
const spreadWithin = 2 * time.Second

// decidesAt returns the segment that counts as the newest for a change of plan. For a schedule that was just saved, that
// is the one of a moment which all origins know. Else a programme could end between their decisions.
func (c *planner) decidesAt(last int64) int64 {
	due := c.surveyed.config.Saved.Add(spreadWithin)
	if ahead := time.Until(due); ahead <= 0 || ahead > 2*spreadWithin { // the latter is another origin's wrong clock
		return last
	}
	return max(last, c.segmentDuration.listed(due))
}

// cutsShort reports whether the programme on air gives way to a plan at once: it is gone, it is of a removed channel
// of this name, or another origin has changed.
func (c *planner) cutsShort(on *outline, to *plan, last int64) bool {
	if h := c.history.Load(); h.firstListed < c.firstOwn() && h.newestEdition().From < c.segmentDuration.listed(c.made()) && time.Since(c.made()) < time.Minute {
		return true
	}
	if _, err := c.cache.peek(on); isGone(err) {
		return true
	}
	if to != nil {
		if theirs, ok := c.others(to.id); ok && theirs.From <= last {
			return true
		}
	}
	found, err := c.opts.Find([]string{on.Name})
	return err == nil && len(found) == 0
}

// publish stores a history and puts it in force, unless storing took so long that it would change what is listed.
func (c *planner) publish(ctx context.Context, h *history) {
	was := c.history.Load()
	c.unsaved = c.store(ctx, h)
	if was != nil && c.listed.Load() && !h.agreesUpTo(was, c.last()+1) {
		c.unsaved = c.store(ctx, was)
		return
	}
	c.hold(h)
	c.setHistory(h)
	if e := h.newestEdition(); was == nil || was.newestEdition().Plan != e.Plan {
		state := "on the air"
		if e.plan == nil {
			state = "off the air"
		}
		c.opts.Log.Info("a scheduled channel has a new plan", "channel", c.name, "state", state, "segment", max(e.From, h.firstListed))
	}
}

// hold keeps the programmes of a history from being erased, and lets go of all others.
func (c *planner) hold(h *history) {
	var all map[string]*outline
	if h != nil {
		all = h.outlines()
	}
	for key, o := range all {
		if c.holds[key] == nil && c.opts.Hold != nil {
			c.holds[key] = c.opts.Hold(o.Programme)
		}
	}
	for key, release := range c.holds {
		if all[key] == nil {
			release()
			delete(c.holds, key)
		}
	}
}

// readDue reads the programmes of the window and those that come next.
func (c *planner) readDue(ctx context.Context, h *history) error {
	if h == nil {
		return nil
	}
	last, ahead := c.last(), 0
	var gone error
	for s := range h.stretches(last-c.window, last+c.segmentDuration.from(millisOf(readAhead))) {
		if s.first > last {
			ahead++
			if ahead > maxReadAhead {
				break
			}
		}
		_, err := c.cache.peek(s.of)
		if errors.Is(err, errNotRead) {
			ctx, cancel := context.WithTimeout(ctx, readTimeout)
			_, err = c.cache.get(ctx, s.of)
			cancel()
		}
		switch {
		case isGone(err) && s.next > last:
			gone = err
		case err != nil && !isGone(err):
			return err
		}
	}
	return gone
}

// report publishes the channel's warnings and metrics, and logs the warnings that are new.
func (c *planner) report(blocked error) {
	const most = 5
	skipped := c.surveyed.skipped
	all := slices.Clone(skipped[:min(len(skipped), most)])
	if len(skipped) > most {
		all = append(all, problem.Newf(problem.MoreProgrammesSkipped, "", "%d more programmes are left out", len(skipped)-most))
	}
	var on bool
	if h := c.history.Load(); h != nil {
		if s, ok := h.stretchFrom(c.last()); ok {
			_, err := c.cache.peek(s.of)
			on = err == nil
		}
	}
	if !on && c.tried.Load() {
		all = append(all, problem.New(problem.ScheduleOffAir, "", "it is off the air"))
	}
	if blocked != nil && !errors.Is(blocked, context.Canceled) {
		all = append(all, problem.New(problem.ScheduleBlocked, "", "its schedule waits: "+blocked.Error()))
	}
	if c.unsaved != nil {
		all = append(all, problem.New(problem.ScheduleUnsaved, "",
			"its journal cannot be written (store.dir), so a restart may disturb its viewers: "+c.unsaved.Error()))
	}
	for _, warning := range all {
		if !c.warnings.Load().Contains(warning) {
			c.faults.Of("schedule", c.name+" "+warning.ID()).Warn(c.opts.Log, "a scheduled channel does not air all that it should", "channel", c.name, "error", warning.Text)
		}
	}
	c.warnings.Store(&all)
	c.metrics.set(c.name, on, len(skipped))
}
