package playout

import (
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/playlist"
)

var seeds = flag.Int("seeds", 6, "random series of changes to try")

const hd = "1280x720"

// mixed adds three films that differ in all that may differ.
func (l *library) mixed() {
	l.add(film{name: "a", length: 100500 * time.Millisecond, heights: []int{720, 360, 180}, languages: []string{"en", "de"}, subtitles: []string{"fr"}})
	l.add(film{name: "b", length: 61300 * time.Millisecond, segment: 2002 * time.Millisecond, audio: 4 * time.Second, heights: []int{540, 270}, languages: []string{"spa", "ger"}})
	l.add(film{name: "c", length: 45 * time.Second, segment: 4 * time.Second, breaks: []time.Duration{20 * time.Second, 24 * time.Second}})
}

// A viewer gets every segment of every programme once, in order, in the nearest quality and in their language. The
// only discontinuity is where a period is too short to fill a segment.
func TestProgrammesFollowEachOtherWhole(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.mixed()
		s := l.origin(Channel{Window: 10 * time.Minute}, nil, "a", "b", "c")
		watch(4*time.Minute, 5*time.Second, s)
		s.warns("")
		f := func(rendition string, a, b, c string, counts ...int) {
			t.Helper()
			var round []string
			for i, dir := range []string{"/vod/a/v/" + a, "/vod/b/v/" + b, "/vod/c/v/" + c} {
				for n := range counts[i] {
					round = append(round, fmt.Sprintf("%s/%d.m4s", dir, n))
				}
			}
			list := s.lists[rendition].Segments
			got := s.sources(rendition, list...)
			got = got[slices.Index(got, round[0]):]
			if !slices.Equal(got[:len(round)+1], append(round, round[0])) {
				t.Errorf("%s plays %q", rendition, got)
			}
			for _, x := range list[1:] {
				first := s.sources(rendition, x)[0]
				if want := regexp.MustCompile(`/c/.*/6.m4s`).MatchString(first); x.Discontinuity != want {
					t.Errorf("%s: discontinuity %v before %s", rendition, x.Discontinuity, first)
				}
			}
		}
		f(hd, "720p", "540p", "360p", 17, 31, 12)
		f("320x180", "180p", "270p", "360p", 17, 31, 12)
		f("audio-de", "de", "ger", "en", 17, 16, 12)
		f("audio-en", "en", "spa", "en", 17, 16, 12)
		m, err := playlist.ParseMultivariant([]byte(s.text("index.m3u8")))
		if err != nil || len(m.Variants) != 3 || len(m.Renditions) != 4 || m.Variants[2].Bandwidth != 360*3000 || !strings.HasSuffix(m.Variants[0].Codecs, ",mp4a.40.2") {
			t.Errorf("%v in\n%s", err, s.text("index.m3u8"))
		}
	})
}

// Media times are the dates, so that they go on from one programme to the next, and a cue is shown with its video.
func TestSubtitlesAndVideoShareTheChannelsClock(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.mixed()
		s := l.origin(Channel{Window: 4 * time.Minute}, nil, "a", "b")
		s.look()
		withCues := 0
		for i, x := range s.lists[hd].Segments {
			_, tfdt, _ := strings.Cut(s.text(hd+"/"+x.URI), "tfdt")
			ticks := binary.BigEndian.Uint64([]byte(tfdt[4:]))
			if want := uint64(instant(x.ProgramDateTime.Add(mediaZero))) * 360; ticks+60 < want || ticks > want+60 {
				t.Errorf("%s begins at %d, want %d", x.URI, ticks, want)
			}
			text := s.text("subtitles-fr/" + s.lists["subtitles-fr"].Segments[i].URI)
			if !strings.HasPrefix(s.sources(hd, x)[0], "/vod/a/") {
				if strings.Contains(text, "-->") {
					t.Errorf("a film without subtitles has %q", text)
				}
				continue
			}
			var zero, h, m, sec, ms uint64
			if _, err := fmt.Sscanf(text, "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:%d,LOCAL:00:00:00.000\n\n%d:%d:%d.%d -->", &zero, &h, &m, &sec, &ms); err != nil {
				t.Fatalf("%v in %q", err, text)
			}
			cues := time.Duration(strings.Count(text, " line:1\na fr ")) * time.Second
			withCues++
			if (zero+(m*60+sec)*90000-ticks/4+20)%(1<<33) > 40 || (cues-x.Duration).Abs() >= time.Second {
				t.Errorf("a segment of %v at %d has %q", x.Duration, ticks, text)
			}
		}
		if withCues < 17 {
			t.Errorf("%d segments have cues", withCues)
		}
	})
}

// The news is at eight by the viewers' clocks, also on the days on which these are set, and an entry in the hour that is
// skipped or repeated is aired once.
func TestFixedTimesKeepToTheZoneOverDays(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	f := func(from string, want ...string) {
		at(t, from, func(t *testing.T, l *library) {
			l.add(film{name: "one", length: 97*time.Minute + 1234*time.Millisecond})
			l.add(film{name: "two", length: 53 * time.Minute, segment: 6006 * time.Millisecond})
			l.add(film{name: "news", length: 15 * time.Minute})
			cfg, schedule := Channel{Zone: "Europe/Berlin", Window: 10 * time.Minute, DVR: 72 * time.Hour}, []string{"one", "20:00 news", "two", "02:30 news", "2026-10-25 12:00 news"}
			s := l.origin(cfg, nil, schedule...)
			s.bodies = nil
			promised := s.Airings("tv", time.Now(), time.Now().Add(48*time.Hour), 1000)
			watch(48*time.Hour, 9*time.Minute, s)
			same(s, l.origin(cfg, nil, schedule...))
			aired := s.Airings("tv", date(from), time.Now(), 1000)
			if !slices.Equal(aired, promised) {
				t.Errorf("aired %v, promised %v", aired, promised)
			}
			var news []string
			before := ""
			for i, a := range aired {
				if i > 0 && !a.Start.Equal(aired[i-1].End) || a.Programme == before {
					t.Errorf("%v follows %v", a, aired[i-1])
				}
				if a.Programme != "news" {
					before = a.Programme
					continue
				}
				news = append(news, a.Start.Format("02 15:04:05"))
				span := playlist.Span{Start: a.Start.Add(4 * time.Second), End: a.Start.Add(time.Minute)}.String()
				if got := s.sources(span+"/640x360", s.media(span + "/640x360/index.m3u8").Segments[0])[0]; !regexp.MustCompile(`/news/.*/[01].m4s`).MatchString(got) {
					t.Errorf("at %v the channel had %s", a.Start, got)
				}
			}
			if !slices.Equal(news, want) {
				t.Errorf("the news was at %q, want %q", news, want)
			}
		})
	}
	f("2026-10-24 06:00:00", "24 18:00:00", "25 01:30:00", "25 11:00:00", "25 19:00:00", "26 01:30:00")
	f("2027-03-27 06:00:00", "27 19:00:00", "28 01:30:00", "28 18:00:00", "29 00:30:00")
}

// Viewers notice neither a restart nor a change to another origin, whenever that was started.
func TestOriginsAgreeWithoutTalking(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.mixed()
		schedule := []string{"a", "b", "12:03:10 c", "c"}
		one := l.origin(Channel{}, nil, schedule...)
		watch(77*time.Second, 7*time.Second, one)
		two := l.origin(Channel{}, nil, schedule...)
		two.bodies = one.bodies
		for i := range 50 {
			time.Sleep(3700 * time.Millisecond)
			if i%10 == 0 {
				one.restart()
			}
			same(one, two)
		}
	})
}

// Whatever changes, and whenever each origin learns of it, no playlist contradicts itself, no URL changes its bytes, and
// the origins of a bucket or a pair end with the same playlists. Others differ only in the discontinuity number.
func TestChangesContradictNothingAndOriginsEndInStep(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(*seeds) {
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			r := rand.New(rand.NewPCG(seed, 1))
			random := func(name string, version int) film {
				return film{name: name, version: fmt.Sprint(version), length: time.Duration(3100+r.IntN(90_000)) * time.Millisecond, heights: [][]int{{360}, {720}}[r.IntN(2)],
					segment: []time.Duration{1920, 4004, 6000, 6006}[r.IntN(4)] * time.Millisecond, audio: []time.Duration{0, 0, 2005, 5995}[r.IntN(4)] * time.Millisecond}
			}
			l.add(random("a", 0))
			l.add(random("b", 0))
			var bucket blob.Store
			if seed%3 == 0 {
				bucket = blob.NewMemory()
			}
			one, two := l.origin(Channel{}, bucket, "a", "b", "c"), l.origin(Channel{}, bucket, "a", "b", "c")
			two.bodies = one.bodies
			elapse := func(d time.Duration) {
				for range d / (5 * time.Second) {
					watch(5*time.Second, 5*time.Second, one, two)
					if seed%3 == 1 && (one.Shared().Pull(t.Context(), two.Shared()) != nil || two.Shared().Pull(t.Context(), one.Shared()) != nil) {
						t.Fatal("a pull failed")
					}
				}
			}
			for i := range 10 {
				switch name := string("abc"[r.IntN(3)]); r.IntN(5) {
				case 0:
					l.add(random(name, i+1))
				case 1:
					l.with(func() { delete(l.current, string("bc"[r.IntN(2)])) })
				case 2:
					one.restart()
				default:
					schedule := []string{name, "a", time.Now().UTC().Add(time.Duration(r.IntN(90))*time.Second).Format(time.TimeOnly) + " b", "c"}[:2+r.IntN(3)]
					one.reload(schedule...)
					elapse(time.Duration(r.IntN(60)) * time.Second)
					two.reload(schedule...)
				}
				elapse(time.Duration(r.IntN(60)) * time.Second)
			}
			l.add(film{name: "a", version: "last", length: 70 * time.Second})
			elapse(6 * time.Minute)
			if seed%3 == 2 {
				without := regexp.MustCompile(`DISCONTINUITY-SEQUENCE:\d+`)
				if a, b := one.text("audio-en/index.m3u8"), two.text("audio-en/index.m3u8"); without.ReplaceAllString(a, "") != without.ReplaceAllString(b, "") {
					t.Fatalf("one origin has\n%s\nand the other\n%s", a, b)
				}
				return
			}
			three := l.origin(one.cfg, bucket, "a")
			three.stop()
			three.cfg, three.journal = one.cfg, blob.NewMemory()
			three.start()
			if err := three.Shared().Pull(t.Context(), one.Shared()); bucket == nil && err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			for _, s := range []*site{two, three} {
				if a, b := one.text("audio-en/index.m3u8"), s.text("audio-en/index.m3u8"); a != b {
					t.Fatalf("seed %d: one origin has\n%s\nand another\n%s", seed, a, b)
				}
			}
		})
	}
}

// A film that is replaced or dropped from the schedule is shown to its end, and one that is removed is not. The old
// version stays for as long as viewers can go back to it.
func TestTheProgrammeOnAirEndsBeforeAChange(t *testing.T) {
	at(t, "2026-01-01 01:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", version: "1", length: 10 * time.Minute})
		l.add(film{name: "b", length: 7 * time.Minute})
		s := l.origin(Channel{DVR: 10 * time.Minute}, nil, "a")
		on := func(want string) {
			t.Helper()
			if got := s.newest("640x360"); !strings.HasPrefix(got, want) {
				t.Fatalf("at %v: %s, want %s", time.Now().UTC(), got, want)
			}
		}
		old := l.current["a"]
		watch(time.Minute, 20*time.Second, s)
		l.add(film{name: "a", version: "2", length: 9 * time.Minute})
		watch(4*time.Minute, 20*time.Second, s)
		s.restart()
		if status, _ := s.Status("tv"); status.Changes.Sub(date("2026-01-01 01:10:03")).Abs() > 4*time.Second {
			t.Errorf("it changes at %v", status.Changes)
		}
		watch(5*time.Minute, 20*time.Second, s)
		on("/vod/a/v1/360p/9")
		watch(9*time.Minute, 20*time.Second, s)
		on("/vod/a/v2/")
		held := func() (n int) { l.with(func() { n = l.holds[old] }); return n }
		if held() != 1 {
			t.Error("the old version is not held within the DVR")
		}
		watch(2*time.Minute, 20*time.Second, s)
		if held() != 0 {
			t.Error("the old version is held for ever")
		}
		s.reload("a", "b")
		l.with(func() { delete(l.current, "a") })
		watch(40*time.Second, 20*time.Second, s)
		on("/vod/b/")
		s.warns("a is left out: there is no video")
	})
}

// A channel waits for its first film, stalls when its last is removed, and goes on with the next.
func TestAChannelWithoutProgrammesIsOffTheAir(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		s := l.origin(Channel{}, nil, "a")
		if status, _ := s.get("index.m3u8"); status != http.StatusNotFound || testutil.ToFloat64(s.metrics.onAir) != 0 || testutil.ToFloat64(s.metrics.skipped) != 1 {
			t.Errorf("status %d", status)
		}
		s.warns("off the air")
		for i, away := range []time.Duration{40 * time.Second, 10 * time.Minute, 0} {
			l.add(film{name: "a", version: fmt.Sprint(i), length: time.Minute})
			watch(30*time.Second, 10*time.Second, s)
			s.warns("")
			if testutil.ToFloat64(s.metrics.onAir) != 1 {
				t.Error("the metric says that it is off the air")
			}
			l.with(func() { delete(l.current, "a") })
			time.Sleep(30 * time.Second)
			still := s.text("640x360/index.m3u8")
			time.Sleep(10 * time.Second)
			if s.text("640x360/index.m3u8") != still {
				t.Error("the playlist goes on")
			}
			time.Sleep(away)
			for _, r := range s.rules {
				r.Strict = false
			}
		}
	})
}

func TestWhatCannotBeMixedIsLeftOutWithItsReason(t *testing.T) {
	f := func(other film, want string) {
		t.Helper()
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.add(film{name: "a", length: time.Minute})
			other.name = "b"
			l.add(other)
			s := l.origin(Channel{Window: 3 * time.Minute}, nil, "a", "b")
			s.warns(want)
			s.look()
			if got := s.sources("640x360", s.lists["640x360"].Segments...); slices.ContainsFunc(got, func(p string) bool { return !strings.HasPrefix(p, "/vod/a/") }) {
				t.Errorf("it airs %q", got)
			}
		})
	}
	f(film{length: time.Minute, ts: true}, "b is left out: it has h264 and aac in MPEG-TS, but a has h264 and aac in fragmented MP4, with separate audio")
	f(film{length: time.Minute, languages: []string{}}, "it has h264 and no audio")
	f(film{length: time.Minute, segment: 10 * time.Second}, "segments of 10s: set segment_duration to 10s")
	f(film{length: time.Minute, segment: 6300 * time.Millisecond}, "set segment_duration to 7s")
	f(film{length: time.Minute, encrypted: true}, "is encrypted")
	f(film{length: 2 * time.Second}, "less than half of segment_duration")
}

// The channel's path opens what has aired lately, and nothing else of its films.
func TestOnlyWhatHasAiredCanBeFetched(t *testing.T) {
	tier.Long(t)
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", length: 5 * time.Hour, ts: true})
		s := l.origin(Channel{}, nil, "a")
		m := s.media("640x360/index.m3u8")
		id, _, _ := strings.Cut(m.Segments[13].URI, "-")
		f := func(file string, want int) {
			t.Helper()
			if status, body := s.get(file); status != want {
				t.Errorf("%s: %d %.80q, want %d", file, status, body, want)
			}
		}
		name := func(n uint64) string { return fmt.Sprintf("640x360/%s-%d.ts", id, n) }
		f(name(m.Next()-1), 200)
		f(name(m.Next()-29), 200)
		f(name(m.Next()), 404)
		f(name(m.Next()-40), 404)
		f(strings.Replace(name(m.Next()-1), "-", "-0", 1), 404)
		f(strings.Replace(name(m.Next()-1), id, "0123456789abcdef", 1), 404)
		f("640x360/"+initName(id, int64(m.Next()-1)), 404)
		f("360p/0.m4s", 404)
		f("@20261226T115900Z/640x360/index.m3u8", 404)
		f(fmt.Sprint("640x360/index.m3u8?_HLS_msn=", m.Next()+2), 400)
		began, renderings := time.Now(), testutil.ToFloat64(s.metrics.renderings)
		for range 3 {
			if got := s.media(fmt.Sprint("640x360/index.m3u8?_HLS_msn=", m.Next())); got.Next() != m.Next()+1 || time.Since(began) > 6006*time.Millisecond {
				t.Errorf("after %v the playlist ends before %d", time.Since(began), got.Next())
			}
		}
		if n := testutil.ToFloat64(s.metrics.renderings) - renderings; n != 1 {
			t.Errorf("one version was rendered %v times", n)
		}
		f(name(m.Next()), 200)
		s.Dismiss()
		f(fmt.Sprint("640x360/index.m3u8?_HLS_msn=", m.Next()+1), 503)
	})
}

// Catch-up lists what the live playlist listed then, also across a change and a restart.
func TestCatchUpIsWhatHasAired(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.mixed()
		s := l.origin(Channel{Window: 5 * time.Minute, DVR: time.Hour}, nil, "a", "b")
		time.Sleep(time.Minute)
		s.reload("c", "b")
		rules := bench.Rulebook{Strict: true}
		for range 40 {
			time.Sleep(5 * time.Second)
			if broken := rules.Check(s.media("@20261226T120000Z/" + hd + "/index.m3u8")); len(broken) > 0 {
				t.Fatal(broken)
			}
		}
		live := s.media(hd + "/index.m3u8")
		time.Sleep(30 * time.Minute)
		s.restart()
		const span = "@20261226T120000Z-20261226T120400Z/"
		s.text(span + "index.m3u8")
		past := s.media(span + hd + "/index.m3u8")
		first, last := past.Segments[0], past.Segments[len(past.Segments)-1]
		if start, end := date("2026-12-26 12:00:00"), date("2026-12-26 12:04:00"); !past.EndList || past.Type != playlist.VOD || first.ProgramDateTime.After(start) ||
			!first.ProgramDateTime.Add(first.Duration).After(start) || !last.ProgramDateTime.Before(end) || last.ProgramDateTime.Add(last.Duration).Before(end) {
			t.Errorf("it lists\n%s", past.Append(nil))
		}
		for i, x := range past.Segments {
			if was := live.Segments[past.MediaSequence-live.MediaSequence+uint64(i)]; x.URI != "../../"+hd+"/"+was.URI || !x.ProgramDateTime.Equal(was.ProgramDateTime) {
				t.Errorf("%v was %v", x, was)
			}
			s.text(span + hd + "/" + x.URI)
			s.text(span + hd + "/" + x.Map.URI)
		}
		if broken := bench.Together(live, &playlist.Media{TargetDuration: 12, Control: live.Control, DiscontinuitySequence: past.DiscontinuitySequence, Segments: past.Segments}); len(broken) > 0 {
			t.Error(broken)
		}
		f := func(span, want string) {
			t.Helper()
			if _, body := s.get(span + "/" + hd + "/index.m3u8"); !strings.Contains(body, want) {
				t.Errorf("%s: %.80q, want %s", span, body, want)
			}
		}
		f("@20261226T123000Z-20261226T124000Z", "not_over")
		// Kodi names the running programme, and after a pause a span that ends now.
		for _, running := range []string{"@20261226T123000Z-20261226T124000Z", fmt.Sprint("@", date("2026-12-26 12:30:00").Unix(), "-", time.Now().Unix())} {
			m, err := playlist.ParseMultivariant([]byte(s.text(running + "/index.m3u8")))
			if err != nil {
				t.Fatal(err)
			}
			sofar := s.media(running + "/" + m.Variants[0].URI)
			if behind := time.Since(sofar.Segments[len(sofar.Segments)-1].ProgramDateTime); !sofar.EndList || behind > 30*time.Second || sofar.Segments[0].ProgramDateTime.After(date("2026-12-26 12:30:00")) {
				t.Errorf("%s lists\n%s", running, sofar.Append(nil))
			}
		}
		f("@20261226T130000Z", "not_yet")
		f("@20261226T114000Z-20261226T115000Z", "expired") // before the channel began
		f("@20261220T114000Z-20261226T115000Z", "longer than 24 hours")
		time.Sleep(40 * time.Minute)
		f(span[:len(span)-1], "expired")
	})
}

// While storage is away, playlists go on for an hour and media are 503. Then playlists stall, and all is as on
// any other origin when it is back.
func TestAnOutageOfStorageCostsOnlyItsMedia(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		var schedule []string
		for i := range 8 {
			schedule = append(schedule, fmt.Sprint("f", i))
			l.add(film{name: schedule[i], length: 20 * time.Minute})
		}
		s := l.origin(Channel{}, nil, schedule...)
		s.bodies = nil
		l.with(func() { l.down = true })
		watch(time.Hour, time.Minute, s)
		s.warns("the bucket is away")
		if status, _ := s.get("640x360/" + s.lists["640x360"].Segments[13].URI); status != http.StatusServiceUnavailable {
			t.Errorf("a segment has status %d", status)
		}
		watch(30*time.Minute, time.Minute, s)
		if m := s.lists["640x360"]; time.Since(m.Segments[13].ProgramDateTime) < 9*time.Minute {
			t.Errorf("it lists\n%s", m.Append(nil))
		}
		l.with(func() { l.down = false })
		time.Sleep(7 * time.Second)
		for _, r := range s.rules {
			r.Strict = false
		}
		same(s, l.origin(Channel{}, nil, schedule...))
		s.warns("")
	})
}

// A restart reads only the programmes that are due, and a damaged journal does not keep a channel off the air.
func TestARestartReadsLittleAndSurvivesADamagedJournal(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		var schedule []string
		for i := range 40 {
			schedule = append(schedule, fmt.Sprint("f", i))
			l.add(film{name: schedule[i], length: 30 * time.Minute})
		}
		s := l.origin(Channel{}, nil, schedule...)
		want, first := s.text("audio-en/index.m3u8"), l.reads
		s.restart()
		if l.reads-first > first/5 {
			t.Errorf("the start took %d reads, a restart %d", first, l.reads-first)
		}
		for _, text := range []string{"", `{"pace":6006}`, `{"pace":6006,"editions":[{"plan":"x"}]}`} {
			if err := s.journal.Put(t.Context(), "playout/tv/journal.json", strings.NewReader(text), int64(len(text))); err != nil {
				t.Fatal(err)
			}
			s.restart()
			if s.text("audio-en/index.m3u8") != want {
				t.Errorf("after the journal %q it lists something else", text)
			}
		}
	})
}

// A schedule reaches the second origin half a second after the first. At whichever moment of a programme that happens,
// both air the same.
func TestOriginsApplyASavedScheduleAlike(t *testing.T) {
	tier.Long(t)
	for phase := range time.Duration(50) {
		at(t, "2026-01-01 01:00:00", func(t *testing.T, l *library) {
			l.add(film{name: "a", length: 20 * time.Second})
			l.add(film{name: "b", length: 28 * time.Second})
			first, other := l.origin(Channel{}, nil, "a"), l.origin(Channel{}, nil, "a")
			watch(20*time.Second, 20*time.Second, first, other)
			time.Sleep(phase * 450 * time.Millisecond)
			saved := time.Now()
			for _, s := range []*site{first, other} {
				s.cfg.Saved = saved
				s.reload("b")
				time.Sleep(500 * time.Millisecond)
			}
			for range 12 {
				time.Sleep(4 * time.Second)
				same(first, other)
			}
			if got := other.newest("640x360"); !strings.HasPrefix(got, "/vod/b/") {
				t.Errorf("it airs %s", got)
			}
		})
	}
}
