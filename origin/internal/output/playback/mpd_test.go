package playback_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/storage/blob"
	"weir/origin"
	"weir/origin/internal/output/mpd/mpdtest"
	"weir/playlist"
)

func (r *rig) dash(dir string) *mpdtest.Player {
	return &mpdtest.Player{T: r.T, From: r.Viewers(), Path: dir + "index.mpd", Within: time.Millisecond}
}

// ladder returns an encoder of two videos and their audio.
func (r *rig) ladder(o bench.FeedOptions) *bench.Feed {
	o.Rungs = []bench.Rung{{Path: "audio", Source: "sound"}, {Path: "hi", Source: "mute"}, {Path: "lo", Source: "mute"}}
	return r.feed(o)
}

// watch pushes n segments, and has a player load the MPD after each.
func (r *rig) watch(p *mpdtest.Player, f *bench.Feed, n int) (m *mpdtest.MPD) {
	r.Helper()
	for range n {
		r.push(f, 1)
		m = p.Load()
	}
	return m
}

// outline returns each period as its start after a zero, and how many segments each representation has.
func outline(m *mpdtest.MPD, zero time.Duration) (text string) {
	for _, p := range m.Periods {
		text += fmt.Sprint(" ", (p.Start.Duration - zero).Round(time.Second), ":")
		for _, x := range p.Representations {
			text += fmt.Sprint(" ", x.ID, "×", len(x.Segments))
		}
	}
	return strings.TrimSpace(text)
}

func (r *rig) outlines(m *mpdtest.MPD, want string) {
	r.Helper()
	zero := time.Duration(0)
	if m.Periods[0].Start.Duration > time.Hour {
		zero = time.Duration(r.at(2).UnixNano()) // the date of a feed's first segment
	}
	if got := outline(m, zero); got != want {
		r.Errorf("the MPD has\n%s, want\n%s\n%s", got, want, m.Text)
	}
}

func (r *rig) says(text string, parts ...string) {
	r.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			r.Errorf("there is no %s in\n%s", part, text)
		}
	}
}

func (r *rig) renderings() float64 {
	families, _ := r.reg.Gather()
	for _, f := range families {
		if f.GetName() == "weir_origin_renderings_total" {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	return 0
}

// A viewer watches across a lost segment and a restart of the encoder, until both have long left the window. The same time
// then plays as start-over, as catch-up, from the archive and as an asset, by the URLs that HLS has.
func TestMPDsHaveAPeriodAfterEachGapAndRestart(t *testing.T) {
	o := recorded
	o.Bucket, o.Defaults.Window, o.Defaults.Retention, o.Defaults.DVR, o.Defaults.Archive = blob.NewMemory(), 24*time.Second, 26*time.Second, 3*time.Minute, 10*time.Minute
	inRig(t, o, &strings.Builder{}, func(r *rig) {
		f, live := r.ladder(bench.FeedOptions{Start: 1234567 * time.Millisecond}), r.dash("/live/c/")
		r.troubled(f)
		const troubled = "0s: hi×3 lo×3 audio×3 8s: hi×3 lo×3 audio×3 14s: hi×3 lo×3 audio×3"
		m := live.Load()
		r.outlines(m, troubled)
		hi, err := playlist.ParseMedia(r.request("GET", "/live/c/hi/index.m3u8").body)
		r.must(err)
		if m.Type != "dynamic" || m.Periods[0].Representations[0].Segments[0].Path != "/live/c/hi/"+hi.Segments[0].URI {
			r.Errorf("HLS begins with %s, and the MPD is\n%s", hi.Segments[0].URI, m.Text)
		}
		over := r.dash(r.span(0, 0))
		r.outlines(over.Load(), troubled)
		r.outlines(r.dash(r.span(0, 600)).Load(), "0s: hi×3 lo×3 audio×3 6s: hi×3 lo×3 audio×3 12s: hi×3 lo×3 audio×2")
		r.outlines(r.watch(live, f, 60), "14s: hi×12 lo×12 audio×12")
		r.outlines(over.Load(), "0s: hi×3 lo×3 audio×3 8s: hi×3 lo×3 audio×3 14s: hi×63 lo×63 audio×63")

		_, err = r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(0), End: r.at(30)})
		r.must(err)
		for _, p := range []*mpdtest.Player{r.dash(r.span(0, 30)), r.another(o).dash(r.span(0, 30)), r.dash("/vod/a/")} {
			m := p.Load()
			r.outlines(m, "0s: hi×3 lo×3 audio×3 6s: hi×3 lo×3 audio×3 12s: hi×8 lo×8 audio×7")
			if m.Type != "static" || m.Duration.Round(time.Second) != 28*time.Second {
				r.Errorf("%s is %s, and lasts %v", p.Path, m.Type, m.Duration)
			}
		}
		r.must(r.End("c"))
		if m, n := live.Load(), over.Load(); m.Type != "static" || n.Type != "static" {
			r.Errorf("a channel that has ended is %s, and its start-over %s", m.Type, n.Type)
		}
	})
}

// The origin restarts when the period's first segment is no longer on its disk. A viewer's period stays what it was.
func TestAPeriodOutlivesTheOrigin(t *testing.T) {
	o := recorded
	o.Defaults.DVR = 0
	inRig(t, o, &strings.Builder{}, func(r *rig) {
		f, live := r.ladder(bench.FeedOptions{}), r.dash("/live/c/")
		r.troubled(f)
		before := r.watch(live, f, 60)
		r.must(r.Close())
		o.OpenIngest, o.Store = true, &origin.Store{Dir: "/data", KeepFree: 1, FS: r.disk.FS()}
		again, err := origin.New(o)
		r.must(err)
		ended := make(chan struct{})
		go func() { defer close(ended); _ = again.Run(r.Context()) }()
		r.Cleanup(func() { <-ended; _ = again.Close() })
		synctest.Wait()
		live.From = again.Viewers()
		if live.Load().Text != before.Text {
			r.Errorf("it was\n%s\nand is\n%s", before.Text, live.Load().Text)
		}
	})
}

// One rendition loses a segment, and later stops. The others play on, in periods that stay.
func TestOneRenditionFailsAlone(t *testing.T) {
	inRig(t, origin.Options{Defaults: origin.Channel{Window: 20 * time.Second}}, &strings.Builder{}, func(r *rig) {
		f, live := r.ladder(bench.FeedOptions{}), r.dash("/live/c/")
		withoutLo := func() {
			time.Sleep(2 * time.Second)
			c := f.Cut(5)
			for i := range 2 {
				r.must(f.Media(r.Context(), i, c))
				r.must(f.List(r.Context(), i, c, false))
			}
			synctest.Wait()
			live.Load()
		}
		r.push(f, 2)
		r.watch(live, f, 1)
		withoutLo()
		r.outlines(r.watch(live, f, 5), "0s: hi×3 lo×3 audio×3 6s: hi×1 audio×1 8s: hi×5 lo×5 audio×5")
		for range 60 {
			withoutLo()
		}
		r.outlines(live.Load(), "8s: hi×10 audio×10")
	})
}

// Viewers and parts cause no further rendering, and nor do the playlists of HLS.
func TestAnMPDIsRenderedOnceForEachVersion(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		c, live := r.chunker(), r.dash("/live/c/")
		c.push(21)
		r.says(live.Load().Text, `codecs="avc1.`, `,mp4a.40.2"`)
		for i, want := range []float64{0, 0, 0, 1, 1, 0} { // a segment ends, and the next begins
			was := r.renderings()
			c.push(1)
			for range 3 {
				r.request("GET", live.Path, "Accept-Encoding", "gzip")
				live.Load()
			}
			if got := r.renderings() - was; got != want {
				r.Errorf("part %d caused %v renderings, want %v", i, got, want)
			}
		}
		a := r.request("GET", live.Path)
		list := r.request("GET", "/live/c/hi/index.m3u8")
		if b := r.request("GET", live.Path, "If-None-Match", a.header.Get("ETag")); b.status != 304 || a.header.Get("Content-Type") != "application/dash+xml" ||
			a.header.Get("Cache-Control") != list.header.Get("Cache-Control") {
			r.Errorf("%d after %v", b.status, a.header)
		}
		r.counters()
		r.says(r.out.String(), "weir_origin_answers_total 3xx mpd 1")
	})
}

func TestAChannelInMPEGTSSaysWhyItHasNoMPD(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		r.push(r.feed(bench.FeedOptions{TS: true}), 4)
		a := r.request("GET", "/live/c/index.mpd")
		r.says(string(a.body), "/live/c has no DASH", "MPEG-TS", "-hls_segment_type fmp4")
		if a.status != 404 {
			r.Errorf("the status is %d", a.status)
		}
	})
}

// Players fire the events of a period even if they lie beyond its end, so an event moves to the period that it is in.
func TestEventsLieWithinTheirPeriods(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		f, live := r.ladder(bench.FeedOptions{}), r.dash("/live/c/")
		r.push(f, 2)
		r.watch(live, f, 1)
		for _, x := range []playlist.DateRange{
			{ID: "ad", Start: r.at(11), Duration: new(30 * time.Second), SCTE35Out: "0xFC30", SCTE35In: "0xFC31"},
			{ID: "show", Class: "tv", Start: r.at(3), X: []playlist.Attribute{{Name: "X-TITLE", Value: `"Tom & <Jerry>"`}}},
		} {
			_, _, err := r.AddDateRange("c", x)
			r.must(err)
		}
		r.says(live.Load().Text, `presentationTime="9000" duration="30000">`, "<Binary>/DA=</Binary>", `presentationTime="39000">`, "<Binary>/DE=</Binary>")
		f.Restart(0)
		periods := strings.Split(r.watch(live, f, 2).Text, "<Period")
		r.says(periods[1], `presentationTime="1000">{&#34;CLASS&#34;:&#34;tv&#34;`)
		r.says(periods[2], `presentationTime="3000" duration="30000">`)
		if strings.Contains(periods[1], "scte35") || strings.Contains(periods[2], "daterange") {
			r.Errorf("an event is in the wrong period: %s", periods)
		}
	})
}

// An encoder's clock is 20 s slow. Players that took the true time would wait for segments that are 20 s from coming.
func TestTheTimeSourceFollowsTheDatesOfAChannel(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		r.push(r.ladder(bench.FeedOptions{Date: r.at(-20)}), 4)
		r.says(r.dash("/live/c/").Load().Text, `value="weir-time?lead=-20"`)
		for query, want := range map[string]string{"": "2027-03-01T12:00:08.000Z", "?lead=-20": "2027-03-01T11:59:48.000Z", "?lead=x": "2027-03-01T12:00:08.000Z"} {
			a := r.request("GET", "/live/c/weir-time"+query)
			if got := []string{string(a.body), a.header.Get("Cache-Control"), a.header.Get("Access-Control-Allow-Origin")}; !slices.Equal(got, []string{want, "no-store", "*"}) {
				r.Errorf("the time%s is %q", query, got)
			}
		}
	})
}

// A start-over has the same live edge as its channel, so it needs the same clock.
func TestAStartOverHasTheClockOfItsChannel(t *testing.T) {
	inRig(t, recorded, &strings.Builder{}, func(r *rig) {
		r.push(r.ladder(bench.FeedOptions{Date: r.at(-20)}), 4)
		r.says(r.dash(r.span(-20, 0)).Load().Text, `value="weir-time?lead=-20"`)
	})
}

// Players of low latency have less than a second to spare, so their clock follows an encoder that has fallen 1.7 s behind.
func TestTheClockOfLowLatencyIsFiner(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		c, live := r.chunker(), r.dash("/live/c/")
		for range 16 {
			c.push(1)
			if r.request("GET", live.Path).status == 200 {
				r.says(live.Load().Text, `value="weir-time"`)
			}
		}
		for range 17 {
			time.Sleep(100 * time.Millisecond)
			c.push(1)
		}
		c.push(25)
		r.says(live.Load().Text, `value="weir-time?lead=-1.5"`)
		if ahead := r.body("/live/c/weir-time?lead=-1.5"); string(ahead) != time.Now().Add(-1500*time.Millisecond).UTC().Format("2006-01-02T15:04:05.000Z") {
			r.Errorf("at %v the time is %s", time.Now(), ahead)
		}
	})
}

// Subtitles lose a segment, and go on. They play live, as catch-up, from the archive and as an asset.
func TestSubtitlesPlayAcrossAGapAndInThePast(t *testing.T) {
	o := recorded
	o.Bucket, o.Defaults.Window, o.Defaults.Retention, o.Defaults.DVR, o.Defaults.Archive = blob.NewMemory(), 24*time.Second, 26*time.Second, 3*time.Minute, 10*time.Minute
	inRig(t, o, &strings.Builder{}, func(r *rig) {
		f := r.feed(bench.FeedOptions{Undated: true, Rungs: []bench.Rung{{Path: "hi", Source: "hi"}}})
		r.must(r.put("master.m3u8", strings.NewReader(`#EXTM3U
#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="en",LANGUAGE="en",URI="text/index.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=100000,SUBTITLES="s"
hi/index.m3u8
`)))
		list, n := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n", 0
		push := func(segments int) {
			for range segments {
				r.push(f, 1)
				list += fmt.Sprintf("#EXTINF:2,\n%d.vtt\n", n)
				if n != 3 {
					r.must(r.put(fmt.Sprintf("text/%d.vtt", n), strings.NewReader(fmt.Sprintf(
						"WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:0,LOCAL:00:00:00.000\n\n%02d:%02d.500 --> %02[1]d:%02[2]d.900\ncue %d.\n", 2*n/60, 2*n%60, n))))
				}
				r.must(r.put("text/index.m3u8", strings.NewReader(list)))
				synctest.Wait()
				n++
			}
		}
		reads := func(p *mpdtest.Player) {
			r.Helper()
			m, cues := p.Load(), ""
			for _, period := range m.Periods {
				for _, x := range period.Representations {
					for _, s := range x.Segments {
						if _, body := p.Get(s.Path, ""); x.ID == "text" {
							cues += fmt.Sprint(" ", s.Time.Round(time.Second), string(regexp.MustCompile(`cue \d+`).Find(body)))
						}
					}
				}
			}
			if want := " 2scue 1 4scue 2 6s 8scue 4 10scue 5"; !strings.Contains(cues, want) {
				r.Errorf("%s has%s, want%s\n%s", p.Path, cues, want, m.Text)
			}
		}
		push(10)
		reads(r.dash("/live/c/"))
		push(60)
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(2), End: r.at(20)})
		r.must(err)
		for _, p := range []*mpdtest.Player{r.dash(r.span(0, 0)), r.dash(r.span(2, 20)), r.another(o).dash(r.span(2, 20)), r.dash("/vod/a/")} {
			reads(p)
		}
	})
}
