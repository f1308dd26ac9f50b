package catalog

import (
	"slices"
	"time"

	"weir/internal/protocol/lineup"
)

// A pieceWriter renders pieces of the lineup of a view.
type pieceWriter struct {
	*view
	lineupInputs
	groups  *groupKeeper
	earlier *lineup.Lineup // nil: there is none
}

func (w *pieceWriter) channelPiece(all []*channel) channelPiece {
	p, clock := &lineup.Piece{}, newLineupClock()
	for _, c := range all {
		e := &lineup.Entry{Dir: "/live/" + c.Name + "/", ID: c.StreamID, Title: c.Title, Description: c.Description, Image: c.Image,
			Groups: w.groups.of(c.Tags), Number: c.Number, GuideID: c.id, CatchUp: int64(c.CatchUp / time.Second)}
		e.SubNumber, e.Radio, e.Tags = c.SubNumber, c.Radio, ownSpelling(c.Tags, e.Groups)
		e.Tuner, e.Lowest = w.numbers.Get(c.Name), w.entries.get(qualityKey(c.Name)).Lowest
		e.Backdrop, e.Featured = w.image(ImageRef{URL: c.Backdrop}), c.Featured
		e.Recorded, e.Encrypted = w.recordedFrom[c.Name], w.encrypted.Of(e.Dir) != ""
		clock.set(w.view, e, c)
		if !c.ownsStreamID {
			e.ID = w.entries.ids.of(e.Dir)
		}
		p.Channels = append(p.Channels, e)
	}
	return channelPiece{p.Seal(w.earlier), clock}
}

// ownSpelling returns [lineup.Entry.Tags].
func ownSpelling(tags, groups []string) []string {
	if slices.Equal(tags, groups) {
		return nil
	}
	return tags
}

func (w *pieceWriter) hiddenChannelPiece(all []*channel) channelPiece {
	p, clock := &lineup.Piece{Hidden: map[string]*lineup.Entry{}}, newLineupClock()
	for _, c := range all {
		e := &lineup.Entry{}
		clock.set(w.view, e, c)
		if e.Event != nil {
			e.CatchUp = int64(c.CatchUp / time.Second)
		}
		w.hide(p, "/live/"+c.Name+"/", &c.Listing, e)
	}
	return channelPiece{p.Seal(w.earlier), clock}
}

// hide adds a hidden title to a piece, if edges need to know anything of it.
func (w *pieceWriter) hide(p *lineup.Piece, dir string, from *Listing, e *lineup.Entry) {
	e.Groups = w.groups.of(from.Tags)
	for i, name := range e.Groups {
		if w.groups.names[slugOf(name)] == "" { // only hidden titles have it
			e.Groups[i] = lineup.GroupDigest(name)
		}
	}
	if from.Series != "" {
		for _, title := range append([]string{from.Series}, w.former[slugOf(from.Series)]...) {
			e.SeriesDigests = append(e.SeriesDigests, lineup.SeriesDigest(title))
		}
	}
	hasAge := e.AgeRating != "" || e.Adult || e.MinAge > 0 || len(e.Stricter) > 0 || e.AgesLoading
	if len(e.Groups) > 0 || from.Series != "" || hasAge || e.Event != nil {
		p.Hidden[lineup.Digest(dir)] = e
	}
}

func (w *pieceWriter) filmPiece(all []*film) *lineup.Piece {
	p := &lineup.Piece{}
	for _, f := range all {
		e := &lineup.Entry{Dir: "/vod/" + f.Name + "/", Title: f.Title, Description: f.Description, Image: f.Image, Groups: w.groups.of(f.Tags),
			Season: f.Season, Episode: f.Episode, Year: f.Year, Rating: f.Rating, Credits: creditsOf(f),
			Duration: float64(f.Duration.Milliseconds()) / 1000, Added: max(f.Made.Unix(), 0), Subtitled: f.Subtitled, MinAge: f.minAge}
		e.ID, e.Encrypted = w.entries.ids.of(e.Dir), w.encrypted.Of(e.Dir) != ""
		e.Backdrop, e.Featured, e.Subtitle = f.Backdrop, f.Featured, f.subtitle
		e.AgeRating, e.Adult = ageLimits(&f.Listing, f.series)
		if f.series != nil {
			e.Series, e.Former = f.series.name, w.former[f.series.slug]
		}
		if f.Series != e.Series {
			e.OwnSeries = f.Series
		}
		e.Tags = ownSpelling(f.Tags, e.Groups)
		p.Videos = append(p.Videos, e)
	}
	return p.Seal(w.earlier)
}

func (w *pieceWriter) hiddenFilmPiece(all []*film) *lineup.Piece {
	p := &lineup.Piece{Hidden: map[string]*lineup.Entry{}}
	for _, f := range all {
		e := &lineup.Entry{MinAge: f.minAge}
		e.AgeRating, e.Adult = ageLimits(&f.Listing, f.series)
		w.hide(p, "/vod/"+f.Name+"/", &f.Listing, e)
	}
	return p.Seal(w.earlier)
}

func (w *pieceWriter) groupPiece(all []group) *lineup.Piece {
	p := &lineup.Piece{}
	for _, g := range all {
		p.Groups = append(p.Groups, &lineup.Set{Name: g.name, Slug: g.slug, ID: w.entries.ids.of("group " + g.slug)})
	}
	return p.Seal(w.earlier)
}

func (w *pieceWriter) seriesPiece(all []*series) *lineup.Piece {
	p := &lineup.Piece{}
	for _, s := range all {
		p.Series = append(p.Series, &lineup.Set{Name: s.name, Slug: s.slug, ID: w.entries.ids.of("series " + s.slug), Description: s.description,
			Image: s.image, Year: s.year, Rating: s.rating(), AgeRating: s.ageRating, Adult: s.adult, Credits: s.credits(), Backdrop: s.backdrop,
			Featured: s.featured})
	}
	return p.Seal(w.earlier)
}
