package browse

import (
	"slices"
	"sort"

	"weir/internal/format/agerating"
	"weir/internal/protocol/viewerapi"
)

func (v *view) home(query) (any, error) {
	row := func(lists ...[]*item) []viewerapi.Title {
		var chosen []*item
		for _, all := range lists {
			for _, x := range all {
				if len(chosen) == viewerapi.RowLength {
					break
				}
				if v.lists(x) && v.suitsHome(x) && !slices.Contains(chosen, x) {
					chosen = append(chosen, x)
				}
			}
		}
		return v.titlesOf(chosen)
	}
	isFeatured := func(x *item) bool { return x.entry.Featured && v.stateOf(x) != viewerapi.Over }
	live := v.filter(v.popularChannels, v.inState(viewerapi.Running))
	replays := v.filter(v.events, v.inState(viewerapi.Replay))
	slices.Reverse(replays)
	watched := sort.Search(len(v.popularWorks), func(i int) bool { return v.popularity(v.popularWorks[i]) == 0 })
	return viewerapi.Home{
		Counts:   v.counts,
		OnlyFree: v.viewer.Guest,
		Featured: row(v.filter(live, isFeatured), live, v.filter(v.channels, isFeatured), v.featuredVideos),
		OnNow:    row(live, v.filter(v.popularChannels, v.isOnAir)),
		Upcoming: row(v.filter(v.events, v.inState(viewerapi.Upcoming))),
		Replays:  row(replays),
		New:      row(v.worksByDate),
		Popular:  row(v.popularWorks[:watched]),
	}, nil
}

// suitsHome reports whether a title, or what a channel shows, is neither locked nor for adults. Adult titles stay off
// the screen that everybody in the room sees first, unless the viewer has no others.
func (v *view) suitsHome(x *item) bool {
	age := 0
	if x.kind == viewerapi.Live {
		age = v.ageOnHome(x)
	}
	return !v.locks(age) && (v.onlyAdult || !x.entry.Adult && age != agerating.Adult)
}

// ageOnHome returns the age of what is on now, or that of a whole event which is not.
func (v *view) ageOnHome(channel *item) int {
	from, to := v.now, v.now+1
	if e := channel.entry.Event; !v.isOnAir(channel) {
		from, to = e.Start, max(e.End, e.Start+1)
	}
	age := channel.entry.Stricter.During(from, to)
	for _, s := range v.guide.after(channel, from) {
		if int64(s.start) >= to {
			break
		}
		age = max(age, v.ageOf(channel, s))
	}
	return age
}

// stateOf returns the state of an event, and "" for any other title.
func (v *view) stateOf(x *item) string {
	if e := v.eventOf(x); e != nil {
		return e.State
	}
	return ""
}

func (v *view) inState(state string) func(*item) bool {
	return func(x *item) bool { return v.stateOf(x) == state }
}

// isOnAir reports whether a channel is no event, or one that is live.
func (v *view) isOnAir(channel *item) bool {
	return channel.entry.Event == nil || v.stateOf(channel) == viewerapi.Running
}

// openingOf returns the programme with which an upcoming event starts, or nil.
func (v *view) openingOf(event *item) *viewerapi.Programme {
	e := event.entry.Event
	slots := v.guide.after(event, e.Start)
	if v.stateOf(event) != viewerapi.Upcoming || len(slots) == 0 || int64(slots[0].start) >= max(e.End, e.Start+1) {
		return nil
	}
	p := v.programmeOf(event, slots[0])
	p.URL = "" // the EPG may have it start before the event
	return &p
}
