package catalog

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// lineup renders [lineup.Path].
func (v *view) lineup() *rendering {
	clock := newLineupClock(v)
	ids, numbers := v.entries.ids, v.tunerNumbers() // which reads the stored IDs
	l := lineup.Piece{Channels: []*lineup.Entry{}, Videos: []*lineup.Entry{}, Hidden: map[string]*lineup.Entry{}}
	l.ProgrammeImages = v.serveImage != nil
	groupOf := map[string]string{} // by tag
	groups := func(tags []string) (all []string) {
		for _, tag := range tags {
			if groupOf[tag] == "" {
				groupOf[tag] = cmp.Or(v.tags[slugOf(tag)], &list{name: oneLine(tag)}).name
			}
			if !slices.Contains(all, groupOf[tag]) {
				all = append(all, groupOf[tag])
			}
		}
		return all
	}
	former := v.formerTitles()
	hide := func(dir string, from *Listing, e *lineup.Entry) {
		e.Groups, e.Series, e.Former = groups(from.Tags), from.Series, former[slugOf(from.Series)]
		hasAge := e.AgeRating != "" || e.Adult || e.MinAge > 0 || len(e.Stricter) > 0 || e.AgesLoading
		if len(e.Groups) > 0 || e.Series != "" || hasAge || e.Event != nil {
			l.Hidden[lineup.Digest(dir)] = e
		}
	}
	for _, c := range v.all.channels {
		e := &lineup.Entry{Dir: "/live/" + c.Name + "/", ID: c.StreamID, Title: c.Title, Description: c.Description, Image: c.Image,
			Groups: groups(c.Tags), Number: c.Number, GuideID: c.id, CatchUp: int64(c.CatchUp / time.Second), Steady: true}
		e.SubNumber, e.Radio = c.SubNumber, c.Radio
		e.Tuner, e.Lowest = numbers.Get(c.Name), v.entries.get(qualityKey(c.Name)).Lowest
		e.Backdrop, e.Featured = v.image(ImageRef{URL: c.Backdrop}), c.Featured
		e.Recorded = v.recorded.all()[c.Name]
		clock.set(e, c)
		if !c.ownsStreamID {
			e.ID = ids.of(e.Dir)
		}
		l.Channels = append(l.Channels, e)
	}
	for _, c := range v.hidden {
		if c.Hidden {
			e := &lineup.Entry{}
			clock.set(e, c)
			if e.Event != nil {
				e.CatchUp = int64(c.CatchUp / time.Second)
			}
			hide("/live/"+c.Name+"/", &c.Listing, e)
		}
	}
	for _, f := range v.all.films {
		e := &lineup.Entry{Dir: "/vod/" + f.Name + "/", Title: f.Title, Description: f.Description, Image: f.Image, Groups: groups(f.Tags),
			Season: f.Season, Episode: f.Episode, Year: f.Year, Rating: f.Rating, Credits: creditsOf(f),
			Duration: float64(f.Duration.Milliseconds()) / 1000, Added: max(f.Made.Unix(), 0), Subtitled: f.Subtitled, MinAge: f.minAge}
		e.ID = ids.of(e.Dir)
		e.Backdrop, e.Featured, e.Subtitle = f.Backdrop, f.Featured, f.subtitle
		e.AgeRating, e.Adult = ageLimits(&f.Listing, f.series)
		if f.series != nil {
			e.Series, e.Former = f.series.name, former[f.series.slug]
		}
		l.Videos = append(l.Videos, e)
	}
	for _, e := range slices.Concat(l.Channels, l.Videos) {
		e.Encrypted = v.contents.Encrypted.Of(e.Dir) != ""
		e.TS = true
	}
	for _, item := range v.filmsByName() {
		if !item.Hidden {
			continue
		}
		if f := v.film(item.Name); f != nil {
			e := &lineup.Entry{MinAge: f.minAge}
			e.AgeRating, e.Adult = ageLimits(&f.Listing, v.series[slugOf(f.Series)])
			hide("/vod/"+f.Name+"/", &f.Listing, e)
		}
	}
	for _, slug := range slices.Sorted(maps.Keys(v.tags)) {
		l.Groups = append(l.Groups, &lineup.Set{Name: v.tags[slug].name, Slug: slug, ID: ids.of("group " + slug)})
	}
	for _, s := range v.allSeries {
		l.Series = append(l.Series, &lineup.Set{Name: s.name, Slug: s.slug, ID: ids.of("series " + s.slug), Description: s.description, Image: s.image, Year: s.year,
			Rating: s.rating(), AgeRating: s.ageRating, Adult: s.adult, Credits: s.credits(), Backdrop: s.backdrop, Featured: s.featured})
	}
	text, err := json.Marshal(l)
	if err != nil {
		panic("BUG: catalog: " + err.Error())
	}
	return &rendering{text: text, holds: clock.holds}
}

// guideOf returns the response for a path below [lineup.GuideDir], or nil if that names no listed channel. Nothing is kept:
// edges cache it, and all channels together may have hundreds of megabytes.
func (v *view) guideOf(req *web.Request, now time.Time) *web.Response {
	name, ok := strings.CutSuffix(strings.TrimPrefix(req.Path, lineup.GuideDir), ".json")
	c := v.channels.Get(name)
	if !ok || c == nil || c.Hidden {
		return nil
	}
	g, hour := lineup.Guide{Programmes: []lineup.Programme{}}, now.Truncate(time.Hour)
	for _, p := range v.listed(c, hour.Add(-c.past()), hour.Add(ahead)) {
		g.Programmes = append(g.Programmes, lineup.Programme{Title: p.Title, Description: p.Description, Start: p.Start.UTC(), End: p.End.UTC()})
	}
	text, err := json.Marshal(g)
	if err != nil {
		panic("BUG: catalog: " + err.Error()) // only a year beyond 9999 fails
	}
	resp := newResponse("application/json", "1")
	resp.Body = web.Bytes(text)
	return finish(req, resp, cmp.Or(v.contents.MaxAge, usualMaxAge), staleWhileRevalidate+staleIfError, hashOf(text))
}
