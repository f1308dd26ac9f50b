package catalog

import (
	"cmp"
	"context"
	"reflect"
	"time"
)

// An airing says what was published of an event. It is stored, so that all origins announce the same, also when the
// channel has gone from theirs.
type airing struct {
	Start time.Time `json:"start"`          // of the event that it is about
	Began time.Time `json:"began"`          // its first media end no later than this
	Ended time.Time `json:"ended,omitzero"` // its playlists end there, or an operator has stopped them; zero: they go on

	Replay *replay `json:"replay,omitempty"` // nil: the channel has become an ordinary one
}

func airingKey(channel string) string { return "airing/" + channel }

// of returns the airing if it is that of this event, and else nil. a may be nil.
func (a *airing) of(e Event) *airing {
	if a == nil || !a.Start.Equal(e.Start) {
		return nil
	}
	return a
}

// isLost reports whether a recording that begins at since, or not at all if that is zero, has lost the beginning of an
// event that has ended. a may be nil.
func (a *airing) isLost(since time.Time) bool {
	return a != nil && !a.Ended.IsZero() && (since.IsZero() || since.After(a.Began))
}

// An airingKeeper stores the airings of the events that this origin publishes, and finds those that have a replay.
type airingKeeper struct {
	catalog *Catalog
	offers  map[string]*replay // by channel, as of the last check
	ends    map[string]int64   // likewise, of its event
	failed  bool
}

func newAiringKeeper(c *Catalog) *airingKeeper {
	return &airingKeeper{catalog: c, offers: map[string]*replay{}, ends: map[string]int64{}}
}

func (k *airingKeeper) check(ctx context.Context) {
	v, now, o := k.catalog.view(), time.Now(), &k.catalog.opts
	found, replays := changes{}, map[string]string{}
	var err error
	for _, c := range v.table.withEvents() {
		stored := v.entries.get(airingKey(c.Name)).Airing
		if span := v.replayOf(c, now); span != "" {
			replays[c.Name] = span
		}
		switch {
		case o.Elsewhere != nil && o.Elsewhere(c.Name):
		case stored == nil || stored.of(c.Event) != nil:
			err = cmp.Or(k.follow(ctx, v, c, now, found), err)
		case v.contents.Unavailable == nil: // else its times may be outdated
			k.retire(c, stored, now, found)
		}
		if a := found[airingKey(c.Name)]; a != nil && c.airing != nil && !a.Airing.Ended.Equal(c.airing.Ended) {
			delete(replays, c.Name)
		}
	}
	k.catalog.replays.Store(&replays)
	if len(found) > 0 {
		err = cmp.Or(v.entries.update(func() (changes, error) { return found, nil }), err)
	}
	if err != nil {
		clear(k.ends)
	}
	if err != nil && !k.failed {
		o.Log.Warn("the catalogue cannot store when an event was on air, so apps may lack its replay: retrying", "error", err)
	}
	k.failed = err != nil
}

// follow adds the changes that keep the airing and the recordings of a channel's present event up to date.
func (k *airingKeeper) follow(ctx context.Context, v *view, c *channel, now time.Time, found changes) (err error) {
	a := k.observe(c, now)
	if a == nil {
		return nil
	}
	if e := c.event(now); e != nil && v.contents.Unavailable == nil && k.catalog.opts.CutAgain != nil {
		if end, seen := k.ends[c.Name]; !seen || end != e.End {
			v.prolongRecordings(c.Name, found)
		}
		k.ends[c.Name] = e.End
	}
	if v.contents.Unavailable == nil {
		v.anchorRecordings(c, now, found)
	}
	a.Replay, err = k.offerOf(ctx, c, now)
	if !reflect.DeepEqual(a, c.airing) {
		found[airingKey(c.Name)] = &value{Airing: a}
	}
	return err
}

// anchorRecordings adds the changes that tie recordings to an event which has gone on air. New times of its channel are
// then those of the next event, and no postponement.
func (v *view) anchorRecordings(c *channel, now time.Time, found changes) {
	for _, planned := range v.recordings {
		if planned.Channel != c.Name || planned.State != Pending || planned.Again || planned.Reach == 0 {
			continue
		}
		if r := v.follow(*planned); !r.Start.After(later(now, c.Event.Start)) {
			r.Reach = 0
			found[recordingKey(r.Name)] = &value{Recording: &r}
		}
	}
}

// prolongRecordings adds the changes that have a channel's recordings cut again if their programmes have gone on.
func (v *view) prolongRecordings(channel string, found changes) {
	for _, r := range v.entries.recordings(true) {
		if r.Channel == channel && v.hasGoneOn(r) {
			found[recordingKey(r.Name)] = &value{Recording: r.reopened()}
		}
	}
}

// observe returns a copy of the airing of a channel's event as it stands, or nil if this origin cannot tell.
func (k *airingKeeper) observe(c *channel, now time.Time) *airing {
	if c.Event.Start.IsZero() || now.Before(c.Event.Start) {
		return nil
	}
	o := &k.catalog.opts
	last, ended := o.Airing(c.Name)
	abandoned := c.Event.Stopped && c.event(now) != nil
	if !last.After(c.Event.Start) {
		if _, follows := o.Published(c.Name); follows || c.airing == nil {
			return nil
		}
		a := *c.airing // its live playlists have expired
		if abandoned && a.Ended.IsZero() {
			a.Ended = now.Truncate(time.Second).UTC()
		}
		return &a
	}
	until := last.Add(time.Second - 1).Truncate(time.Second).UTC()
	a := airing{Start: c.Event.Start.UTC(), Began: until}
	if c.airing != nil {
		a = *c.airing
	}
	switch {
	case ended:
		a.Ended = until
	case abandoned: // its playlists only stall, so a replay that reached beyond them would wait for more
		a.Ended = last.Truncate(time.Second).UTC()
	case last.Sub(a.Ended) >= time.Second: // it has gone on, by more than its end was rounded
		a.Ended = time.Time{}
	}
	return &a
}
