package audience

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/edge/history"
	"weir/edge/internal/cmcd"
	"weir/internal/transport/web"
	"weir/token"
)

const (
	phone = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Version/18.0 Safari/604.1"
	box   = "TiviMate/5.1 (Linux; Android 11)"
)

// request returns one for a segment.
func (v client) request(path string) *Request {
	return &Request{Now: time.Now(), Path: path, Kind: Segment, Claims: v.claims, Client: netip.MustParseAddr(v.address),
		Header: new(web.NewHeader("User-Agent", v.agent)), Catalog: picturesByName{}}
}

// enter requests the playlist with which players start.
func (v client) enter(path string, steered bool) {
	r := v.request(path)
	r.Kind, r.Entry, r.Steered = Playlist, true, steered
	v.c.Record(r).Add(10)
}

// play fetches a segment of a channel every 2 s, while the edge counts as often.
func (v client) play(channel, report string, d time.Duration) {
	for range d / (2 * time.Second) {
		v.send(Segment, "/live/"+channel+"/720p/1.m4s", report)
		time.Sleep(2 * time.Second)
		v.c.Count()
	}
}

// wait lets time pass, while the edge counts.
func wait(c *Counter, d time.Duration) {
	for range d / (2 * time.Second) {
		time.Sleep(2 * time.Second)
		c.Count()
	}
}

// taken returns the sum of what an edge hands over.
func taken(c *Counter, stopping bool) history.Tally {
	sum := history.Tally{}
	for _, t := range c.TakeHistory(stopping) {
		sum.Add(t)
	}
	return sum
}

func distinct(r *history.Row) int64 {
	n, _, _ := r.Viewers.Count()
	return n
}

func values(t *history.Title, by history.Split) (all []string) {
	for p := range t.Parts {
		if p.By == by {
			all = append(all, p.Value)
		}
	}
	slices.Sort(all)
	return all
}

func TestAViewersFiguresAreInEachOfTheirRowsAndInTheRightMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now().Unix()
		c := New(Options{Edge: "e1", Country: func(netip.Addr) string { return "DE" }})
		v := client{c: c, address: "192.0.2.1", agent: phone}
		time.Sleep(21 * time.Second)
		v.enter("/live/news/index.m3u8", false)
		v.play("news", "msd=1200", 10*time.Second)
		v.play("news", `bs,bsd=(700),ec=("x")`, 2*time.Second)
		if early := c.TakeHistory(false); len(early) != 0 {
			t.Errorf("within the minute: %v", early)
		}
		v.play("news", "", 48*time.Second)
		wait(c, 2*time.Minute)

		first := history.Figures{history.Watched: 38_000, history.Reported: 38_000, history.Starts: 1, history.EdgeBytes: 2000,
			history.Stalls: 1, history.Stalled: 700, history.Errors: 1, history.StartTime: 1200, history.StartsWithin + 3: 1}
		second := history.Figures{history.Watched: 21_000, history.Reported: 21_000, history.EdgeBytes: 1000}
		minutes := c.TakeHistory(false)
		for at, want := range map[int64]history.Figures{start: first, start + 60: second} {
			for _, name := range []string{"news", history.AllTitles} {
				title, whole := minutes[at].Title(name), want
				whole[history.EdgeBytes] += 10 * int64(one(at == start)) // the playlist is of no session
				for p, want := range map[history.Part]history.Figures{
					{By: history.Country, Value: "DE"}: want, {By: history.Network, Value: "192.0.0.0/16"}: want,
					{By: history.Device, Value: "phone"}: want, {By: history.Form, Value: "hls"}: want, {By: history.Edge, Value: "e1"}: whole,
				} {
					if row := title.Part(p); row.Figures != want || distinct(row) != 1 {
						t.Errorf("%q, %v at %d: %v", name, p, at-start, row)
					}
				}
				if _, reporting, _ := title.Viewers.Count(); title.Figures != whole || reporting != 1 || len(title.Parts) != 5 {
					t.Errorf("%q at %d: %v", name, at-start, title)
				}
			}
		}
		if len(minutes) != 2 || len(c.TakeHistory(true)) != 0 || len(c.playing) != 0 {
			t.Errorf("%d minutes, %d devices", len(minutes), len(c.playing))
		}
	})
}

func TestADeviceThatZapsIsOneViewer(t *testing.T) {
	for name, report := range map[string]string{"an app": "", "a new session of CMCD for each channel": `sid="N"`} {
		synctest.Test(t, func(t *testing.T) {
			v := client{c: New(Options{}), address: "192.0.2.1", agent: box}
			for i, channel := range []string{"a", "b", "c", "a", "b", "d"} {
				v.enter("/live/"+channel+"/index.m3u8", false)
				v.play(channel, strings.ReplaceAll(report, "N", fmt.Sprint(i)), 4*time.Second)
				for _, ch := range v.c.Snapshot().Channels {
					if ch.Viewers != one(ch.Name == channel) {
						t.Errorf("%s: on %s, %s has %d viewers", name, channel, ch.Name, ch.Viewers)
					}
				}
			}
			all := taken(v.c, true)[history.AllTitles]
			if distinct(&all.Row) != 1 || all.Figures[history.Starts] != 6 || all.Figures[history.Watched] != 6*4000 {
				t.Errorf("%s: %d viewers, %v", name, distinct(&all.Row), all.Figures)
			}
		})
	}
}

func TestTheTimeAfterTheLastSegmentCountsOnce(t *testing.T) {
	f := func(name string, seconds int64, do func(v client)) {
		synctest.Test(t, func(t *testing.T) {
			v := client{c: New(Options{}), address: "192.0.2.1"}
			v.play("news", "", 22*time.Second) // the last segment was 2 s ago
			do(v)
			wait(v.c, time.Minute)
			if got := taken(v.c, true)["news"].Figures[history.Watched]; got != seconds*1000 {
				t.Errorf("%s: %d ms, want %d s", name, got, seconds)
			}
		})
	}
	zap := func(v client, channel string) {
		v.enter("/live/"+channel+"/index.m3u8", false)
		v.send(Segment, "/live/"+channel+"/720p/1.m4s", "")
	}
	f("the viewer leaves", 21, func(client) {})
	f("zaps", 22, func(v client) { zap(v, "sport") })
	f("starts another title later", 21, func(v client) {
		time.Sleep(10 * time.Second)
		zap(v, "sport")
	})
	f("zaps and returns between two counts", 22+1, func(v client) {
		zap(v, "sport")
		time.Sleep(1500 * time.Millisecond)
		v.enter("/live/news/index.m3u8", false)
		v.send(Segment, "/live/news/720p/1.m4s", "")
		time.Sleep(time.Second)
		zap(v, "sport")
	})
	f("gets one more segment while the edge stops", 22, func(v client) {
		v.c.count(time.Now(), true)
		r := v.request("/live/news/720p/1.m4s")
		r.Now = r.Now.Add(-1500 * time.Millisecond)
		v.c.Record(r)
	})
	f("is late", 32, func(v client) { // so long a pause tells nothing of its last segment
		wait(v.c, 10*time.Second)
		v.play("news", "", 2*time.Second)
	})
	f("is late, and loads the playlist again", 32, func(v client) {
		wait(v.c, 10*time.Second)
		zap(v, "news")
	})
}

// A recorder or a multiview.
func TestTwoStreamsOfADeviceBothCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1", agent: box}
		v.play("a", "", 4*time.Second)
		for range 10 {
			v.send(Segment, "/live/b/720p/1.m4s", "")
			v.play("a", "", 2*time.Second)
		}
		all := taken(v.c, true)[history.AllTitles]
		if counted(v.c, "a").Viewers != 1 || counted(v.c, "b").Viewers != 1 || distinct(&all.Row) != 1 || all.Figures[history.Watched] != 24_000+20_000 {
			t.Errorf("%+v, %v", v.c.Snapshot(), all.Figures)
		}
	})
}

func TestStreamsThatArriveTogetherAreNoZap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1", agent: box}
		for _, channel := range []string{"a", "b"} {
			time.Sleep(together / 2)
			v.send(Segment, "/live/"+channel+"/720p/1.m4s", "")
		}
		before := counted(v.c, "a").Viewers
		time.Sleep(together)
		v.send(Segment, "/live/c/720p/1.m4s", "")
		if after := counted(v.c, "b").Viewers; before != 1 || after != 0 {
			t.Errorf("%d viewers of the first, and %d of the second after a zap", before, after)
		}
	})
}

func TestASubscribersDeviceIsOneViewerAtAnyAddress(t *testing.T) {
	c := New(Options{})
	for _, who := range [][3]string{{"ann", "192.0.2.1", box}, {"ann", "192.0.2.2", box}, {"ann", "192.0.2.2", phone}, {"bob", "192.0.2.1", box}} {
		r := client{c, who[1], who[2], &token.Claims{Subject: who[0]}}.request("/live/news/720p/1.m4s")
		r.Subscriber = true
		c.Record(r)
	}
	if n := distinct(&taken(c, true)["news"].Row); n != 3 {
		t.Errorf("%d viewers", n)
	}
}

func TestAPlaybackStartsOnce(t *testing.T) {
	f := func(name string, starts, seconds int64, forms string, do func(v client)) {
		synctest.Test(t, func(t *testing.T) {
			v := client{c: New(Options{}), address: "192.0.2.1"}
			do(v)
			wait(v.c, time.Minute)
			news := taken(v.c, true).Title("news")
			if news.Figures[history.Starts] != starts || news.Figures[history.Watched] != seconds*1000 || strings.Join(values(news, history.Form), ",") != forms {
				t.Errorf("%s: %v as %q", name, news.Figures, values(news, history.Form))
			}
		})
	}
	const list = "/live/news/index.m3u8"
	f("a viewer from another edge", 0, 3, "hls", func(v client) { v.play("news", "", 4*time.Second) })
	f("only a look at the playlist", 0, 0, "", func(v client) { v.enter(list, false) })
	f("steered away at once", 1, 0, "hls", func(v client) { v.enter(list, true) })
	f("a player that reloads the playlist, and pauses", 1, 10, "hls", func(v client) {
		for range 2 {
			v.enter(list, true)
			v.play("news", "", 4*time.Second)
		}
		wait(v.c, time.Minute)
		v.play("news", "", 4*time.Second)
	})
	f("DASH", 1, 79, "dash", func(v client) {
		for range 40 {
			v.enter("/live/news/index.mpd", false)
			v.play("news", "", 2*time.Second)
		}
	})
	f("parts", 1, 3, "low latency", func(v client) {
		v.enter(list, false)
		v.play("news", "", 2*time.Second)
		v.send(Segment, "/live/news/720p/2.p0.m4s", "")
	})
	f("catch-up", 0, 0, "catch-up", func(v client) { v.send(Segment, "/live/news/@1700000000/720p/2.m4s", "") })
	f("another server's title", 1, 0, "hls", func(v client) {
		r := v.request("/live/news/1.ts")
		r.Foreign = true
		v.c.Record(r)
	})
}

func TestAVideosPlaybackEndsWhereItsViewerHasLeftIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{})
		reach := func(address, rendition string, share float64) {
			r := client{c: c, address: address}.request("/vod/sintel/" + rendition + "/1.m4s")
			r.Reached = ProgressOf(share)
			c.Record(r)
		}
		reach("192.0.2.1", "720p", 0.25)
		reach("192.0.2.1", "subtitles", 1)
		reach("192.0.2.2", "720p", 0.5)
		wait(c, 2*time.Minute)
		reach("192.0.2.2", "720p", 1) // after a pause
		wait(c, longestPause)
		reach("192.0.2.3", "720p", 0.7) // it goes on at another edge
		f := taken(c, true)["/vod/sintel"].Figures
		if got := f[history.Reached:]; !slices.Equal(got, []int64{0, 0, 1, 0, 0, 0, 0, 0, 0, 1}) {
			t.Errorf("%v", got)
		}
	})
}

// evenSizes has segments of so many bytes.
type evenSizes int64

func (s evenSizes) Of(string, time.Time) Size     { return s }
func (s evenSizes) Bytes(time.Time) (int64, bool) { return int64(s), true }

func TestEachCDNHasItsOwnBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1"}
		for _, cdn := range []string{"one", "one", "one", "two", "two", AutoscaledEdges, AutoscaledEdges} {
			r := v.request("/live/news/720p/1.m4s")
			r.CDN, r.Handout.Sizes = cdn, evenSizes(2000)
			v.c.Record(r)
			time.Sleep(2 * time.Second)
		}
		news := taken(v.c, true)["news"]
		var sum int64
		for _, cdn := range v.c.Snapshot().CDNs {
			if cdn.Name == AutoscaledEdges {
				continue
			}
			sum += cdn.Bytes
			if got := news.Part(history.Part{By: history.CDN, Value: cdn.Name}).Figures[history.CDNBytes]; got != cdn.Bytes || got == 0 {
				t.Errorf("%s has sent %d bytes, and the history says %d", cdn.Name, cdn.Bytes, got)
			}
		}
		if news.Figures[history.CDNBytes] != sum || len(values(news, history.CDN)) != 2 {
			t.Errorf("%v from %q", news.Figures, values(news, history.CDN))
		}
	})
}

// Else one viewer could spend a CDN's monthly limit in an hour, and so end the overflow for all.
func TestRedirectsCountForNoMoreThanAClientCouldLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1"}
		for _, want := range []int64{1e9, 1.25e9} {
			for range 1000 {
				r := v.request("/vod/sintel/720p/1.m4s")
				r.CDN, r.Handout.Sizes = "one", evenSizes(3e6)
				v.c.Record(r)
			}
			if got := v.c.Count().CDNs[0].Bytes; got != want {
				t.Errorf("%d bytes, want %d", got, want)
			}
			time.Sleep(10 * time.Second)
		}
	})
}

func TestARehearsalIsOnlyInThePresentCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{})
		for range 2 {
			for i := range 13 {
				r := client{c: c, address: fmt.Sprint("192.0.2.", i)}.request("/live/news/720p/1.m4s")
				r.Rehearsal, r.CDN = i > 0, "one"
				c.Record(r).Add(100)
			}
			time.Sleep(2 * time.Second)
		}
		s := c.Count()
		parsed, err := ParseSnapshot(s.WithoutRehearsals().Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		if cdn := parsed.Channels[0]; cdn.Viewers != 1 || cdn.Watched != 2*time.Second {
			t.Errorf("for the CDN's totals: %+v", cdn)
		}
		if news := parsed.Channels[1]; news.Viewers != 1 || len(news.Samples) != 1 || news.Bytes != 200 || news.Watched != 2*time.Second {
			t.Errorf("for the totals: %+v", news)
		}
		if s.Channels[1].Viewers != 13 || len(s.Channels[1].Samples) != 13 || testutil.ToFloat64(c.metrics.bytes.WithLabelValues("news")) != 2600 ||
			testutil.ToFloat64(c.metrics.watched.WithLabelValues("news")) != 26 {
			t.Errorf("now: %+v", s.Channels[1])
		}
		if news := taken(c, true)["news"]; distinct(&news.Row) != 1 || news.Figures != (history.Figures{history.Watched: 4000, history.EdgeBytes: 200}) {
			t.Errorf("in the history: %v", news.Row)
		}
	})
}

// A download may end long after its viewer has stopped counting.
func TestLateBytesCountForTheirTitle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1"}
		sent := v.c.Record(v.request("/vod/sintel/720p/1.m4s"))
		wait(v.c, 2*time.Minute)
		sent.Add(500)
		if f := taken(v.c, true)["/vod/sintel"].Figures; f[history.EdgeBytes] != 500 {
			t.Errorf("%v", f)
		}
	})
}

func TestAPlayerCannotReportMoreThanItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1"}
		v.play("news", "bs,bsd=(599000),msd=599000", 3*time.Minute)
		for i := range 100 {
			v.send(Segment, "/live/sport/720p/1.m4s", fmt.Sprintf(`bs,bsd=(599000),sid="%d"`, i))
		}
		for at, minute := range v.c.TakeHistory(true) {
			f := minute[history.AllTitles].Figures
			if f[history.Stalled] > 60_000 || f[history.StartTime] > 60_000 {
				t.Errorf("at %d: %v", at, f)
			}
		}
	})
}

func TestFloodsLeaveTheTalliesBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{})
		const viewers = 3 * maxAgents
		for i := range viewers {
			v := client{c: c, address: fmt.Sprintf("2001:%x::1", i), agent: fmt.Sprint("agent ", i)}
			v.send(Segment, fmt.Sprintf("/live/c%d/720p/1.m4s", i%2), "")
			c.NoteRefusal(v.request(fmt.Sprintf("/live/scan%d/index.m3u8", i)), "token_missing", false)
			c.NoteRefusal(v.request(fmt.Sprintf("/vod/real%d/index.m3u8", i)), "token_missing", true)
		}
		sum := taken(c, true)
		all := sum[history.AllTitles]
		if len(sum) > maxTitles+2 || len(values(all, history.Network)) != 2*maxNetworks || len(values(sum["c0"], history.Network)) != maxNetworks ||
			len(c.tallies.kinds) > maxAgents || len(values(all, history.Device)) != 1 {
			t.Errorf("%d titles, %d rows", len(sum), len(all.Parts))
		}
		if distinct(&all.Row) != viewers || all.Figures[history.Refusals] != viewers {
			t.Errorf("%d viewers, %v", distinct(&all.Row), all.Figures)
		}
		c = New(Options{})
		client{c: c, address: "192.0.2.1"}.play("c0", "", 2*maxMinutes*time.Minute)
		if n := len(c.TakeHistory(false)); n != maxMinutes {
			t.Errorf("%d minutes wait", n)
		}
	})
}

func TestInALargeAudienceAnyTenMinutesHaveAllViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const viewers = 200
		c := New(Options{Edges: func() int { return manyViewers }})
		var ten history.Title
		for minute := range 1 + markEvery {
			for range 3 {
				for i := range viewers {
					client{c: c, address: fmt.Sprint("192.0.2.", i)}.fetch("")
				}
				c.Count()
				time.Sleep(20 * time.Second)
			}
			news := taken(c, false)["news"]
			if n := distinct(&news.Row); minute == 0 && n != viewers || minute > 0 && n > viewers/5 {
				t.Errorf("%d viewers in minute %d", n, minute)
			}
			if minute > 0 {
				ten.Row.Add(&news.Row)
			}
		}
		if distinct(&ten.Row) != viewers {
			t.Errorf("%d viewers", distinct(&ten.Row))
		}
	})
}

// BenchmarkMinute is a count that also adds 100,000 viewers to the history, as one in 30 does.
func BenchmarkMinute(b *testing.B) {
	c := New(Options{Edge: "e1", Country: func(netip.Addr) string { return "DE" }})
	var requests []*Request
	for i := range 100_000 {
		r := client{c: c, address: fmt.Sprintf("10.%d.%d.%d", i%200, i/256%256, i%256), agent: phone}.request(fmt.Sprintf("/live/c%d/720p/1.m4s", i%97))
		r.CMCD = cmcd.OfEvent(fmt.Sprintf(`br=3000,sid="%d"`, i))
		requests = append(requests, r)
	}
	for b.Loop() {
		b.StopTimer()
		for _, r := range requests {
			r.Now = time.Now()
			c.Record(r).Add(100)
		}
		c.Count()
		c.tallies.minute -= 60
		b.StartTimer()
		c.TakeHistory(false)
	}
}
