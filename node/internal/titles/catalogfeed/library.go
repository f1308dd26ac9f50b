package catalogfeed

import (
	"maps"
	"reflect"
	"slices"

	"weir/node/config"
	"weir/node/internal/titles/listings"
	"weir/node/titles/channels"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/film"
	"weir/origin/fleet"
)

// A catalogLibrary has the origin's videos and recordings.
type catalogLibrary struct {
	inForce  func() *config.Origin
	library  *film.Library
	source   func() fleet.LocalAssets
	listings *listings.Merger

	// Only Changes uses what follows: what the catalogue has.
	hasAny             bool
	listed             []config.FilmListing
	revision           uint64 // of the library
	recordings         map[string]origin.AssetInfo
	recordingsRevision uint64
}

// Film implements [catalog.Library].
func (l *catalogLibrary) Film(name string) (catalog.Film, bool) {
	configured := videoListings(l.inForce(), l.listings.NodeListings())
	if f, ok := l.library.Get(name); ok {
		return catalogVideos(configured, []film.Info{f}, nil)[0], true
	}
	if a, ok := l.source().Asset(name); ok {
		return catalogVideos(configured, nil, []origin.AssetInfo{a})[0], true
	}
	return catalog.Film{}, false
}

// With more changes than manyVideos, listing all is quicker than looking each up.
const manyVideos = 1000

// Changes implements [catalog.Library].
func (l *catalogLibrary) Changes() (map[string]*catalog.Film, bool) {
	listed := videoListings(l.inForce(), l.listings.NodeListings())
	names, revision, known := l.library.ChangedSince(l.revision)
	names = append(names, l.changedRecordings()...)
	areAll := !l.hasAny || !known || len(names) > manyVideos || !reflect.DeepEqual(listed, l.listed)
	l.hasAny, l.revision = true, revision
	l.listed = listed // the same slice is compared at once
	videos := map[string]*catalog.Film{}
	if areAll {
		for _, f := range slices.Backward(catalogVideos(listed, l.library.List(), l.source().Assets())) { // a video wins, as in Film
			videos[f.Name] = &f
		}
		return videos, true
	}
	for _, name := range names {
		videos[name] = nil
		if f, ok := l.Film(name); ok {
			videos[name] = &f
		}
	}
	return videos, false
}

// changedRecordings returns the names of those that differ since its last call.
func (l *catalogLibrary) changedRecordings() (names []string) {
	revision := l.source().AssetsRevision()
	if l.hasAny && revision == l.recordingsRevision {
		return nil
	}
	gone := l.recordings
	l.recordings, l.recordingsRevision = map[string]origin.AssetInfo{}, revision
	for _, a := range l.source().Assets() {
		if !reflect.DeepEqual(a, gone[a.Asset]) {
			names = append(names, a.Asset)
		}
		l.recordings[a.Asset] = a
		delete(gone, a.Asset)
	}
	return slices.AppendSeq(names, maps.Keys(gone))
}

// videoListings returns what the config files say of videos and recordings.
func videoListings(cfg *config.Origin, merged *channels.NodeListings) []config.FilmListing {
	if merged != nil {
		return merged.Films
	}
	return cfg.Catalog.Films
}

func catalogVideos(configured []config.FilmListing, videos []film.Info, recordings []origin.AssetInfo) []catalog.Film {
	all := make([]catalog.Film, 0, len(videos)+len(recordings))
	for _, f := range videos {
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
	for _, a := range recordings {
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
