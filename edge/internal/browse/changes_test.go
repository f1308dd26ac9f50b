package browse

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/apps"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/origin/catalog"
)

// A realOrigin has channels of which every fourth has three days of programmes, those for its catch-up.
type realOrigin struct {
	apps.Edge
	*catalog.Catalog
}

func newRealOrigin(t testing.TB, channels int) *realOrigin {
	var c catalog.Contents
	for i := range channels {
		channel := catalog.Channel{Name: fmt.Sprint("c", i)}
		if i%4 == 0 {
			channel.CatchUp = 24 * time.Hour
		}
		c.Channels = append(c.Channels, channel)
	}
	origin, err := catalog.New(catalog.Options{Dir: t.TempDir(), Contents: func() *catalog.Contents { return &c },
		Cut: func(context.Context, string, string, time.Time, time.Time) error { return nil }, Published: func(string) (time.Time, bool) { return time.Now(), false }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { origin.Close() })
	return &realOrigin{Catalog: origin}
}

func (o *realOrigin) Fetch(ctx context.Context, path string) (*web.Response, error) {
	return o.Viewers(nil).Serve(ctx, &web.Request{Method: "GET", Path: path, Header: web.NewHeader("Accept-Encoding", "gzip")})
}

// edit changes a channel, and has the origin renew its EPG.
func (o *realOrigin) edit(t testing.TB, channel int, e catalog.Edit) {
	err := o.EditVersion(catalog.KindChannel, fmt.Sprint("c", channel), "", e)
	if err == nil {
		_, err = o.Fetch(t.Context(), lineup.OutlinePath)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// edgeIn returns an edge with a state directory.
func (o *realOrigin) edgeIn(dir string) *Server {
	log := slog.New(slog.DiscardHandler)
	return New(Options{Source: apps.New(apps.Options{Edge: o, Lineups: apps.NewFollower(o, filepath.Join(dir, "lineup.json.gz"), log)}), Log: log})
}

func (s *Server) guideAfter(t testing.TB, last guide) guide {
	g, err := s.loadGuide(t.Context(), last)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// shown returns the number of a guide's programmes, and what viewers see of each by its channel.
func (g *guide) shown() []any {
	all := map[string][]string{}
	for id, slots := range g.channels.All() {
		for _, s := range slots {
			title := g.contents[s.content].title
			all[id] = append(all[id], fmt.Sprint(s.start, s.end, g.texts.of(title), g.texts.foldedOf(title)))
		}
	}
	return []any{g.programmes, all}
}

// Whichever changes and restarts came before, viewers get the programmes of an edge that has just started. Those who
// still read the guide before see no change in it.
func TestTheGuideAfterChangesIsThatOfANewEdge(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		const channels = 500
		random, o := rand.New(rand.NewPCG(9, 10)), newRealOrigin(t, channels)
		s, fresh := o.edgeIn(t.TempDir()), o.edgeIn(t.TempDir())
		g := s.guideAfter(t, guide{})
		for round := range 15 {
			last, shown := g, g.shown()
			for range 1 + random.IntN(4) {
				n := random.IntN(channels)
				edits := []catalog.Edit{{Title: new(fmt.Sprint("Title ", n))}, {Hidden: new(n%4 > 0)}, {Number: new(1 + 3*n)}, {GuideID: new(fmt.Sprint("a&", n%20))}}
				o.edit(t, 2*random.IntN(channels/2), edits[random.IntN(len(edits))])
			}
			g = s.guideAfter(t, g)
			saved, _ := s.restoreGuide()
			saved, err := s.readGuide(t.Context(), saved)
			anew, anewErr := fresh.readGuide(t.Context(), guide{})
			if err != nil || anewErr != nil {
				t.Fatal(err, anewErr)
			}
			for _, other := range []guide{g, saved} {
				if !reflect.DeepEqual(other.shown(), anew.shown()) || !reflect.DeepEqual(other.version, anew.version) || other.isWhole {
					t.Fatalf("round %d: the guide differs, or was read whole", round)
				}
			}
			if !reflect.DeepEqual(last.shown(), shown) {
				t.Fatalf("round %d: the guide before has changed", round)
			}
		}
	})
}

// A change to one channel's programmes does not copy those of the others.
func TestOneChangeCostsAGuideTheSameHoweverManyChannelsItHas(t *testing.T) {
	const channels = 5000
	b := newGuideBuilder(guide{})
	show := func(n int) lineup.Programme {
		return lineup.Programme{Title: fmt.Sprint("The long night of the documentaries, part ", n), Start: time.Now(), End: time.Now().Add(time.Hour)}
	}
	for i := range channels {
		b.add(fmt.Sprint("c", i), show(i))
	}
	g := b.build()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	g.with(&apps.GuideChanges{Programmes: map[string][]lineup.Programme{"c1": {show(-1)}}})
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 8*channels {
		t.Errorf("a change allocates %d bytes", n)
	}
}

// BenchmarkGuideAfterAChange follows a new title of one among 20,000 channels, which its programmes have too.
func BenchmarkGuideAfterAChange(b *testing.B) {
	o := newRealOrigin(b, 20_000)
	s := o.edgeIn(b.TempDir())
	g, turn := s.guideAfter(b, guide{}), 0
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		turn++
		o.edit(b, turn*148%20_000, catalog.Edit{Title: new(fmt.Sprint("Title ", turn))})
		b.StartTimer()
		g = s.guideAfter(b, g)
	}
}
