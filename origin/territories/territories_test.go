package territories

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/records"
	"weir/internal/synctest"
	"weir/internal/web"
)

type rig struct {
	*Registry
	t          *testing.T
	store      records.Store
	configured *map[string]Setting
	parts      map[string][]string
}

func newRig(t *testing.T) *rig {
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	r := &rig{t: t, store: db, configured: &map[string]Setting{}, parts: map[string][]string{}}
	r.Registry = New(Options{Records: r.store, Configured: func() *map[string]Setting { return r.configured },
		Parts: func(title string) []string { return r.parts[title] },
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

func (r *rig) has(want string) {
	r.t.Helper()
	if got := fmt.Sprint(*r.now().Rules); got != "map["+want+"]" {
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
		if again := r.now().Describe("/live/again"); !again.Limited || len(again.Countries) > 0 || fmt.Sprint(again.From) != "[/vod/final /vod/film]" {
			t.Errorf("a schedule of titles for different countries is %+v", again)
		}
		r.set("/vod/final", "all", false)
		r.has("/live/again:{[FR] false} /live/sport:{[AT DE] true} /vod/film:{[FR] false}")

		before := r.now().Rules
		time.Sleep(keep)
		if r.now().Rules != before {
			t.Error("the same rules are another pointer, so the directory is rendered again")
		}
		r.parts["/vod/goal"] = []string{"/live/sport"}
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
}
