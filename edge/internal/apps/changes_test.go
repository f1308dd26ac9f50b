package apps

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/pieces"
	"weir/internal/transport/web"
	"weir/origin/catalog"
)

// wideOrigin has channels of which every fourth has three days of programmes, those for its catch-up.
func wideOrigin(t testing.TB, channels int) *catalog.Catalog {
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
	return origin
}

// editAt changes a channel of wideOrigin, and has that renew its EPG.
func (r *rig) editAt(t testing.TB, origin *catalog.Catalog, channel int, e catalog.Edit) {
	err := origin.EditVersion(catalog.KindChannel, fmt.Sprint("c", channel), "", e)
	if err == nil {
		_, err = r.Fetch(t.Context(), lineup.OutlinePath)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (s *Server) editionAfter(t testing.TB, earlier *edition) *edition {
	e, err := s.readEdition(t.Context(), time.UTC, earlier)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// describe returns all that an edition tells apps, and the next edition.
func describe(t *testing.T, e *edition) []any {
	var rows []row
	var all []*pieces.Piece
	for r, piece := range e.rows {
		rows, all = append(rows, r), append(all, piece)
	}
	text, err := io.ReadAll(io.MultiReader(pieces.Text(all), pieces.Gzip(all)))
	if err != nil {
		t.Fatal(err)
	}
	return []any{string(text), rows, e.ends, e.contentType, e.version.Tag, e.version.Sections}
}

// Whichever changes came before, an edge has the EPG of one that has just started. It has saved that, and has never read
// the whole again.
func TestTheEditionAfterChangesIsThatOfANewEdge(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		const channels = 600
		random, origin, wholes := rand.New(rand.NewPCG(7, 8)), wideOrigin(t, channels), 0
		r, fresh := &rig{T: t}, &rig{T: t, origin: origin.Viewers(nil)}
		r.origin = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == GuidePath {
				wholes++
			}
			return fresh.origin.Serve(ctx, req)
		})
		r.start(filepath.Join(t.TempDir(), "lineup.json.gz"))
		fresh.start("")
		e := r.editionAfter(t, nil)
		for round := range 15 {
			for range 1 + random.IntN(6) {
				n := random.IntN(channels)
				edits := []catalog.Edit{{Title: new(fmt.Sprint("Title ", n))}, {Hidden: new(n%4 > 0)}, {Number: new(1 + 3*n)}, {GuideID: new(fmt.Sprint("a&", n%20))}}
				r.editAt(t, origin, 2*random.IntN(channels/2), edits[random.IntN(len(edits))])
			}
			e = r.editionAfter(t, e)
			saved, err := r.loadEdition(time.UTC)
			if err != nil {
				t.Fatal(err)
			}
			want := describe(t, fresh.editionAfter(t, nil))
			if !reflect.DeepEqual(describe(t, e), want) || !reflect.DeepEqual(describe(t, saved), want) || wholes != 1 {
				t.Fatalf("round %d: the edition differs, or the whole was read %d times", round, wholes)
			}
			if round%5 == 4 {
				e = saved
			}
		}
	})
}

// An operator who edits one of a partner's many channels does not keep the edges busy.
func TestOneChangeCostsAnEditionTheSameHoweverManyChannelsItHas(t *testing.T) {
	tier.LongIfRaced(t)
	allocations := func(channels int) (n uint64) {
		synctest.Test(t, func(t *testing.T) {
			origin := wideOrigin(t, channels)
			r := &rig{T: t, origin: origin.Viewers(nil)}
			r.start(filepath.Join(t.TempDir(), "lineup.json.gz"))
			e := r.editionAfter(t, nil)
			r.editAt(t, origin, 4, catalog.Edit{Title: new("c4 renamed")})
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			r.editionAfter(t, e)
			runtime.ReadMemStats(&after)
			n = after.Mallocs - before.Mallocs
		})
		return n
	}
	if few, many := allocations(1000), allocations(4000); many > few+500 {
		t.Errorf("a change takes %d allocations among 1,000 channels, and %d among 4,000", few, many)
	}
}

// BenchmarkEditionAfterAChange follows a new title of one among 20,000 channels, which its programmes have too.
func BenchmarkEditionAfterAChange(b *testing.B) {
	origin := wideOrigin(b, 20_000)
	r := &rig{origin: origin.Viewers(nil)}
	r.start(filepath.Join(b.TempDir(), "lineup.json.gz"))
	e, turn := r.editionAfter(b, nil), 0
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		turn++
		r.editAt(b, origin, turn*148%20_000, catalog.Edit{Title: new(fmt.Sprint("Title ", turn))})
		b.StartTimer()
		e = r.editionAfter(b, e)
	}
}
