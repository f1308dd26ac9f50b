package catalog

import "time"

// A Pin says from when a channel's past is more than catch-up.
type Pin struct {
	From time.Time // an event or a planned recording needs the media from then on; zero: none does
	Held time.Time // those from then on must also outlast the DVR, until they are cut; zero: none must
}

func (c *Pin) add(from time.Time, held bool) {
	if c.From.IsZero() || from.Before(c.From) {
		c.From = from
	}
	if held && (c.Held.IsZero() || from.Before(c.Held)) {
		c.Held = from
	}
}

// Pins returns the pins on some channels. They follow from the records, so they hold from the origin's start, and on
// each origin that has a part of a channel.
func (c *Catalog) Pins(channels []string) map[string]Pin {
	v, now, all := c.view(), time.Now(), map[string]Pin{}
	add := func(channel string, from time.Time, held bool) {
		if pin := all[channel]; !from.After(now) {
			pin.add(from, held)
			all[channel] = pin
		}
	}
	for _, name := range channels {
		ch := v.table.get(name)
		if ch != nil && v.needsEvent(ch, now) {
			add(name, ch.Event.Start, false)
		}
		if a := v.entries.get(airingKey(name)).Airing; a != nil && (ch == nil || ch.airing == nil) && a.Replay.lasts(now) {
			add(name, a.Start, true) // the channel has new times, or is not listed yet
		}
	}
	for _, r := range v.recordings {
		if c.recorder.isNear(r) {
			add(r.Channel, v.follow(*r).Start.Add(-r.Before), true)
		}
	}
	return all
}

// needsEvent reports whether a channel has an event whose replay is offered, or will be.
func (v *view) needsEvent(c *channel, now time.Time) bool {
	return c.event(now) != nil && now.Sub(c.Event.Start) < c.CatchUp && !v.recorded.hasLost(c.Name)
}
