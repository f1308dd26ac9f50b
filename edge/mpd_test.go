package edge

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/edge/steering"
	"weir/internal/format/dash"
	"weir/internal/protocol/streams"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/token"
)

const newsMPD = "/live/news/index.mpd"

// mpdOf returns a live MPD whose last five segments of two seconds end with that number.
func mpdOf(last int) string {
	rep := func(id, attributes string) string {
		return fmt.Sprintf(`<Representation id="%s" %s><SegmentTemplate initialization="%[1]s/init.mp4" media="%[1]s/1-$Number$.m4s" startNumber="%[3]d">`+
			`<SegmentTimeline><S t="%d" d="2" r="4"/></SegmentTimeline></SegmentTemplate></Representation>`, id, attributes, last-4, 2*(last-4))
	}
	return `<?xml version="1.0"?>` + "\n" + `<MPD type="dynamic" availabilityStartTime="1970-01-01T00:00:00Z" minimumUpdatePeriod="PT2S" publishTime="` +
		time.Unix(946684800+2*int64(last), 0).UTC().Format(time.RFC3339) + `"><Period id="1"><AdaptationSet contentType="video">` +
		rep("hd", `bandwidth="5000000" height="1080"`) + rep("sd", `bandwidth="900000" height="480"`) + `</AdaptationSet><AdaptationSet contentType="audio">` +
		rep("en", `bandwidth="100000"`) + `</AdaptationSet></Period><UTCTiming schemeIdUri="urn:mpeg:dash:utc:http-iso:2014" value="https://time.example.com/"/></MPD>`
}

// withLicense returns an MPD with the relative URL of a licence server.
func withLicense(mpd string) string {
	return strings.Replace(mpd, `"video">`, `"video"><ContentProtection><dashif:Laurl>weir.clearkey</dashif:Laurl></ContentProtection>`, 1)
}

// air publishes mpdOf(last) and its segments.
func (s *studio) air(last int, pairs ...string) {
	s.put(newsMPD, mpdOf(last), append(pairs, "Cache-Control", "max-age=3600", "ETag", fmt.Sprintf(`"%d"`, last))...)
	for _, id := range []string{"hd", "sd", "en"} {
		s.put("/live/news/"+id+"/init.mp4", "init")
		for n := last - 4; n <= last; n++ {
			s.put(fmt.Sprintf("/live/news/%s/1-%d.m4s", id, n), fmt.Sprint("segment ", n))
		}
	}
}

// Whatever lifetime the origin gives, players see each new segment, and the origin sees one request for all of them.
func TestALiveMPDIsFreshAndSharedAndOutlastsItsOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
		for last := 10; last < 13; last++ {
			s.air(last)
			for _, g := range crowd(e, 20, func(i int) *web.Request { return newRequest("GET", fmt.Sprint(newsMPD, "?_HLS_msn=", i)) }) {
				want(t, "MPD", g.text, mpdOf(last))
				want(t, "lifetime", g.Get("Cache-Control"), "max-age=1")
			}
			want(t, "requests", s.count(newsMPD), 1)
			says(t, e, newsMPD, 304, "", "If-None-Match", fmt.Sprintf(`"%d"`, last))
			wait(2 * time.Second)
		}
		s.files[newsMPD] = web.NewResponse(503, nil)
		says(t, e, newsMPD, 200, mpdOf(12))
		wait(3 * time.Second)
		want(t, "after a target duration", get(t, e, newsMPD).Status, 503)

		ended := strings.Replace(mpdOf(3), "dynamic", "static", 1)
		s.put(newsMPD, ended, "Cache-Control", "max-age=3600")
		wait(2 * time.Second)
		want(t, "lifetime of a static one", says(t, e, newsMPD, 200, ended).Get("Cache-Control"), "max-age=3600")
	})
}

// Only the MPD tells players of low latency that a segment has opened, and they have no buffer for an old one.
func TestALowLatencyMPDStaysYoungAcrossTwoEdges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := newStudio()
		s := splitOf(t, Options{}, one(origin), one(origin))
		s.heal("e2")
		low := func(last int) string { return strings.Replace(mpdOf(last), "PT2S", "PT0.5S", 1) }
		const step, steps = 50 * time.Millisecond, 41 // of a segment, so that each opens at another age of the cached MPD
		for last := 10; last < 30; last++ {
			origin.put(newsMPD, low(last), live.PublishingField, "a", "Content-Type", dash.MIMEType, "ETag", fmt.Sprintf(`"%d"`, last),
				"Cache-Control", "max-age=1, stale-while-revalidate=1, stale-if-error=60")
			for age := time.Duration(0); age < steps*step; age += step {
				for i, e := range s.edges {
					if get(t, e, newsMPD).text != low(last) && age >= 500*time.Millisecond {
						t.Fatalf("edge %d lacks segment %d after %v", i+1, last, age)
					}
				}
				wait(step)
			}
			if n := origin.count(newsMPD); n > 9 {
				t.Fatalf("the origin had %d requests during segment %d", n, last)
			}
		}
		origin.files[newsMPD] = web.NewResponse(503, nil)
		wait(10 * time.Second)
		says(t, s.edges[0], newsMPD, 200, low(29))
	})
}

func TestOnlyWeirsLowLatencyMPDIsRevalidatedWithinASecond(t *testing.T) {
	f := func(name, updates string, requests int, pairs ...string) {
		synctest.Test(t, func(t *testing.T) {
			origin := newStudio()
			e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{}, origin)
			origin.put(newsMPD, strings.Replace(mpdOf(10), "PT2S", updates, 1), append(pairs, "Content-Type", dash.MIMEType, "Cache-Control", "max-age=1")...)
			for range 3 {
				crowd(e, 20, func(int) *web.Request { return newRequest("GET", newsMPD) })
				wait(300 * time.Millisecond)
			}
			want(t, "requests for "+name, origin.count(newsMPD), requests)
		})
	}
	f("low latency", "PT0.5S", 3, live.PublishingField, "a")
	f("a steady one", "PT2S", 1, live.PublishingField, "a")
	f("another origin's", "PT0.5S", 1)
}

func TestAnMPDNeverGoesBackwards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := newStudio(), newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, first, second)
		first.air(20, live.PublishingField, "a")
		says(t, e, newsMPD, 200, mpdOf(20))
		first.air(18, live.PublishingField, "b")
		second.air(19, live.PublishingField, "c")
		for range 3 {
			wait(1100 * time.Millisecond)
			says(t, e, newsMPD, 200, mpdOf(20))
		}
		second.air(21, live.PublishingField, "c")
		wait(1100 * time.Millisecond)
		says(t, e, newsMPD, 200, mpdOf(21))
	})
}

func TestAnMPDThatStallsComesFromTheOtherOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := newStudio(), newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, first, second)
		first.air(20, live.PublishingField, "a")
		for i, last := range []int{20, 20, 22, 23} {
			second.air(20+i, live.PublishingField, "b")
			says(t, e, newsMPD, 200, mpdOf(last))
			says(t, e, fmt.Sprintf("/live/news/sd/1-%d.m4s", last), 200, fmt.Sprint("segment ", last))
			wait(2 * time.Second)
		}
	})
}

// Both origins of a split pair publish, with periods of their own. Each change between them may restart players.
func TestAnMPDDoesNotAlternateBetweenTheOriginsOfASplitPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := newStudio(), newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, first, second)
		seen := ""
		for last := 20; last < 40; last++ {
			if last < 22 || last > 26 { // then it publishes alone
				first.air(last+last%2, live.PublishingField, "a")
			}
			second.put(newsMPD, strings.Replace(mpdOf(last), `id="1"`, `id="2"`, 1), live.PublishingField, "b")
			_, period, _ := strings.Cut(get(t, e, newsMPD).text, `<Period id="`)
			if !strings.HasSuffix(seen, period[:1]) {
				seen += period[:1]
			}
			wait(2 * time.Second)
		}
		want(t, "periods", seen, "12")
		first.air(42, live.PublishingField, "a")
		wait(2 * time.Second)
		says(t, e, newsMPD, 200, mpdOf(42)) // the second has stalled in its turn
	})
}

func TestNoEdgeServesAnOlderMPDThanAnotherHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, lag := newStudio(), newStudio()
		s := splitOf(t, Options{}, one(lead), one(lag))
		lead.air(21)
		lag.air(15)
		says(t, s.edges[0], newsMPD, 200, mpdOf(21))
		wait(1500 * time.Millisecond)
		says(t, s.edges[1], newsMPD, 200, mpdOf(15))
		s.heal("e2")
		says(t, s.edges[0], newsMPD, 200, mpdOf(21))
		says(t, s.edges[1], newsMPD, 200, mpdOf(21))
	})
}

func TestTheWatchedSegmentsOfAnMPDAreFetchedAhead(t *testing.T) {
	for growing, next := range map[string]int{"": 11, ` availabilityTimeComplete="false"`: 9} {
		synctest.Test(t, func(t *testing.T) {
			s := newStudio()
			e := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
			air := func(last int) {
				s.air(last)
				s.put(newsMPD, strings.ReplaceAll(mpdOf(last), " startNumber", growing+" startNumber"))
				get(t, e, newsMPD)
			}
			air(10)
			get(t, e, fmt.Sprintf("/live/news/sd/1-%d.m4s", next-1))
			get(t, e, fmt.Sprintf("/live/news/en/1-%d.m4s", next-1))
			wait(2 * time.Second)
			s.total()
			air(11)
			want(t, "video", s.count(fmt.Sprintf("/live/news/sd/1-%d.m4s", next)), 1)
			want(t, "audio", s.count(fmt.Sprintf("/live/news/en/1-%d.m4s", next)), 1)
			want(t, "other requests", s.total(), 1)
			says(t, e, fmt.Sprintf("/live/news/sd/1-%d.m4s", next), 200, fmt.Sprint("segment ", next))
			want(t, "requests for the viewer", s.total(), 0)
		})
	}
}

// FFmpeg begins with its old names after a restart.
func TestSegmentsOfARestartedEncoderAreNotServedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
		s.air(10)
		get(t, e, newsMPD)
		says(t, e, "/live/news/sd/1-9.m4s", 200, "segment 9")
		s.put(newsMPD, strings.Replace(mpdOf(11), "1970", "1971", 1))
		s.put("/live/news/sd/1-9.m4s", "anew")
		wait(2 * time.Second)
		get(t, e, newsMPD)
		says(t, e, "/live/news/sd/1-9.m4s", 200, "anew")
	})
}

func TestAnMPDPassesTheViewersTokenOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		s, text := newStudio(), withLicense(mpdOf(10))
		s.put(newsMPD, gzipped(text), "Content-Encoding", "gzip", "Cache-Control", "max-age=1")
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, s)
		named := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			req.Host = "tv.example.com"
			return e.Serve(ctx, req)
		})
		f := func(target, wanted, control string, pairs ...string) {
			t.Helper()
			g := get(t, named, target, pairs...)
			want(t, target, g.text, wanted)
			want(t, "Cache-Control", g.Get("Cache-Control"), control)
			want(t, "with gzip", gunzipped(t, named, target, pairs...).text, wanted)
		}
		for _, ttl := range []time.Duration{time.Hour, 2 * time.Hour} {
			k := sign(ttl, "/live/news/")
			license := func(url string) string { return strings.Replace(text, "weir.clearkey", url, 1) }
			f("/t/"+k+newsMPD, license("http://tv.example.com/t/"+k+"/live/news/weir.clearkey"), "private, max-age=1")
			f(newsMPD, license("http://tv.example.com/live/news/weir.clearkey"), "private, max-age=1", "Authorization", "Bearer "+k)
			f(newsMPD, license("http://tv.example.com/live/news/weir.clearkey"), "private, no-store", "Authorization", "Bearer "+k, "X-Forwarded-Host", "other")
			f(newsMPD+"?token="+k, strings.NewReplacer(`.mp4"`, `.mp4?token=`+k+`"`, `.m4s"`, `.m4s?token=`+k+`"`).Replace(
				license("http://tv.example.com/live/news/weir.clearkey?token="+k)), "private, no-store")
		}
		want(t, "requests", s.total(), 1)
		want(t, "without a token", get(t, e, newsMPD).Status, 403)
		g := says(t, e, "/live/news/weir-time?lead=2", 200, "2000-01-01T00:00:02.000Z")
		want(t, "pages may read the time", g.Get(web.AllowOrigin), "*")
		want(t, "requests for the time", s.total(), 0)

		const clock = `<UTCTiming schemeIdUri="s" value="weir-time"/>`
		s.put("/live/news/clock.mpd", "<MPD>"+clock+"</MPD>")
		says(t, named, "/t/"+sign(time.Hour, "/live/news/")+"/live/news/clock.mpd", 200,
			"<MPD>"+clock+strings.Replace(clock, "weir", "http://tv.example.com/live/news/weir", 1)+"</MPD>")
	})
}

// FFmpeg skips a slot that fails, so the edge waits for it longer than for other segments.
func TestASlotMayBeHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := web.HandlerFunc(func(ctx context.Context, _ *web.Request) (*web.Response, error) {
			select {
			case <-time.After(13 * time.Second):
				return web.NewResponse(200, web.String("media")), nil
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		})
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, slow)
		says(t, e, "/live/news/hd/slot-1-2-3.m4s", 200, "media")
		want(t, "another segment", get(t, e, "/live/news/hd/e-3.m4s").Status, 504)
	})
}

// An origin of a pair freezes. The edge notices while it waits for a slot, and asks the other one.
func TestASlotIsNotAwaitedFromASilentOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, web.HandlerFunc(silent), &fake{answer: media})
		began := time.Now()
		if g := get(t, e, "/live/news/hd/slot-1-2-3.m4s"); g.Status != 200 || time.Since(began) > 5*time.Second {
			t.Errorf("%d after %v", g.Status, time.Since(began))
		}
		wait(30 * time.Second) // for the check of the silent one
	})
}

// Android takes its own clock if the last time source is relative. A CDN keeps the MPD for all viewers, so no viewer's
// X-Forwarded-Host may get into it.
func TestTheClockIsAbsoluteBehindAProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clock = `<UTCTiming schemeIdUri="s" value="weir-time"/>`
		s, public := newStudio(), ""
		s.put(newsMPD, "<MPD>"+clock+"</MPD>", "Cache-Control", "max-age=1")
		proxy := netip.MustParseAddrPort("10.0.0.1:1")
		clients := limit.New(limit.Rules{Proxies: []netip.Prefix{netip.PrefixFrom(proxy.Addr(), 32)}})
		e := awareEdge(t, live.PlaylistsOptions{}, Options{PublicURL: func() string { return public }, Clients: clients}, s)
		behind := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			req.Host, req.Remote = "edge1", proxy
			return e.Serve(ctx, req)
		})
		f := func(forwarded, site string) {
			t.Helper()
			g, wanted := get(t, behind, newsMPD, "X-Forwarded-Host", forwarded), clock
			if site != "" {
				wanted += strings.Replace(clock, "weir", site+"/live/news/weir", 1)
			}
			want(t, forwarded, g.text, "<MPD>"+wanted+"</MPD>")
			want(t, "Cache-Control", g.Get("Cache-Control"), "max-age=1")
		}
		f("edge1", "http://edge1")
		f("other", "")
		public = "https://tv.example.com"
		f("other", public)
	})
}

func TestALimitOfQualityHoldsForAnMPDAndItsSegments(t *testing.T) {
	const ladder = "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=5100000,RESOLUTION=1920x1080\nhd/index.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=1000000,RESOLUTION=854x480\nsd/index.m3u8\n"
	for _, kind := range []string{"own", "live", "static"} {
		synctest.Test(t, func(t *testing.T) {
			src, _, signed := signerOf(t)
			upTo := func(q token.Quality) string {
				return "/t/" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: q})
			}
			s := newStudio()
			s.air(10)
			if kind == "static" {
				s.put(newsMPD, strings.Replace(mpdOf(10), "dynamic", "static", 1))
			} else if kind == "own" {
				s.air(10, live.PublishingField, "a")
				s.put("/live/news/index.m3u8", ladder, "Cache-Control", "max-age=60")
			}
			s.put("/live/news/hd/1-2.m4s", "no longer listed")
			for _, most := range []token.Quality{{Height: 720}, {Bitrate: 1_000_000}} {
				for _, asksForMPD := range []bool{true, false} { // they may have it from another edge
					e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, s)
					if asksForMPD {
						g := get(t, e, upTo(most)+newsMPD)
						want(t, "hd, sd, audio", fmt.Sprint(strings.Contains(g.text, "hd/"), strings.Contains(g.text, "sd/"), strings.Contains(g.text, "en/")), "false true true")
						want(t, "Cache-Control", g.Get("Cache-Control"), "private, no-store")
					}
					for file, status := range map[string]int{"hd/1-10.m4s": 403, "hd/1-2.m4s": 403, "sd/1-10.m4s": 200, "en/1-10.m4s": 200} {
						want(t, fmt.Sprint(file, " of ", kind, ", after the MPD: ", asksForMPD), get(t, e, upTo(most)+"/live/news/"+file).Status, status)
					}
					want(t, "nothing left", get(t, e, upTo(token.Quality{Bitrate: 999_999})+newsMPD).Status, 403)
				}
			}
		})
	}
}

// Only a viewer with a limit is refused, since they could escape it.
func TestAnMPDThatCannotBeReadIsPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		s, text := newStudio(), "<!DOCTYPE MPD>"+mpdOf(10)
		s.put(newsMPD, text, "Cache-Control", "max-age=5")
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, s)
		c := token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}}
		says(t, e, "/t/"+signed(c)+newsMPD, 200, text)
		says(t, e, newsMPD+"?token="+signed(c), 200, text)
		c.Most.Height = 720
		g := get(t, e, "/t/"+signed(c)+newsMPD)
		want(t, g.text, g.Status == 502 && strings.HasPrefix(g.text, request.ReasonBadMPD), true)
	})
}

func TestDASHPlayersAreSteeredOffADrainedEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		k, s, edges := sign(time.Hour, "/live/news/"), newStudio(), threeEdges()[:2]
		s.air(10)
		f := launch(t, edges, Options{Tokens: src}, s)
		text := ask(t, f, requestTo("e1.example:8090", newsMPD+"?token="+k)).text
		const dir = "http://e1.example:8090/live/news/"
		head := `<BaseURL serviceLocation="_entry">` + dir + `</BaseURL><Location serviceLocation="_entry">` + dir + "index.mpd?token=" + k + "</Location><Period"
		tail := `<ContentSteering defaultServiceLocation="_entry">` + dir + "weir-steering.json?dash=1&amp;token=" + k + "</ContentSteering></MPD>"
		if !strings.Contains(text, head) || !strings.HasSuffix(text, tail) {
			t.Fatal(text)
		}
		edges[0].Closed = true
		m := asked(t, f, requestTo("e1.example:8090", "/live/news/weir-steering.json?dash=1&token="+k))
		want(t, "clones", fmt.Sprint(m.Priority, m.Clones), "[e2.a] [{_entry e2.a {e2.example:8090 map[] map[token:"+k+"]}}]")

		// The MPD of e2 names e2 as the entry, so the way back needs a clone too.
		edges[0].Closed, edges[1].Closed = false, true
		reload, _ := url.Parse(m.Reload)
		m = asked(t, f, requestTo(reload.Host, reload.RequestURI()+`&_DASH_pathway=%22_entry,e2.a%22`))
		want(t, "back", fmt.Sprint(m.Priority, m.Clones), "[e1.a] [{_entry e1.a {e1.example:8090 map[] map[token:"+k+"]}}]")
		// Shaka stays at e2's entry until an MPD lists e1, and says so.
		m = asked(t, f, requestTo(reload.Host, reload.RequestURI()+`&_DASH_pathway=_entry`))
		want(t, "back from the entry", fmt.Sprint(m.Priority), "[e1.a]")
	})
}

// Shaka ignores the clones of a steering manifest. Televisions would take any of several locations.
func TestAnMPDListsTheEdgesForPlayersInPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		k, s, edges := "/t/"+sign(time.Hour, "/live/news/"), newStudio(), make([]steering.Edge, 12)
		for i := range edges {
			edges[i] = steering.Edge{Name: fmt.Sprint("e", i), Run: "a", Host: fmt.Sprint("e", i, ".example"), Zone: fmt.Sprint(i % 3), Closed: i == 4}
		}
		s.air(10)
		f := launch(t, edges, Options{Tokens: src}, s)
		listed := func(pairs ...string) (ids string) {
			text := ask(t, f, requestTo("e7.example:8090", k+newsMPD, pairs...)).text
			for _, m := range regexp.MustCompile(`<BaseURL serviceLocation="(\w+)\.a">`).FindAllStringSubmatch(text, -1) {
				dir := `serviceLocation="` + m[1] + `.a">http://` + m[1] + ".example:8090" + k + "/live/news/"
				ids += m[1] + " "
				if !strings.Contains(text, dir+"</BaseURL>") || !strings.Contains(text, dir+"index.mpd</Location>") {
					t.Error(text)
				}
			}
			return ids
		}
		want(t, "a page of another site", listed("Origin", "https://www.example.com"), "e7 e3 e10 e5 e1 e8 e9 e0 ")
		want(t, "a page of the edge", listed("Sec-Fetch-Mode", "cors"), "e7 e3 e10 e5 e1 e8 e9 e0 ")
		want(t, "a television", listed(), "")
	})
}

// Behind a proxy that ends TLS and is not trusted, a BaseURL with http would keep every page from playing.
func TestAnMPDIsNotSteeredByAnotherSchemeThanTheEdgesHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, o := newStudio(), Options{Node: "e1", Steering: steeringOf(threeEdges())}
		s.air(10)
		o.Steering.Scheme = "https"
		e, req := awareEdge(t, live.PlaylistsOptions{}, o, s), requestTo("e1.example", newsMPD)
		want(t, "http", ask(t, e, req).text, mpdOf(10))
		req.TLS = true
		want(t, "https", strings.Contains(ask(t, e, req).text, ">https://e1.example/live/news/</BaseURL>"), true)
	})
}

// The cookie is sent for the segments and the licence, so the MPD has no token, and is renewed like a playlist.
func TestAnMPDRenewsASignedTokenByCookie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, key, signed := signerOf(t)
		raw := signed(token.Claims{Expires: time.Now().Add(10 * time.Second),
			Signed: token.Signed{Container: "regex:http://edge/live/news/.*", Renew: 30 * time.Second, Transport: 1, Depth: 2}})
		s, cookie := newStudio(), ""
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src, RenewWith: func() token.Key { return key }, Steering: steeringOf(threeEdges())}, s)
		for last := 10; last < 40; last += 10 {
			s.put(newsMPD, withLicense(mpdOf(last)))
			g := ask(t, e, requestTo("edge", newsMPD+"?URISigningPackage="+raw, "Cookie", cookie))
			want(t, "MPD", g.text, strings.Replace(withLicense(mpdOf(last)), "weir.clearkey", "http://edge/live/news/weir.clearkey", 1))
			want(t, "Cache-Control", g.Get("Cache-Control"), "private, no-store")
			cookie, _, _ = strings.Cut(g.Get("Set-Cookie"), ";")
			wait(20 * time.Second)
		}
	})
}

// A player that keeps reloading its MPD does not take its stream back. A viewer who starts again after a pause does.
func TestAnEndedDASHStreamStartsAgainAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, plays, judge := newRegister(t), streams.NewPlays(100, 1), streams.NewJudge(100)
		e := newEdge(t, Options{Subscribers: r.Copy, Plays: plays}, &fake{answer: media})
		link := r.put(subscriber.Subscriber{Name: "ann", Streams: 1})[0]
		watch := func(seconds int, channels ...string) (statuses string) {
			judging(plays, judge, seconds, func() {
				statuses = ""
				for _, name := range channels {
					status := get(t, e, link+"/live/"+name+"/index.mpd").Status
					statuses += fmt.Sprint(status, " ")
					if status == 200 {
						get(t, e, link+"/live/"+name+"/sd/1.m4s")
					}
					wait(time.Millisecond)
				}
			})
			return statuses
		}
		want(t, "both", watch(60, "news", "sport"), "403 200 ")
		watch(13, "sport")
		want(t, "after a pause", watch(1, "news"), "200 ")
		want(t, "then", watch(30, "news", "sport"), "200 403 ")
	})
}

func TestAPurgedMPDMayBeginEarlier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
		s.air(20)
		get(t, e, newsMPD)
		s.air(18)
		want(t, "purge", e.Purge(cache.Purge{Scope: cache.URL, Value: newsMPD}), nil)
		says(t, e, newsMPD, 200, mpdOf(18))
	})
}

func TestAnMPDOpensOnlyForTheTimesOfItsToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		wait(2 * 365 * 24 * time.Hour)
		now := time.Now()
		k := signed(token.Claims{Expires: now.Add(time.Hour), Paths: []string{"/"}, From: now.Add(-2 * time.Hour), Until: now.Add(-time.Hour)})
		e := newEdge(t, Options{Tokens: src}, &fake{answer: answering(200, mpdOf(10))})
		span := func(from, until int64) string { return fmt.Sprintf("@%d-%d/", now.Unix()-from, now.Unix()-until) }
		for dir, status := range map[string]int{"": 403, span(7200, 3600): 200, span(7300, 3600): 403, span(7200, 60): 403} {
			want(t, dir, get(t, e, "/t/"+k+"/live/news/"+dir+"index.mpd").Status, status)
		}
	})
}

func TestASubscriberWatchesDASHByTheirLinkAndIsCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRegister(t), newStudio()
		link := r.put(subscriber.Subscriber{Name: "ann"})[0]
		s.air(10)
		s.put(newsMPD, withLicense(mpdOf(10)))
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Subscribers: r.Copy, Audience: audience.New(audience.Options{})}, s)
		g := ask(t, e, requestTo("tv.example.com", link+newsMPD))
		want(t, g.text, strings.Contains(g.text, ">http://tv.example.com"+link+"/live/news/weir.clearkey<"), true)
		want(t, "another package", get(t, e, link+"/live/film/index.mpd").Status, 403)
		for _, file := range []string{"en/1-9.m4s", "sd/1-9.m4s", "en/1-10.m4s"} {
			want(t, file, get(t, e, link+"/live/news/"+file).Status, 200)
		}
		c := news(e)
		want(t, "viewers", fmt.Sprint(c.Viewers, " ", c.Groups[0].Rendition), "1 sd")
	})
}
