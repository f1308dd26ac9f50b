package catalog

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/protocol/lineup"
	"weir/origin/catalog/internal/guide"
)

const (
	// usualEvent is for how long the EPG announces an event without an end. While it runs longer, it grows by the hour.
	usualEvent = 3 * time.Hour
	// longestOpenEvent is how long a channel without an end is an event. After that it is one that was launched at a date.
	longestOpenEvent = 24 * time.Hour
	// endSlack is by how much the last media may come before the end of an event that has run to its end.
	endSlack = 5 * time.Second
)

// An Event is the one time at which a channel is on air, as its operator has planned it.
type Event struct {
	Start, End time.Time // End is zero if it runs until an operator ends it
	Stopped    bool      // an operator has stopped its channel
}

// event returns a channel's event as it turns out, or nil if the channel is always on air.
func (c *channel) event(now time.Time) *lineup.Event {
	plan := c.Event
	if plan.Start.IsZero() {
		return nil
	}
	e := &lineup.Event{Start: plan.Start.Unix(), NoReplay: c.airing == nil, Cancelled: plan.Stopped && c.airing == nil}
	end := plan.End
	if a := c.airing; a != nil && !a.Ended.IsZero() && (end.IsZero() || a.Ended.Before(end.Add(-endSlack))) {
		end = a.Ended
	}
	if end.IsZero() && now.Sub(plan.Start) > longestOpenEvent {
		return nil
	}
	if !end.IsZero() {
		e.End = max(end.Unix(), e.Start+1)
	}
	return e
}

// eventOf is [channel.event] with what is known of the recordings.
func (v *view) eventOf(c *channel) *lineup.Event {
	e := c.event(time.Now())
	if e != nil && v.recorded.hasLost(c.Name) {
		e.NoReplay = true
	}
	return e
}

// announced returns the programmes of an event, which cover its time without a gap. They are those of the channel's own
// EPG that belong to it, or else one with the channel's title. They lack the texts of XMLTV.
func (v *view) announced(c *channel, e *lineup.Event) []Programme {
	if e.Cancelled {
		return nil
	}
	start, end := v.timesOf(e)
	if all := v.belonging(c, start, end); len(all) > 0 {
		return stretched(all, start, end)
	}
	return []Programme{{Title: c.Title, Description: c.Description, Categories: c.Tags, Start: start, End: end}}
}

// timesOf returns from and until when an event is announced.
func (v *view) timesOf(e *lineup.Event) (start, end time.Time) {
	start = time.Unix(e.Start, 0).UTC()
	if e.End == 0 {
		return start, later(start.Add(usualEvent), v.thisHour().UTC().Add(2*time.Hour))
	}
	return start, time.Unix(e.End, 0).UTC()
}

// belonging returns the programmes of a channel's own EPG that belong to an event, with their own times.
func (v *view) belonging(c *channel, start, end time.Time) []Programme {
	return slices.DeleteFunc(slices.Clone(v.settled(c, start, end)), func(p Programme) bool {
		shared := earlier(p.End, end).Sub(later(p.Start, start))
		return 2*shared < min(p.End.Sub(p.Start), end.Sub(start)) // a neighbour, into whose time the event reaches
	})
}

// stretched returns a copy of programmes, of which there is at least one, that covers [start, end) without a gap.
func stretched(programmes []Programme, start, end time.Time) []Programme {
	all := slices.Clone(programmes)
	all[0].Start = start
	for i := range all[1:] {
		all[i].End = all[i+1].Start
	}
	all[len(all)-1].End = end
	return all
}

// aboveInEvent returns the times in [from, to) to which a channel's event stretches programmes that are above an age.
func (v *view) aboveInEvent(c *channel, age int, from, to time.Time) (all lineup.Periods) {
	e := c.event(time.Now())
	if e == nil {
		return nil
	}
	start, end := v.timesOf(e)
	own := v.belonging(c, start, end)
	if len(own) == 0 {
		return nil
	}
	for i, p := range stretched(own, start, end) {
		needs := v.aboveInEPG(c, age, own[i].Start, own[i].End).During(own[i].Start.Unix(), own[i].End.Unix())
		if needs > age && p.Start.Before(to) && p.End.After(from) {
			all = append(all, lineup.Period{Start: p.Start.Unix(), End: p.End.Unix(), Age: needs})
		}
	}
	return all
}

// onAir is settled for viewers: of an event it has only what that airs. It reports whether the channel is one.
func (v *view) onAir(c *channel, from, to time.Time) (_ []Programme, isEvent bool) {
	if e := c.event(time.Now()); e != nil {
		return guide.Between(v.announced(c, e), from, to), true
	}
	return v.settled(c, from, to), false
}

// Event returns how a channel's event is planned. It is zero if the channel has no times, or does not exist.
func (c *Catalog) Event(name string) Event {
	return cmp.Or(c.view().table.get(name), &channel{}).Event
}
