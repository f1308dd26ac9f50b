package origin

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/input/advice"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/pushed"
	"weir/playlist"
)

// StreamInfo is one channel as /debug/streams shows it.
type StreamInfo struct {
	Channel        string           `json:"channel"`
	TargetDuration time.Duration    `json:"target_duration_ns"`
	PartTarget     time.Duration    `json:"part_target_ns"` // 0: whole segments only
	Since          time.Time        `json:"since"`          // when the channel started
	LastPush       time.Time        `json:"last_push"`      // when the last complete upload ended
	Bytes          int64            `json:"bytes"`          // memory of its media
	Ended          bool             `json:"ended"`
	State          State            `json:"state"`                // as its operator has set it
	StateSince     time.Time        `json:"state_since,omitzero"` // zero: it never changed
	GoneAt         time.Time        `json:"gone_at,omitzero"`     // when the last of its media expire; zero: its playlists are still served
	Renditions     []RenditionInfo  `json:"renditions"`
	Warnings       []advice.Warning `json:"warnings"` // about the encoder's settings

	// Refused says why memory has no room for the channel, and is also the first of Warnings. "": it has room.
	Refused string `json:"refused,omitempty"`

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
	Height        int       `json:"height,omitempty"` // of its video
	First         uint64    `json:"first"`            // media sequence number of the first segment listed
	Last          uint64    `json:"last"`             // and of the last; First-1 when nothing is listed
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

// Streams returns all channels by name, including ended ones of which nothing but the name is left.
func (o *Origin) Streams() []StreamInfo { return o.streamsBut(func(*channel) bool { return false }) }

// Outline is [Origin.Streams] for a list of thousands. Of the channels that only wait for media, as those do that a fleet
// has placed and no encoder feeds, it returns the names.
func (o *Origin) Outline() (others []StreamInfo, empty map[string]bool) {
	empty = map[string]bool{}
	others = o.streamsBut(func(c *channel) bool {
		is := c.awaitsMedia()
		if is {
			empty[c.name] = true
		}
		return is
	})
	return others, empty
}

// awaitsMedia reports whether a channel is live and not refused, and has no media.
func (c *channel) awaitsMedia() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.in.State() == StateLive && !c.memory.Refused() && len(c.pub.Renditions()) == 0 && c.pub.Store.Bytes == 0
}

// streamsBut is [Origin.Streams] without some of the open channels.
func (o *Origin) streamsBut(leftOut func(*channel) bool) []StreamInfo {
	var all []StreamInfo
	open := *o.channels.Load()
	for _, c := range open {
		if !leftOut(c) {
			all = append(all, c.info())
		}
	}
	for name, at := range *o.closed.Load() {
		if open[name] == nil {
			all = append(all, closedInfo(name, at))
		}
	}
	slices.SortFunc(all, func(a, b StreamInfo) int { return cmp.Compare(a.Channel, b.Channel) })
	return all
}

// RunningChannels returns the names of the channels that have started and are not removed, in no order.
// [Origin.Configure] does not change them.
func (o *Origin) RunningChannels() (names []string) {
	for name, c := range *o.channels.Load() {
		if c.in.State() != StateRemoved {
			names = append(names, name)
		}
	}
	return names
}

// StreamCount returns how many channels Streams lists. It takes no lock of a channel, so that a
// busy origin responds to readiness checks.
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

// TargetDuration returns a channel's EXT-X-TARGETDURATION; 0: it has none. It takes no lock.
func (o *Origin) TargetDuration(name string) (target time.Duration) {
	if c := o.channel(name); c != nil {
		for _, r := range c.pub.View.Renditions() {
			target = max(target, r.Live.Latest().TargetDuration())
		}
	}
	return target
}

// DateRanges returns the date ranges of a channel in the order they came; [ErrNoChannel]
// where there is none.
func (o *Origin) DateRanges(name string) ([]playlist.DateRange, error) {
	c := o.channel(name)
	if c == nil {
		return nil, noChannel(name)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return daterange.Plain(c.pub.Status().Ranges.List()), nil
}

func closedInfo(name string, at time.Time) StreamInfo {
	return StreamInfo{Channel: name, State: StateEnded, StateSince: at, Ended: true}
}

func (c *channel) info() StreamInfo {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := StreamInfo{Channel: c.name, Warnings: c.in.Advisor.Warnings, Since: c.pub.Status().Since, LastPush: c.in.LastPush, Bytes: c.pub.Store.Bytes + c.pub.Renditions().Bytes(), Ended: len(c.pub.Renditions()) > 0,
		State: c.in.State(), StateSince: c.in.StateAt}
	if c.rests() {
		s.Warnings = nil
	} else if c.in.Stopped() {
		s.Warnings = c.switcher.Warnings
	}
	if c.memory.Refused() {
		s.Refused = c.whyRefused()
		s.Warnings = []advice.Warning{{Code: ingest.ReasonRefused, Text: "the channel is refused: " + s.Refused}}
	} else if c.pub.View.Withdrawn() {
		s.GoneAt = c.pub.Renditions().Until()
	}
	s.TargetDuration, s.PartTarget = time.Duration(c.pub.Rule().Target)*time.Second, c.pub.Rule().Part
	for _, r := range c.pub.Renditions() {
		if c.pub.Renditions().HaveReplaced(r) { // it would be a problem for ever
			continue
		}
		r := r.Status()
		s.Ended = s.Ended && r.Ended
		peak, average := r.BitRates()
		height := 0
		for _, t := range r.Tracks {
			height = max(height, t.Height)
		}
		s.Renditions = append(s.Renditions, RenditionInfo{
			Name: r.Name, Path: r.Path, Codecs: strings.Join(pushed.Codecs(r.Tracks, cmaf.Video, cmaf.Audio, cmaf.Text), ","),
			First: r.Next - uint64(len(r.Window)), Last: r.Next - 1,
			Gaps: r.GapCount, Discontinuity: r.Timeline,
			Height: height, Bandwidth: peak, Average: average, Parts: len(r.Parts), Ends: r.Ends(),
			Pending: c.switcher.Pending(r.Rendition), Waiting: r.View.Live.Waiting(), LastPublished: r.Last, Dead: r.Gone,
		})
	}
	if sw := c.switcher; sw != nil && !c.rests() {
		s.Encoders, s.OnAirWhy, s.Pinned = sw.EncoderInfos(time.Now()), sw.Air.Why, sw.Air.Pinned
		if s.OnAirWhy != "" {
			s.OnAirAt = sw.Since
		}
	}
	if c.role().Paired() {
		s.Role = "follower"
		if c.role().Leading {
			s.Role = "leader"
		}
	}
	return s
}
