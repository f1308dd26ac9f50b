package census

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"weir/edge/history"
)

const (
	minute = int64(time.Minute / time.Second)
	// draftTime is for how long after its start a minute's page takes further tallies. Later ones get another page.
	draftTime = 4 * time.Minute
	// maxDelay is the age above which a tally's time is taken to be wrong.
	maxDelay = 2 * offerMemory
)

// tallies are those of some minutes, by the Unix second at which each starts by the cluster's clock.
type tallies map[int64]history.Tally

// add takes over a tally.
func (t tallies) add(start int64, more history.Tally) {
	if t[start] == nil {
		t[start] = more
	} else {
		t[start].Add(more)
	}
}

// forms returns each in at most so many bytes.
func (t tallies) forms(room int) map[int64][]byte {
	all := make(map[int64][]byte, len(t))
	for start, tally := range t {
		all[start] = tally.Form(min(room, mostRoom))
	}
	return all
}

func minuteOf(t time.Time) int64 { return t.Truncate(time.Minute).Unix() }

// A chronicle adds tallies to the pages of minutes that this process has started. It is for one goroutine.
type chronicle struct {
	store *store
	hour  *lastHour
	meter *meter

	drafts  map[int64]*draft       // by the start of their minutes
	written map[uint64]history.Ref // by ID: the pages of the last maxDelay
}

// A draft is a page of a minute that may still change.
type draft struct {
	ref     history.Ref
	tally   history.Tally
	changed bool // since its page was made
	// By channel: the time that the edges have counted in the keeper's rounds, and what the totals have of it.
	counted, booked map[string]time.Duration
}

func (c *chronicle) draft(start int64) *draft {
	if c.drafts[start] == nil {
		c.drafts[start] = &draft{ref: history.Ref{Level: history.Minute, Start: start, ID: rand.Uint64()}, tally: history.Tally{},
			counted: make(map[string]time.Duration), booked: make(map[string]time.Duration)}
	}
	return c.drafts[start]
}

// noteRound notes how the keeper has corrected the usage before a time, and that the minute may have a new peak.
func (c *chronicle) noteRound(counted, booked map[string]usage, at time.Time) {
	at = at.Add(c.meter.skew())
	d := c.draft(minuteOf(at.Add(-time.Nanosecond)))
	for channel, u := range booked {
		d.counted[channel] += counted[channel].Watched
		d.booked[channel] += u.Watched
	}
	c.draft(minuteOf(at)).changed = true
}

// write adds tallies, and makes the pages of the minutes that have changed and are over. An edge that stops makes all.
func (c *chronicle) write(more tallies, at time.Time, stopping bool) {
	now := at.Add(c.meter.skew())
	for start, t := range more {
		if start%minute != 0 || start > minuteOf(now)+minute || start < now.Add(-maxDelay).Unix() {
			start = minuteOf(now)
		}
		d := c.draft(start)
		c.countOnce(d, t)
		d.tally.Add(t)
		d.changed = true
	}
	for start, d := range c.drafts {
		age := now.Sub(time.Unix(start, 0))
		isOld := age >= draftTime || age < -draftTime // the clock may have been set back
		if d.changed && (stopping || isOld || age > time.Minute || age == time.Minute && len(d.tally) > 0) {
			c.publish(d)
		}
		if isOld {
			delete(c.drafts, start)
		}
	}
	maps.DeleteFunc(c.written, func(_ uint64, r history.Ref) bool { return now.Sub(time.Unix(r.Start, 0)).Abs() > maxDelay })
}

// countOnce takes out of a tally the time that several edges have counted, in the share in which the totals do.
func (c *chronicle) countOnce(d *draft, t history.Tally) {
	var counted, booked int64
	for name, title := range t {
		if name == history.AllTitles {
			continue
		}
		share := c.hour.distinct(name)
		if d.counted[name] > 0 {
			share = float64(d.booked[name]) / float64(d.counted[name])
		}
		counted += title.Figures[history.Watched]
		scaleTime(title, share)
		booked += title.Figures[history.Watched]
	}
	if all := t[history.AllTitles]; all != nil && counted > 0 {
		scaleTime(all, float64(booked)/float64(counted))
	}
}

func scaleTime(t *history.Title, share float64) {
	for _, row := range append(slices.Collect(maps.Values(t.Parts)), &t.Row) {
		for _, m := range []history.Measure{history.Watched, history.Reported} {
			row.Figures[m] = int64(float64(row.Figures[m])*share + 0.5)
		}
	}
}

// publish gives a draft its peaks, and puts a new version of its page on the shelf.
func (c *chronicle) publish(d *draft) {
	d.changed = false
	for _, title := range d.tally {
		title.Figures[history.Peak] = 0 // the page estimates it, unless the edges were counted
	}
	for name, peak := range c.hour.peaks(time.Unix(d.ref.Start, 0).Add(-c.meter.skew())) {
		d.tally.Title(name).Figures[history.Peak] = peak
	}
	if len(d.tally) > 0 {
		d.ref.Version++
		c.written[d.ref.ID] = d.ref
		c.store.shelve(history.NewPage(d.ref, d.tally))
	}
}
