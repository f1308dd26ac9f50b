package origin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/advice"
	"weir/origin/internal/failover"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
	"weir/origin/internal/playback"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/origin/internal/vod"
)

// Errors of an operator's requests about a channel.
var (
	ErrNoChannel = errors.New("there is no such channel")
	ErrEnded     = errors.New("its operator ended it")
	ErrRemoved   = errors.New("its operator removed it")
)

// State is the state of a channel, as its operator has set it.
type State uint8

// The states. From each but StateRemoved a channel can go to every other.
const (
	StateLive    State = iota // published as its encoder pushes it
	StateEnded                // EXT-X-ENDLIST; uploads are refused until it is resumed
	StateRemoved              // its playlists are 410, its media expire; uploads are refused until they are gone
)

func (s State) String() string { return [...]string{"live", "ended", "removed"}[s] }

// MarshalText implements [encoding.TextMarshaler].
func (s State) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements [encoding.TextUnmarshaler], for states restored from disk. An unknown
// one, which a later version wrote, becomes StateEnded, so that the channel is not live.
func (s *State) UnmarshalText(text []byte) error {
	for *s = StateLive; *s <= StateRemoved; *s++ {
		if s.String() == string(text) {
			return nil
		}
	}
	*s = StateEnded
	return nil
}

// The reasons of refusals for a channel that an operator ended or removed.
const (
	reasonEnded     = "channel_ended"
	reasonRemoved   = playback.ReasonRemoved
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
	if x == nil || err != nil && (!errors.Is(err, ErrNoChannel) || o.archive.Lacks(name)) {
		return err
	}
	o.archive.Remove(x, time.Now())
	return nil
}

func (o *Origin) do(verb pair.Verb, name string) error {
	_, err := o.command(pair.Command{Verb: verb, Channel: name})
	return err
}

// Stream returns what is published on one channel; [ErrNoChannel] where there is none.
func (o *Origin) Stream(name string) (StreamInfo, error) {
	if c := o.channel(name); c != nil {
		return c.info(), nil
	}
	if at, ok := (*o.closed.Load())[name]; ok {
		return closedInfo(name, at), nil
	}
	return StreamInfo{}, noChannel(name)
}

func noChannel(name string) error {
	return response.Errorf(http.StatusNotFound, reasonNoChannel, "channel %s: %w: one appears when its encoder first pushes, or with weir channel add", response.Quote(name), ErrNoChannel)
}

func (c *channel) end(now time.Time) (changed bool, err error) {
	switch {
	case c.pub.closed:
		return false, noChannel(c.name)
	case c.pub.State() == StateRemoved:
		return false, c.pub.errRemoved()
	case c.pub.State() == StateEnded:
		return false, nil
	}
	if c.pub.spliced {
		c.drain(now)
	}
	for _, r := range c.pub.renditions {
		r.beginBatch()
		c.pub.endFeed(r, now)
	}
	c.pub.setState(StateEnded, now)
	c.role.published()
	for _, r := range c.pub.renditions {
		c.pub.endRendition(r, now)
		r.endBatch()
	}
	c.settle(now)
	return true, nil
}

func (c *channel) resume(now time.Time) (changed bool, err error) {
	switch {
	case c.pub.closed:
		return false, noChannel(c.name)
	case c.pub.State() == StateRemoved:
		return false, c.pub.errRemoved()
	case c.pub.State() == StateLive:
		return false, nil
	}
	for _, r := range c.pub.renditions {
		// The encoder may be the same one, which kept pushing while it was refused, or another.
		// What it uploaded before is not published any more, but for the init segment, which it
		// sends only once.
		r.in = sequence.New(c.pub.rule.hold, c.pub.store.Generation)
	}
	for _, r := range c.pub.renditions {
		r.ending = false
	}
	c.pub.lastPush = now
	c.pub.setState(StateLive, now)
	c.settle(now)
	return true, nil
}

func (c *channel) remove(now time.Time) (changed bool, err error) {
	switch {
	case c.pub.closed:
		return false, noChannel(c.name)
	case c.pub.State() == StateRemoved:
		return false, nil
	}
	for _, r := range c.pub.renditions {
		r.beginBatch()
		c.pub.endFeed(r, now)
	}
	c.pub.setState(StateRemoved, now)
	c.role.published()
	for _, r := range c.pub.renditions {
		r.in.Discard()
		r.discardHeld(c.pub.store)
	}
	c.texts.Clear()
	c.dropSources(func(*source) bool { return true })
	c.withdraw(now)
	for _, r := range c.pub.renditions {
		r.endBatch()
	}
	c.settle(now)
	return true, nil
}

func closedInfo(name string, at time.Time) StreamInfo {
	return StreamInfo{Channel: name, State: StateEnded, StateSince: at, Ended: true}
}

// Leave ends request bodies without end where their next chunk begins, because the process is about
// to exit: they would never end by themselves, and their encoders continue at another origin, or
// reconnect.
func (o *Origin) Leave() { o.shuttingDown.Store(true) }

// Dismiss responds with 503 to all requests that wait for a segment or part, and to those that
// would, because the process is about to exit and accepts no uploads any more: they would delay its
// exit, and the start of the next process.
func (o *Origin) Dismiss() {
	for _, c := range *o.channels.Load() {
		c.pub.view.Dismiss()
	}
}

// StreamInfo is one channel as /debug/streams shows it.
type StreamInfo struct {
	Channel        string           `json:"channel"`
	TargetDuration time.Duration    `json:"target_duration_ns"`
	PartTarget     time.Duration    `json:"part_target_ns"` // 0: whole segments only
	Since          time.Time        `json:"since"`          // when the channel began
	LastPush       time.Time        `json:"last_push"`      // when the last complete upload ended
	Bytes          int64            `json:"bytes"`          // memory of its media
	Ended          bool             `json:"ended"`
	State          State            `json:"state"`                // as its operator has set it
	StateSince     time.Time        `json:"state_since,omitzero"` // zero: it never changed
	GoneAt         time.Time        `json:"gone_at,omitzero"`     // when the last of its media expire; zero: its playlists are still served
	Renditions     []RenditionInfo  `json:"renditions"`
	Warnings       []advice.Warning `json:"warnings"` // about the encoder's settings

	// Only for a channel that has named encoders, or whose origin has a peer.
	Encoders []EncoderInfo `json:"encoders,omitempty"`
	OnAirWhy string        `json:"on_air_why,omitempty"` // why the encoder on air is, as a clause: "a stalled"
	OnAirAt  time.Time     `json:"on_air_since,omitzero"`
	Pinned   string        `json:"pinned,omitempty"` // the encoder that [Origin.Switch] made the preferred one
	Role     string        `json:"role,omitempty"`   // "leader": this origin decides what is published; "follower": its peer does
}

// RenditionInfo is one rendition of a [StreamInfo].
type RenditionInfo struct {
	Name          string    `json:"name"`
	Path          string    `json:"path"` // of the playlist as it is pushed
	Codecs        string    `json:"codecs"`
	First         uint64    `json:"first"` // media sequence number of the first segment listed
	Last          uint64    `json:"last"`  // and of the last; First-1 when nothing is listed
	Gaps          uint64    `json:"gaps"`
	Discontinuity uint64    `json:"discontinuity_sequence"`
	Bandwidth     int64     `json:"bandwidth"`         // bits a second, peak
	Average       int64     `json:"average_bandwidth"` // bits a second
	Pending       int       `json:"pending"`           // segments that the encoder listed and that are not published yet
	Parts         int       `json:"parts"`             // of the segment after the last, as far as they are listed
	Ends          time.Time `json:"ends,omitzero"`     // the date up to which it is published
	Waiting       int       `json:"waiting"`           // requests that wait for the next segment or part
	LastPublished time.Time `json:"last_published"`
	Dead          bool      `json:"dead"` // dropped from the multivariant playlist
}

// Streams returns all channels by name, including ended ones of which nothing but the name is left.
func (o *Origin) Streams() []StreamInfo {
	var all []StreamInfo
	open := *o.channels.Load()
	for _, c := range open {
		all = append(all, c.info())
	}
	for name, at := range *o.closed.Load() {
		if open[name] == nil {
			all = append(all, closedInfo(name, at))
		}
	}
	slices.SortFunc(all, func(a, b StreamInfo) int { return cmp.Compare(a.Channel, b.Channel) })
	return all
}

// RunningChannels returns the names of the channels that have begun and are not removed, in no order.
// [Origin.Configure] does not change them.
func (o *Origin) RunningChannels() (names []string) {
	for name, c := range *o.channels.Load() {
		if c.pub.State() != StateRemoved {
			names = append(names, name)
		}
	}
	return names
}

// StreamCount returns how many channels Streams lists. It takes no lock of a channel, so that a
// busy origin answers readiness checks.
func (o *Origin) StreamCount() int {
	open := *o.channels.Load()
	n := len(open)
	for name := range *o.closed.Load() {
		if open[name] == nil {
			n++
		}
	}
	return n
}

func (c *channel) info() StreamInfo {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := StreamInfo{Channel: c.name, Warnings: c.warnings, Since: c.pub.since, LastPush: c.pub.lastPush, Bytes: c.pub.store.Bytes + c.pub.renditions.bytes(), Ended: len(c.pub.renditions) > 0,
		State: c.pub.State(), StateSince: c.pub.stateAt}
	if c.rests() {
		s.Warnings = nil
	}
	if c.pub.view.Withdrawn() {
		s.GoneAt = c.pub.renditions.until()
	}
	if c.pub.rule != nil {
		s.TargetDuration, s.PartTarget = time.Duration(c.pub.rule.target)*time.Second, c.pub.rule.part
	}
	for _, r := range c.pub.renditions {
		s.Ended = s.Ended && r.ended
		peak, average := r.bw.Measured()
		s.Renditions = append(s.Renditions, RenditionInfo{
			Name: r.name, Path: r.path, Codecs: strings.Join(pushed.Codecs(r.tracks, cmaf.Video, cmaf.Audio, cmaf.Text), ","),
			First: r.next - uint64(len(r.log)-r.from), Last: r.next - 1,
			Gaps: r.gapCount, Discontinuity: r.timeline,
			Bandwidth: peak, Average: average, Parts: len(r.parts), Ends: r.ends(),
			Pending: c.pending(r), Waiting: r.live.Waiting(), LastPublished: r.last, Dead: r.gone,
		})
	}
	if sw := c.switcher; sw != nil && !c.rests() {
		s.Encoders, s.OnAirWhy, s.Pinned = c.encoderInfos(time.Now()), c.pub.air.Why, c.pub.air.Pinned
		if s.OnAirWhy != "" {
			s.OnAirAt = sw.since
		}
	}
	if c.role != nil {
		if s.Role = "follower"; c.role.leading {
			s.Role = "leader"
		}
	}
	return s
}

// pending returns how many segments of a rendition the encoder on air has listed that are not published yet.
func (c *channel) pending(r *rendition) int {
	if sw := c.switcher; sw != nil && sw.onAir != nil {
		r = cmp.Or(sw.onAir.from.in.pub.renditions.named(r.name), r)
	}
	return r.in.Pending()
}

// ends returns the date up to which the rendition is published; zero: nothing is.
func (r *rendition) ends() time.Time {
	switch {
	case r.open != nil && len(r.parts) > 0:
		return r.open.Date.Add(live.Total(r.parts))
	case len(r.log) == 0:
		return time.Time{}
	}
	return r.date
}

// How long MakeAsset waits until all media of the asset are on disk.
const (
	assetWait = 20 * time.Second
	copyWait  = 4 * time.Minute // if they come from the archive
)

// ErrNoStore is the error for assets where no store on disk is configured.
var ErrNoStore = errors.New("live to VOD needs store.dir")

// An AssetRequest names the part of a channel's programme that is to become an asset.
type AssetRequest struct {
	Asset   string    // its name; the same characters are allowed as for channels
	Channel string    // that published the programme
	Start   time.Time // zero: from the oldest on disk
	End     time.Time // zero: until now
}

// MakeAsset makes a VOD asset of what a channel published between two times, in whole segments. It copies
// no media: channel and assets share the files, which are deleted when none of them needs them any more.
// It returns when the asset can be played. If the disk takes longer than 20 s, or than ctx allows, it
// returns an error (503), and the asset may still appear later. An asset that begins in the archive is
// copied to the disk instead, for which MakeAsset waits 4 minutes.
//
// Errors: [ErrNoStore] without a store on disk (409), [ErrNoChannel] (404), [ErrAssetExists]
// (409), [ErrNothingKept] where no segment of that time is left (409), 400 for an invalid name or
// an End that is not after Start.
func (o *Origin) MakeAsset(ctx context.Context, r AssetRequest) (AssetInfo, error) {
	if err := o.checkAsset(r.Asset); err != nil {
		return AssetInfo{}, err
	}
	if !r.End.IsZero() && !r.End.After(r.Start) {
		return AssetInfo{}, response.Errorf(http.StatusBadRequest, "bad_time", "asset %s: it ends (%v) before it begins (%v)", r.Asset, r.End, r.Start)
	}
	draft, err := o.assets.Begin(r.Asset)
	if err != nil {
		return AssetInfo{}, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, copyWait,
		response.Errorf(http.StatusServiceUnavailable, "copying", "asset %s is still being copied from the archive: weir vod list shows it when it is done", r.Asset))
	defer cancel()
	soon, cancel := context.WithTimeoutCause(ctx, assetWait,
		response.Errorf(http.StatusServiceUnavailable, "disk", "asset %s: the disk has not taken all of channel %s yet (store.dir)", r.Asset, r.Channel))
	defer cancel()
	c := o.channel(r.Channel)
	cut, err := c.cutFor(soon, r)
	if x := o.archived(r.Channel, c); x != nil && !r.Start.IsZero() && soon.Err() == nil {
		whole, read, failed := o.archive.Extend(ctx, x, cut, r.Start, cmp.Or(r.End, time.Now()))
		if read != nil {
			return draft.Copy(ctx, whole, read)
		}
		if err = cmp.Or(failed, err); errors.Is(err, ErrNoChannel) && !o.archive.Lacks(r.Channel) {
			err = vod.NothingKept(r.Asset, r.Channel)
		}
	}
	if err != nil {
		draft.Cancel()
		return AssetInfo{}, err
	}
	info, err := draft.Make(soon, cut, c.pub.recorder)
	if errors.Is(err, recording.ErrEnded) {
		return AssetInfo{}, noChannel(r.Channel)
	}
	return info, err
}

// checkAsset returns an error if the name is invalid or there is no store for assets.
func (o *Origin) checkAsset(name string) error {
	if err := vod.CheckName(name); err != nil {
		return err
	}
	if o.store == nil {
		return noStore(name)
	}
	return nil
}

func noStore(asset string) error {
	return response.Errorf(http.StatusConflict, "no_store", "asset %s: %w", asset, ErrNoStore)
}

// Assets returns all assets, sorted by name.
func (o *Origin) Assets() []AssetInfo {
	if o.store == nil {
		return nil
	}
	return o.assets.List()
}

// RemoveAsset removes an asset. Its playlists are answered with 410 from now on. Its media stay until
// players that have a playlist can have played it to the end ("segments remain available for at least the
// playlist duration", HLSbis 6.2.2), or until the disk is short of room; until then its name is taken.
// [ErrNoAsset] (404) where there is none.
func (o *Origin) RemoveAsset(name string) error { return o.RemoveAssetByID(name, "") }

// RemoveAssetByID is RemoveAsset, but fails (409) if the asset of that name has another [AssetInfo.ID]. "" means any.
func (o *Origin) RemoveAssetByID(name, id string) error {
	if err := o.checkAsset(name); err != nil {
		return err
	}
	return o.assets.Remove(name, id)
}

// drain publishes what the encoder on air has listed and uploaded, and forgets all encoders. The first one may not
// be on air yet.
func (c *channel) drain(now time.Time) {
	sw := c.switcher
	for _, s := range sw.sources {
		if sw.onAir == nil && c.pub.first.IsZero() && s.in.pub.renditions.alive() > 0 {
			sw.onAir = &splice{from: s}
		}
	}
	if sp := sw.onAir; sp != nil {
		_, _ = sp.from.in.end(now) // it is live, like every source
		c.flow(now)
	}
	c.dropSources(func(*source) bool { return true })
}

// endedUnseen reports whether the encoder that was chosen last has ended the stream before it had anything to add, and
// no other delivers. That happens when encoders are stopped together: each hands over to the next.
func (c *channel) endedUnseen(now time.Time) bool {
	sw, s := c.switcher, c.switcher.source(c.pub.air.Encoder)
	if s == nil || sw.onAir != nil && sw.onAir.begun {
		return false
	}
	its := s.in.pub.renditions
	return its.stopped() && slices.ContainsFunc(its, func(r *rendition) bool { return r.ended }) &&
		c.pub.renditions.latest().Sub(its.latest()) < c.targetDuration() &&
		!slices.ContainsFunc(c.encoders(now), func(e failover.Encoder) bool { return e.Health != failover.Stalled })
}

// finish is [channel.applyEnd] for the channel as it is spliced.
func (c *channel) finish(end, now time.Time) (changed bool) {
	pub := c.pub
	if !pub.spliced || pub.State() != StateLive || pub.renditions.latest().After(end.Add(endMargin)) {
		return false
	}
	for _, r := range pub.renditions {
		if !r.ended && !r.gone {
			pub.closeOpen(r, now)
			pub.endRendition(r, now)
			changed = true
		}
	}
	if changed {
		c.switcher.onAir, pub.air.Over = nil, true
		pub.recordChannel()
		c.settle(now)
	}
	return changed
}
