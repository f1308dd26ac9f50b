package apps

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/origin/catalog"
)

// largeOrigin returns a catalogue with an EPG of more than largeEPG bytes, for the channels of [sampleLineup].
func largeOrigin(t *testing.T) *catalog.Catalog {
	var c catalog.Contents
	hour := time.Now().Truncate(time.Hour)
	for i := range 16 {
		programmes := func(_, _ time.Time) (all []catalog.Programme) {
			for n := range time.Duration(40) {
				all = append(all, catalog.Programme{Title: fmt.Sprint("Show ", i), Description: strings.Repeat("x", 2000), AgeRating: "16",
					Start: hour.Add(n * time.Hour), End: hour.Add((n + 1) * time.Hour)})
			}
			return all
		}
		channel := catalog.Channel{Name: fmt.Sprint("c", i), Listing: catalog.Listing{GuideID: fmt.Sprint("a&", i)}}
		channel.Programmes = append(channel.Programmes, programmes)
		c.Channels = append(c.Channels, channel)
	}
	origin, err := catalog.New(catalog.Options{Contents: func() *catalog.Contents { return &c },
		Cut: func(context.Context, string, string, time.Time, time.Time) error { return nil }, Published: func(string) (time.Time, bool) { return time.Now(), false }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { origin.Close() })
	return origin
}

func withoutLogos(channels int) *lineup.Lineup {
	l := sampleLineup(channels)
	for _, e := range l.Channels {
		e.Image = ""
	}
	return l
}

// An edit reaches apps without a download of the whole EPG.
func TestAnEdgeFetchesOnlyTheChangedChannels(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		origin, l := largeOrigin(t), withoutLogos(16)
		var wholes atomic.Int64
		r := &rig{T: t, origin: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == GuidePath {
				wholes.Add(1)
			}
			return origin.Viewers(nil).Serve(ctx, req)
		})}
		r.start(filepath.Join(t.TempDir(), "lineup.json.gz"))
		zone, v, child := time.FixedZone("east", 3600), viewerOfMix(l, 255), viewerOfMix(l, 255)
		child.AgeLimit = new(6)
		f := func(edit error) {
			t.Helper()
			if edit != nil {
				t.Fatal(edit)
			}
			time.Sleep(maxRest)
			fetched, compressed := wholes.Load(), r.compressedBytes()
			got := r.firstMember(r.bytesOf(r.epg(accepting("gzip"), v, l, zone)))
			if strings.Contains(string(r.bytesOf(r.epg(accepting("identity"), child, l, zone))), "Show") {
				t.Error("a child gets a locked programme")
			}
			if n := r.compressedBytes() - compressed; fetched > 0 && (wholes.Load() != fetched || n > 100_000) {
				t.Errorf("the edit took %d requests for the whole EPG, and the compression of %d bytes", wholes.Load()-fetched, n)
			}
			if got != filtered(r.text(r.Fetch(t.Context(), GuidePath)), v, l, zone) {
				t.Error("the EPG is not the origin's")
			}
		}
		f(nil)
		f(origin.EditVersion(catalog.KindChannel, "c3", "", catalog.Edit{Title: new("Zebra")}))
		f(origin.SetProgrammes("c5", []catalog.Programme{{Title: "Final", Start: time.Now(), End: time.Now().Add(time.Hour)}}))
		f(origin.EditVersion(catalog.KindChannel, "c7", "", catalog.Edit{Hidden: new(true)}))
	})
}

// After a restart apps have their EPG at once whatever the origin does, with the channels that they may watch now.
func TestTheSavedEPGIsServedAfterARestart(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		origin, l, dir := largeOrigin(t).Viewers(nil), withoutLogos(16), t.TempDir()
		r := &rig{T: t, origin: origin}
		restart := func() {
			time.Sleep(time.Minute)
			synctest.Wait() // the former server has read r.origin in the background
			r.start(filepath.Join(dir, "lineup.json.gz"))
		}
		epg := r.text(r.Fetch(t.Context(), GuidePath))
		f := func(mix int, l *lineup.Lineup, known *lineup.Lineup) {
			t.Helper()
			v, began := viewerOfMix(l, mix), time.Now()
			got := r.firstMember(r.bytesOf(r.epg(accepting("gzip"), v, l, time.UTC)))
			if got != filtered(epg, v, known, time.UTC) || time.Since(began) > 0 {
				t.Errorf("mix %d: the EPG differs, or took %v", mix, time.Since(began))
			}
		}
		restart()
		f(255, l, l)

		restart()
		r.origin = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			time.Sleep(10 * time.Second)
			return web.Text(http.StatusServiceUnavailable, "starting"), nil
		})
		f(1, l, l)
		f(255, withoutLogos(9), l)

		restart()
		r.origin = origin
		f(255, l, l)
		synctest.Wait()
		if r.compressedBytes() > 0 {
			t.Errorf("a restart took the compression of %d bytes", r.compressedBytes())
		}

		restart()
		names, _ := filepath.Glob(filepath.Join(dir, "epg", "utc", "*.deflate"))
		if err := os.WriteFile(names[0], []byte("damaged"), 0o600); err != nil {
			t.Fatal(err)
		}
		f(255, l, l)

		time.Sleep(40 * time.Hour)
		restart()
		r.origin = nil
		if _, err := r.guide(t.Context(), accepting("gzip"), viewerOfMix(l, 0), l, time.UTC); err == nil {
			t.Error("an EPG whose programmes are over is served")
		}
	})
}

// The parts have all channels, and are for edges.
func TestSubscribersGetNoPartsOfTheEPG(t *testing.T) {
	r := newRig(t)
	for _, path := range []string{lineup.OutlinePath, lineup.Run{GuideID: "a&b'1"}.Path()} {
		if got := r.browse("red", path); got != "404" {
			t.Errorf("%s: %s", path, got)
		}
	}
}
