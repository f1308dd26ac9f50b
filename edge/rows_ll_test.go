package edge

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/web"
)

// onAir runs a test with a tower whose newest part is part 1 of segment 20, and an
// edge that another edge owns everything for.
func onAir(t *testing.T, f func(t *testing.T, w *tower, e *Edge)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 2, w, Options{})
		f(t, w, edges[0])
	})
}

func TestLL08AHintedPartIsHeldAndComesWholeThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		l := parks(t, e, "/v/s20.p2.m4s")
		wait(1200 * time.Millisecond)
		l.waits()
		w.air()
		g := l.got(200)
		if g.text != "bytes of s20.p2.m4s" || time.Since(l.from) != 1200*time.Millisecond {
			t.Errorf("%q after %v", g.text, time.Since(l.from))
		}
		want(t, "asked", w.count("/v/s20.p2.m4s"), 1)
	})
}

func TestLL09AnUnknownPartIs404AtOnceThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		l := parks(t, e, "/v/s20.p5.m4s")
		l.got(404)
		if d := time.Since(l.from); d > 100*time.Millisecond {
			t.Errorf("after %v", d)
		}
	})
}

// A hint that is withdrawn is no failure, for nobody who waits, and is not asked
// for again and again.
func TestLL10AWithdrawnHintIs404ThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		l := parks(t, e, "/v/s20.p2.m4s")
		parked := parks(t, e, up(20, 2))
		wait(300 * time.Millisecond)
		w.short()
		l.got(404)
		if d := time.Since(l.from); d != 300*time.Millisecond {
			t.Errorf("after %v", d)
		}
		parked.waits() // for the first part of the next
		w.air()
		parked.got(200).ends(t, "s21.p0.m4s")
		get(t, e, "/v/s20.p2.m4s")
		want(t, "asked", w.count("/v/s20.p2.m4s"), 1)
	})
}

func TestLL11AndLL12AHeldRequestIsAnsweredWhenThereIsNewsThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		part, segment := parks(t, e, up(20, 2)), parks(t, e, "/v/index.m3u8?_HLS_msn=20")
		wait(400 * time.Millisecond)
		part.waits()
		w.air()
		part.got(200).ends(t, "s20.p2.m4s")
		segment.waits()
		w.air()
		segment.got(200).ends(t, "s20.m4s")
		want(t, "asked upstream", w.count(""), 2)
	})
}

func TestLL13AndLL21BadDirectivesAre400ThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		for _, q := range []string{"_HLS_part=1", "_HLS_msn=abc", "_HLS_msn=-1", "_HLS_msn=1.5", "_HLS_msn=", "_HLS_msn=1&_HLS_msn=1", "_HLS_msn=" + strings.Repeat("9", 21)} {
			says(t, e, "/v/index.m3u8?"+q, 400, "")
		}
		want(t, "asked upstream", w.count(""), 0)
	})
}

// 400 goes through, and is not kept: a moment pending it is not too far ahead any more.
func TestLL14AndLL15WhatIsTooFarAheadIs400ThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		for _, target := range []string{"/v/index.m3u8?_HLS_msn=22", up(20, 9)} {
			l := parks(t, e, target)
			l.got(400)
			want(t, "answered after", time.Since(l.from), time.Duration(0))
		}
		var held []pending
		for _, target := range []string{"/v/index.m3u8?_HLS_msn=20", "/v/index.m3u8?_HLS_msn=21", up(20, 8)} {
			held = append(held, parks(t, e, target))
		}
		for _, l := range held {
			l.waits()
		}
		for range 10 {
			wait(500 * time.Millisecond)
			w.air()
		}
		for _, l := range held {
			l.got(200)
		}
		says(t, e, up(20, 9), 200, "")
	})
}

func TestLL16APartBeyondTheLastIsTheFirstOfTheNextThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		l := parks(t, e, up(20, 4))
		w.air()
		w.air()
		l.waits()
		get(t, e, "/v/index.m3u8") // the edge knows of the end of segment 20 now
		again := parks(t, e, "/v/index.m3u8?_HLS_part=4&_HLS_msn=20")
		again.waits()
		w.air()
		l.got(200).ends(t, "s21.p0.m4s")
		again.got(200).ends(t, "s21.p0.m4s")
		want(t, "asked upstream", w.count(up(20, 4)), 1)
	})
}

// Whoever is behind gets the newest playlist at once, and nobody is asked.
func TestLL17AnOlderDirectiveIsAnsweredFromTheNewestThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		l := parks(t, e, up(20, 2))
		wait(5 * time.Second)
		w.air()
		if g := l.got(200); flat(g).Has("Age") || g.Get("Cache-Control") != "max-age=12, stale-if-error=60" {
			t.Errorf("%v", g.Flatten())
		}
		born := time.Now().UTC().Format(time.RFC1123)
		w.count("")
		wait(1900 * time.Millisecond)
		for target, life := range map[string]string{
			up(20, 1): "max-age=12, stale-if-error=60", up(19, 3): "max-age=12, stale-if-error=60", "/v/index.m3u8?_HLS_msn=18": "max-age=12, stale-if-error=60",
			up(3, 0): "max-age=1", "/v/index.m3u8?_HLS_msn=0": "max-age=1",
		} {
			g := says(t, e, target, 200, "")
			g.ends(t, "s20.p2.m4s")
			if g.Get("Age") != "1" || g.Get("Cache-Control") != life || g.Get("Date") != strings.Replace(born, "UTC", "GMT", 1) {
				t.Errorf("%s: %v", target, g.Flatten())
			}
			resp, ok := atOnce(e, newRequest("GET", target))
			if !ok {
				t.Fatalf("%s is not at hand", target)
			}
			resp.Close()
		}
		want(t, "asked upstream", w.count(""), 0)
	})
}

// An encoder has stopped: upstream's cap is the viewer's, and one try is all.
func TestLL18AStalledEncoderIs503ThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		l := parks(t, e, up(20, 2))
		g := l.got(503)
		if time.Since(l.from) != 6*time.Second || g.Get("Retry-After") != "2" || strings.Contains(g.Get("Cache-Control"), "max-age") {
			t.Errorf("after %v: %v", time.Since(l.from), g.Flatten())
		}
		want(t, "asked", w.count(""), 1)
		wait(time.Second) // and it is not kept
		l = parks(t, e, up(20, 2))
		w.air()
		l.got(200)
	})
}

func TestLL19AndLL20TheEndReleasesAllThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		parked, segment := parks(t, e, up(20, 2)), parks(t, e, "/v/index.m3u8?_HLS_msn=21")
		w.change(func() { w.ended = true })
		whole := parked.got(200).text
		want(t, "text", segment.got(200).text, whole)
		for _, target := range []string{up(20, 3), "/v/index.m3u8", "/v/index.m3u8?_HLS_msn=500"} {
			says(t, e, target, 200, whole)
		}
	})
}

func TestLL22AndLL26DeltaUpdatesAreKeptApartThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		w.count("")
		delta, full := parks(t, e, up(20, 2)+"&_HLS_skip=YES"), parks(t, e, up(20, 2))
		delta.waits()
		w.air()
		g := delta.got(200)
		if n := strings.Count(g.text, "#EXT-X-SKIP"); n != 1 || strings.Contains(full.got(200).text, "#EXT-X-SKIP") {
			t.Errorf("%q", g.text)
		}
		want(t, "asked", w.count(""), 2)
		// Who is behind and can do with a delta update gets the newest of these.
		for _, target := range []string{up(20, 1) + "&_HLS_skip=YES", "/v/index.m3u8?_HLS_skip=YES&_HLS_msn=18"} {
			says(t, e, target, 200, g.text)
		}
		want(t, "asked for older ones", w.count(""), 0)
		says(t, e, up(20, 1)+"&_HLS_skip=v2", 200, "")
		says(t, e, up(19, 1)+"&_HLS_skip=v2", 200, "")
		want(t, "asked for another kind", w.count(""), 1)
	})
}

// Viewers whose line was down lack what the newest delta update skips. They share one whole playlist.
func TestViewersWhoAreFarBehindGetTheWholePlaylist(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		delta, whole := parks(t, e, up(20, 2)+"&_HLS_skip=YES"), parks(t, e, up(20, 2))
		w.air()
		delta.got(200)
		whole.got(200)
		w.count("")
		for msn := range 16 {
			says(t, e, up(msn, 1)+"&_HLS_skip=YES", 200, w.text(false))
		}
		want(t, "asked", w.count(""), 0)
	})
}

func TestLL32LifetimesThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		l := parks(t, e, up(20, 2))
		w.air()
		if g := l.got(200); !strings.HasPrefix(g.Get("Cache-Control"), "max-age=12") {
			t.Errorf("%v", g.Flatten())
		}
		if g := get(t, e, "/v/index.m3u8"); !strings.HasPrefix(g.Get("Cache-Control"), "max-age=1") || strings.HasPrefix(g.Get("Cache-Control"), "max-age=12") {
			t.Errorf("%v", g.Flatten())
		}
		if g := get(t, e, "/v/s19.p3.m4s"); g.Get("Cache-Control") != "max-age=60, immutable" {
			t.Errorf("%v", g.Flatten())
		}
		// Kept for six target durations, also here.
		w.count("")
		wait(11 * time.Second)
		says(t, e, up(20, 2), 200, "")
		want(t, "asked", w.count(""), 0)
		wait(2 * time.Second)
		says(t, e, up(20, 2), 200, "")
		want(t, "asked", w.count(""), 1)
	})
}

func TestLL33UrgencyGoesThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		for range 2 { // the second from what is kept
			for target, urgency := range map[string]string{"/index.m3u8": "u=1", "/v/index.m3u8": "u=1", up(20, 1): "u=1", "/v/s20.p1.m4s": "u=3"} {
				want(t, target, get(t, e, target).Get("Priority"), urgency)
			}
		}
	})
}

func TestLL34AMultivariantPlaylistIsNotHeldThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		l := parks(t, e, "/index.m3u8?_HLS_msn=99")
		l.got(200)
		want(t, "answered after", time.Since(l.from), time.Duration(0))
	})
}

// A foreign origin that says nothing of lifetimes: the profile's hold (HLSbis B.1).
func TestTheProfilesLifetimesHoldWhereNothingIsSaid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		silentTower := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			resp, err := w.Serve(ctx, req)
			if resp != nil {
				resp.Header.Del("Cache-Control")
				resp.Header.Del(live.PublishingField)
			}
			return resp, err
		})
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, silentTower)
		l := parks(t, e, up(20, 2))
		w.air()
		l.got(200)
		w.count("")
		for range 11 {
			says(t, e, up(20, 2), 200, "")
			wait(time.Second)
		}
		want(t, "asked for the version within six target durations", w.count(""), 0)
		wait(2 * time.Second)
		says(t, e, up(20, 2), 200, "")
		want(t, "and then", w.count(""), 1)
		get(t, e, "/v/index.m3u8")
		w.count("")
		wait(1100 * time.Millisecond)
		get(t, e, "/v/index.m3u8")
		want(t, "without directives within a second", w.count(""), 1)
	})
}

func (g got) String() string { return fmt.Sprint(g.Status, " ", g.text) }
