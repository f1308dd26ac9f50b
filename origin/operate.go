package origin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/redundancy/failover"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/response"
	"weir/playlist"
)

// Errors of an operator's requests about a channel.
var (
	ErrNoChannel = errors.New("there is no such channel")
	ErrEnded     = errors.New("its operator ended it")
	ErrRemoved   = errors.New("its operator removed it")
)

// The reasons of refusals for a channel that an operator ended or removed.
const (
	reasonEnded     = "channel_ended"
	reasonRemoved   = live.ReasonRemoved
	reasonNoChannel = "no_such_channel"
)

// End ends a channel for its viewers: segments that the encoder listed and uploaded whole are still
// published, every playlist gets EXT-X-ENDLIST ("the Server MUST ... add an EXT-X-ENDLIST tag",
// HLSbis 6.2.1) and never changes again, and uploads are refused with 409 until [Origin.Resume].
// Ending an ended channel is no error; a name that no channel has is [ErrNoChannel].
//
// The playlists can be fetched for another hour, 10 minutes where memory is short. After that they
// are 410, the media go when their Availability Duration is over, and only the name remains, to
// which uploads are still refused.
func (o *Origin) End(name string) error { return o.do(pair.End, name) }

// Resume accepts uploads to an ended channel again. They make a new stream: a new window after a
// discontinuity, whose numbers and dates continue. Resuming a live channel is no error; a removed
// one is [ErrRemoved].
func (o *Origin) Resume(name string) error { return o.do(pair.Resume, name) }

// Remove takes a channel from its viewers: its playlists are 410 at once, and media that were
// listed stay for their Availability Duration or the retention, whichever is longer ("segments
// remain available for at least the playlist duration", HLSbis 6.2.2). Until then uploads are
// refused with 410; then the channel is gone, and its name free. Removing a removed channel is no
// error. The channel's archive is removed too, also where nothing else is left of it, unless an origin
// outside the pair has uploaded to it. Where the origin lacks the channel and only others have uploaded it, that is a 409.
func (o *Origin) Remove(name string) error { return o.removeChannel(name, false) }

// ForceRemove is [Origin.Remove], but deletes the archive whoever has uploaded it: that of an origin whose disk is lost, say.
func (o *Origin) ForceRemove(name string) error { return o.removeChannel(name, true) }

// FreeName drops what is left of a removed channel at once, so that one which returns need not wait for its media to
// expire. An origin of a pair or a fleet keeps it, since the others go by its removal.
func (o *Origin) FreeName(ctx context.Context, name string) error {
	c := o.channel(name)
	if c == nil || c.in.State() != StateRemoved || o.link.Load() != nil || c.in.Tenure() != nil {
		return nil
	}
	c.unwanted.Store(true)
	c.nextDue.Store(0)
	select {
	case <-c.left:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (o *Origin) removeChannel(name string, force bool) error {
	x := o.archived(name, o.channel(name))
	if x != nil {
		_, unknown := o.Stream(name)
		err := o.archive.MayRemove(name, force || unknown == nil)
		if err == nil && force {
			err = o.archive.Seize(name)
		}
		if err != nil {
			return err
		}
	}
	err := o.do(pair.Remove, name)
	if err == nil {
		o.removePast(name)
	}
	if x == nil || err != nil && (!errors.Is(err, ErrNoChannel) || o.archive.Lacks(name)) {
		return err
	}
	o.archive.Remove(x, time.Now())
	return nil
}

// Switch makes an encoder the preferred one of a channel, and puts it on air at the next segment boundary. If it
// fails, another takes over until it has been healthy for [Channel.ReturnAfter]. An empty name gives the choice back
// to [Channel.Encoders]. The errors are [ErrNoChannel], 404 for an encoder that does not push, and 409 for one
// that is not healthy.
func (o *Origin) Switch(channel, encoder string) error {
	_, err := o.command(pair.Command{Verb: pair.Switch, Channel: channel, Encoder: encoder})
	return err
}

// AddDateRange lists a date range in all playlists of a channel from now on, also one that begins
// in the future. If there is one of the same ID, it gets the attributes that it lacks, and
// START-DATE may be left out; created reports that there was none. all is the whole date range of
// that ID. Times are truncated to milliseconds.
//
// Errors are [daterange.ErrAltered], [daterange.ErrSpent], [daterange.ErrOver] and [daterange.ErrFull], those of
// [playlist.DateRange.Check], [ErrNoChannel], [ErrEnded] and [ErrRemoved].
func (o *Origin) AddDateRange(name string, d playlist.DateRange) (all playlist.DateRange, created bool, err error) {
	res, err := o.command(pair.Command{Verb: pair.AddRange, Channel: name, Range: &d})
	return res.Range, res.Created, err
}

func (o *Origin) do(verb pair.Verb, name string) error {
	_, err := o.command(pair.Command{Verb: verb, Channel: name})
	return err
}

// command has the channel's leader execute an operator's command.
func (o *Origin) command(cmd pair.Command) (pair.Result, error) {
	if o.link.Load() == nil {
		return linked{o}.Execute(cmd)
	}
	res, err := o.link.Load().Do(cmd)
	if e, ok := errors.AsType[*web.Error](err); ok && sentinel(e.Reason) != nil && !errors.Is(err, sentinel(e.Reason)) {
		e.Err = peerError{e.Err.Error(), sentinel(e.Reason)}
	}
	return res, err
}

// sentinel returns the error that callers can test for with errors.Is where a refusal has that reason.
func sentinel(reason string) error {
	return map[string]error{
		reasonNoChannel: ErrNoChannel, reasonEnded: ErrEnded, reasonRemoved: ErrRemoved, daterange.ReasonAltered: daterange.ErrAltered,
		daterange.ReasonSpent: daterange.ErrSpent, daterange.ReasonOver: daterange.ErrOver, daterange.ReasonFull: daterange.ErrFull,
	}[reason]
}

// A peerError is an error of the other origin, of which only the text and the reason came.
type peerError struct {
	text string
	is   error
}

func (e peerError) Error() string { return e.text }

func (e peerError) Unwrap() error { return e.is }

// Execute implements [pair.Origin].
func (e linked) Execute(cmd pair.Command) (res pair.Result, err error) {
	o, name := e.o, cmd.Channel
	become := func(to State) func(*channel, time.Time) (bool, error) {
		return func(c *channel, now time.Time) (bool, error) { return c.setState(to, now) }
	}
	if (cmd.Verb == pair.End || cmd.Verb == pair.AddRange) && o.channel(name) == nil { // only a channel can keep these
		if err := o.startDeferred(name); err != nil {
			return res, err
		}
	}
	switch cmd.Verb {
	case pair.End:
		return res, o.operate(name, become(StateEnded), "channel ended")
	case pair.Resume:
		if o.reopen(name, StateLive) {
			return res, nil
		}
		return res, o.operate(name, become(StateLive), "channel resumed")
	case pair.Remove:
		if o.reopen(name, StateRemoved) {
			return res, nil
		}
		return res, o.operate(name, become(StateRemoved), "channel removed")
	case pair.Switch:
		return res, o.operate(name, func(c *channel, now time.Time) (bool, error) { return c.pin(cmd.Encoder, now) }, "channel has another preferred encoder")
	case pair.Finish:
		return res, o.operate(name, func(c *channel, now time.Time) (bool, error) {
			return c.switcher != nil && c.switcher.Finish(cmd.At, now), nil
		}, "channel ends because its event is over (channels.*.end)")
	case pair.AddRange:
		if err = o.checkOpen(name); err == nil && cmd.Range != nil {
			err = o.operate(name, func(c *channel, _ time.Time) (_ bool, err error) {
				res.Range, res.Created, err = c.addRange(*cmd.Range)
				return false, err
			}, "")
		}
		return res, err
	}
	return res, response.Errorf(http.StatusBadRequest, "bad_request", "channel %s: the other origin does not know the command %s: it is of an older release", name, response.Quote(string(cmd.Verb)))
}

// operate calls f with the channel of that name under its lock, and logs done if f changed anything.
func (reg *registry) operate(name string, f func(*channel, time.Time) (bool, error), done string) error {
	c := reg.channel(name)
	if c == nil {
		if _, ok := (*reg.closed.Load())[name]; ok {
			return nil // it ended, and only its name is left
		}
		return noChannel(name)
	}
	c.mu.Lock()
	changed, err := false, pair.ErrFollows
	if c.role().Publishes() {
		changed, err = f(c, time.Now())
	}
	c.mu.Unlock()
	if err == nil {
		c.role().Gate().Flush() // the operator may query the other origin next
	}
	if changed {
		c.pub.Log.Info(done, "by", "operator")
	}
	return err
}

func noChannel(name string) error {
	return response.Errorf(http.StatusNotFound, reasonNoChannel, "channel %s: %w: one appears when its encoder first pushes, or with weir channel add", response.Quote(name), ErrNoChannel)
}

// setState ends, resumes or removes the channel. The caller holds the lock.
func (c *channel) setState(to State, now time.Time) (changed bool, err error) {
	switch {
	case c.pub.Status().Closed:
		return false, noChannel(c.name)
	case c.in.State() == to:
		return false, nil
	case c.in.State() == StateRemoved:
		return false, response.Errorf(http.StatusGone, reasonRemoved, "channel %s: %w (its name is free again when its media are gone)", c.name, ErrRemoved)
	case to == StateLive:
		c.in.Resume(now)
	case to == StateEnded:
		if c.in.Stopped() {
			c.switcher.Drain(now)
		}
		c.role().Published()
		c.in.End(now)
	default:
		c.role().Published()
		c.in.Remove(now)
		c.switcher.Close()
		c.multivariantDue = time.Time{}
	}
	c.settle(now)
	return true, nil
}

// pin is [Origin.Switch].
func (c *channel) pin(name string, now time.Time) (changed bool, err error) {
	known, healthy := false, false
	for _, e := range c.switcher.EncoderInfos(now) {
		if e.Name == name {
			known, healthy = true, healthy || e.Health == failover.Healthy
		}
	}
	switch {
	case name != "" && !known:
		return false, response.Errorf(http.StatusNotFound, "no_such_encoder", "channel %s: no encoder pushes to %s@%s (weir channel show %s lists its encoders)", c.name, c.name, name, c.name)
	case name != "" && !healthy:
		return false, response.Errorf(http.StatusConflict, "encoder_unhealthy", "channel %s: encoder %s is not healthy (weir channel show %s says why)", c.name, name, c.name)
	}
	return c.switcher.Pin(name, now), nil
}

// addRange is [Origin.AddDateRange].
func (c *channel) addRange(d playlist.DateRange) (all playlist.DateRange, created bool, err error) {
	if c.pub.Status().Closed || c.in.State() != StateLive {
		return all, false, cmp.Or(refusalIn(c.in.State(), c.name), noChannel(c.name))
	}
	return c.in.AddRange(d)
}
