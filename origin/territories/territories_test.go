package territories

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/rights"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

type rig struct {
	*Registry
	t          *testing.T
	store      records.Store
	configured *map[string]Setting
	parts      map[string][]string
	starts     map[string]time.Time // of assets
	revision   uint64               // of those two
	asked      int                  // how often for the parts of a title
}

func newRig(t *testing.T) *rig {
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	r := &rig{t: t, store: db, configured: &map[string]Setting{}, parts: map[string][]string{}}
	r.Registry = New(Options{Records: r.store, Configured: func() *map[string]Setting { return r.configured },
		Parts: func(title string) []string {
			r.asked++
			return r.parts[title]
		},
		Revision: func() uint64 { return r.revision },
		Recorded: func(title string) (time.Time, bool) { return r.starts[title], strings.HasPrefix(title, "/vod/") },
		Composed: func() (all []string) {
			for title := range r.parts {
				all = append(all, title)
			}
			return all
		}})
	return r
}

func (r *rig) set(title, countries string, free bool) {
	r.t.Helper()
	s, err := ParseSetting(strings.Fields(countries), free)
	if err == nil {
		err = r.Set(r.t.Context(), title, "", &s)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) now() *State {
	r.t.Helper()
	s, err := r.Now(r.t.Context())
	if err != nil {
		r.t.Fatal(err)
	}
	return s
}

func (r *rig) rules() *rights.Rules {
	r.t.Helper()
	rules, _ := r.now().All()
	return rules
}

func (r *rig) has(want string) {
	r.t.Helper()
	if got := fmt.Sprint(*r.rules()); got != "map["+want+"]" {
		r.t.Errorf("the rules are %s, want %s", got, want)
	}
}

// A recording of a limited channel, and a schedule that airs it, must not show its programmes to the whole world.
func TestWhatHasTheMediaOfLimitedTitlesIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.parts = map[string][]string{"/vod/final": {"/live/sport"}, "/live/again": {"/vod/final", "/vod/film", "/live/again"}}
		r.set("/live/sport", "de at", true)
		r.has("/live/again:{[AT DE] false} /live/sport:{[AT DE] true} /vod/final:{[AT DE] false}")
		r.set("/vod/final", "", true)
		r.set("/vod/film", "FR DE", false)
		r.has("/live/again:{[DE] false} /live/sport:{[AT DE] true} /vod/film:{[DE FR] false} /vod/final:{[AT DE] true}")
		r.set("/vod/film", "FR", false)
		if again := r.now().Describe("/live/again"); !again.Limited || len(again.Countries) > 0 || fmt.Sprint(again.From) != "[/vod/film /vod/final]" {
			t.Errorf("a schedule of titles for different countries is %+v", again)
		}
		r.set("/vod/final", "all", false)
		r.has("/live/again:{[FR] false} /live/sport:{[AT DE] true} /vod/film:{[FR] false}")

		before := r.rules()
		r.revision++
		time.Sleep(keep)
		if r.rules() != before {
			t.Error("the same rules are another pointer, so the directory is rendered again")
		}
		r.parts["/vod/goal"] = []string{"/live/sport"}
		r.revision++
		time.Sleep(keep)
		if goal := r.now().Describe("/vod/goal"); fmt.Sprint(goal.Countries) != "[AT DE]" {
			t.Errorf("a new recording is %+v", goal)
		}
	})
}

func TestTheConfigWinsAndVersionsGuardAChange(t *testing.T) {
	r := newRig(t)
	refused := func(want, title, version string, s *Setting) {
		t.Helper()
		if err := r.Set(t.Context(), title, version, s); web.ReasonOf(err) != want || (err == nil) != (want == "") {
			t.Errorf("%s: %v, want %q", title, err, want)
		}
	}
	refused("", "/live/news", "0", &Setting{Free: true})
	refused("changed", "/live/news", "0", nil)
	refused("", "/live/news", r.now().Describe("/live/news").Version, nil)
	refused("", "/live/news", "0", &Setting{Free: true})
	r.configured = &map[string]Setting{"/live/news": {Countries: []string{"NO"}}}
	r.has("/live/news:{[NO] false}")
	refused("configured", "/live/news", "", &Setting{Everywhere: true})
	refused("", "/live/news", "", nil)
	refused("configured", "/live/news", "", nil)
	r.o.Volatile = true
	refused("no_store", "/live/sport", "", &Setting{Countries: []string{"NO"}})
}

func TestASettingThatCannotBeReadClosesItsTitle(t *testing.T) {
	r := newRig(t)
	if err := r.store.Write(t.Context(), records.Change{Kind: kind, Key: "/vod/film", Value: []byte(`{"free": true, "countries": 7}`)}); err != nil {
		t.Fatal(err)
	}
	if film := r.now().Describe("/vod/film"); !film.Limited || len(film.Countries) > 0 || film.Free {
		t.Errorf("it is %+v", film)
	}
	if err := r.Set(t.Context(), "/vod/film", "", &Setting{Free: true}); err == nil || !r.now().Describe("/vod/film").Unreadable {
		t.Errorf("making it free has opened it everywhere: %v", err)
	}
	r.set("/vod/film", "all", true)
	r.has("/vod/film:{[] true}")
}

func TestARemovedTitleStaysLimitedWhileCachesMayHaveIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.parts["/vod/final"] = []string{"/live/sport", "/live/sport"}
		r.set("/live/sport", "DE", false)
		if from := r.now().Describe("/vod/final").From; len(from) != 1 {
			t.Errorf("it is limited by %q", from)
		}
		delete(r.parts, "/vod/final")
		r.revision++
		for range 4 {
			time.Sleep(cacheLife / 4)
			r.has("/live/sport:{[DE] false} /vod/final:{[DE] false}")
		}
		time.Sleep(keep)
		r.has("/live/sport:{[DE] false}")
	})
}

// A channel has relayed another, and then has a camera. Its catch-up and its assets still have the other's programmes.
func TestRecordingsKeepTheLimitOfAFormerInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const depth = 24 * time.Hour
		r := newRig(t)
		if err := r.NoteInputs(t.Context(), func() []Relay { return []Relay{{"/live/relay", []string{"/live/sport"}, depth}} }); err != nil {
			t.Fatal(err)
		}
		r.parts = map[string][]string{"/vod/match": {"/live/relay"}, "/vod/camera": {"/live/relay"}}
		r.starts = map[string]time.Time{"/vod/match": time.Now(), "/vod/camera": time.Now().Add(inputStep)}
		time.Sleep(depth)
		r.Registry = New(r.o) // the origin restarts
		r.set("/live/sport", "DE", false)
		r.has("/live/relay:{[DE] false} /live/sport:{[DE] false} /vod/camera:{[DE] false} /vod/match:{[DE] false}")
		time.Sleep(inputStep + cacheLife)
		r.has("/live/sport:{[DE] false} /vod/match:{[DE] false}")
		r.set("/live/relay", "all", false)
		r.has("/live/sport:{[DE] false}")
	})
}

func TestAChangeWarnsOfTheOtherTitlesThatItLimits(t *testing.T) {
	r := newRig(t)
	r.parts = map[string][]string{"/vod/final": {"/live/sport"}, "/live/mix": {"/vod/final", "/vod/film"}}
	f := func(title, countries, want string) {
		t.Helper()
		before := r.now()
		r.set(title, countries, false)
		if got := strings.Join(r.now().Warnings(title, before), "; "); got != want {
			t.Errorf("%s in %s: %q, want %q", title, countries, got, want)
		}
	}
	f("/live/sport", "DE", "this also limits what has its media: /live/mix, /vod/final")
	f("/live/sport", "DE AT", "")
	f("/vod/film", "FR", "these now play nowhere, since the titles whose media they have share no country: /live/mix")
	f("/live/mix", "", "/live/mix plays nowhere, since the titles whose media it has share no country: give it countries of its own")
}

// Edges keep a limit that a new store lacks until its title has a version there.
func TestOnlyAWordOnCountriesGivesATitleAVersion(t *testing.T) {
	r := newRig(t)
	var last int64
	f := func(rises bool) {
		t.Helper()
		_, versions := r.now().All()
		version := versions["/vod/film"]
		if version > last != rises {
			t.Errorf("version %d follows %d", version, last)
		}
		last = version
	}
	r.set("/vod/film", "", true)
	r.set("/vod/film", "", false)
	f(false)
	for range 2 {
		rules := r.rules()
		if err := r.Set(t.Context(), "/vod/film", "", nil); err != nil || r.rules() == rules {
			t.Fatal("a reset is not announced:", err)
		}
		f(true)
	}
	r.set("/vod/film", "de", false)
	f(true)
	r.set("/vod/film", "", true)
	f(true)
}

// A service with thousands of recordings must not look at each of them every second, nor for the rights of another title.
func TestPartsAreAskedForOnlyAfterAChangeThatConcernsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.parts["/vod/final"] = []string{"/live/sport"}
		f := func(asks bool, change func()) {
			t.Helper()
			r.asked = 0
			change()
			time.Sleep(time.Hour)
			r.now()
			if r.asked > 0 != asks {
				t.Errorf("it has asked for parts %d times", r.asked)
			}
		}
		f(false, func() { r.set("/live/sport", "", true) })
		f(true, func() { r.set("/live/news", "DE", false) })
		f(false, func() {})
		f(false, func() { r.set("/live/weather", "AT", false) })
		f(true, func() { r.set("/live/sport", "FR", false) })
		f(true, func() { r.revision++ })
		f(true, func() { r.configured = &map[string]Setting{"/live/sport": {Countries: []string{"NO"}}} })
		r.has("/live/news:{[DE] false} /live/sport:{[NO] false} /live/weather:{[AT] false} /vod/final:{[NO] false}")
		if s := r.now(); !s.Limits("/vod/final/index.m3u8") || s.Limits("/vod/other/index.m3u8") {
			t.Error("responses are marked by other rules")
		}
	})
}

func TestTheRightsOfOneTitleCostTheSameAmongThousands(t *testing.T) {
	allocations := func(titles int) float64 {
		r := newRig(t)
		var all []records.Change
		for i := range titles {
			all = append(all, records.Change{Kind: kind, Key: fmt.Sprint("/live/c", i), Value: []byte(`{"countries": ["DE"]}`)})
			r.parts[fmt.Sprint("/vod/v", i)] = []string{fmt.Sprint("/live/c", i)}
		}
		if err := r.store.Write(t.Context(), all...); err != nil {
			t.Fatal(err)
		}
		free := false
		return testing.AllocsPerRun(4, func() {
			before := r.now()
			free = !free
			r.set("/live/news", "AT", free)
			r.now().Warnings("/live/news", before)
		})
	}
	if few, many := allocations(20), allocations(2000); many > 1.5*few {
		t.Errorf("%v allocations among 20 titles, and %v among 2,000", few, many)
	}
}

func TestInputsAreNotedAfterAChangeAndOnceAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		f := func(want int) {
			t.Helper()
			asked := 0
			relays := func() []Relay {
				asked++
				return []Relay{{"/live/relay", []string{"/live/sport"}, 0}}
			}
			for range 10 {
				if err := r.NoteInputs(t.Context(), relays); err != nil {
					t.Fatal(err)
				}
			}
			if asked != want {
				t.Errorf("it has asked for the relays %d times, want %d", asked, want)
			}
		}
		f(2) // its own record is a change too
		f(0)
		r.revision++
		f(1)
		time.Sleep(inputStep)
		f(2)
	})
}
