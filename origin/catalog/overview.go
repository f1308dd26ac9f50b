package catalog

import (
	"strings"
	"time"
)

// An Item is a channel or video in the lists for operators, which also have the hidden ones.
type Item struct {
	Name, Title        string
	Number, SubNumber  int
	Hidden             bool
	Series, SeriesName string // the title of its series, and the name in paths
	Poster             string // of a video, as viewers receive it
	Text               string // its name and title in lower case, for a search
}

func itemOf(name string, l *Listing) Item {
	title := l.FullTitle(l.Title)
	i := Item{Name: name, Title: title, Number: l.Number, SubNumber: l.SubNumber, Hidden: l.Hidden, Series: l.Series, Text: name + " " + strings.ToLower(title)}
	if l.Series != "" {
		i.SeriesName = slugOf(l.Series)
	}
	return i
}

// An Overview is what the catalogue knows. Getting one looks for changes, and its methods do not.
type Overview struct{ v *view }

// Overview returns what the catalogue knows now.
func (c *Catalog) Overview() Overview { return Overview{c.view()} }

// FilmTitle returns the title of a video, or "" if there is none of that name.
func (o Overview) FilmTitle(name string) string {
	if f := o.v.film(name); f != nil {
		return f.FullTitle(f.Title)
	}
	return ""
}

// ChannelTitle returns the title of a channel, or "" if there is none of that name.
func (o Overview) ChannelTitle(name string) string {
	if ch := o.v.table.get(name); ch != nil {
		return ch.Title
	}
	return ""
}

// Channels returns all channels in the order that apps get, and then the hidden ones. The caller must not change them.
func (o Overview) Channels() []Item { return o.v.withChannels().items() }

// NowAndNext returns the programme that is on a channel and the one after it, or nil for each that there is not.
func (o Overview) NowAndNext(channel string) (now, next *Programme) {
	if ch := o.v.table.get(channel); ch != nil {
		e := o.v.channelEntry(ch, time.Now())
		return e.Now, e.Next
	}
	return nil, nil
}

// Keeps returns how far back a channel can be recorded.
func (o Overview) Keeps(channel string) time.Duration {
	if ch := o.v.table.get(channel); ch != nil {
		return ch.Keeps
	}
	return 0
}

// RecordedSince returns when a channel's stored media begin, the present if none are known, or zero while an
// origin has not told.
func (c *Catalog) RecordedSince(channel string) time.Time {
	since, known := c.recordedSince(channel)
	if known && since.IsZero() {
		return time.Now()
	}
	return since
}

// IsAdded reports whether a programme of a channel is one of [Catalog.SetProgrammes].
func (c *Catalog) IsAdded(channel string, p Programme) bool {
	return c.entries.get(programmeKey(channel, p)).Programme != nil
}

// Films returns all videos by name, or else the newest first. known is false
// while the contents are unavailable. The caller must not change them.
func (c *Catalog) Films(byName bool) (all []Item, known bool) {
	v := c.listedView()
	if byName {
		return v.filmsByName(), v.contents.Unavailable == nil
	}
	return v.newestFilms(), v.contents.Unavailable == nil
}
