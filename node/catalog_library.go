package node

import (
	"reflect"

	"weir/node/channels"
	"weir/node/config"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/film"
)

// A catalogLibrary has the origin's videos and assets.
type catalogLibrary struct {
	inForce  func() *config.Origin
	videos   *videoLibrary
	listings *listingMerger

	// Only Films uses what follows: its last result, and what that was made of.
	all      []catalog.Film
	listed   []config.FilmListing
	revision uint64
}

// Film implements [catalog.Library].
func (l *catalogLibrary) Film(name string) (catalog.Film, bool) {
	configured := filmListings(l.inForce(), l.listings.nodeListings())
	if f, ok := l.videos.library.Get(name); ok {
		return catalogFilms(configured, []film.Info{f}, nil)[0], true
	}
	if a, ok := l.videos.assets.Asset(name); ok {
		return catalogFilms(configured, nil, []origin.AssetInfo{a})[0], true
	}
	return catalog.Film{}, false
}

// Films implements [catalog.Library].
func (l *catalogLibrary) Films() []catalog.Film {
	library := l.videos.library
	listed := filmListings(l.inForce(), l.listings.nodeListings())
	revision := library.Revision() + l.videos.assets.AssetsRevision() // both only rise
	if !reflect.DeepEqual(listed, l.listed) || revision != l.revision {
		l.all, l.revision = catalogFilms(listed, library.List(), l.videos.assets.Assets()), revision
	}
	l.listed = listed // the same slice is compared at once
	return l.all
}

// filmListings returns what the config files say of videos and assets.
func filmListings(cfg *config.Origin, merged *channels.NodeListings) []config.FilmListing {
	if merged != nil {
		return merged.Films
	}
	return cfg.Catalog.Films
}

func catalogFilms(configured []config.FilmListing, films []film.Info, assets []origin.AssetInfo) []catalog.Film {
	all := make([]catalog.Film, 0, len(films)+len(assets))
	for _, f := range films {
		l := catalog.Listing{Title: f.Title, Description: f.Description, Tags: f.Tags, Facts: f.Facts}
		if f.SeriesPoster {
			l.SeriesImage, l.SeriesImageWins = "/vod/"+f.Name+"/series.jpg", f.ChosenSeriesPoster
		}
		if f.Backdrop {
			l.Backdrop = "/vod/" + f.Name + "/backdrop.jpg"
		}
		if f.SeriesBackdrop {
			l.SeriesBackdrop = "/vod/" + f.Name + "/series-backdrop.jpg"
		}
		if f.Poster {
			l.Image = "/vod/" + f.Name + "/poster.jpg"
		}
		all = append(all, catalog.Film{Name: f.Name, Listing: l, Duration: f.Duration, Made: f.Made, Version: f.Version,
			Subtitled: f.Subtitled || len(f.Subtitles) > 0})
	}
	for _, a := range assets {
		all = append(all, catalog.Film{Name: a.Asset, Duration: a.Duration, Channel: a.Channel, Start: a.Start, End: a.End, Made: a.Made,
			Gaps: a.Gaps, Subtitled: a.Subtitled})
	}
	byName := make(map[string]*config.FilmListing, len(configured))
	for i := range configured {
		byName[configured[i].Name] = &configured[i]
	}
	for i := range all {
		if f := byName[all[i].Name]; f != nil {
			all[i].Listing = f.Over(all[i].Listing)
		}
	}
	return all
}

// episodeNames returns the videos of a series.
func episodeNames(c *catalog.Catalog, series string) (names []string) {
	for _, f := range c.Episodes(series) {
		names = append(names, f.Name)
	}
	return names
}
