package policy

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"weir/internal/base/cowmap"
	"weir/internal/media"
	"weir/internal/storage/records"
)

// Origins compare their copies in a bucket byte by byte, also those of other releases.
func TestARenderingIsTheJSONOfItsTestimony(t *testing.T) {
	keys := rapid.SampledFrom([]string{All, "/live/a", "/live/b", Series + `"Tom" & Jerry`})
	schemes := rapid.SampledFrom([]media.Scheme{media.Clear, media.CBCS})
	histories := rapid.MapOf(keys, rapid.Custom(func(t *rapid.T) revision {
		return revision{Scheme: schemes.Draw(t, "scheme"), Version: rapid.Int64Range(1, 3).Draw(t, "version")}
	}))
	rapid.Check(t, func(t *rapid.T) {
		var r rendering
		for range 4 {
			s := &settings{recorded: cowmap.Of(histories.Draw(t, "recorded"))}
			s.kept.Settings = history(histories.Draw(t, "kept")).ahead(s.recorded.Get)
			s.kept.Doubt.Since = rapid.Int64Range(0, 1).Draw(t, "doubt")
			titles := Rules(rapid.MapOf(keys, schemes).Draw(t, "titles"))
			want, _ := json.Marshal(s.kept.merge(testimony{Settings: maps.Collect(s.recorded.All()), Titles: titles}))
			if got := r.of(s, titles); string(got) != string(want) {
				t.Fatalf("%s, want %s", got, want)
			}
		}
	})
}

func TestTheEncryptionOfOneTitleCostsTheSameAmongThousands(t *testing.T) {
	allocations := func(titles int) float64 {
		p := newPolicy(t, func() bool { return true })
		p.o.Allow = func(context.Context, Trial) error { return nil }
		var all []records.Change
		for i := range titles {
			all = append(all, records.Change{Kind: kind, Key: fmt.Sprint(Channel, i), Value: []byte(`{"scheme":"cenc"}`)})
		}
		must(t, p.o.Records.Write(t.Context(), all...))
		return testing.AllocsPerRun(4, func() {
			must(t, p.Change(t.Context(), "/live/news", "", new(media.CBCS)))
			must(t, p.Change(t.Context(), "/live/news", "", nil))
		})
	}
	if few, many := allocations(20), allocations(2000); many > 1.5*few {
		t.Errorf("%v allocations among 20 titles, and %v among 2,000", few, many)
	}
}
