package origin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/checkpoint"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/archive"
	"weir/origin/internal/storage/recording"
)

// ErrCheckpoint is wrapped by the errors of [Moves.Continue] after which the channel starts anyway.
var ErrCheckpoint = errors.New("cannot use all of its checkpoint")

const (
	// byFleet is the publisher of a channel that [Moves.Continue] has created.
	byFleet = "the fleet"
	// byOperator is that of one which a command has started after [Moves.Defer].
	byOperator = "an operator"
	// reasonMoved is that of refusals for a channel that has gone to another origin, or has not started here yet.
	reasonMoved = "channel_moved"
	// moveWait is how long a request for a playlist waits for the first segment of a generation. hls.js stops at the third
	// error in a row, and players and edges time out after 10 s.
	moveWait = 8 * time.Second
	// moveSettles is for how long after the first segment of a generation other renditions are still expected.
	moveSettles = 20 * time.Second
	// maxStores bounds the stores whose claims to a channel's archive are passed on.
	maxStores = 16
	// maxStarts is how many names wait in [Moves.Starts].
	maxStarts = 256
)

// Moves is how a fleet moves channels between its origins.
type Moves struct{ reg *registry }

// Moves returns the origin's side of moves.
func (o *Origin) Moves() Moves { return Moves{o.registry} }

// Runs reports whether a channel is among [Origin.RunningChannels].
func (m Moves) Runs(name string) bool {
	c := m.reg.channel(name)
	return c != nil && c.in.State() != StateRemoved
}

// Checkpoint returns what the next origin of a channel needs for [Moves.Continue]; nil: the channel was never placed
// here, or is removed. After [Moves.Yield] it is final, so that the next origin skips no numbers. Of a pair in sync, only
// the leader has that one.
func (m Moves) Checkpoint(name string) []byte {
	c := m.reg.channel(name)
	if c == nil || c.in.Tenure() == nil || c.in.State() == StateRemoved {
		return nil
	}
	c.mu.Lock()
	if c.yielded() && c.role().Follows() {
		c.mu.Unlock()
		return nil
	}
	s := c.in.Snapshot()
	x := checkpoint.Checkpoint{
		Floor: c.pub.Floor(s.Tenure, time.Now()), Stores: s.Tenure.Stores, Preambles: s.Preambles,
		Target: s.Target, Part: s.Part, TargetChosen: s.TargetChosen, TargetConfigured: s.TargetConfigured,
		Ended: c.in.State() == StateEnded, StateAt: s.StateAt,
	}
	x.Floor.Final = x.Floor.Final || c.yielded() && s.Tenure.Floor == nil && c.role().Followed()
	windows := c.pub.Windows()
	if c.switcher != nil { // a channel from before the fleet may have none
		x.Pinned = c.switcher.Air.Pinned
	}
	for _, d := range c.pub.Status().Ranges.State().List {
		if !d.Pushed { // the encoder pushes its own again
			x.Ranges = append(x.Ranges, d.Range)
		}
	}
	c.mu.Unlock()
	x.SetWindows(windows)
	return c.checkpoints.Encode(x)
}

// Continue places a channel on this origin, or on both origins of a pair. What is pushed next begins a new window,
// above all numbers that earlier generations may have used until then. It has a new timeline, unless weir's encoder goes
// on in the same format from a final checkpoint. The playlists are 503 until then. The channel stays until [Moves.Yield]
// or [Origin.Remove]. One that the origin had before it joined a fleet goes on without a break as generation 1.
//
// from is the newest [Moves.Checkpoint] of any origin. It may be old or nil: the numbers then skip further. Calls for
// the present generation do not interrupt it, also after a restart. Generations should count the moves, from 1 on.
//
// After an error that wraps [ErrCheckpoint] the channel is placed. Others say that the origin has too many channels, has
// a later generation, or still has the media of a removed channel of that name ([ErrRemoved]).
func (m Moves) Continue(name string, generation uint64, from []byte) error {
	reg := m.reg
	if !paths.ValidChannel(name) {
		return fmt.Errorf("%s is no channel name", response.Quote(name))
	}
	reg.enterFleet(name)
	ranAlone := generation == 1 && reg.channel(name) != nil
	c, err := reg.create(ingest.Target{Channel: name, Publisher: byFleet, Encoder: true})
	if err != nil {
		return err
	}
	return reg.continueFrom(c, generation, from, ranAlone)
}

// Defer places a channel that needs to exist only while it is used, as one on demand does. If the origin lacks it, its next
// upload starts it as [Moves.Continue] does without a checkpoint. After an hour without use it is deleted again. That
// holds until [Moves.Yield], or a call with generation 0. A channel that exists still needs Continue for a new generation.
func (m Moves) Defer(name string, generation uint64) {
	if generation != 0 {
		m.reg.enterFleet(name)
	}
	m.reg.mu.Lock()
	defer m.reg.mu.Unlock()
	if generation == 0 {
		delete(m.reg.deferred, name)
	} else {
		m.reg.deferred[name] = generation
	}
	if c := m.reg.channel(name); c != nil {
		c.deferred.Store(generation != 0)
	}
}

// Starts receives the names of the channels that start after [Moves.Defer]. It drops those that it has no room for.
func (m Moves) Starts() <-chan string { return m.reg.starts }

// startDeferred starts a channel if [Moves.Defer] has placed it.
func (reg *registry) startDeferred(name string) error {
	reg.mu.Lock()
	generation := reg.deferred[name]
	reg.mu.Unlock()
	if generation == 0 {
		return nil
	}
	_, err := reg.create(ingest.Target{Channel: name, Publisher: byOperator, Encoder: true})
	return err
}

// isSpare reports whether a placed channel can be deleted without a loss: no player remembers its numbers, and an operator
// has set nothing in it. The caller holds the lock.
func (c *channel) isSpare() bool {
	if !c.deferred.Load() || c.in.State() != StateLive {
		return false
	}
	used := sequence.Later(c.in.Tenure().Since, sequence.Later(c.in.LastPush, c.pub.Renditions().Latest()))
	pinned := c.switcher != nil && c.switcher.Air.Pinned != ""
	return time.Since(used) > packager.IdleFor && !pinned && len(c.pub.Status().Ranges.List()) == 0
}

// continueFrom is [Moves.Continue] for a channel that exists. ranAlone: it did so before the fleet placed it.
func (reg *registry) continueFrom(c *channel, generation uint64, from []byte, ranAlone bool) error {
	name := c.name
	x, bad := checkpoint.Decode(from)
	if x == nil {
		x = &checkpoint.Checkpoint{Floor: packager.ClockFloor(time.Now())}
	}
	if id := reg.owners.ID; id != "" {
		x.Stores = append(slices.DeleteFunc(x.Stores, func(s string) bool { return s == id }), id)
	}
	x.Stores = x.Stores[max(0, len(x.Stores)-maxStores):]
	bad = errors.Join(bad, reg.owners.AddPeers(x.Stores...))

	c.mu.Lock()
	defer c.mu.Unlock()
	now, was := time.Now(), c.in.Tenure()
	switch {
	case c.pub.Status().Closed || c.in.State() == StateRemoved:
		return refusalIn(StateRemoved, name)
	case was == nil && ranAlone: // no other origin has published it
		c.in.SetTenure(recording.Tenure{Generation: generation, Stores: x.Stores})
		x.Preambles = nil
	case was == nil || generation > was.Generation || was.Yielded && (generation < was.Generation || c.role().Leads()):
		bad = errors.Join(bad, c.beginTenure(generation, x, now))
	case generation < was.Generation:
		return fmt.Errorf("channel %s: this origin has generation %d, which is later than %d", name, was.Generation, generation)
	case was.Yielded: // the leader of the pair decides where it goes on
		t := *was
		t.Yielded = false
		c.in.SetTenure(t)
	}
	// The other origin of a pair may have told of the generation first, and it passes on no windows. Only a final checkpoint
	// is sure to have all that the other one continues.
	if was != nil && was.Generation == generation && c.placedAs != generation && x.Floor.Final && x.Floor.Generation+1 == generation {
		c.pub.InheritWindows(x.Before(), now)
	}
	c.placedAs = generation
	for encoder, p := range x.Preambles { // an encoder that goes on does not push its init segments again
		if own := reg.env.Preambles.Get(name, encoder); len(own.Inits) == 0 && own.Announced == nil || c.in.Tenure() != was {
			c.in.KeepPreamble(encoder, p)
		}
	}
	if bad != nil {
		return fmt.Errorf("channel %s: %w: %w", name, ErrCheckpoint, bad)
	}
	return nil
}

// enterFleet notes that a fleet decides about a name from now on, and whether its channel has ended.
func (reg *registry) enterFleet(name string) {
	reg.inFleet.Store(true)
	reg.mu.Lock()
	defer reg.mu.Unlock()
	reg.forgetEnded(name)
}

// beginTenure makes the channel wait for the first segment of a generation. The caller holds the lock.
func (c *channel) beginTenure(generation uint64, x *checkpoint.Checkpoint, now time.Time) error {
	pub, was := c.pub, c.in.Tenure()
	c.in.SetTenure(recording.Tenure{Generation: generation, Since: now, Floor: &x.Floor, Stores: x.Stores})
	c.leaveAir(now)
	if c.role().Leads() { // what it has missed of an earlier generation no longer keeps it from serving
		c.role().Published()
	}
	defer c.settle(now)
	if x.Floor.Generation == 0 { // nothing was published, or there is no checkpoint
		return c.inheritState(x, now)
	}
	if was != nil && was.Floor == nil && was.Generation > x.Floor.Generation {
		return nil // what this origin has is newer
	}
	pub.InheritWindows(x.Before(), now)
	if x.Target > 0 {
		pub.Inherit(&recording.ChannelState{Target: x.Target, Part: x.Part, TargetChosen: x.TargetChosen, TargetConfigured: x.TargetConfigured}, now)
	}
	if x.Pinned != c.switcher.Air.Pinned {
		c.switcher.Pin(x.Pinned, now)
	}
	return c.inheritState(x, now)
}

// inheritState takes from a checkpoint whether the channel has ended, and its date ranges. The caller holds the lock.
func (c *channel) inheritState(x *checkpoint.Checkpoint, now time.Time) (err error) {
	if x.StateAt.After(c.in.StateAt) {
		state := StateLive
		if x.Ended {
			state = StateEnded
		}
		c.in.SetState(state, now)
		c.in.StateAt = x.StateAt
	}
	for _, d := range x.Ranges {
		if _, _, refused := c.in.AddRange(d); !daterange.Harmless(refused) {
			err = errors.Join(err, refused)
		}
	}
	return err
}

// leaveAir withdraws the playlists and forgets all encoders. From then on the channel is spliced, so each encoder's next
// push starts afresh.
func (c *channel) leaveAir(now time.Time) {
	if c.switcher == nil || !c.in.Stopped() {
		var air recording.Air
		if c.switcher != nil {
			c.switcher.Close()
			air = c.switcher.Air
		}
		c.beginSwitching(air, false, now)
	}
	c.switcher.Close()
	c.withdraw(now)
	c.pub.Rest()
}

// Yield stops publishing a channel that has gone to another origin. Its playlists and uploads are 503, and nothing warns
// of it. Its media stay until they expire, and the archive gets those that it lacks. Yield may be called repeatedly, and
// has to be called again after a restart.
func (m Moves) Yield(name string) {
	m.reg.enterFleet(name)
	m.Defer(name, 0)
	c := m.reg.channel(name)
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pub.Status().Closed || c.in.State() == StateRemoved || c.yielded() {
		return
	}
	var t recording.Tenure
	if was := c.in.Tenure(); was != nil {
		t = *was
	}
	now := time.Now()
	t.Yielded = true
	c.in.SetTenure(t)
	if c.role().Follows() { // the leader decides where the last segments end, and withdraws the playlists of both
		c.switcher.Close()
	} else {
		c.leaveAir(now)
	}
	c.settle(now)
	c.pub.Env.Metrics.LastPublish.DeleteLabelValues(name)
	c.pub.Log.Info("channel has gone to another origin", "generation", t.Generation)
}

// yielded reports whether the channel has gone to another origin, and was not removed since. It takes no lock.
func (c *channel) yielded() bool {
	t := c.in.Tenure()
	return t != nil && t.Yielded && c.in.State() != StateRemoved
}

// firstOwn returns the number from which on the channel has been on this origin without a break. It takes no lock.
func (c *channel) firstOwn() uint64 {
	switch t := c.in.Tenure(); {
	case t == nil:
		return 0
	case t.Yielded || t.Floor != nil:
		return archive.NoneOwn
	default:
		return t.First
	}
}

// errMoved refuses a request that another origin, or this one in a moment, can serve.
func errMoved(channel, why string) *web.Error {
	e := response.Errorf(http.StatusServiceUnavailable, reasonMoved, "channel %s: %s", channel, why)
	e.RetryAfter = time.Second
	return e
}

// An answerer responds to a viewer.
type answerer = func(context.Context, *web.Request) (response.Kind, *web.Response, error)

// answerInFleet responds as answer does, and names the channel's generation.
func (o *Origin) answerInFleet(ctx context.Context, req *web.Request, answer answerer) (response.Kind, *web.Response, error) {
	c, list, past := o.asked(ctx, req.Path)
	if c == nil || c.in.Tenure() == nil {
		return answer(ctx, req)
	}
	t, until := c.in.Tenure(), time.Now().Add(moveWait)
	kind, resp, err := c.answerIn(ctx, t, req, list, past, answer)
	for resp == nil && err == nil {
		switch {
		case c.yielded():
			err = errMoved(c.name, "it has gone to another origin")
		case !time.Now().Before(until) || !backoff.Sleep(ctx, 20*time.Millisecond):
			err = errMoved(c.name, "it is placed on this origin, and its encoder has not delivered "+response.Quote(req.Path)+" yet")
		default:
			t = c.in.Tenure()
			kind, resp, err = c.answerIn(ctx, t, req, list, past, answer)
		}
	}
	generation := strconv.FormatUint(t.Generation, 10)
	if e, ok := errors.AsType[*web.Error](err); ok {
		named := *e // others may return the same error
		named.Header = e.Header.Clone()
		named.Header.Set(directory.GenerationField, generation)
		return kind, nil, &named
	}
	if resp != nil {
		resp.Header.Set(directory.GenerationField, generation)
	}
	return kind, resp, err
}

// answerIn responds within one tenure. It returns no response and no error for what is missing because of a move, since
// players take a 404 or 410 for final. list and past are as [Origin.asked] returns them.
func (c *channel) answerIn(ctx context.Context, t *recording.Tenure, req *web.Request, list, past bool, answer answerer) (response.Kind, *web.Response, error) {
	starts := list && c.in.State() == StateLive && (time.Since(t.Since) < moveSettles || t.Floor != nil && !past)
	arriving := starts && t.Floor != nil
	recorded := past || progressive.IsChunk(req.Path) && time.Since(t.Since) >= moveSettles // catch-up needs no encoder
	if c.yielded() && progressive.IsChunk(req.Path) {
		return retainedChunk(ctx, req, answer)
	}
	if list && c.yielded() || arriving && !recorded {
		return response.MediaPlaylist, nil, nil
	}
	kind, resp, err := answer(ctx, req)
	if err != nil {
		return kind, resp, err
	}
	left := c.yielded() || c.in.Tenure().Generation != t.Generation // perhaps while the request waited
	over := left && list && resp.Status == http.StatusNoContent     // only the new origin knows whether a slot's timeline goes on
	if resp.Status != http.StatusNotFound && resp.Status != http.StatusGone && !over {
		return kind, resp, nil
	}
	if arriving || starts && !past || left && (list || isPart(req.Path)) {
		resp.Close()
		return kind, nil, nil
	}
	return kind, resp, nil
}

// retainedChunk is [channel.answerIn] for a chunk of a yielded channel. This origin sends the segments that it still has,
// but only the next one knows where the stream skips or ends.
func retainedChunk(ctx context.Context, req *web.Request, answer answerer) (response.Kind, *web.Response, error) {
	kind, resp, err := answer(ctx, req)
	if err == nil && (resp.Status >= http.StatusBadRequest || resp.Get(progressive.SkipsField) != "") {
		resp.Close()
		return kind, nil, nil
	}
	return kind, resp, err
}
