package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/base/ordered"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/lineup"
)

// A lineupKeeper makes each lineup of the one before. It renders only the pieces whose titles are new, or whose inputs are.
type lineupKeeper struct {
	mu      sync.Mutex // is held while a lineup is made, and guards what follows
	last    *servedLineup
	of      *view     // with which last was checked
	checked time.Time // and when
	inputs  lineupInputs
	ids     IDChanges
	groups  groupKeeper
	runs    lineupRuns
}

// lineupInputs are what pieces say beside their titles and groups.
type lineupInputs struct {
	numbers      cowmap.Map[string]
	encrypted    directory.Encrypted
	recordedFrom map[string]int64    // by channel
	former       map[string][]string // as [view.formerTitles]
	pastInputs   uint64              // as [Options.Revision]
	common       commonInputs
}

// commonInputs concern all pieces.
type commonInputs struct {
	agesLoading bool
	mostPeriods int
	collisions  uint64 // of IDs
}

type lineupRuns struct {
	channels, hiddenChannels []ordered.Run[*channel, channelPiece]
	films, hiddenFilms       []ordered.Run[*film, *lineup.Piece]
	groups                   []ordered.Run[group, *lineup.Piece]
	series                   []ordered.Run[*series, *lineup.Piece]
}

type channelPiece struct {
	*lineup.Piece
	clock *lineupClock
}

// lineup returns that of a view with lists.
func (v *view) lineup() (*servedLineup, error) {
	k, now := &v.memo.lineups, time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.of == v && now.Sub(k.checked) < renderEvery {
		return k.last, nil
	}
	earlier := cmp.Or(k.last, &servedLineup{}).Lineup
	k.follow(v, earlier, now)
	pieces := k.runs.pieces(v, earlier)
	if earlier == nil || !slices.Equal(pieces, earlier.Pieces) {
		l, err := lineup.Join(pieces, earlier)
		if err != nil { // another origin has just taken an ID, which the next call notices
			k.of = nil
			return nil, fmt.Errorf("make the lineup: %w", err)
		}
		k.last = newServedLineup(l)
	}
	k.of, k.checked = v, now
	return k.last, nil
}

// peek returns the last lineup, or nil.
func (k *lineupKeeper) peek() *servedLineup {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.last
}

// follow brings the runs up to date.
func (k *lineupKeeper) follow(v *view, earlier *lineup.Lineup, now time.Time) {
	was, is := k.inputs, v.lineupInputs()
	k.inputs, k.ids = is, v.entries.ids.log.since(k.ids)
	hasOtherPast := is.pastInputs != was.pastInputs
	groupsDiffer, groupRenamed := k.groups.follow(v)
	dirs, all := is.concerned(was)
	if all || groupRenamed {
		k.runs = lineupRuns{}
	} else if groupsDiffer {
		k.runs.hiddenChannels, k.runs.hiddenFilms = nil, nil
	}
	channels, films := v.titlesIn(dirs, is.former, was.former)
	channelsHold := func(r ordered.Run[*channel, channelPiece]) bool {
		beginsToRelay := func(c *channel) bool {
			return (hasOtherPast || k.ids.Concern(c.Relays)) && r.Value.clock.moving[c] == nil && v.relays(c)
		}
		if (hasOtherPast || !k.ids.IsEmpty()) && slices.ContainsFunc(r.Items, beginsToRelay) {
			return false
		}
		return !hasAny(r.Items, channels) && r.Value.clock.holds(v, now.Round(0))
	}
	filmsHold := func(r ordered.Run[*film, *lineup.Piece]) bool { return !hasAny(r.Items, films) }
	channelName, filmName := func(c *channel) string { return c.Name }, func(f *film) string { return f.Name }

	w, r := &pieceWriter{v, is, &k.groups, earlier}, &k.runs
	r.channels = recut(r.channels, v.inOrder, channelName, w.channelPiece, channelsHold)
	r.hiddenChannels = recut(r.hiddenChannels, v.hidden, channelName, w.hiddenChannelPiece, channelsHold)
	r.films = recut(r.films, v.shownFilms, filmName, w.filmPiece, filmsHold)
	r.hiddenFilms = recut(r.hiddenFilms, v.hiddenFilms, filmName, w.hiddenFilmPiece, filmsHold)
	r.groups = recut(r.groups, k.groups.inOrder, func(g group) string { return g.slug }, w.groupPiece, nil)
	r.series = recut(r.series, v.allSeries, func(s *series) string { return s.slug }, w.seriesPiece, nil)
}

func recut[T comparable, V any](
	earlier []ordered.Run[T, V], all []T, name func(T) string, write func([]T) V, holds func(ordered.Run[T, V]) bool,
) []ordered.Run[T, V] {
	return ordered.Cutter[T, V]{Name: name, Make: write, Holds: holds}.Cut(all, earlier)
}

func hasAny[T comparable](items []T, some map[T]bool) bool {
	return len(some) > 0 && slices.ContainsFunc(items, func(item T) bool { return some[item] })
}

func (v *view) lineupInputs() lineupInputs {
	in := lineupInputs{numbers: v.tunerNumbers()} // which reads the stored IDs
	in.encrypted, in.recordedFrom = v.contents.Encrypted, v.recorded.all()
	in.former, in.pastInputs = v.formerTitles(), v.schedules
	in.common = commonInputs{v.loading, v.mostPeriods(), v.entries.ids.collided()}
	return in
}

// concerned returns the titles, such as /live/news, of which these inputs say something else than earlier ones.
func (in lineupInputs) concerned(was lineupInputs) (titles []string, all bool) {
	for _, name := range slices.Concat(in.numbers.Differences(was.numbers), differingKeys(in.recordedFrom, was.recordedFrom)) {
		titles = append(titles, "/live/"+name)
	}
	titles = append(titles, differingKeys(in.encrypted, was.encrypted)...)
	return titles, in.common != was.common || slices.Contains(titles, "/live/") || slices.Contains(titles, "/vod/")
}

// differingKeys returns those that only one of two maps has, or that have other values in them.
func differingKeys[V comparable](a, b map[string]V) (keys []string) {
	for key, value := range a {
		if other, ok := b[key]; !ok || other != value {
			keys = append(keys, key)
		}
	}
	for key := range b {
		if _, ok := a[key]; !ok {
			keys = append(keys, key)
		}
	}
	return keys
}

// titlesIn returns some titles, and the episodes of the series whose former titles differ.
func (v *view) titlesIn(titles []string, former, formerBefore map[string][]string) (map[*channel]bool, map[*film]bool) {
	channels, films := map[*channel]bool{}, map[*film]bool{}
	for _, title := range titles {
		if name, isChannel := strings.CutPrefix(title, "/live/"); isChannel {
			channels[v.channels.Get(name)] = true
		} else {
			films[v.films.Get(strings.TrimPrefix(title, "/vod/"))] = true
		}
	}
	for _, slug := range slices.AppendSeq(slices.Collect(maps.Keys(former)), maps.Keys(formerBefore)) {
		if s := v.series.Get(slug); s != nil && !slices.Equal(former[slug], formerBefore[slug]) {
			for _, f := range s.episodes {
				films[f] = true
			}
		}
	}
	return channels, films
}

// pieces returns those of the runs that say anything. Where an earlier lineup has one of them, it returns that.
func (r *lineupRuns) pieces(v *view, earlier *lineup.Lineup) []*lineup.Piece {
	head := &lineup.Piece{Channels: []*lineup.Entry{}, Videos: []*lineup.Entry{}, ProgrammeImages: v.serveImage != nil}
	all := []*lineup.Piece{head.Seal(nil)}
	for _, run := range slices.Concat(r.channels, r.hiddenChannels) {
		all = append(all, run.Value.Piece)
	}
	all = appendPieces(appendPieces(all, r.films), r.hiddenFilms)
	all = appendPieces(appendPieces(all, r.groups), r.series)
	all = slices.DeleteFunc(all, func(p *lineup.Piece) bool { return p.Hidden != nil && len(p.Hidden) == 0 })
	known := earlier.PiecesByHash()
	for i, p := range all {
		all[i] = cmp.Or(known[p.Hash], p)
	}
	return all
}

func appendPieces[T comparable](all []*lineup.Piece, runs []ordered.Run[T, *lineup.Piece]) []*lineup.Piece {
	for _, run := range runs {
		all = append(all, run.Value)
	}
	return all
}
