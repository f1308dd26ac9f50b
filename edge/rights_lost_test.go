package edge

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/directory"
	"weir/internal/protocol/rights"
	"weir/internal/transport/web"
)

// wantAbroad checks what a viewer in France gets of a channel.
func wantAbroad(t *testing.T, e *Edge, channel, want string) {
	t.Helper()
	if got := verdictOn(t, e, comingFrom(inFR, "/live/"+channel+"/hd/1.m4s")); got != want {
		t.Errorf("%s: %s, want %s", channel, got, want)
	}
}

func wantWarning(t *testing.T, e *Edge, text string, want bool) {
	t.Helper()
	if all := strings.Join(e.Warnings().Texts(), "\n"); strings.Contains(all, text) != want {
		t.Errorf("the warnings are %q, and a warning with %q is wanted: %t", all, text, want)
	}
}

// News has a limit of its own, which relay inherits. The origin's records are lost, and then the origin is replaced.
func TestAnEmptyStoreLiftsNoLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, german := Options{Countries: atlas{}, RightsFile: filepath.Join(t.TempDir(), "rights.json")}, rights.Rule{Countries: []string{"DE"}}
		origin := newLicensor()
		states := func(rules rights.Rules, versions rights.Versions) {
			origin.directory.Store(&directory.Directory{Rights: &rules, RightsVersions: versions})
			time.Sleep(time.Second)
		}
		limited := rights.Rules{"/live/news": german, "/live/relay": german}
		states(limited, rights.Versions{"/live/news": 10})
		e := following(t, o, origin)
		are := func(want string, lost bool) {
			t.Helper()
			wantAbroad(t, e, "news", want)
			wantAbroad(t, e, "relay", want)
			wantWarning(t, e, "lost territories, which the edge keeps: /live/news [DE], /live/relay [DE]", lost)
		}
		are("territory", false)
		states(rights.Rules{}, rights.Versions{})
		are("territory", true)
		states(limited, rights.Versions{"/live/news": 10}) // a restore
		are("territory", false)
		states(rights.Rules{}, rights.Versions{"/live/news": 5}) // of an older snapshot
		are("territory", true)

		o.Origins = func() []Origin { return []Origin{{Name: "replacement", Handler: origin}} }
		e = following(t, o)
		are("territory", true)
		states(rights.Rules{}, rights.Versions{"/live/news": 11}) // weir rights reset
		are("shared", false)

		states(limited, rights.Versions{"/live/news": rights.Configured})
		are("territory", false)
		states(rights.Rules{}, rights.Versions{}) // the entry has left the config file
		are("shared", false)
	})
}

func TestAnEdgeWithoutRightsOpensNoLimitedTitle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, origin := Options{Countries: atlas{}, RightsFile: filepath.Join(t.TempDir(), "rights.json")}, newLicensor()
		unsure := &directory.Directory{Unsure: true}
		origin.directory.Store(unsure)
		e := following(t, o, origin)
		for range 2 {
			wantAbroad(t, e, "news", "rights_loading")
			time.Sleep(time.Minute)
		}
		wantWarning(t, e, "has no current rights", true)
		origin.set(rights.Rules{})
		time.Sleep(time.Second)
		wantAbroad(t, e, "news", "shared")
		wantWarning(t, e, "has no current rights", false)

		origin.directory.Store(unsure) // the edge has saved that nothing is limited
		wantAbroad(t, following(t, o, origin), "news", "shared")
	})
}

func TestAProxyThatHidesTheDirectoryOpensNoLimitedTitle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := newLicensor()
		e := following(t, Options{Countries: atlas{}}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == directory.Path {
				return web.NewResponse(404, nil), nil
			}
			resp, err := origin.Serve(ctx, req)
			if strings.HasPrefix(req.Path, "/live/news/") {
				resp.Header.Set(rights.LimitedField, "1")
			}
			return resp, err
		}))
		wantAbroad(t, e, "sport", "shared")
		wantAbroad(t, e, "news", "rights_loading")
		wantWarning(t, e, directory.Path, true)
	})
}

// An upgraded origin refuses an edge that proves no secret. A title that is free in the edge's copy would stay so for good.
func TestAnEdgeThatLosesTheDirectorySaysWhatItKeeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, refuses := newMarker(), new(atomic.Bool)
		m.directory.Load().Rights = &rights.Rules{"/live/film": {Free: true}}
		e := following(t, Options{}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if refuses.Load() {
				return web.NewResponse(404, nil), nil
			}
			return m.Serve(ctx, req)
		}))
		get(t, e, "/live/sport/hd/index.m3u8")
		for _, is := range []bool{false, true, false} {
			refuses.Store(is)
			time.Sleep(2 * time.Minute)
			wantWarning(t, e, "has no current rights", is)
			wantWarning(t, e, "key for watermarks", is)
		}
	})
}

// News was limited while the edge was down, and the directory is late.
func TestSavedRightsOpenNoTitleThatWasLimitedSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, origin := Options{Countries: atlas{}, RightsFile: filepath.Join(t.TempDir(), "rights.json")}, newLicensor()
		german := rights.Rule{Countries: []string{"DE"}}
		origin.set(rights.Rules{"/live/film": german})
		following(t, o, origin)
		origin.directory.Store(&directory.Directory{Unsure: true})
		time.Sleep(time.Second)
		e := following(t, o, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			resp, err := origin.Serve(ctx, req)
			if strings.HasPrefix(req.Path, "/live/news/") || strings.HasPrefix(req.Path, "/live/film/") {
				resp.Header.Set(rights.LimitedField, "1")
			}
			return resp, err
		}))
		wantAbroad(t, e, "sport", "shared")
		wantAbroad(t, e, "news", "rights_loading")
		wantWarning(t, e, "has no current rights", true)
		if g := ask(t, e, comingFrom(inDE, "/live/film/hd/1.m4s")); g.Status != 200 {
			t.Errorf("a title whose limit is saved: %d %s", g.Status, g.text)
		}
		origin.set(rights.Rules{"/live/film": german, "/live/news": german})
		time.Sleep(time.Second)
		wantAbroad(t, e, "news", "territory")
		wantWarning(t, e, "has no current rights", false)
	})
}

// The cache outlasts the edge, as a disk does.
func TestDamagedRightsOpenNothingInTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, origin := Options{Countries: atlas{}, RightsFile: filepath.Join(t.TempDir(), "rights.json")}, newLicensor()
		e := following(t, o, origin)
		verdictOn(t, e, comingFrom(inDE, "/live/news/hd/1.m4s"))
		if err := os.WriteFile(o.RightsFile, []byte("damaged"), 0o600); err != nil {
			t.Fatal(err)
		}
		origin.down.Store(true)
		o.Cache = e.opts.Cache
		wantAbroad(t, following(t, o, origin), "news", "upstream_unreachable")
	})
}
