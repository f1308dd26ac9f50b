package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/catalog/internal/guide"
)

// How far the EPG reaches.
const (
	ahead    = 7 * 24 * time.Hour
	minPast  = 24 * time.Hour
	maxPast  = 31 * 24 * time.Hour
	idSuffix = ".weir" // validators of XMLTV want IDs that look like DNS names
)

// A channel has the listing that results from all sources.
type channel struct {
	Channel
	key   string         // in XMLTV
	order string         // what its title is sorted by
	told  []Programme    // by SetProgrammes
	filed *guide.Channel // by XMLTV; nil: nothing

	shift time.Duration // the most by which that is later than in its sources
	later time.Duration // by which that of its first source is; it may be negative

	airing *airing // of its event; nil: nothing of that was published

	chosen  bool     // the operator has set its GuideID. Those of a list are often for another EPG
	matched *Station // that it has found by its name; nil: none
	logo    ImageRef // unless XMLTV has named it

	ownsStreamID bool // it has one, and no other channel has a better right to that

	// Only the copies in a [channelList] have these.
	id   string // for apps; no other channel has it
	sum  uint32 // as [lineup.ChannelSum]
	item Item
}

// past returns how far back the EPG of a channel goes. It counts from the last whole hour, so programmes are kept
// an hour longer.
func (c *channel) past() time.Duration { return min(max(c.CatchUp, c.Keeps, minPast), maxPast) }

// programmes returns those of a channel that overlap [from, to), one for each time.
func (v *view) programmes(c *channel, from, to time.Time) []Programme {
	all, _ := v.onAir(c, from, to)
	return loaded(c, all)
}

// sharing is programmes with those that share a slot, and with those that an event does not air.
func (v *view) sharing(c *channel, from, to time.Time) []Programme {
	all, isEvent := v.onAir(c, from, to)
	if isEvent {
		all = guide.Overlay(all, v.settled(c, from, to))
	}
	return loaded(c, c.filed.WithOthers(all, from, to))
}

// maxListed is one programme a minute for two weeks.
const maxListed = 20_000

// listed returns the programmes that apps receive, up to maxListed. Those that are over give way first.
func (v *view) listed(c *channel, from, to time.Time) []Programme {
	all, now := v.forApps(c, from, to), time.Now()
	for len(all) > maxListed && all[0].End.Before(now) {
		all = all[1:]
	}
	return loaded(c, all[:min(len(all), maxListed)])
}

// loaded gives programmes their texts, and leaves out those without a length.
func loaded(c *channel, all []Programme) []Programme {
	all = slices.DeleteFunc(all, func(p Programme) bool { return p.End.Equal(p.Start) })
	if err := guide.Load(all); err != nil {
		for i := range all {
			if p := &all[i]; p.Title == "" { // the times still hold
				p.Title, p.Description = c.Title, "The server cannot read this programme from its disk."
			}
		}
	}
	return all
}

// forApps is listed without the texts of XMLTV.
func (v *view) forApps(c *channel, from, to time.Time) []Programme {
	all, isEvent := v.onAir(c, from, to)
	if isEvent {
		return all
	}
	all = c.filed.WithOthers(all, from, to)
	if end := c.Event.End; !end.IsZero() {
		to = earlier(to, end)
	}
	if len(all) == 0 && c.CatchUp > 0 { // apps offer catch-up by programme
		hour := v.thisHour()
		for t := later(from, hour.Add(-min(c.CatchUp, maxPast))).Truncate(time.Hour); t.Before(earlier(to, hour.Add(48*time.Hour))); t = t.Add(time.Hour) {
			all = append(all, Programme{Title: c.Title, Start: t, End: t.Add(time.Hour)})
		}
	}
	return all
}

const (
	// placeholderDays is how many days have placeholders. Media servers read the EPG once a day.
	placeholderDays = 3
	// maxWithPlaceholders is up to how many listed channels there are any. Each channel's are compressed by themselves,
	// so those of a large list would be most of what all apps download. Plex is reported to take about 480 channels.
	maxWithPlaceholders = 2000
)

func (v *view) hasPlaceholders() bool { return len(v.inOrder) <= maxWithPlaceholders }

// placeholders returns what follows the programmes of a partner's channel in XMLTV if those end within this hour.
// Plex leaves out a channel without programmes.
func (v *view) placeholders(c *channel, programmes []Programme) (all []Programme) {
	if c.List.Name == "" || !v.hasPlaceholders() || !c.Event.Start.IsZero() || !c.Event.End.IsZero() {
		return nil
	}
	today := v.thisHour().UTC().Truncate(day)
	start := today
	for _, p := range programmes {
		start = later(start, p.End)
	}
	if !start.Before(v.thisHour().Add(time.Hour)) {
		return nil
	}
	for end := today.Add(day); len(all) < placeholderDays; start, end = end, end.Add(day) {
		all = append(all, Programme{Title: c.Title, Start: start, End: end, Placeholder: true})
	}
	return all
}

// settled returns what all sources have for [from, to), one programme for each time, without the texts of XMLTV.
func (v *view) settled(c *channel, from, to time.Time) []Programme {
	all := c.filed.Between(from, to)
	// What begins before from may be cut short by a programme that is over by then.
	reach := func() (time.Time, time.Time) {
		if len(all) == 0 {
			return from, to
		}
		return earlier(from, all[0].Start), later(to, all[len(all)-1].End)
	}
	horizon := v.thisHour().Add(ahead)
	for _, source := range slices.Backward(c.Programmes) {
		start, end := reach()
		start, end = later(start, horizon.Add(-ahead-maxPast)), earlier(end, horizon)
		if !start.Before(end) {
			continue
		}
		top := guide.Settle(source(start, end))
		for i := range top {
			p := &top[i]
			f := v.film(p.Film)
			v.aired.note(p.Film, f)
			if f != nil {
				describe(p, f)
			}
			p.Title = cmp.Or(p.Title, p.Film, c.Title)
		}
		all = guide.Overlay(top, all)
	}
	start, end := reach()
	return guide.Between(guide.Overlay(guide.Between(c.told, start, end), all), from, to)
}

// describe gives a programme the details of its video. An episode has the title of its series, by which apps record it.
func describe(p *Programme, f *film) {
	if p.Title == "" && f.Series != "" {
		p.Title, p.Subtitle = f.Series, cmp.Or(p.Subtitle, f.Title)
	}
	if p.Episode == "" && f.Series != "" && f.Season > 0 { // xmltv_ns has no number for specials
		p.Episode = fmt.Sprintf("%d..", f.Season-1)
		if f.Episode > 0 {
			p.Episode = fmt.Sprintf("%d.%d.", f.Season-1, f.Episode-1)
		}
	}
	if p.Categories == nil {
		p.Categories = f.Tags
	}
	if len(p.Categories) == 0 {
		p.Categories = f.Genres
	}
	if p.Image == "" {
		p.Still = stillOf(f)
	}
	if isPath(p.Still) {
		p.Salt = f.Version
	}
	p.Title, p.Description = cmp.Or(p.Title, f.Title), cmp.Or(p.Description, f.Description)
	p.Year, p.AgeRating, p.Rating = f.Year, f.AgeRating, f.Rating
	if !isPath(f.Image) {
		p.Image = cmp.Or(p.Image, f.Image)
	}
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Programmes returns those of a channel that overlap [from, to), from all sources.
func (c *Catalog) Programmes(channel string, from, to time.Time) ([]Programme, error) {
	c.guides.Restore(context.Background())
	v := c.view()
	ch := v.table.get(channel)
	if ch == nil {
		return nil, KindChannel.notFound(channel)
	}
	return v.sharing(ch, from, to), nil
}

// SetProgrammes adds programmes to a channel's EPG. They replace those of earlier calls that they correct, trim the others
// that they overlap, and hide what other sources say of their time.
func (c *Catalog) SetProgrammes(channel string, all []Programme) error {
	all = slices.SortedFunc(slices.Values(all), func(a, b Programme) int { return a.Start.Compare(b.Start) })
	for i, p := range all {
		err := (&Listing{Title: p.Title, Description: p.Description, Image: p.Image, Tags: p.Categories}).Check()
		switch {
		case err != nil:
		case oneLine(p.Title) == "" || len(p.Subtitle) > maxTitle:
			err = api.About("title", fmt.Errorf("it needs a title, and its subtitle may have %d bytes", maxTitle))
		case p.Start.Year() < 1970 || p.End.Year() > 2999 || p.End.Sub(p.Start) < time.Second:
			err = api.About("end", errors.New("it needs a start, and an end after that"))
		case i > 0 && all[i-1].End.After(p.Start):
			err = fmt.Errorf("it begins before %.60q ends", all[i-1].Title)
		}
		if err != nil {
			return badRequest("channel %s: programme %.60q: %w", channel, p.Title, err)
		}
	}
	all = guide.Settle(all)
	return c.changeProgrammes(channel, all, func(old Programme) bool {
		return slices.ContainsFunc(guide.Between(all, old.Start, old.End), func(p Programme) bool { return isCorrection(p, old) })
	})
}

// isCorrection reports whether a programme is a former one with other times. The next of a series has its title too, but
// shares less than half of the shorter one's time.
func isCorrection(p, old Programme) bool {
	shorter := min(p.End.Sub(p.Start), old.End.Sub(old.Start))
	return p.Title == old.Title && min(p.End.Sub(old.Start), old.End.Sub(p.Start)) >= shorter/2
}

// RemoveProgrammes removes the programmes of [Catalog.SetProgrammes] that overlap [from, to).
func (c *Catalog) RemoveProgrammes(channel string, from, to time.Time) error {
	return c.changeProgrammes(channel, nil, func(old Programme) bool { return old.Start.Before(to) && old.End.After(from) })
}

func (c *Catalog) changeProgrammes(channel string, add []Programme, remove func(Programme) bool) error {
	return c.entries.update(func() (changes, error) {
		ch, all := c.view().table.get(channel), changes{}
		if ch == nil {
			return nil, KindChannel.notFound(channel)
		}
		var overlapped []Programme
		for _, old := range ch.told {
			if remove(old) {
				all[programmeKey(channel, old)] = nil
			} else if len(guide.Between(add, old.Start, old.End)) > 0 {
				all[programmeKey(channel, old)] = nil
				overlapped = append(overlapped, old)
			}
		}
		for _, p := range guide.Overlay(add, overlapped) {
			all[programmeKey(channel, p)] = &value{Programme: &p, Expires: p.End.Add(ch.past() + time.Hour)}
		}
		return all, nil
	})
}
