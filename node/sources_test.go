package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

func TestAPairSharesASource(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	t.Parallel()
	a, b := newPairSites(t)
	a.start(pairKey)
	b.start(pairKey)
	a.becomes("in_sync")
	b.becomes("in_sync")
	shareASource(t, a.operator, b.operator)
}

func TestAFleetSharesASource(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	database := pgserver.Start(t).URL
	join := func() operator {
		cfg := operatedConfig(t)
		cfg.Encoder.FFmpeg, cfg.Encoder.ChannelsFile = "ffmpeg", ""
		cfg.Database, cfg.Fleet.Listen = database, "127.0.0.1:0"
		o := newOperator(t, cfg)
		eventually(t, "the fleet's channels", func() bool {
			_, err := o.Import(t.Context(), api.ImportRequest{DryRun: true})
			return err == nil
		})
		return o
	}
	shareASource(t, join(), join())
}

// shareASource imports and edits at one origin, and refreshes at another.
func shareASource(t *testing.T, a, b operator) {
	var lists, guides atomic.Int64
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/epg.xml" {
			guides.Add(1)
			fmt.Fprint(w, "<tv></tv>")
			return
		}
		fmt.Fprintf(w, "#EXTM3U url-tvg=\"http://%s/epg.xml?password=hunter2\"\n#EXTINF:-1 group-title=\"TV\",Day %d\nhttp://%[1]s/1.ts\n", r.Host, lists.Add(1))
	}))
	defer partner.Close()
	ctx := t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(a.Import(ctx, api.ImportRequest{Source: "partner", URL: partner.URL + "/hunter2.m3u"}))
	must(a.EditListing(ctx, "channel", "day-1", api.Listing{Tags: &[]string{"Basic"}}))
	bothHave := func(title string) {
		t.Helper()
		for _, o := range []operator{a, b} {
			eventually(t, title, func() bool {
				l, err := o.Listing(ctx, "channel", "day-1")
				return err == nil && *l.Title == title && fmt.Sprint(*l.Tags) == "[Basic]"
			})
		}
	}
	bothHave("Day 1")
	must(b.RefreshSource(ctx, "partner", api.RefreshRequest{}))
	bothHave("Day 2")
	eventually(t, "both have the list's EPG", func() bool { return guides.Load() >= 2 })
	if log := a.log.String() + b.log.String(); strings.Contains(log, "hunter2") {
		t.Errorf("a secret is in the log:\n%s", log)
	}
}

// Two partners call different stations 101, and a third has no EPG. Each channel has its own partner's programmes or none.
func TestEachListHasItsOwnEPG(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	start := time.Now().UTC().Truncate(time.Hour).Add(5 * time.Hour)
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch name, file, _ := strings.Cut(r.URL.Path[1:], "/"); {
		case file == "epg.xml":
			fmt.Fprintf(w, `<tv><programme channel="101" start="%s"><title>Of %s</title></programme></tv>`, start.Format("20060102150405"), name)
		case name == "c":
			fmt.Fprintf(w, "#EXTM3U\n#EXTINF:-1 tvg-id=\"101\",C\nhttp://%s/c/1.ts\n", r.Host)
		default:
			fmt.Fprintf(w, "#EXTM3U url-tvg=\"http://%s/%s/epg.xml\"\n#EXTINF:-1 tvg-id=\"101\",%[2]s\nhttp://%[1]s/%[2]s/1.ts\n", r.Host, name)
		}
	}))
	defer partner.Close()
	o, ctx := newOperator(t, operatedConfig(t)), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	airs := func(want string) {
		t.Helper()
		eventually(t, want, func() bool {
			var got []string
			for _, name := range []string{"a", "b", "c"} {
				all, err := o.Programmes(ctx, name, start.Add(-2*time.Hour), start.Add(time.Hour))
				must(nil, err)
				for _, p := range all.Programmes {
					got = append(got, fmt.Sprint(name, ": ", p.Title, " ", p.Start.Sub(start)))
				}
			}
			return strings.Join(got, ", ") == want
		})
	}
	for _, name := range []string{"a", "b", "c"} {
		must(o.Import(ctx, api.ImportRequest{Source: name, URL: partner.URL + "/" + name + "/list.m3u"}))
	}
	airs("a: Of a 0s, b: Of b 0s")
	must(o.ChangeSettings(ctx, api.SettingsRequest{Set: map[string]any{"catalog.guide_shifts": "{source: b, shift: -1h}"}}))
	airs("a: Of a 0s, b: Of b -1h0m0s")
	must(o.EditListing(ctx, "channel", "c", api.Listing{GuideID: new("b/101")}))
	airs("a: Of a 0s, b: Of b -1h0m0s, c: Of b -1h0m0s")
}
