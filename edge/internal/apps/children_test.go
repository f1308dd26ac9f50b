package apps

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

func TestAChildsListsDoNotNameProgrammesAboveTheirLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		airs := func(film string, hours time.Duration) catalog.Programme {
			start := time.Now().Add(hours * time.Hour)
			return catalog.Programme{Title: film, Film: film, Start: start, End: start.Add(time.Hour)}
		}
		c := catalog.Contents{Channels: []catalog.Channel{{Name: "mixed"}}, Films: []catalog.Film{{Name: "cartoon"},
			{Name: "horror", Listing: catalog.Listing{Hidden: true, Facts: api.Facts{AgeRating: "18"}}},
			{Name: "night", Listing: catalog.Listing{Hidden: true, Facts: api.Facts{Adult: true}}}}}
		origin, err := catalog.New(catalog.Options{Contents: func() *catalog.Contents { return &c },
			Cut: func(context.Context, string, string, time.Time, time.Time) error { return nil }, Published: func(string) (time.Time, bool) { return time.Now(), false }})
		if err != nil {
			t.Fatal(err)
		}
		defer origin.Close()
		if err := origin.SetProgrammes("mixed", []catalog.Programme{airs("horror", 0), airs("cartoon", 1), airs("night", 2), airs("horror", 120)}); err != nil {
			t.Fatal(err)
		}
		r := &rig{T: t, origin: origin.Viewers(nil), zone: time.UTC}
		r.start("")
		adult, child := r.viewer("all"), r.viewer("all")
		child.AgeLimit, child.Reach = new(12), "child"
		list := func(path string, v *Viewer) string { return r.text(r.Browse(t.Context(), accepting(""), path, v)) }
		for _, path := range []string{GuidePath, "/catalog.json", "/catalog/live/mixed.json"} {
			if text := list(path, child); strings.Contains(text, "horror") || strings.Contains(text, "night") || strings.Count(text, "cartoon") == 0 {
				t.Errorf("%s: %s", path, text)
			}
		}
		if text := list("/catalog/epg/mixed.json", child); text != "404" {
			t.Errorf("the EPG for edges: %s", text)
		}
		if text := list(GuidePath, adult); !strings.Contains(text, "horror") || strings.Count(text, "<programme") != strings.Count(list(GuidePath, child), "<programme") {
			t.Errorf("an adult's EPG: %s", text)
		}
	})
}
