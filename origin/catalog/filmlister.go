package catalog

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"weir/internal/base/cowmap"
)

// A filmLister finds the videos that a change concerns, and so makes each [filmList] of the one before. Its calls must
// not overlap.
type filmLister struct {
	last       *filmList
	stored     map[string]*Film           // of the library
	recordings map[string]map[string]bool // the videos that were cut from each channel

	// These are what last was made of.
	contents  *Contents
	named     map[string]*Film
	channels  cowmap.Map[*channel]
	schedules uint64
	imageSet  uint64
}

func newFilmLister(all *entries) *filmLister {
	return &filmLister{last: new(filmList).with(nil, nil, all), stored: map[string]*Film{}, recordings: map[string]map[string]bool{}}
}

// next returns the list of a view, which is the last one if nothing has changed.
func (k *filmLister) next(v *view) *filmList {
	stale := k.followLibrary(v)
	stale = append(stale, k.followView(v)...)
	edited, slugs := k.followEntries(v)
	changes := map[string]*film{}
	stale = append(stale, edited...)
	slices.Sort(stale)
	for _, name := range slices.Compact(stale) {
		was, f := k.last.films.Get(name), k.listed(v, name)
		if !isSameFilm(was, f) {
			changes[name] = f
			k.noteRecording(was, f)
		}
	}
	if len(changes)+len(slugs) > 0 {
		k.last = k.last.with(changes, slugs, v.entries)
	}
	return k.last
}

// followLibrary takes in the library's changes, and returns their names.
func (k *filmLister) followLibrary(v *view) (stale []string) {
	if v.library == nil || v.contents.Unavailable != nil {
		return nil
	}
	changed, areAll := v.library.Changes()
	if areAll {
		stale = slices.Collect(maps.Keys(k.stored))
		clear(k.stored)
	}
	for name, f := range changed {
		stale = append(stale, name)
		k.stored[name] = f
		if f == nil {
			delete(k.stored, name)
		}
	}
	return stale
}

// followView returns the videos that other contents or channels concern.
func (k *filmLister) followView(v *view) (stale []string) {
	if k.imageSet != v.imageSet {
		stale = k.last.films.Keys()
	}
	if k.contents != v.contents {
		stale = slices.AppendSeq(slices.AppendSeq(stale, maps.Keys(k.named)), maps.Keys(v.named))
	}
	now := v.table.snapshot()
	if k.channels != now || k.schedules != v.schedules {
		for channel, films := range k.recordings {
			c := now.Get(channel)
			if c != k.channels.Get(channel) || k.schedules != v.schedules || c != nil && (len(c.Relays) > 0 || v.relays(c)) {
				stale = slices.AppendSeq(stale, maps.Keys(films))
			}
		}
	}
	k.contents, k.named, k.channels = v.contents, v.named, now
	k.schedules, k.imageSet = v.schedules, v.imageSet
	return stale
}

// followEntries returns the videos and the series that new entries concern.
func (k *filmLister) followEntries(v *view) (stale, slugs []string) {
	keys, renamesMoved := v.entries.takeFilmKeys()
	touchesSeries := false
	for key := range keys {
		switch kind, name, _ := strings.Cut(key, "/"); kind {
		case string(KindChannel): // its limits outlast it
			stale = slices.AppendSeq(stale, maps.Keys(k.recordings[name]))
		case seriesKind:
			touchesSeries = true
		default:
			stale = append(stale, name)
		}
	}
	if !touchesSeries {
		return stale, nil
	}
	for _, s := range k.last.everySeries {
		if keys[s.key] {
			slugs = append(slugs, s.slug)
		}
		if keys[s.key] || renamesMoved {
			for _, f := range s.episodes {
				stale = append(stale, f.Name)
			}
		}
	}
	return stale, slugs
}

// listed returns a video as lists have it, but without its series. It returns nil if there is none.
func (k *filmLister) listed(v *view, name string) *film {
	from := v.named[name]
	if from == nil {
		from = k.stored[name]
	}
	if from == nil {
		return nil
	}
	f := v.withPosters(v.merged(*from))
	f.order, f.item = orderOfFilm(&f.Film), itemOf(name, &f.Listing)
	f.item.Poster = f.Image
	return &f
}

// isSameFilm reports whether a video of a list is a new one but for its series. Either may be nil.
func isSameFilm(was, f *film) bool {
	if was == nil || f == nil {
		return was == f
	}
	alone := *was
	alone.series = nil
	return reflect.DeepEqual(&alone, f)
}

// noteRecording notes that a video is replaced. Either may be nil.
func (k *filmLister) noteRecording(was, f *film) {
	if was != nil {
		delete(k.recordings[was.Channel], was.Name)
		if len(k.recordings[was.Channel]) == 0 {
			delete(k.recordings, was.Channel)
		}
	}
	if f != nil && f.Channel != "" {
		if k.recordings[f.Channel] == nil {
			k.recordings[f.Channel] = map[string]bool{}
		}
		k.recordings[f.Channel][f.Name] = true
	}
}
