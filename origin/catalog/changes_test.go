package catalog

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/records"
)

// A service has titles that change one by one, as in a node.
type service struct {
	*rig
	channels        map[string]*Channel
	films           map[string]*Film
	changedChannels map[string]*Channel
	changedFilms    map[string]*Film
}

func newService(t testing.TB) *service {
	s := &service{channels: map[string]*Channel{}, films: map[string]*Film{}, changedChannels: map[string]*Channel{}, changedFilms: map[string]*Film{}}
	s.rig = &rig{TB: t, dir: t.TempDir(), contents: &Contents{KeepsChannels: true, KeepsImages: true}, library: s}
	s.open()
	s.opts.Image = func(ref ImageRef) string { return lineup.ImagePath(ref.URL) }
	s.opts.Changes = func() (all map[string]*Channel) {
		all, s.changedChannels = s.changedChannels, map[string]*Channel{}
		return all
	}
	return s
}

func (s *service) Film(name string) (Film, bool) {
	if f := s.films[name]; f != nil {
		return *f, true
	}
	return Film{}, false
}

func (s *service) Changes() (all map[string]*Film, areAll bool) {
	all, s.changedFilms = s.changedFilms, map[string]*Film{}
	return all, false
}

func (s *service) setChannel(name string, c *Channel) {
	s.channels[name], s.changedChannels[name] = c, c
}

func (s *service) setFilm(name string, f *Film) { s.films[name], s.changedFilms[name] = f, f }

// restarted returns a catalogue that gets the same titles and records all at once.
func (s *service) restarted() *rig {
	s.saveIDs(s.Context())
	contents := *s.contents
	contents.KeepsChannels, contents.KeepsImages = false, false
	for _, c := range s.channels {
		if c != nil {
			contents.Channels = append(contents.Channels, *c)
		}
	}
	o := s.opts
	o.Dir, o.Changes, o.Contents = "", nil, func() *Contents { return &contents }
	o.Library = &service{films: s.films, changedFilms: maps.Clone(s.films)}
	c, err := New(o)
	s.must(err)
	c.recorded.Store(s.recorded.Load())
	return &rig{TB: s.TB, Catalog: c}
}

// changeAtRandom makes one change among so many titles. The values are few, so that titles compete for them.
func (s *service) changeAtRandom(random *rand.Rand, titles int) {
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	number := func(all ...int) int { return all[random.IntN(len(all))] }
	anyChannel := func() string { return fmt.Sprint("c", random.IntN(titles)) }
	channel, video := anyChannel(), fmt.Sprint("v", random.IntN(titles))
	tags := strings.Split(pick("", "", "News", "NEWS,Kids", "news", "Sport", "Rare "+channel), ",")
	l := Listing{Title: pick("", "A", "b", "Z 2", "Z 10"), Tags: slices.DeleteFunc(tags, func(tag string) bool { return tag == "" }),
		Hidden: random.IntN(5) == 0, Image: pick("", "http://a.example/1.png", "http://a.example/2.png")}
	l.AgeRating = pick("", "", "12", "18")
	title := pick("Tears", "tears", "Dragons", "Steel")
	switch random.IntN(14) {
	case 0, 1, 2:
		l.Number, l.SubNumber, l.StreamID = number(0, 0, 0, 1, 7, firstSpare, firstSpare+2), number(0, 0, 1), number(0, 0, 7, 8, firstSpare+1)
		l.GuideID = pick("", "one.tv", "two.tv", anyChannel()+idSuffix)
		c := &Channel{Name: channel, Listing: l}
		if rank := number(0, 0, 1, 2); rank > 0 {
			c.List = PartnerList{fmt.Sprint("p", rank), rank}
		}
		if random.IntN(4) == 0 {
			c.Relays = []Relayed{{Title: pick("/live/"+anyChannel(), "/vod/"+video), StreamID: number(0, 0, 7, 8)}}
		}
		s.setChannel(channel, c)
	case 3, 4, 5:
		l.Series, l.Season, l.Episode = pick("", title), number(0, 1, 2), number(0, 1, 2)
		s.setFilm(video, &Film{Name: video, Listing: l, Channel: pick("", channel), Made: at(random.IntN(3)), Start: at(0), Duration: time.Hour})
	case 6:
		s.setChannel(channel, nil)
	case 7:
		s.setFilm(video, nil)
	case 8: // these fail for a title that is not there, or for an ID that is taken
		_ = s.EditVersion(KindChannel, channel, "", Edit{Title: &l.Title, StreamID: new(number(0, 7, 8)), FactChanges: api.FactChanges{AgeRating: &l.AgeRating}})
		_ = s.EditVersion(KindFilm, video, "", Edit{Hidden: &l.Hidden, Tags: &l.Tags})
	case 9:
		s.must(s.entries.update(func() (changes, error) {
			return changes{KindChannel.key(channel): nil, qualityKey(anyChannel()): {Lowest: Quality{Height: number(360, 720)}}}, nil
		}))
	case 10:
		_, _ = s.EditSeries(pick("Tears", "Dragons", "Steel"), api.SeriesChange{Title: &title, Merge: true})
		s.must(s.SetSeriesPoster(pick("Tears", "Dragons"), pick("", "/poster.jpg")))
	case 11:
		s.change(func(c *Contents) {
			c.Encrypted = directory.Encrypted{"/live/" + channel: "cbcs", pick("/vod/"+video, "/vod/"+video, "/vod/"): "cbcs"}
		})
		s.recorded.Store(&recordedSince{byChannel: map[string]int64{anyChannel(): 5}})
	case 12:
		_ = s.SetProgrammes(channel, []Programme{{Title: "Film", Film: video, Start: at(60), End: at(120)}})
	case 13: // another origin has chosen a number
		s.saveIDs(s.Context())
		s.must(s.opts.Records.Merge(s.Context(), false, records.Record{Kind: idKind, Key: strconv.Itoa(firstSpare + random.IntN(2*titles)),
			Value: []byte(strconv.Quote(numberPrefix + channel))}))
		s.changes++ // the lineup would notice that within a minute
	}
}

// Lists are patched at each change. Apps must get the same from an origin that has run for long as from one that starts.
func TestPatchedListsAreThoseOfANewCatalogue(t *testing.T) {
	for seed, titles := range []int{3, 5, 8, 20, 300} {
		synctest.Test(t, func(t *testing.T) {
			s, random := newService(t), rand.New(rand.NewPCG(uint64(seed), 0))
			for range 4 * titles {
				s.changeAtRandom(random, titles)
			}
			for step := 0; step < min(150, 3000/titles) && !t.Failed(); step++ {
				for range 1 + random.IntN(2) {
					s.changeAtRandom(random, titles)
				}
				s.get(lineup.HashesPath)
				fresh := s.restarted()
				for _, path := range []string{lineup.AllPath, lineup.HashesPath, firstPagePath, indexPath, listPath, guidePath} {
					resp, got := s.get(path)
					if _, want := fresh.get(path); got != want || resp.Status != 200 {
						t.Errorf("%d titles, step %d: %s has\n%s\nwant\n%s", titles, step, path, got, want)
					}
				}
				if got, want := s.listOfEdge(), string(s.listedView().m3u("")); got != want {
					t.Errorf("%d titles, step %d: an edge writes\n%s\nwant\n%s", titles, step, got, want)
				}
				forOperators := func(r *rig) []any {
					byName, _ := r.Films(true)
					newest, _ := r.Films(false)
					_, hasImage := r.FindImage(lineup.ImagePath("http://a.example/1.png"))
					return []any{r.Overview().Channels(), byName, newest, r.AllSeries(), hasImage}
				}
				if got, want := forOperators(s.rig), forOperators(fresh); !reflect.DeepEqual(got, want) {
					t.Errorf("%d titles, step %d: operators get\n%v\nwant\n%v", titles, step, got, want)
				}
			}
		})
	}
}

// listOfEdge returns the M3U list that an edge writes from the lineup.
func (s *service) listOfEdge() string {
	_, text := s.get(lineup.AllPath)
	l, err := lineup.Parse([]byte(text), nil)
	s.must(err)
	var m lineup.M3U
	m.Head()
	for _, e := range slices.Concat(l.Channels, l.Videos) {
		m.Add(e)
	}
	return m.String()
}

// largeService returns one with so many channels and videos, and a function that makes a change of each usual kind.
// After each, that requests what an edge would.
func largeService(t testing.TB, titles int) (changeEach func(round int)) {
	s := newService(t)
	for i := range titles {
		l := Listing{Title: fmt.Sprint("Title ", i), Tags: []string{fmt.Sprint("Group ", i%50)}, Image: fmt.Sprintf("http://a.example/%d.png", i)}
		s.setChannel(fmt.Sprint("c", i), &Channel{Name: fmt.Sprint("c", i), Listing: l, Relays: []Relayed{{StreamID: 1 + i}}}) // a partner's ID
		s.setFilm(fmt.Sprint("v", i), &Film{Name: fmt.Sprint("v", i), Listing: l})
	}
	var known map[string]*lineup.Piece
	follow := func() {
		s.get(lineup.HashesPath)
		l, err := s.listedView().lineup()
		s.must(err)
		for _, p := range l.Pieces {
			if known != nil && known[p.Hash] == nil {
				s.get(lineup.PiecePath(p.Hash))
			}
		}
		known = l.PiecesByHash()
		s.get(listPath, "Accept-Encoding", "gzip")
		s.FindImage(lineup.ImagePath("http://a.example/1.png"))
	}
	follow()
	return func(round int) {
		title := fmt.Sprint("Name ", round)
		for _, change := range []func(){
			func() { s.must(s.EditVersion(KindChannel, "c1", "", Edit{Title: &title})) },
			func() { s.must(s.EditVersion(KindFilm, "v1", "", Edit{Title: &title})) },
			func() { s.setChannel("new", &Channel{Name: "new", Listing: Listing{Tags: []string{"Group 1"}}}) },
			func() { s.setChannel("new", nil) },
			func() { s.setFilm("new", &Film{Name: "new", Listing: Listing{Title: title}}) },
			func() {
				s.change(func(c *Contents) { c.Encrypted = directory.Encrypted{fmt.Sprint("/live/c", round): "cbcs"} })
			},
		} {
			change()
			follow()
		}
	}
}

// An operator's edit must not make the origin list, render and hash all titles again.
func TestAChangeMakesNoGarbageForTheOtherTitles(t *testing.T) {
	objects := func(titles int) uint64 {
		changeEach := largeService(t, titles)
		changeEach(0)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		changeEach(1)
		runtime.ReadMemStats(&after)
		return after.Mallocs - before.Mallocs
	}
	const few, many = 1000, 8000
	if small, large := objects(few), objects(many); large > small+(many-few) {
		t.Errorf("six changes allocate %d objects among %d channels, and %d among %d", small, few, large, many)
	}
}

func BenchmarkSixChanges(b *testing.B) {
	for _, titles := range []int{200, 2000, 20_000} {
		b.Run(strconv.Itoa(titles), func(b *testing.B) {
			changeEach := largeService(b, titles)
			b.ReportAllocs()
			for round := 0; b.Loop(); round++ {
				changeEach(round)
			}
		})
	}
}
