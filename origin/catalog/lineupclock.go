package catalog

import (
	"reflect"
	"slices"
	"time"

	"weir/internal/protocol/lineup"
)

// A lineupClock knows what can change in a piece of the lineup while its channels stay. So the piece is not rendered to
// find that out.
type lineupClock struct {
	from, until time.Time // in between, the ages of all channels cover the same days

	moving map[*channel]*lineup.Entry // the event and the ages of those channels that may get others at any time
}

func newLineupClock() *lineupClock {
	now := time.Now().Round(0) // days pass by the date, which may jump
	return &lineupClock{from: now, until: now.Truncate(day).Add(day), moving: map[*channel]*lineup.Entry{}}
}

// set gives a channel's entry its event and its ages.
func (k *lineupClock) set(v *view, e *lineup.Entry, c *channel) {
	airsVideos := slices.ContainsFunc(c.told, func(p Programme) bool { return p.Film != "" })
	if c.hasMovingProgrammes() || airsVideos || v.relays(c) {
		k.moving[c] = v.withTimes(&lineup.Entry{}, c) // first, so that a change in between is noticed later
	}
	v.withTimes(e, c)
	back := c.ratedBack()
	k.until = earlier(k.until, k.from.Add(-back).Truncate(day).Add(day+back))
}

func (v *view) withTimes(e *lineup.Entry, c *channel) *lineup.Entry {
	e.Event = v.eventOf(c)
	v.setAges(e, c)
	return e
}

// holds reports whether the piece would still be the same in a view.
func (k *lineupClock) holds(v *view, now time.Time) bool {
	if now.Before(k.from) || !now.Before(k.until) {
		return false
	}
	for c, was := range k.moving {
		if !reflect.DeepEqual(v.withTimes(&lineup.Entry{}, c), was) {
			return false
		}
	}
	return true
}

// hasMovingProgrammes reports whether a channel's programmes may change while its view stays.
func (c *channel) hasMovingProgrammes() bool {
	return len(c.Programmes) > 0 || c.Loading != nil || c.Event != (Event{})
}
