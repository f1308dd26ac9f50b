package playout

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
	"weir/origin/internal/redundancy/pair"
)

var _ interface {
	pair.Shared
	pair.Copier
	pair.Comparer
} = Shared{}

// paired returns an origin of a pair that finds the other away.
func (l *library) paired(schedule ...string) *site {
	s := l.origin(Channel{DVR: time.Hour}, nil, schedule...)
	s.stop()
	s.journal = blob.NewMemory()
	s.startAlone()
	return s
}

func (s *site) startAlone() {
	s.pair = func() (bool, []string) { return true, nil }
	s.start()
}

// startUnready starts an origin whose link has not found the other away.
func (s *site) startUnready(behind ...string) {
	s.pair = func() (bool, []string) { return false, append([]string{sharedName}, behind...) }
	s.start()
}

// joining returns a new origin of a pair that does not have the state of the other yet.
func (l *library) joining(schedule ...string) *site {
	s := l.origin(Channel{DVR: time.Hour}, nil, schedule...)
	s.stop()
	s.journal = blob.NewMemory()
	s.startUnready()
	return s
}

func (s *site) pull(from web.Handler) {
	s.t.Helper()
	if err := s.Shared().Pull(s.t.Context(), from); err != nil {
		s.t.Fatal(err)
	}
	time.Sleep(pollEvery)
	synctest.Wait()
}

func (s *site) lacks(want bool) {
	s.t.Helper()
	if got, err := s.Shared().Lacks(); got != want || err != nil {
		s.t.Fatalf("it lacks something: %v, %v", got, err)
	}
}

// forget makes the site's viewer a new one.
func (s *site) forget() { clear(s.rules); clear(s.lists) }

func (l *library) twoFilms() {
	l.add(film{name: "a", version: "1", length: 10 * time.Minute})
	l.add(film{name: "b", version: "2", length: 10 * time.Minute})
}

// samePast checks that origins have one catch-up playlist from 12:00:30 until a minute ago, and its first segment.
func samePast(one, two *site) {
	one.t.Helper()
	dir := "@20261226T120030Z-" + time.Now().UTC().Add(-time.Minute).Format("20060102T150405Z") + "/audio-en/"
	for _, file := range []string{"index.m3u8", one.media(dir + "index.m3u8").Segments[0].URI} {
		if a, b := one.text(dir+file), two.text(dir+file); a != b {
			one.t.Fatalf("one origin has\n%s\nand the other\n%s", a, b)
		}
	}
}

// A viewer who is moved to a new origin gets the same film and the same catch-up, while a change waits and after it,
// and also when that origin has restarted alone.
func TestANewOriginAirsWhatTheOtherHas(t *testing.T) {
	for _, after := range []time.Duration{time.Minute, 7*time.Minute + 30*time.Second, 13 * time.Minute} {
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.twoFilms()
			one := l.paired("a")
			watch(3*time.Minute, 30*time.Second, one)
			one.reload("b")
			watch(after, 30*time.Second, one)
			two := l.joining("b")
			if status, _ := two.get("audio-en/index.m3u8"); status != http.StatusServiceUnavailable {
				t.Errorf("before it has heard of the other: status %d", status)
			}
			two.lacks(true)
			two.pull(one.Shared())
			two.lacks(false)
			same(one, two)
			samePast(one, two)
			two.stop()
			two.startAlone()
			for range 16 {
				same(one, two)
				time.Sleep(30 * time.Second)
			}
			samePast(one, two)
		})
	}
}

// An origin that was down while the schedule changed does not air its old one, whether it was stopped or killed, and
// whether the other runs or starts too.
func TestAnOriginThatReturnsTakesTheChangesThatItMissed(t *testing.T) {
	f := func(down time.Duration, killed, together bool) {
		t.Helper()
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.twoFilms()
			one, two := l.paired("a"), l.paired("a")
			watch(9*time.Minute, 30*time.Second, one, two)
			var mark millis
			if ok, err := getJSON(t.Context(), two.journal, "playout/tv/until.json", &mark); !ok {
				t.Fatal("no mark:", err)
			}
			two.stop()
			if killed {
				if err := putJSON(t.Context(), two.journal, "playout/tv/until.json", mark); err != nil {
					t.Fatal(err)
				}
			}
			one.reload("b")
			watch(down, 30*time.Second, one)
			two.cfg = one.cfg
			two.forget()
			if together {
				one.stop()
				time.Sleep(5 * time.Minute)
				one.forget()
				one.startUnready()
			}
			two.startUnready()
			if together {
				one.pull(two.Shared())
			}
			two.pull(one.Shared())
			two.lacks(false)
			same(one, two)
			samePast(one, two)
			if got := two.newest("audio-en"); !strings.HasPrefix(got, "/vod/b/") {
				t.Errorf("it airs %s", got)
			}
		})
	}
	f(90*time.Second, false, false)
	f(90*time.Second, true, false)
	f(25*time.Minute, false, false)
	f(25*time.Minute, true, true)
}

// What an origin has listed stays, although the other aired something else then: in the window after a restart, and in
// catch-up after a long absence.
func TestAnOriginKeepsWhatItHasListed(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		one, two := l.paired("a"), l.paired("b")
		watch(3*time.Minute, 30*time.Second, one, two)
		const span = "@20261226T120030Z-20261226T120230Z/audio-en/index.m3u8"
		past := two.text(span)
		two.stop()
		time.Sleep(20 * time.Second)
		two.startUnready()
		two.pull(one.Shared())
		watch(30*time.Second, 5*time.Second, one, two)

		two.stop()
		time.Sleep(3 * time.Minute)
		two.cfg = one.cfg
		two.forget()
		one.forget()
		two.startUnready()
		two.pull(one.Shared())
		same(one, two)
		if two.text(span) != past {
			t.Errorf("its catch-up has become\n%s", two.text(span))
		}
		// Both films have the same count of airings.
		if text := two.text("@20261226T120200Z-20261226T120500Z/audio-en/index.m3u8"); strings.Count(text, "#EXT-X-DISCONTINUITY\n") != 1 {
			t.Errorf("no discontinuity lies between the films:\n%s", text)
		}
	})
}

// An origin that began while the other was away gets the older catch-up later, and its playlists go on as they were.
func TestAnOriginThatBeganAloneGetsTheOlderCatchUp(t *testing.T) {
	for _, schedule := range []string{"a", "b"} {
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.twoFilms()
			one := l.paired("a")
			watch(15*time.Minute, time.Minute, one)
			two := l.paired(schedule)
			shown := two.look()
			two.pull(one.Shared())
			two.lacks(false)
			if two.look() != shown {
				t.Errorf("it listed\n%s\nand then\n%s", shown, two.look())
			}
			two.restart()
			const span = "@20261226T120500Z-20261226T121200Z/audio-en/index.m3u8"
			if a, b := one.text(span), two.text(span); a != b {
				t.Errorf("one origin has\n%s\nand the other\n%s", a, b)
			}
			watch(time.Minute, 10*time.Second, two)
		})
	}
}

// A new origin does not take a film that is on its way for one that was removed, and waits for nothing else.
func TestANewOriginWaitsOnlyForItsProgrammes(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		one := l.paired("a")
		watch(3*time.Minute, time.Minute, one)
		two := l.joining("a")
		time.Sleep(peerTimeout + time.Second)
		two.text("audio-en/index.m3u8") // although the link has sent it nothing

		two.stop()
		two.l = emptyLibrary(t)
		two.journal = blob.NewMemory()
		two.startUnready("films", "news")
		two.pull(one.Shared())
		time.Sleep(retryFor / 2)
		two.lacks(true)
		two.l.twoFilms()
		time.Sleep(findEvery + pollEvery)
		two.lacks(false)
		same(one, two)
		samePast(one, two)

		two.stop()
		two.l.with(func() { clear(two.l.current) })
		two.journal = blob.NewMemory()
		two.startUnready("films")
		two.pull(one.Shared())
		time.Sleep(retryFor + time.Second)
		two.lacks(false) // the films never come
	})
}

// A name that is missing on both origins could be a series, which a new origin does not know yet. It does not wait for that.
func TestANewOriginDoesNotWaitForSeriesThatTheOtherLacks(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		one := l.paired("a", "absent")
		watch(3*time.Minute, time.Minute, one)
		two := l.joining("a", "absent")
		two.stop()
		two.l = emptyLibrary(t)
		two.l.twoFilms()
		two.l.seriesUnknown, two.journal = errors.New("not yet"), blob.NewMemory()
		two.startUnready("films")
		two.pull(one.Shared())
		time.Sleep(findEvery + pollEvery)
		two.lacks(false)
		same(one, two)
	})
}

// Whenever schedules change and origins stop, no playlist contradicts itself and no URL changes its bytes.
func TestOriginsThatComeAndGoContradictNothing(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(*seeds / 2) {
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			r := rand.New(rand.NewPCG(seed, 2))
			l.mixed()
			sites := []*site{l.paired("a"), l.paired("a")}
			sites[1].bodies = sites[0].bodies
			for range 8 {
				i := r.IntN(2)
				s, other := sites[i], sites[1-i]
				change := func(s *site) {
					if r.IntN(2) == 0 {
						s.reload([]string{"a", "b", "c", "a"}[r.IntN(2):][:1+r.IntN(3)]...)
					}
				}
				change(s)
				watch(time.Duration(r.IntN(60))*time.Second, 6*time.Second, s, other)
				s.stop()
				change(other)
				watch(time.Duration(r.IntN(150))*time.Second, 6*time.Second, other)
				for _, rules := range s.rules {
					rules.Strict = false // its viewer has missed versions
				}
				s.cfg = other.cfg
				s.startUnready()
				s.pull(other.Shared())
				other.pull(s.Shared())
				watch(12*time.Second, 6*time.Second, s, other)
			}
		})
	}
}

func FuzzAJournalOfTheOtherOriginNeverPanics(f *testing.F) {
	f.Add([]byte(`{"pace":6006,"born":1,"editions":[{"plan":"x"},{"from":50,"plan":"","seam":9},{"from":70,"plan":"x","offset":-3}],
		"scripts":{"x":{"entries":[{"programme":"a"},{"programme":"a","time":"20:15:00"}],"keys":{"a":"a/1"}}},
		"outlines":{"a/1":{"name":"a","version":"1","path":"/vod/a/","parts":[7000,60000],"variants":[{"kind":"variant"}]}}}`))
	c := newChannel(&common{metrics: newMetrics(nil)}, "tv", Channel{Segment: 6 * time.Second})
	f.Fuzz(func(t *testing.T, text []byte) {
		var j journal
		if json.Unmarshal(text, &j) != nil || j.check(c.segmentDuration) != nil {
			return
		}
		if h, err := newPlanner(c).historyOf(t.Context(), &j); err == nil {
			h = h.joinedAt(h, c.last()-5, c.segmentDuration)
			for s := range h.stretches(c.last()-c.depth, c.last()) {
				h.times(&s, c.segmentDuration)
			}
		}
	})
}

func TestADamagedHistoryOfTheOtherOriginIsRefused(t *testing.T) {
	f := func(damage func(j *journal, o *outline), want string) {
		t.Helper()
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.twoFilms()
			one := l.paired("a")
			time.Sleep(time.Minute)
			two := l.joining("a")
			two.pull(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				if req.Path == statesPath {
					return one.Shared().Serve(ctx, req)
				}
				var j journal
				if _, err := getJSON(ctx, one.journal, "playout/tv/journal.json", &j); err != nil {
					return nil, err
				}
				damage(&j, j.Outlines["a/v1"])
				text, err := json.Marshal(j)
				return web.NewResponse(http.StatusOK, web.Bytes(text)), err
			}))
			time.Sleep(updateEvery)
			if _, err := two.Shared().Lacks(); err == nil || !strings.Contains(err.Error(), "channel tv: ") || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %s", err, want)
			}
			same(one, two)
			two.pull(one.Shared())
			two.lacks(false)
		})
	}
	f(func(j *journal, _ *outline) { j.SegmentDuration = 0 }, "its pace")
	f(func(j *journal, _ *outline) { j.Editions = nil }, "editions are missing")
	f(func(j *journal, _ *outline) { j.Editions[0].Offset = -1 << 63 }, "an edition")
	f(func(j *journal, _ *outline) { j.Editions[0].Seam = never }, "an edition")
	f(func(j *journal, _ *outline) { j.Renditions["x-und"] = rendition{Kind: "x"} }, "rendition")
	f(func(j *journal, _ *outline) { j.Outlines["a/v1"] = nil }, "programme")
	f(func(_ *journal, o *outline) { o.Path = "/vod/a/../../live/" }, "programme")
	f(func(_ *journal, o *outline) { o.Periods[0] = never }, "programme")
	f(func(_ *journal, o *outline) { o.Periods[0] = 0 }, "nothing is known")
	f(func(_ *journal, o *outline) { o.Audio[0].Title = "\n#EXT-X-ENDLIST" }, "programme")
	f(func(j *journal, _ *outline) { j.Schedules[j.Editions[0].Plan].Entries[0].Time = "25:00" }, "plan")
	f(func(_ *journal, o *outline) { o.Periods = append(o.Periods, o.Periods...) }, "nothing is known")
	f(func(_ *journal, o *outline) { o.Digest = "" }, "another plan")
}

// A programme with other periods than a history says is gone, and is not cut by them.
func TestAnOutlineThatDoesNotFitItsProgrammeFindsNothing(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		c := l.paired("a").channel("tv")
		o := *c.history.Load().outlines()["a/v1"]
		o.Periods = []millis{o.Periods[0] / 2, o.Periods[0] / 2}
		if _, err := c.cache.get(t.Context(), &o); !errors.Is(err, errGone) {
			t.Error(err)
		}
	})
}

// The operator learns which keys of which channel differ, but not between two reloads, and not of a missing film.
func TestConfigsThatDifferForAMinuteAreNamed(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		one, two := l.paired("a", "c"), l.paired("a", "c")
		two.stop()
		two.l = emptyLibrary(t)
		var log strings.Builder
		two.log = slog.New(slog.NewTextHandler(&log, nil))
		two.start()
		f := func(length time.Duration, want string) {
			t.Helper()
			two.pull(one.Shared())
			var got string
			for range length / time.Second {
				time.Sleep(time.Second)
				got = strings.Join(two.Shared().Warnings().Texts(), "\n")
				if want == "" && got != "" {
					break
				}
			}
			if !strings.HasSuffix(got, want) || (got == "") != (want == "") || want != "" && !strings.Contains(got, "channel tv ") {
				t.Fatalf("warnings: %q, want %q", got, want)
			}
		}
		f(2*time.Minute, "")
		one.reload("b")
		f(50*time.Second, "")
		time.Sleep(time.Minute) // the other is away
		f(50*time.Second, "")
		f(20*time.Second, ": schedule")
		two.reload("b")
		f(time.Second, "")
		one.cfg = Channel{Zone: "Europe/Berlin", Segment: 8 * time.Second, Window: time.Minute, Retention: time.Second, DVR: 2 * time.Hour}
		one.reload("b")
		f(70*time.Second, `: time_zone ("" here, "Europe/Berlin" there), segment_duration ("6s" here, "8s" there), window ("0s" here, "1m0s" there), `+
			`retention ("0s" here, "1s" there), dvr ("1h0m0s" here, "2h0m0s" there)`)
		if err := one.Configure(nil); err != nil {
			t.Fatal(err)
		}
		f(time.Second, "schedule (none there)")
		one.reload()
		if err := two.Configure(nil); err != nil {
			t.Fatal(err)
		}
		f(time.Second, "schedule (none here)")
		two.stop()
		if strings.Count(log.String(), "another config") != 4 {
			t.Errorf("it has logged\n%s", log.String())
		}
	})
}
