package catalog

import (
	"slices"
	"strings"
	"time"

	"weir/internal/format/agerating"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// A Relayed is a title of this service that is an input of a channel. Its ratings pass on to that channel.
type Relayed struct {
	Title   string `json:"title"`             // such as /live/news or /vod/sintel
	CatchUp bool   `json:"catchup,omitempty"` // the input plays its past, so the times of its programmes do not hold
	// StreamID stands for the title in a URL of the Xtream Codes API.
	StreamID int `json:"stream_id,omitempty"`
}

// An upstream is a title whose media a channel has, directly or through other channels.
type upstream struct {
	Relayed
	until time.Time // from when that is over; zero: it is an input now
}

// upstreamsOf returns those of a channel.
func (v *view) upstreamsOf(c *channel) []upstream {
	all := []upstream{{Relayed: Relayed{Title: "/live/" + c.Name}}}
	add := func(via, s upstream) {
		s.CatchUp = s.CatchUp || via.CatchUp
		if s.until.IsZero() || !via.until.IsZero() && via.until.Before(s.until) {
			s.until = via.until
		}
		covers := func(known upstream) bool {
			return known.Title == s.Title && (known.CatchUp || !s.CatchUp) && (known.until.IsZero() || !s.until.IsZero() && !known.until.Before(s.until))
		}
		if !slices.ContainsFunc(all, covers) { // inputs may form a circle
			all = append(all, s)
		}
	}
	for i := 0; i < len(all); i++ {
		if via := v.channelAt(all[i].Title); via != nil {
			for _, input := range via.Relays {
				if input.StreamID != 0 {
					input.Title = v.titleOf(input.StreamID)
				}
				if input.Title != "" && input.Title != all[i].Title {
					add(all[i], upstream{Relayed: input})
				}
			}
		}
		if v.contents.PastInputs != nil {
			for title, until := range v.contents.PastInputs(all[i].Title) {
				add(all[i], upstream{Relayed{Title: title}, until})
			}
		}
	}
	return all[1:]
}

func (v *view) relays(c *channel) bool { return len(v.upstreamsOf(c)) > 0 }

// channelAt returns the channel that a title is, or nil.
func (v *view) channelAt(title string) *channel {
	if name, ok := strings.CutPrefix(title, "/live/"); ok {
		return v.table.get(name)
	}
	return nil
}

// ageOfUpstream returns the lowest age limit that allows an upstream at any time.
func (v *view) ageOfUpstream(s upstream) int {
	name, isChannel := strings.CutPrefix(s.Title, "/live/")
	if !isChannel {
		return v.ageOfFilm(strings.TrimPrefix(s.Title, "/vod/"))
	}
	age := agerating.Of(v.limitsOfChannel(name))
	if c, now := v.table.get(name), time.Now(); c != nil && s.CatchUp {
		from := now.Add(-c.past())
		age = max(age, v.aboveOwn(c, age, from, now).During(from.Unix(), now.Unix()))
	}
	return age
}

// relayedLimits returns a channel's rating and mark with what its present inputs add, and the age that it needs though it
// stays unrated.
func (v *view) relayedLimits(c *channel) (_ api.Facts, minAge int) {
	age := 0
	for _, s := range v.upstreamsOf(c) {
		if s.until.IsZero() {
			age = max(age, v.ageOfUpstream(s))
		}
	}
	limits := api.Facts{AgeRating: c.AgeRating, Adult: c.Adult}
	minAge = raise(&limits, age)
	return limits, minAge
}

// aboveUpstream returns the times in [from, to) at which a channel may relay what is above an age.
func (v *view) aboveUpstream(c *channel, age int, from, to time.Time) (all lineup.Periods) {
	for _, s := range v.upstreamsOf(c) {
		end := to
		if !s.until.IsZero() {
			end = earlier(to, s.until)
		}
		if !from.Before(end) {
			continue
		}
		if needs := v.ageOfUpstream(s); needs > age {
			all = append(all, lineup.Period{Start: from.Unix(), End: end.Unix(), Age: needs})
		}
		if input := v.channelAt(s.Title); input != nil {
			all = append(all, v.aboveOwn(input, age, from, end)...)
		}
	}
	return all
}

// recordedUpstream returns the age that a recording of [from, to) has from the channels that its channel relays. It asks
// no video, which may be that recording. An [ageKeeper] adds those.
func (v *view) recordedUpstream(c *channel, from, to time.Time) (age int) {
	for _, s := range v.upstreamsOf(c) {
		if input := v.channelAt(s.Title); input != nil && (s.until.IsZero() || from.Before(s.until)) {
			age = max(age, agerating.Of(input.AgeRating, input.Adult), input.filed.Above(0, from, to).During(from.Unix(), to.Unix()))
		}
	}
	return age
}
