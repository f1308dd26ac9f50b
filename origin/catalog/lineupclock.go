package catalog

import (
	"reflect"
	"time"

	"weir/internal/protocol/lineup"
)

// A lineupClock knows what can change in a lineup while its view stays. So the lineup is not rendered to find that out.
type lineupClock struct {
	view        *view
	ids         uint64    // their state
	from, until time.Time // in between, the ages of all channels cover the same days

	moving map[*channel]*lineup.Entry // the event and the ages of those channels that may get others at any time
}

func newLineupClock(v *view) *lineupClock {
	now := time.Now().Round(0) // days pass by the date, which may jump
	return &lineupClock{view: v, ids: v.entries.ids.state(), from: now, until: now.Truncate(day).Add(day),
		moving: map[*channel]*lineup.Entry{}}
}

// set gives a channel's entry its event and its ages.
func (k *lineupClock) set(e *lineup.Entry, c *channel) {
	if c.hasMovingProgrammes() || len(k.view.upstreamsOf(c)) > 0 {
		k.moving[c] = k.fill(&lineup.Entry{}, c) // first, so that a change in between is noticed later
	}
	k.fill(e, c)
	back := c.ratedBack()
	k.until = earlier(k.until, k.from.Add(-back).Truncate(day).Add(day+back))
}

func (k *lineupClock) fill(e *lineup.Entry, c *channel) *lineup.Entry {
	e.Event = k.view.eventOf(c)
	k.view.setAges(e, c)
	return e
}

// holds reports whether the lineup would still be the same.
func (k *lineupClock) holds(now time.Time) bool {
	if now.Before(k.from) || !now.Before(k.until) || k.view.entries.ids.state() != k.ids {
		return false
	}
	for c, was := range k.moving {
		if !reflect.DeepEqual(k.fill(&lineup.Entry{}, c), was) {
			return false
		}
	}
	return true
}

// hasMovingProgrammes reports whether a channel's programmes may change while its view stays.
func (c *channel) hasMovingProgrammes() bool {
	return len(c.Programmes) > 0 || c.Loading != nil || c.Event != (Event{})
}
