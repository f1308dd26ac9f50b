package catalog

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// When a channel gets new times, its former replay becomes a recording for the same viewers. Operators often change its
// title, its packages and its countries in the same step, so the airing stores those beforehand.

// An Audience says who may watch a title, beside its groups and its rating.
type Audience struct {
	Packages  []string `json:"packages,omitempty"`  // that name it
	Countries []string `json:"countries,omitempty"` // to which it is limited
	Free      bool     `json:"free,omitempty"`
}

// A replay says how an event is offered.
type replay struct {
	Title       string    `json:"title"`
	Description string    `json:"description,omitempty"`
	Tags        []string  `json:"tags,omitempty"`
	Hidden      bool      `json:"hidden,omitempty"`
	AgeRating   string    `json:"age_rating,omitempty"`
	Adult       bool      `json:"adult,omitempty"`
	Audience    Audience  `json:"audience,omitzero"`
	Until       time.Time `json:"until"`
}

// lasts reports whether it is still offered. r may be nil.
func (r *replay) lasts(now time.Time) bool { return r != nil && now.Before(r.Until) }

// edit returns what gives a recording the replay's groups and limits.
func (r *replay) edit() *Edit {
	e := &Edit{}
	if len(r.Tags) > 0 {
		e.Tags = &r.Tags
	}
	if r.Hidden {
		e.Hidden = &r.Hidden
	}
	if r.AgeRating != "" {
		e.AgeRating = &r.AgeRating
	}
	if r.Adult {
		e.Adult = &r.Adult
	}
	return e
}

// offerOf returns how a channel's event is offered, or nil if it has become an ordinary channel. A change counts once it
// has stood for one check, since it may be the first step towards the next event.
func (k *airingKeeper) offerOf(ctx context.Context, c *channel, now time.Time) (*replay, error) {
	if c.event(now) == nil {
		return nil, nil
	}
	var stored *replay
	if c.airing != nil {
		stored = c.airing.Replay
	}
	is := &replay{Title: c.Title, Description: c.Description, Tags: append([]string(nil), c.Tags...), Hidden: c.Hidden,
		AgeRating: c.AgeRating, Adult: c.Adult, Until: c.Event.Start.Add(c.CatchUp).UTC()}
	if of := k.catalog.opts.AudienceOf; of != nil {
		var err error
		if is.Audience, err = of(ctx, c.Name); err != nil {
			return stored, err
		}
	}
	before := k.offers[c.Name]
	k.offers[c.Name] = is
	if stored != nil && !reflect.DeepEqual(is, before) {
		return stored, nil
	}
	return is, nil
}

// retire adds the changes that plan the recording of a channel's former event, and forget its airing.
func (k *airingKeeper) retire(c *channel, a *airing, now time.Time, found changes) {
	o := &k.catalog.opts
	until, follows := o.Published(c.Name)
	if follows {
		return
	}
	end := cmp.Or(a.Ended, earlier(now, cmp.Or(c.Event.Start, now)))
	corrected := !c.Event.Start.IsZero() && c.Event.Start.Before(end) // it is the same event
	since, known := k.catalog.recordedSince(c.Name)
	switch {
	case !a.Replay.lasts(now), corrected, c.Keeps == 0, !end.After(a.Start), !since.Before(end):
	case since.IsZero() && (known || until.IsZero()): // its media may be on their way, or have gone with an earlier channel of that name
		return
	default:
		r := &Recording{Name: nameOf(c.Name, Programme{Title: "replay", Start: a.Start}), Channel: c.Name, Title: a.Replay.Title,
			Description: a.Replay.Description, Start: a.Start, End: end.UTC(), State: Pending, Replay: &a.Replay.Audience}
		found[recordingKey(r.Name)] = &value{Recording: r}
		found[KindFilm.key(r.Name)] = &value{Edit: a.Replay.edit()}
	}
	found[airingKey(c.Name)] = nil
}

// lostReplays returns a warning about the replays that are no longer offered before their time, or "".
func (v *view) lostReplays(now time.Time) string {
	if v.recorded == nil {
		return ""
	}
	var names []string
	for name := range v.recorded.lostEvents {
		if c := v.table.get(name); c != nil && c.airing != nil && now.Sub(c.Event.Start) < c.CatchUp {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf("the replays of these events (%d) have lost their beginning, so apps no longer offer them: %s; "+
		"make room on the disk (store.max, store.keep_free), and remove the channel or give it new times",
		len(names), strings.Join(names[:min(len(names), 5)], ", "))
}
