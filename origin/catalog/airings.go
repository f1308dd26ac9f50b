package catalog

import (
	"time"
)

// An airing says what was published of an event. It is stored, so that all origins announce the same, also when the
// channel has gone from theirs.
type airing struct {
	Start time.Time `json:"start"`          // of the event that it is about
	Began time.Time `json:"began"`          // its first media end no later than this
	Ended time.Time `json:"ended,omitzero"` // its playlists end there; zero: they have no end
}

func airingKey(channel string) string { return "airing/" + channel }

// of returns the airing if it is that of this event, and else nil. a may be nil.
func (a *airing) of(e Event) *airing {
	if a == nil || !a.Start.Equal(e.Start) {
		return nil
	}
	return a
}

// lostSlack is how much of its beginning a replay may lack.
const lostSlack = time.Minute

// isLost reports whether a recording that begins at since, or not at all if that is zero, has lost the beginning of an
// event that has ended. a may be nil.
func (a *airing) isLost(since time.Time) bool {
	return a != nil && !a.Ended.IsZero() && (since.IsZero() || since.After(a.Began.Add(lostSlack)))
}

// An airingKeeper stores the airings of the events that this origin publishes, and finds those that have a replay.
type airingKeeper struct {
	catalog *Catalog
	failed  bool
}

func (k *airingKeeper) check() {
	v, now := k.catalog.view(), time.Now()
	found, replays := changes{}, map[string]string{}
	for _, c := range v.table.all() {
		if c.Event.Start.IsZero() {
			continue
		}
		if a := k.observe(c, now); a != nil {
			found[airingKey(c.Name)] = &value{Airing: a}
		} else if span := v.replayOf(c, now); span != "" {
			replays[c.Name] = span
		}
	}
	k.catalog.replays.Store(&replays)
	if len(found) == 0 {
		return
	}
	err := v.entries.update(func() (changes, error) { return found, nil })
	if err != nil && !k.failed {
		k.catalog.opts.Log.Warn("the catalogue cannot store when an event was on air, so apps may lack its replay: retrying", "error", err)
	}
	k.failed = err != nil
}

// observe returns the airing of a channel's event if that differs from the stored one, and else nil.
func (k *airingKeeper) observe(c *channel, now time.Time) *airing {
	o := &k.catalog.opts
	if now.Before(c.Event.Start) || o.Elsewhere != nil && o.Elsewhere(c.Name) {
		return nil
	}
	until, ended := o.Airing(c.Name)
	if !until.After(c.Event.Start) {
		return nil
	}
	until = until.Add(time.Second - 1).Truncate(time.Second).UTC()
	a := airing{Start: c.Event.Start.UTC(), Began: until}
	if c.airing != nil {
		a = *c.airing
	}
	if ended {
		a.Ended = until
	} else if until.After(a.Ended) { // it has gone on
		a.Ended = time.Time{}
	}
	if c.airing != nil && a.Ended.Equal(c.airing.Ended) {
		return nil
	}
	return &a
}
