package admin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// catalogAPI changes titles and programmes, and records by the EPG.
type catalogAPI struct {
	catalog *catalog.Catalog
	kind    catalog.Kind // of the names in a listing's path
}

// CatalogRoutes returns the API about the catalogue of an origin.
func CatalogRoutes(c *catalog.Catalog) []Route {
	a, films := catalogAPI{c, catalog.KindChannel}, catalogAPI{c, catalog.KindFilm}
	return []Route{
		{"listNowAndNext", a.nowAndNext},
		{"listStations", a.stations},
		{"getChannelListing", a.show},
		{"editChannelListing", a.edit},
		{"resetChannelListing", a.reset},
		{"getFilmListing", films.show},
		{"editFilmListing", films.edit},
		{"resetFilmListing", films.reset},
		{"listProgrammes", a.guide},
		{"addProgrammes", a.addProgrammes},
		{"removeProgrammes", a.removeProgrammes},
		{"listRecordings", a.recordings},
		{"record", a.record},
		{"cancelRecording", a.cancel},
	}
}

func (a catalogAPI) show(r *http.Request) (int, any, error) {
	version := a.catalog.Version(a.kind, r.PathValue("name")) // first, so that it is never newer than the fields
	l, err := a.catalog.Listing(a.kind, r.PathValue("name"))
	list := func(all []string) *[]string { return new(append([]string{}, all...)) }
	out := api.Listing{Title: &l.Title, Description: &l.Description, Tags: list(l.Tags), Hidden: &l.Hidden, Version: version}
	if a.kind == catalog.KindFilm {
		out.Poster, out.FactChanges = &l.Image, api.FactChanges{Year: &l.Year, Rating: &l.Rating, Series: &l.Series,
			SeriesDescription: &l.SeriesDescription, Season: &l.Season, Episode: &l.Episode,
			Genres: list(l.Genres), Cast: list(l.Cast), Directors: list(l.Directors), Released: &l.Released, TMDBID: &l.TMDBID}
	} else {
		out.Logo, out.Number, out.GuideID, out.StreamID = &l.Image, &l.Number, &l.GuideID, &l.StreamID
		out.SubNumber, out.GuideName, out.GuideShift = &l.SubNumber, &l.GuideName, new(api.Seconds(l.GuideShift))
	}
	out.AgeRating, out.Adult = &l.AgeRating, &l.Adult
	out.Backdrop, out.Featured = &l.Backdrop, &l.Featured
	return http.StatusOK, out, err
}

func (a catalogAPI) edit(r *http.Request) (int, any, error) {
	var l api.Listing
	if err := api.ReadBody(r, &l); err != nil {
		return 0, nil, err
	}
	if a.kind == catalog.KindFilm && l.Logo != nil || a.kind == catalog.KindChannel && l.Poster != nil {
		return 0, nil, api.BadRequest("a channel has a logo, and a video a poster")
	}
	if err := a.catalog.EditVersion(a.kind, r.PathValue("name"), l.Version, catalog.Edit{Title: l.Title, Description: l.Description, Image: cmp.Or(l.Logo, l.Poster),
		Tags: l.Tags, Hidden: l.Hidden, Number: l.Number, GuideID: l.GuideID, StreamID: l.StreamID, FactChanges: l.FactChanges,
		SubNumber: l.SubNumber, GuideName: l.GuideName, GuideShift: l.GuideShift, Backdrop: l.Backdrop, Featured: l.Featured}); err != nil {
		if fields := api.FieldsOf(err); len(fields) == 1 && fields[0].Field == "image" {
			name := map[catalog.Kind]string{catalog.KindChannel: "logo", catalog.KindFilm: "poster"}[a.kind]
			err = api.WithFields(err, api.FieldError{Field: name, Text: fields[0].Text})
		}
		return 0, nil, err
	}
	return a.show(r)
}

func (a catalogAPI) reset(r *http.Request) (int, any, error) {
	if err := a.catalog.Reset(a.kind, r.PathValue("name")); err != nil {
		return 0, nil, err
	}
	status, answer, _ := a.show(r) // empty for one that is gone
	return status, answer, nil
}

// timesOf returns the times in the query. Unless they are required, they are now and a day later.
func timesOf(r *http.Request, required bool) (from, to time.Time, err error) {
	read := func(name string, usual time.Time) time.Time {
		text := r.URL.Query().Get(name)
		t, bad := time.Parse(time.RFC3339, strings.Replace(text, " ", "+", 1)) // in a query + is a space
		if text == "" && !required {
			return usual
		} else if bad != nil {
			err = api.BadRequest("%s: %.40q is not a time as 2026-11-25T20:15:00Z", name, text)
		}
		return t
	}
	from = read("from", time.Now())
	to = read("to", from.Add(24*time.Hour))
	if err == nil && !to.After(from) {
		err = api.BadRequest("to: must be after from")
	}
	return from, to, err
}

func (a catalogAPI) guide(r *http.Request) (int, any, error) {
	from, to, err := timesOf(r, false)
	if err != nil {
		return 0, nil, err
	}
	return a.between(r, from, to)
}

func (a catalogAPI) between(r *http.Request, from, to time.Time) (int, any, error) {
	name := r.PathValue("name")
	all, err := a.catalog.Programmes(name, from, to)
	out := api.Programmes{Programmes: []api.Programme{}, Keeps: api.Seconds(a.catalog.Overview().Keeps(name))}
	if out.Keeps > 0 {
		out.RecordedSince = a.catalog.RecordedSince(name).UTC()
	}
	for i := range all {
		out.Programmes = append(out.Programmes, *a.programmeOf(name, &all[i]))
	}
	return http.StatusOK, out, err
}

// programmeOf returns nil for nil.
func (a catalogAPI) programmeOf(channel string, p *catalog.Programme) *api.Programme {
	if p == nil {
		return nil
	}
	return &api.Programme{Title: p.Title, Subtitle: p.Subtitle, Description: p.Description, Categories: p.Categories, Image: p.Image, Start: p.Start, End: p.End,
		Added: a.catalog.IsAdded(channel, *p)}
}

func textOfItem(i catalog.Item) string { return i.Text }

func (a catalogAPI) nowAndNext(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	}
	overview := a.catalog.Overview()
	channels, err := channelsByEPG(r, overview)
	if err != nil {
		return 0, nil, err
	}
	page, total := pageOf(p, channels, textOfItem)
	out := api.Guide{Channels: []api.GuideChannel{}, Total: total}
	for _, s := range a.catalog.Guides() {
		out.Sources = append(out.Sources, api.GuideSource(s))
	}
	for _, c := range page {
		now, next := overview.NowAndNext(c.Name)
		match := overview.Match(c.Name)
		out.Channels = append(out.Channels, api.GuideChannel{Name: c.Name, Title: c.Title, Number: c.Number, Hidden: c.Hidden,
			SubNumber: c.SubNumber, GuideID: match.GuideID, ByName: stationOf(match.ByName),
			Keeps: api.Seconds(overview.Keeps(c.Name)), Now: a.programmeOf(c.Name, now), Next: a.programmeOf(c.Name, next)})
	}
	return http.StatusOK, out, nil
}

func (a catalogAPI) addProgrammes(r *http.Request) (int, any, error) {
	var asked struct {
		Programmes []json.RawMessage `json:"programmes"`
	}
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	if len(asked.Programmes) == 0 {
		return 0, nil, api.BadRequest("programmes: at least one is required")
	}
	var all []catalog.Programme
	var times []time.Time
	for i, text := range asked.Programmes {
		var p api.Programme
		d := json.NewDecoder(bytes.NewReader(text))
		d.DisallowUnknownFields()
		if err := d.Decode(&p); err != nil {
			return 0, nil, api.BadRequest("programmes[%d]: %s", i, strings.TrimPrefix(err.Error(), "json: "))
		}
		all = append(all, catalog.Programme{Title: p.Title, Subtitle: p.Subtitle, Description: p.Description, Categories: p.Categories, Image: p.Image, Start: p.Start, End: p.End})
		times = append(times, p.Start.Truncate(time.Second), p.End.Truncate(time.Second))
	}
	if err := a.catalog.SetProgrammes(r.PathValue("name"), all); err != nil {
		return 0, nil, err
	}
	return a.between(r, slices.MinFunc(times, time.Time.Compare), slices.MaxFunc(times, time.Time.Compare))
}

func (a catalogAPI) removeProgrammes(r *http.Request) (int, any, error) {
	from, to, err := timesOf(r, true)
	if err == nil {
		err = a.catalog.RemoveProgrammes(r.PathValue("name"), from, to)
	}
	if err != nil {
		return 0, nil, err
	}
	return a.between(r, from, to)
}

func (a catalogAPI) recordings(*http.Request) (int, any, error) {
	out := api.Recordings{Recordings: []api.Recording{}}
	for _, r := range a.catalog.Recordings() {
		out.Recordings = append(out.Recordings, recordingOf(r))
	}
	return http.StatusOK, out, nil
}

func (a catalogAPI) record(r *http.Request) (int, any, error) {
	var asked api.RecordRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	made, err := a.catalog.Record(r.Context(), catalog.RecordRequest{Channel: asked.Channel, Title: asked.Programme, At: asked.At, Next: asked.Next,
		Name: asked.Asset, Before: asked.Before.Duration(), After: asked.After.Duration()})
	if made.State == catalog.Pending {
		return http.StatusAccepted, recordingOf(made), err
	}
	return http.StatusCreated, recordingOf(made), err
}

func (a catalogAPI) cancel(r *http.Request) (int, any, error) {
	name := r.PathValue("asset")
	return http.StatusOK, map[string]string{"cancelled": name}, a.catalog.Cancel(name)
}

func recordingOf(r catalog.Recording) api.Recording {
	return api.Recording{Asset: r.Name, Path: "/vod/" + r.Name + "/index.m3u8", Channel: r.Channel, Title: r.Title, Start: r.Start, End: r.End,
		Before: api.Seconds(r.Before), After: api.Seconds(r.After), State: string(r.State), Error: r.Error, Missing: api.Seconds(r.Missing)}
}
