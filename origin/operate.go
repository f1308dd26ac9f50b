package origin

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/advice"
	"weir/origin/internal/live"
	"weir/origin/internal/media"
	"weir/origin/internal/playback"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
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
func (o *Origin) End(name string) error { return o.operate(name, (*channel).end, "channel ended") }

// Resume accepts uploads to an ended channel again. They make a new stream: a new window after a
// discontinuity, whose numbers and dates continue. Resuming a live channel is no error; a removed
// one is [ErrRemoved].
func (o *Origin) Resume(name string) error {
	if o.reopen(name) {
		return nil
	}
	return o.operate(name, (*channel).resume, "channel resumed")
}

// Remove takes a channel from its viewers: its playlists are 410 at once, and media that were
// listed stay for their Availability Duration or the retention, whichever is longer ("segments
// remain available for at least the playlist duration", HLSbis 6.2.2). Until then uploads are
// refused with 410; then the channel is gone, and its name free. Removing a removed channel is no
// error.
func (o *Origin) Remove(name string) error {
	if o.reopen(name) {
		return nil
	}
	return o.operate(name, (*channel).remove, "channel removed")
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
	for _, r := range c.pub.renditions {
		r.beginBatch()
		c.pub.endFeed(r, now)
	}
	c.pub.setState(StateEnded, now)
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
	for _, r := range c.pub.renditions {
		r.in.Discard()
		r.discardHeld(c.pub.store)
	}
	c.texts.clear()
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
			Name: r.name, Path: r.path, Codecs: strings.Join(media.Codecs(r.tracks, cmaf.Video, cmaf.Audio, cmaf.Text), ","),
			First: r.next - uint64(len(r.log)-r.from), Last: r.next - 1,
			Gaps: r.gapCount, Discontinuity: r.timeline,
			Bandwidth: peak, Average: average, Parts: len(r.parts), Ends: r.ends(),
			Pending: r.in.Pending(), Waiting: r.live.Waiting(), LastPublished: r.last, Dead: r.gone,
		})
	}
	return s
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

const (
	examineEvery     = 5 * time.Second
	examinedSegments = 20          // newest segments of each rendition that are checked
	minBehind        = time.Minute // by which dates must be behind the clock to be reported
)

// facts returns what [advice.Check] needs to check the encoder's settings.
func (r *rendition) facts(now time.Time) advice.Rendition {
	p := advice.Rendition{
		Name: r.name, TS: r.format == media.TS, Packed: r.format.IsPackedAudio(), AAC: r.format == media.AAC, Tracks: r.tracks, FrameRate: r.rate,
		UntimedCaptions: r.untimed, HasKey: r.lastTags.Encrypted(), PartTarget: r.rule.part, LongParts: r.longParts,
	}
	if r.ahead(now) {
		p.Ahead = r.date.Sub(now)
	}
	if late := r.last.Sub(r.date); late > minBehind {
		p.Behind = late
	}
	window := r.log[r.from:]
	for _, seg := range window[max(0, len(window)-examinedSegments):] {
		u := seg.Upload
		if u == nil {
			continue
		}
		if seg.Init != nil {
			p.TrackDelay = seg.Init.Upload.TrackDelay
		}
		s := advice.Segment{Timeline: seg.Timeline, Date: seg.Date, Declared: seg.Duration, Independent: u.Independent, OpenGOP: u.OpenGOP,
			Known: u.Timed && (u.Format == media.TS || u.Format == media.FMP4)}
		if u.Timed && u.End > u.Start {
			s.Measured = u.End - u.Start
		}
		p.Segments = append(p.Segments, s)
	}
	return p
}

// examine updates the channel's encoder warnings and logs those that are new or no longer apply.
func (c *channel) examine(now time.Time) {
	if c.pub.rule == nil || now.Sub(c.examinedAt) < examineEvery {
		return
	}
	c.examinedAt = now
	var all []advice.Rendition
	for _, r := range c.pub.renditions {
		if !r.gone && len(r.log) > r.from {
			all = append(all, r.facts(now))
		}
	}
	found := advice.Check(all, c.pub.rule.target)
	same := func(w advice.Warning) func(advice.Warning) bool {
		return func(x advice.Warning) bool { return x.Code == w.Code && x.Rendition == w.Rendition }
	}
	for _, w := range found {
		if !slices.ContainsFunc(c.warnings, same(w)) {
			c.log.Warn("encoder: "+w.Text, "rendition", w.Rendition, "reason", w.Code)
		}
	}
	for _, w := range c.warnings {
		if !slices.ContainsFunc(found, same(w)) {
			c.log.Info("encoder: a warning no longer applies", "rendition", w.Rendition, "reason", w.Code)
		}
	}
	c.warnings = found
	c.env.metrics.warnings.WithLabelValues(c.name).Set(float64(len(found)))
}
