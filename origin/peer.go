package origin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/backoff"
	"weir/internal/web"
	"weir/origin/internal/archive"
	"weir/origin/internal/daterange"
	"weir/origin/internal/failover"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/playlist"
)

// Peer is the other origin of a pair. Both publish the same.
type Peer struct {
	// Client sends a request to the other origin's [Origin.PeerHandler], and streams both bodies. It reads
	// no request's body after it has returned.
	Client web.Handler
	// Shared are further collections that the origins keep the same.
	Shared []Shared
}

// What operators see of a pair of origins and of a channel's encoders.
type (
	Shared      = pair.Shared
	PeerStatus  = pair.Status
	PeerState   = pair.State
	EncoderInfo = failover.Info
)

// The values of [PeerState].
const (
	PeerOff        = pair.Off
	PeerStarting   = pair.Starting
	PeerAway       = pair.Away
	PeerCatchingUp = pair.CatchingUp
	PeerInSync     = pair.InSync
)

// pairUp gives the origin its link to the peer, and the restored channels their roles.
func (o *Origin) pairUp(m *pair.Metrics) {
	shared := append([]Shared{o.preambles}, o.opts.Peer.Shared...)
	if o.assets != nil {
		if m := o.assets.Mirror(); m != nil {
			shared = append(shared, m)
		}
		shared = append(shared, o.assets.Shared()) // after the records, which say what it lacks
	}
	o.link = pair.New(pair.Options{Origin: end{o}, Client: o.opts.Peer.Client, Shared: shared, Owners: o.owners, Slab: o.slab, Metrics: m, Log: o.opts.Log})
	for _, c := range *o.channels.Load() {
		c.pairUp(o.link, time.Now())
	}
}

// pairUp makes a channel that is not in use yet a follower.
func (c *channel) pairUp(link *pair.Link, now time.Time) {
	c.role = &role{link: link}
	c.role.behind.Store(true)
	c.pub.gate, c.pub.borrowed = link.NewGate(c.mu), true
	for _, r := range c.pub.renditions {
		if r.gate = c.pub.gate; len(r.log) > 0 {
			c.pub.rule.epoch = r.log[len(r.log)-1].Epoch // for gaps in the place of segments that the disk lacks
		}
	}
	if c.switcher == nil {
		c.beginSwitching(false, now)
	}
}

// PeerHandler answers the other origin. It authorizes nobody: its listener does.
func (o *Origin) PeerHandler() web.Handler {
	if o.link != nil {
		return o.link
	}
	return web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return nil, response.Errorf(http.StatusNotFound, "no_peer", "this origin has no peer")
	})
}

// PeerStatus returns how the origin stands with its peer.
func (o *Origin) PeerStatus() PeerStatus {
	if o.link == nil {
		return PeerStatus{State: PeerOff, Ready: true}
	}
	s := o.link.Status()
	if o.assets != nil {
		s.Warnings = slices.Concat(s.Warnings, o.assets.Warnings())
	}
	return s
}

// Switch makes an encoder the preferred one of a channel, and puts it on air at the next segment boundary. If it
// fails, another takes over until it has been healthy for [Channel.ReturnAfter]. An empty name gives the choice back
// to [Channel.Encoders]. The errors are [ErrNoChannel], 404 for an encoder that does not push, and 409 for one
// that is not healthy.
func (o *Origin) Switch(channel, encoder string) error {
	_, err := o.command(pair.Command{Verb: pair.Switch, Channel: channel, Encoder: encoder})
	return err
}

// command has the channel's leader execute an operator's command.
func (o *Origin) command(cmd pair.Command) (pair.Result, error) {
	if o.link == nil {
		return end{o}.Execute(cmd)
	}
	res, err := o.link.Do(cmd)
	if e, ok := errors.AsType[*web.Error](err); ok && sentinel(e.Reason) != nil && !errors.Is(err, sentinel(e.Reason)) {
		e.Err = peerError{e.Err.Error(), sentinel(e.Reason)}
	}
	return res, err
}

// sentinel returns the error that callers can ask for with errors.Is where a refusal has that reason.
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

// answerInPair answers a viewer, or has the peer do so where that has more.
func (o *Origin) answerInPair(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
	c, list, past := o.asked(req.Path)
	if list {
		if err := o.link.Await(ctx); err != nil {
			return response.Other, nil, err
		}
		for c != nil && c.role.justWoke() {
			if !backoff.Sleep(ctx, 10*time.Millisecond) {
				return response.Other, nil, context.Cause(ctx)
			}
		}
	}
	behind := c != nil && c.role.behind.Load()
	forwarded := list && c != nil && (behind || past && o.lostPast(c, req.Path) && o.link.PeerRecords())
	if forwarded {
		if resp := o.link.Forward(ctx, req); resp != nil {
			return response.MediaPlaylist, resp, nil
		}
	}
	if behind && isPart(req.Path) { // it would wait for one that the peer has listed
		if resp := o.peersFile(ctx, req); resp != nil {
			return response.Part, resp, nil
		}
	}
	kind, resp, err := o.answerAlone(ctx, req, false)
	if kind == response.MediaPlaylist && c != nil && !past && req.Method == http.MethodGet { // edges probe by HEAD
		c.role.audience.Add()
	}
	lacks := err == nil && resp.Status == http.StatusNotFound || web.ReasonOf(err) == archive.Reason // the peer's disk may have it
	if forwarded || !lacks || !strings.HasPrefix(req.Path, "/live/") && !strings.HasPrefix(req.Path, "/vod/") {
		return kind, resp, err
	}
	if theirs := o.peersFile(ctx, req); theirs != nil {
		if resp != nil {
			resp.Close()
		}
		return kind, theirs, nil
	}
	return kind, resp, err
}

// justWoke reports whether the origin is catching up after a pause or a split. That takes moments, for which its viewers
// wait: the peer's playlists may contradict what they have seen of a split, and the link may not be back both ways.
func (ro *role) justWoke() bool {
	at := ro.woke.Load()
	return at != nil && time.Since(*at) < maxLag
}

// awaitsPeer reports whether an encoder that has just returned waits for the peer's report. If its encoders have been
// silent since it lost its peer, the origin may have been cut off itself. The peer has then gone on without it.
func (c *channel) awaitsPeer(now time.Time) bool {
	ro := c.role
	if ro == nil || !ro.alone && !now.Before(ro.asksUntil) {
		return false
	}
	if ro.alone && failover.LostFor(c.localEncoders(now), now.Sub(ro.lostAt)) {
		ro.asksUntil = now.Add(pair.HeardWithin)
		return false // what came before the loss may be unpublished
	}
	return now.Before(ro.asksUntil)
}

func isPart(file string) bool {
	_, ok := live.ParsePart(path.Base(file))
	return ok
}

// peersFile returns the peer's answer to a viewer; nil: it does not have the file.
func (o *Origin) peersFile(ctx context.Context, req *web.Request) *web.Response {
	resp := o.link.Forward(ctx, req)
	if resp != nil && resp.Status >= http.StatusBadRequest {
		resp.Close()
		return nil
	}
	return resp
}

// asked returns the channel that a viewer's path names, if there is one, and whether it is the path of a playlist,
// and of one over the past.
func (o *Origin) asked(path string) (c *channel, list, past bool) {
	rest, ok := strings.CutPrefix(path, "/live/")
	if !ok {
		return nil, false, false
	}
	name, file, _ := strings.Cut(rest, "/")
	return o.channel(name), strings.HasSuffix(file, ".m3u8"), strings.HasPrefix(file, playlist.SpanMark)
}

// settings returns the keys on which both origins of a pair should agree, with their values.
func (c *channel) settings() pair.Settings {
	x, reloaded := &c.pub.config, c.env.config(c.name)
	silent := cmp.Or(reloaded.Silent, defaultSilent).String()
	if reloaded.Silent < 0 {
		silent = "off"
	}
	return pair.Settings{
		"target_duration": x.TargetDuration.String(), "window": x.Window.String(), "retention": x.Retention.String(), "dvr": x.DVR.String(), "archive": x.Archive.String(),
		"low_latency": fmt.Sprint(!x.NoParts), "part_target": x.PartTarget.String(), "end_with_encoder": fmt.Sprint(x.EndWithEncoder),
		"ad_markers": [...]string{"daterange", "original", "both"}[min(x.AdMarkers, AdBoth)], "hold": x.HoldFor.String(), "renditions": fmt.Sprint(slices.Sorted(slices.Values(x.Renditions))),
		"encoders": fmt.Sprint(reloaded.Encoders), "return_after": c.preference().ReturnAfter.String(), "silent": silent,
	}
}

// compareSettings notes, and logs once, how the peer's config of the channel differs.
func (c *channel) compareSettings(peer pair.Settings) {
	c.role.compared = c.settings()
	mismatch := c.role.compared.Differences(peer)
	if mismatch != "" && mismatch != c.role.mismatch {
		c.log.Warn("the other origin has another config for the channel: playlists follow that of the origin which leads", "keys", mismatch)
	}
	c.role.mismatch = mismatch
}

// compareAgain ends the session if a reload has changed the settings. The origins compare them as the next one opens.
// Where the link works only one way the session stays, since a follower without one would lead.
func (c *channel) compareAgain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ro := c.role; ro != nil && !ro.alone && ro.compared != nil && !maps.Equal(ro.compared, c.settings()) {
		ro.session, ro.sending = "", nil
		c.pub.gate.Touch()
		ro.kick()
	}
}

// noteHole notes that the channel goes on without segments that the peer may have.
func (pub *publication) noteHole(now time.Time) {
	pub.holeAt.Store(&now)
	pub.recordChannel()
}

// lostPast reports whether the playlist at that path may lack segments that the peer's DVR has.
func (o *Origin) lostPast(c *channel, path string) bool {
	within := func(at *time.Time) bool { return at != nil && time.Since(*at) < c.pub.config.DVR }
	return within(o.diskFailed.Load()) || within(c.pub.holeAt.Load()) || o.link.PeerKeepsMore(c.pub.config.DVR) && c.pub.view.Clips(path)
}

// answerAlone answers from what this origin has, but with no live playlist that is older than the peer's.
// If the peer has forwarded the request, an origin that is behind refuses playlists of the past too.
func (o *Origin) answerAlone(ctx context.Context, req *web.Request, forPeer bool) (response.Kind, *web.Response, error) {
	if c, list, past := o.asked(req.Path); c != nil && list && (!past || forPeer) && c.role.behind.Load() {
		e := response.Errorf(http.StatusServiceUnavailable, "catching_up", "channel %s: the other origin has published more of it than this one has, and does not answer", c.name)
		e.RetryAfter = time.Second
		return response.MediaPlaylist, nil, e
	}
	return o.answer(ctx, req)
}

// end is the origin as a [pair.Link] sees it.
type end struct{ o *Origin }

// Channels implements [pair.Origin].
func (e end) Channels() iter.Seq2[string, pair.Channel] {
	return func(yield func(string, pair.Channel) bool) {
		for name, c := range *e.o.channels.Load() {
			if !yield(name, paired{c, e.o}) {
				return
			}
		}
	}
}

// Channel implements [pair.Origin].
func (e end) Channel(name string) pair.Channel {
	if c := e.o.channel(name); c != nil {
		return paired{c, e.o}
	}
	return nil
}

// byPeer is the publisher of a channel that the other origin has begun.
const byPeer = "the other origin"

// Adopt implements [pair.Origin]. The peer has checked the publisher, and has taken in whether the name is closed.
func (e end) Adopt(name string) (pair.Channel, error) {
	e.o.mu.Lock()
	e.o.forgetEnded(name)
	e.o.mu.Unlock()
	c, err := e.o.create(target{channel: name, publisher: byPeer, encoder: true})
	if err != nil {
		return nil, err
	}
	return paired{c, e.o}, nil
}

// Gone implements [pair.Origin].
func (e end) Gone() iter.Seq2[string, pair.Standing] {
	e.o.mu.Lock()
	defer e.o.mu.Unlock()
	return maps.All(maps.Clone(e.o.gone))
}

// Bury implements [pair.Origin].
func (e end) Bury(name string, s *pair.Standing) {
	reg := e.o.registry
	reg.mu.Lock()
	defer reg.mu.Unlock()
	if !s.StateAt.After(reg.gone[name].StateAt) || reg.channel(name) != nil {
		return
	}
	state := parseState(s.State)
	if reg.rememberGone(name, state, *s); state == StateEnded {
		reg.rememberEnded(name, s.StateAt)
	} else {
		reg.forgetEnded(name)
	}
}

// Execute implements [pair.Origin].
func (e end) Execute(cmd pair.Command) (res pair.Result, err error) {
	o, name := e.o, cmd.Channel
	switch cmd.Verb {
	case pair.End:
		return res, o.operate(name, (*channel).end, "channel ended")
	case pair.Resume:
		if o.reopen(name, StateLive) {
			return res, nil
		}
		return res, o.operate(name, (*channel).resume, "channel resumed")
	case pair.Remove:
		if o.reopen(name, StateRemoved) {
			return res, nil
		}
		return res, o.operate(name, (*channel).remove, "channel removed")
	case pair.Switch:
		return res, o.operate(name, func(c *channel, now time.Time) (bool, error) { return c.pin(cmd.Encoder, now) }, "channel has another preferred encoder")
	case pair.Finish:
		return res, o.operate(name, func(c *channel, now time.Time) (bool, error) { return c.finish(cmd.At, now), nil }, "channel ends because its event is over (channels.*.end)")
	case pair.AddRange:
		if err = o.checkOpen(target{channel: name}); err == nil && cmd.Range != nil {
			err = o.operate(name, func(c *channel, _ time.Time) (_ bool, err error) {
				res.Range, res.Created, err = c.addRange(*cmd.Range)
				return false, err
			}, "")
		}
		return res, err
	}
	return res, response.Errorf(http.StatusBadRequest, "bad_request", "channel %s: the other origin does not know the command %s: it is of an older release", name, response.Quote(string(cmd.Verb)))
}

// stateChange returns the method that brings a channel into a state.
func stateChange(to State) func(*channel, time.Time) (bool, error) {
	return [...]func(*channel, time.Time) (bool, error){StateLive: (*channel).resume, StateEnded: (*channel).end, StateRemoved: (*channel).remove}[to]
}

// View implements [pair.Origin].
func (e end) View(ctx context.Context, req *web.Request) (*web.Response, error) {
	if err := e.o.link.Await(ctx); err != nil {
		return nil, err
	}
	_, resp, err := e.o.answerAlone(ctx, req, true)
	return resp, err
}

// Disk implements [pair.Origin].
func (e end) Disk() recording.State {
	state := e.o.StoreStatus().State
	if state > recording.StateOK {
		e.o.diskFailed.Store(new(time.Now()))
	}
	return state
}

// LackedRoom implements [pair.Origin].
func (e end) LackedRoom() time.Duration {
	if e.o.store == nil {
		return 0
	}
	return e.o.store.LackedRoom()
}

// Full implements [pair.Origin].
func (e end) Full() bool { return len(*e.o.channels.Load()) >= e.o.opts.MaxChannels }

// HasRoom implements [pair.Origin].
func (e end) HasRoom(bytes int64) bool { return e.o.inUse()+bytes <= e.o.opts.Memory }

// after returns now, or a moment after the last decision if the clock that dated that one is ahead.
func after(last, now time.Time) time.Time { return sequence.Later(now, last.Add(time.Millisecond)) }

// Warnings implements [pair.Channel].
func (c paired) Warnings() (list []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.role.mismatch; m != "" {
		list = append(list, "channel "+c.name+" has another config on the other origin, and its playlists follow the origin that leads: "+m)
	}
	if why := c.role.refused; why != "" {
		list = append(list, "the other origin does not copy a channel: "+why)
	}
	return list
}
