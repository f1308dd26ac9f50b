package catalog

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"time"

	"weir/internal/format/agerating"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/origin/catalog/internal/guide"
)

// The strictest age rating holds. A channel's passes on to its recordings, and a programme's to the channel while it is
// on, to its catch-up and to its recordings. A video's passes on to the programmes that air it. All of them pass on to the
// channels that relay them.

const (
	day = 24 * time.Hour
	// ratedAhead is how long after today's start the lineup has the ages of programmes, so that it changes once a day.
	ratedAhead = 3 * day
	// maxPeriods is how many periods the channels of a lineup share within ratedAhead, and again after it. Each may have
	// minPeriods.
	maxPeriods = 500_000
	minPeriods = 128
	// cutSlack is how much of its neighbours a recording may have without their ratings, since it consists of whole segments.
	cutSlack = 10 * time.Second
	// grownUp is the age above which no programme is rated.
	grownUp = 18

	airedPrefix = "aired/"
)

// ageLimits returns those of a title, with what its series adds. So a new episode is not open to children. s may be nil.
func ageLimits(l *Listing, s *series) (rating string, adult bool) {
	if s == nil {
		return l.AgeRating, l.Adult
	}
	return cmp.Or(l.AgeRating, s.ageRating), l.Adult || s.adult
}

// tighten gives a title another's rating and mark where those are stricter.
func tighten(f *api.Facts, rating string, adult bool) {
	f.AgeRating, f.Adult = agerating.Stricter(f.AgeRating, rating), f.Adult || adult
}

// inheritAge gives a recording the limits of its channel and of the programmes in it.
func (v *view) inheritAge(f *film) {
	if f.Channel == "" {
		return
	}
	was := v.entries.get(airedPrefix + f.Name).Aired.of(&f.Film)
	age := was.Age
	rating, adult := v.limitsOfChannel(f.Channel)
	tighten(&f.Facts, rating, adult)
	if c := v.table.get(f.Channel); c != nil {
		from, to := f.core()
		age = max(age, c.filed.Above(0, from, to).During(from.Unix(), to.Unix()), v.recordedUpstream(c, from, to))
	} else {
		tighten(&f.Facts, was.AgeRating, was.Adult)
	}
	f.minAge = raise(&f.Facts, age)
}

// limitsOfChannel returns a channel's own rating and mark. Those of its edits outlast it.
func (v *view) limitsOfChannel(name string) (rating string, adult bool) {
	if c := v.table.get(name); c != nil {
		return c.AgeRating, c.Adult
	}
	l := cmp.Or(v.entries.get(KindChannel.key(name)).Edit, &Edit{}).apply(Listing{})
	return l.AgeRating, l.Adult
}

// raise gives a title the age of a part of it. An unrated one may have unrated parts too, so below 18 it stays unrated, and
// raise returns the age that it needs all the same.
func raise(f *api.Facts, age int) (minAge int) {
	if _, rated := agerating.Parse(f.AgeRating); rated && age > 0 || age >= grownUp {
		tighten(f, agerating.Text(age), age == agerating.Adult)
		return 0
	}
	return age
}

// core returns the time of a recording on its channel, without the slack at its ends.
func (f *Film) core() (from, to time.Time) {
	slack := min(cutSlack, f.Duration/4)
	return f.Start.Add(slack), later(f.End, f.Start.Add(f.Duration)).Add(-slack)
}

// above returns the times in [from, to) at which a channel may show a programme above an age.
func (v *view) above(c *channel, age int, from, to time.Time) lineup.Periods {
	return append(v.aboveOwn(c, age, from, to), v.aboveUpstream(c, age, from, to)...)
}

// aboveOwn is above without what the channel relays.
func (v *view) aboveOwn(c *channel, age int, from, to time.Time) lineup.Periods {
	return append(v.aboveInEPG(c, age, from, to), v.aboveInEvent(c, age, from, to)...)
}

// aboveInEPG returns the times in [from, to) at which any source of a channel's EPG has a programme above an age.
func (v *view) aboveInEPG(c *channel, age int, from, to time.Time) lineup.Periods {
	return append(c.filed.Above(age, from, to), v.videosAbove(c, age, from, to)...)
}

// videosAbove returns the times in [from, to) at which a channel airs a video above an age.
func (v *view) videosAbove(c *channel, age int, from, to time.Time) (all lineup.Periods) {
	ofFilm := map[string]int{} // a schedule airs a video many times
	add := func(programmes []Programme) {
		for _, p := range programmes {
			needs, known := ofFilm[p.Film]
			if !known {
				needs = v.ageOfFilm(p.Film)
				ofFilm[p.Film] = needs
			}
			if needs > age {
				all = append(all, lineup.Period{Start: p.Start.Unix(), End: p.End.Unix(), Age: needs})
			}
		}
	}
	add(guide.Between(c.told, from, to))
	for _, source := range c.Programmes {
		for start := from; start.Before(to); start = start.Add(day) { // a source returns only so many at once
			add(source(start, earlier(start.Add(day), to)))
		}
	}
	return all
}

// ageOfFilm returns the lowest age limit that allows a video, or 0 if there is none of that name.
func (v *view) ageOfFilm(name string) int {
	f := v.film(name)
	if f == nil {
		return 0
	}
	return max(f.minAge, agerating.Of(ageLimits(&f.Listing, v.series.Get(slugOf(f.Series)))))
}

// setAges gives a channel's entry its limits, and tells it when its programmes are for older viewers than the channel is.
func (v *view) setAges(e *lineup.Entry, c *channel) {
	limits, minAge := v.relayedLimits(c)
	e.AgeRating, e.Adult, e.MinAge = limits.AgeRating, limits.Adult, minAge
	upstreams := v.upstreamsOf(c)
	e.AgesLoading = v.loading || c.isLoading() || slices.ContainsFunc(upstreams, func(s upstream) bool { return v.channelAt(s.Title).isLoading() })
	now := time.Now()
	from := now.Add(-c.ratedBack()).Truncate(day)
	age, today, most := max(minAge, agerating.Of(e.AgeRating, e.Adult)), now.Truncate(day), v.mostPeriods()
	e.Stricter = v.above(c, age, from, today.Add(ratedAhead)).Shortened(most)
	// Edges find earlier and later ages in the EPG. That lacks a video's adult mark, and what it has from its series or its programmes.
	before := v.videosAbove(c, age, now.Add(-c.past()-time.Hour).Truncate(day), from)
	after := v.videosAbove(c, age, today.Add(ratedAhead), today.Add(day+ahead))
	if len(before)+len(after) > 0 {
		e.Stricter = slices.Concat(before.Shortened(most), e.Stricter, after.Shortened(most)).Shortened(3 * most)
	}
	if len(e.Stricter) > 0 {
		e.Window = int64(c.Window / time.Second)
	}
	if len(e.Stricter) > 0 && len(upstreams) > 0 { // it is behind its input
		e.Window += int64(lineup.ShortWindow / time.Second)
	}
}

// mostPeriods returns how many periods a channel may have. It stays the same while the channels do not double.
func (v *view) mostPeriods() int {
	return max(minPeriods, maxPeriods>>bits.Len(uint(len(v.inOrder)+len(v.hidden))))
}

// ratedBack returns for how far back the lineup has the ages of a channel's programmes, at least.
func (c *channel) ratedBack() time.Duration { return min(max(c.CatchUp, c.Window, time.Hour), maxPast) }

// isLoading reports whether a source of a channel's programmes does not know them yet. c may be nil.
func (c *channel) isLoading() bool { return c != nil && c.Loading != nil && c.Loading() }

// An aired says which age the programmes in a recording had. The EPG forgets them after some days.
type aired struct {
	Channel string    `json:"channel"`
	Start   time.Time `json:"start"`
	Age     int       `json:"age"`

	// These are the channel's, for when it is gone.
	AgeRating string `json:"age_rating,omitempty"`
	Adult     bool   `json:"adult,omitempty"`
}

// of returns a if f is that recording and not another one of its name, or else nothing. a may be nil.
func (a *aired) of(f *Film) aired {
	if a == nil || a.Channel != f.Channel || !a.Start.Equal(f.Start) {
		return aired{}
	}
	return *a
}

// An ageKeeper stores the ages of recordings while the EPG still has their programmes.
type ageKeeper struct {
	catalog *Catalog
	missing map[string]time.Time // by key: since when a recording is gone
	failed  bool

	// The last check has found all ages stored for these.
	view   *view
	assets uint64
}

func (k *ageKeeper) check() {
	v := k.catalog.view()
	if v.contents.Unavailable != nil || k.isCurrent(v) {
		return
	}
	found := changes{}
	k.forgetRemoved(v, found)
	films := v.contents.Films
	if assets := k.catalog.opts.Assets; assets != nil {
		films = slices.Concat(films, assets())
	}
	for i := range films {
		if a := v.newlyAired(&films[i]); a != nil {
			found[airedPrefix+films[i].Name] = &value{Aired: a}
		}
	}
	k.view = nil
	if len(found) == 0 {
		if !slices.ContainsFunc(films, v.mayHaveVideos) { // their ratings change without a new view
			k.view = v
		}
		return
	}
	err := v.entries.update(func() (changes, error) { return found, nil })
	if err != nil && !k.failed {
		k.catalog.opts.Log.Warn("the catalogue cannot store the age ratings of recordings, retrying", "error", err)
	}
	k.failed = err != nil
}

// isCurrent reports whether a check would find nothing, since nothing has changed. It notes the revision of the assets.
func (k *ageKeeper) isCurrent(v *view) bool {
	revision, was := k.catalog.opts.AssetsRevision, k.assets
	if revision == nil {
		return false
	}
	k.assets = revision()
	return k.view == v && k.assets == was && len(k.missing) == 0
}

// mayHaveVideos reports whether a film is a recording of a channel that may air or relay videos.
func (v *view) mayHaveVideos(f Film) bool {
	c := v.table.get(f.Channel)
	return c != nil && (len(c.Programmes) > 0 || len(c.told) > 0 || len(v.upstreamsOf(c)) > 0)
}

// newlyAired returns what to store of a video, or nil unless it is a recording whose programmes are above its stored age,
// or whose channel has another rating.
func (v *view) newlyAired(f *Film) *aired {
	c := v.table.get(f.Channel)
	if c == nil {
		return nil
	}
	from, to := f.core()
	stored := v.entries.get(airedPrefix + f.Name).Aired.of(f)
	age := v.above(c, stored.Age, from, to).During(from.Unix(), to.Unix())
	if age == 0 && stored.AgeRating == c.AgeRating && stored.Adult == c.Adult {
		return nil
	}
	return &aired{Channel: f.Channel, Start: f.Start.UTC(), Age: max(age, stored.Age), AgeRating: c.AgeRating, Adult: c.Adult}
}

// forgetRemoved adds the removals of ages whose recordings have been gone for long. Until then one may be on its way from
// the other origin.
func (k *ageKeeper) forgetRemoved(v *view, found changes) {
	missing := map[string]time.Time{}
	for _, key := range v.entries.airedKeys() {
		if v.film(strings.TrimPrefix(key, airedPrefix)) != nil {
			continue
		}
		missing[key] = cmp.Or(k.missing[key], time.Now())
		if time.Since(missing[key]) > forgetAfter {
			found[key] = nil
		}
	}
	k.missing = missing
}

// airedKeys returns the keys of the entries that have an aired, in order.
func (s *entries) airedKeys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.aired))
}
