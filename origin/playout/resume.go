package playout

import (
	"context"
	"errors"
	"slices"
	"time"
)

const (
	pollEvery       = 20 * time.Millisecond // a channel that waits to start checks what the other origin has sent
	findEvery       = time.Second           // and searches for its programmes, which takes a pass over all assets
	checkpointEvery = 10 * time.Second      // a channel stores its checkpoint: the last segment that it may have listed
)

// A past is a history with the segment up to which the origin has aired it. The rest is what it would have aired.
type past struct {
	*history       // nil: there is none
	until    int64 // the last segment that the origin may have listed
}

// known returns the channel's past; nil: its journal has not been read yet.
func (c *channel) known() *past {
	restored := c.restored.Load() // first: start empties it after it has set the history
	if h := c.history.Load(); h != nil {
		return &past{h, int64(never)}
	}
	return restored
}

// start puts the history in force with which the channel starts: that of its journal, and in a pair what the other
// origin has aired before and since.
func (c *planner) start(ctx context.Context) {
	own := &past{until: c.last()}
	var err error
	if own.history, err = c.restore(ctx); err != nil && ctx.Err() == nil {
		c.opts.Log.Error("the journal of a scheduled channel cannot be read (store.dir): its catch-up and its discontinuity numbers begin anew", "channel", c.name, "error", err)
	}
	if err := c.succeed(ctx, own.history); err != nil && ctx.Err() == nil {
		c.opts.Log.Error("a scheduled channel cannot tell its catch-up from that of a removed one (store.dir)", "channel", c.name, "error", err)
	}
	c.hold(own.history)
	if c.opts.paired() {
		own.until = min(own.until, c.readCheckpoint(ctx))
	} else if err := c.removeCheckpoint(ctx); err != nil {
		c.cannotCheckpoint(err)
	}
	c.restored.Store(own)
	h := own.history
	if theirs := c.awaitPeer(ctx, own); theirs != nil {
		h = c.resumed(own, theirs)
		if h != own.history {
			c.unsaved = c.store(ctx, h)
			c.hold(h)
			c.opts.Log.Info("a scheduled channel goes on from what the other origin has aired", "channel", c.name)
		}
	}
	if h != nil && ctx.Err() == nil {
		c.listed.Store(true)
		c.setHistory(h)
		c.restored.Store(&past{}) // lets go of the old plans
	}
}

// awaitPeer returns the other origin's history if that has aired more; nil if it has not, or is away. It waits only
// while the origin is unready: for the other to respond, and for programmes that may be on their way from there.
// A channel that a reload has replaced has missed nothing, and sends no request.
func (c *planner) awaitPeer(ctx context.Context, own *past) (theirs *history) {
	if !c.opts.paired() {
		return nil
	}
	if ready, _ := c.opts.Pair(); ready && own.history != nil && own.until+1 >= c.last() {
		return nil
	}
	var searched time.Time
	ticker := time.NewTicker(pollEvery)
	defer ticker.Stop()
	for began, requested := time.Now(), (channelState{}); ; {
		ready, behind := c.opts.Pair()
		peer := c.peer.Load()
		a, done := peer.states[c.name], ready
		switch {
		case peer.handler == nil, a.Unread:
			done = done || time.Since(began) > peerTimeout
		case !c.canTake(a), own.history != nil && (a.Until <= own.until || a.Newest == own.numbering()):
			return nil
		default:
			if a != requested { // at once, since the other origin may go away
				h, err := c.fetch(ctx, peer)
				if err == nil && h.editions[0].From > c.last() {
					err = errors.New("it begins after the time of this machine's clock")
				}
				if err != nil {
					c.cannotTake(ctx, err)
					return theirs
				}
				theirs, requested = h, a
			}
			// Copying may never end, as on a full disk.
			done = done || slices.Equal(behind, []string{sharedName}) || time.Since(began) > retryFor
			if !done && time.Since(searched) >= findEvery {
				done, searched = c.hasProgrammes(a.Programmes), time.Now()
			}
		}
		if done {
			return theirs
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// canTake reports whether the other origin has a history whose numbers mean the same here.
func (c *channel) canTake(a channelState) bool {
	return a.Aired && segmentDurationOf(a.Settings.Segment) == c.segmentDuration
}

// hasProgrammes reports whether the programmes that this origin has for the schedule have that digest.
func (c *planner) hasProgrammes(programmes string) bool {
	_, _, found, _ := c.findProgrammes(c.config.Load()) // series are not known until the origin is ready
	return found != nil && digest(found) == programmes
}

// setProgrammesDigest sets the digest of the programmes for the other origin, which waits until it has the same.
func (c *planner) setProgrammesDigest() {
	all := digest(c.surveyed.found)
	if h := c.history.Load(); h != nil {
		for key, o := range h.outlines() {
			if c.surveyed.found[o.Name].key() != key {
				all = ""
			}
		}
	}
	c.programmes.Store(&all)
}

// fetch requests the other origin's history.
func (c *planner) fetch(ctx context.Context, from *peerState) (*history, error) {
	var j journal
	if err := from.request(ctx, journalPath+c.name, maxSentJournal, &j); err != nil {
		return nil, err
	}
	if err := j.check(c.segmentDuration); err != nil {
		return nil, err
	}
	h, err := c.historyOf(ctx, &j)
	if err == nil && slices.ContainsFunc(h.editions, func(e edition) bool { return e.plan != nil && e.plan.id != e.Plan }) {
		return nil, errors.New("a schedule in its journal gives another plan here: run one release of weir on both")
	}
	return h, err
}

func (c *planner) cannotTake(ctx context.Context, err error) {
	if ctx.Err() == nil {
		c.untaken.Store(&err)
		c.faults.Of("past", c.name).Warn(c.opts.Log, "a scheduled channel cannot take what the other origin has aired", "channel", c.name, "error", err)
	}
}

// resumed returns the history that keeps what this origin has listed, and goes on as the other origin's. If the two
// differ where playlists still list it, that is this origin's own, which then changes as at a reload.
func (c *planner) resumed(own *past, theirs *history) *history {
	oldest := c.last() - c.window
	if own.history == nil {
		theirs.firstListed = min(theirs.firstListed, oldest) // its clock may be ahead
		return theirs
	}
	switch n := own.until + 1; {
	case own.editions[own.editionAt(n)].sameNumbering(&theirs.editions[theirs.editionAt(n)]):
		return own.joinedAt(theirs, n, c.segmentDuration)
	case n <= oldest-changeLead:
		return own.joinedAt(theirs, max(n, min(theirs.firstListed, oldest)-changeLead), c.segmentDuration)
	}
	return own.history
}

// lacksPast reports whether the other origin began to air the channel earlier, at a time that viewers can still reach.
func (c *channel) lacksPast(peer *peerState) bool {
	h, a := c.history.Load(), peer.states[c.name]
	return h != nil && c.canTake(a) && a.Born < h.firstListed && h.firstListed > c.last()-c.depth
}

// takePast puts another origin's older history before the channel's own, or in its place if nothing of that has
// been listed.
func (c *planner) takePast(ctx context.Context) {
	peer, own := c.elder(), c.history.Load()
	if peer == nil {
		return
	}
	theirs, err := c.fetch(ctx, peer)
	if err == nil && theirs.firstListed >= own.firstListed {
		err = errors.New("its journal begins later than it has said")
	}
	if err != nil {
		c.cannotTake(ctx, err)
		return
	}
	h := theirs.joinedAt(own, own.firstListed-changeLead, c.segmentDuration) // a seam moves the dates of the segments after it
	if !c.listed.Load() && peer.states[c.name].Until == int64(never) && theirs.editions[0].From <= own.firstListed && c.readDue(ctx, theirs) == nil {
		c.listing.Lock()
		if !c.listed.Load() {
			h = (&history{firstListed: theirs.firstListed, renditions: h.renditions}).withEditions(theirs.editions) // with the renditions of both
			c.setHistory(h)
			c.listed.Store(true)
		}
		c.listing.Unlock()
	}
	c.unsaved = c.store(ctx, h)
	c.hold(h)
	c.setHistory(h)
	c.untaken.Store(nil)
}

func (c *planner) checkpointKey() string { return "playout/" + c.name + "/until.json" }

// readCheckpoint returns the last segment that the origin may have listed before it stopped; never, if that is not known.
func (c *planner) readCheckpoint(ctx context.Context) int64 {
	var until millis
	ok, err := getJSON(ctx, c.opts.Journal, c.checkpointKey(), &until)
	if err != nil && ctx.Err() == nil {
		c.opts.Log.Warn("a scheduled channel cannot read when it stopped (store.dir), so it keeps to its own journal", "channel", c.name, "error", err)
	}
	if !ok {
		return int64(never)
	}
	return c.segmentDuration.from(until)
}

// keepCheckpoint stores how far the channel has got, until ctx is done: ahead of time, since the origin may be killed.
func (c *planner) keepCheckpoint(ctx context.Context) {
	mark := func(ahead time.Duration) {
		if c.history.Load() == nil {
			return
		}
		if err := putJSON(context.WithoutCancel(ctx), c.opts.Journal, c.checkpointKey(), c.segmentDuration.at(c.last())+millisOf(ahead)); err != nil {
			c.cannotCheckpoint(errors.Join(err, c.removeCheckpoint(ctx)))
		}
	}
	defer mark(0)
	ticker := time.NewTicker(checkpointEvery)
	defer ticker.Stop()
	for {
		mark(checkpointEvery * 3 / 2)
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// removeCheckpoint deletes the checkpoint of a channel that no longer updates it. With an old checkpoint, the other origin's history
// would replace what the channel has listed since.
func (c *planner) removeCheckpoint(ctx context.Context) error {
	if c.opts.Journal == nil {
		return nil
	}
	return c.opts.Journal.Delete(context.WithoutCancel(ctx), c.checkpointKey())
}

func (c *planner) cannotCheckpoint(err error) {
	c.faults.Of("mark", c.name).Warn(c.opts.Log, "a scheduled channel cannot store how far it has got (store.dir), so a restart may disturb its viewers", "channel", c.name, "error", err)
}
