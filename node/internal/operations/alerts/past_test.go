package alerts

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/operations/status"
)

func silent(name string) status.Finding {
	return status.Finding{Key: "channel " + name, Kind: status.Channel, Names: []string{name}, Cause: "rendition_stopped\nno_upload\n",
		Text: "720p has stopped"}
}

// withoutTargets is inService for a service that sends no alerts.
func withoutTargets(t *testing.T, f func(*service), origins ...string) {
	inService(t, func(s *service) {
		s.do(func() { s.cfg = config.Alerts{} })
		for _, name := range origins {
			s.start(name, nil)
			time.Sleep(time.Minute)
		}
		f(s)
	})
}

// past returns all problems that an origin has kept.
func (s *service) past(origin string) []api.ReportProblem {
	s.t.Helper()
	all, err := JoinPasts(s.origins[origin].Past(time.Time{}, time.Now().Add(day)))
	if err != nil {
		s.t.Fatal(err)
	}
	return all
}

// hasKept checks that an origin has one problem, from the first look after a time to the last one before another.
func (s *service) hasKept(origin string, from, to time.Time) {
	s.t.Helper()
	all := s.past(origin)
	if len(all) != 1 || all[0].From.Before(from) || all[0].From.Sub(from) > recordEvery || all[0].To.After(to) || to.Sub(all[0].To) > recordEvery {
		s.t.Errorf("%s has %v, want one from %v to %v", origin, all, from, to)
	}
}

func TestAProblemIsKeptWithOrWithoutTargets(t *testing.T) {
	f := func(s *service) {
		from := time.Now()
		s.lasts(10*time.Minute, silent("news"))
		to := time.Now()
		s.lasts(30 * time.Minute)
		s.hasKept("a", from, to)
		s.hasKept("b", from, to)
		if p := s.past("b")[0]; p.Code != "rendition_stopped" || p.Kind != api.OfChannel || p.Subject != "news" || p.Text != "720p has stopped" {
			t.Errorf("got %+v", p)
		}
		for _, start := range []time.Time{from.Add(-time.Hour), to.Add(time.Second)} {
			if all, err := JoinPasts(s.origins["a"].Past(start, start.Add(time.Hour))); len(all) > 0 || err != nil {
				t.Errorf("the hour from %v has %v: %v", start, all, err)
			}
		}
	}
	inService(t, f, "a", "b")
	withoutTargets(t, f, "a", "b")
}

func TestWithoutTargetsOneOriginLooksTwiceAMinute(t *testing.T) {
	withoutTargets(t, func(s *service) {
		s.lasts(tick / 2)
		s.do(func() { s.looks = 0 })
		s.lasts(time.Hour)
		s.do(func() {
			if s.looks != 120 {
				t.Errorf("%d looks in an hour", s.looks)
			}
		})
		s.stop("a")
		if files, err := os.ReadDir(s.dir); len(files) > 0 || err != nil {
			t.Errorf("a service without problems has written %v: %v", files, err)
		}
	}, "a", "b", "c")
}

func TestAProblemThatWasOpenAtTheStopEndsWhenItWasLastSeen(t *testing.T) {
	withoutTargets(t, func(s *service) {
		from := time.Now()
		s.lasts(13*time.Minute, silent("news"))
		s.stop("a")
		to := time.Now()
		s.lasts(time.Hour)
		s.start("a", nil)
		s.lasts(time.Hour)
		s.hasKept("a", from, to)
	}, "a")
}

// The other origin goes on with the open problem, and one with a new disk gets all. Then they tell only what is recent again.
func TestThePastSurvivesTheLossOfAnOrigin(t *testing.T) {
	withoutTargets(t, func(s *service) {
		from := time.Now()
		s.lasts(10*time.Minute, silent("news"))
		s.stop("a")
		s.lasts(10*time.Minute, silent("news"))
		to := time.Now()
		s.lasts(time.Hour)
		s.start("c", nil)
		s.lasts(time.Minute)
		s.stop("b")
		s.stop("c")
		s.start("c", nil)
		s.hasKept("c", from, to)
		s.start("a", nil) // whose file has the first half
		s.lasts(2 * time.Minute)
		s.hasKept("a", from, to)
		for name, a := range s.origins {
			if text := string(a.Tell()); strings.Contains(text, "news") {
				t.Errorf("%s still tells %s", name, text)
			}
		}
	}, "a", "b")
}

func TestAProblemThatComesAndGoesIsKeptAFewTimes(t *testing.T) {
	withoutTargets(t, func(s *service) {
		for range 20 {
			s.lasts(time.Minute, silent("news"))
			s.lasts(9 * time.Minute)
		}
		if all := s.past("a"); len(all) != 3 {
			t.Errorf("got %v", all)
		}
	}, "a")
}

func TestChannelsThatFailTogetherAreOneProblemAndHideNoOther(t *testing.T) {
	withoutTargets(t, func(s *service) {
		var many []status.Finding
		for i := range 2000 {
			many = append(many, silent(fmt.Sprint("c", i)))
		}
		s.lasts(3*time.Minute, many...)
		s.lasts(3*time.Minute, append(many, silent("final"))...)
		all := s.past("a")
		if len(all) != 2 || all[0].Text != "2000 channels, such as c0: 720p has stopped" || all[0].Kind != "" || all[1].Subject != "final" {
			t.Errorf("got %.500v", fmt.Sprint(all))
		}
	}, "a")
}

func TestAKeptProblemIsShortAndHasNoSecret(t *testing.T) {
	inService(t, func(s *service) {
		s.lasts(time.Minute, status.Finding{Key: "warning " + hook, Kind: status.Node, Names: []string{"m1"}, Cause: "setting_ignored " + hook,
			Text: hook + "\n" + strings.Repeat("x", 5000)})
		s.stop("a")
		text, err := os.ReadFile(filepath.Join(s.dir, "a.past"))
		if err != nil || len(text) > 2*maxText || strings.Contains(string(text), "a-secret") || !strings.Contains(string(text), `"kind":"machine","subject":"m1"`) {
			t.Errorf("the file has %s: %v", text, err)
		}
	}, "a")
}

func TestAFileOfThePastThatCannotBeWrittenIsAWarningUntilItIs(t *testing.T) {
	withoutTargets(t, func(s *service) {
		file := filepath.Join(s.dir, "a.past")
		if err := os.MkdirAll(filepath.Join(file, "in the way"), 0o700); err != nil {
			t.Fatal(err)
		}
		s.lasts(time.Minute, silent("news"))
		if all := s.origins["a"].Warnings(); !all.Has(problem.PastProblemsUnsaved) {
			t.Errorf("it warns of %v", all)
		}
		if err := os.RemoveAll(file); err != nil {
			t.Fatal(err)
		}
		s.lasts(time.Minute)
		if all := s.origins["a"].Warnings(); len(all) > 0 {
			t.Errorf("it still warns of %v", all)
		}
	}, "a")
}

// Nobody reads the warnings of a node that has stopped.
func TestAStopLogsWhatItCannotSave(t *testing.T) {
	inService(t, func(s *service) {
		var log strings.Builder
		s.log = slog.New(slog.NewTextHandler(&log, nil))
		s.start("a", nil)
		for _, name := range []string{"a", "a.past"} {
			if err := os.MkdirAll(filepath.Join(s.dir, name, "in the way"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		s.lasts(5*time.Minute, silent("news"))
		s.stop("a")
		if n := strings.Count(log.String(), "cannot save"); n != 2 {
			t.Errorf("the log names %d of 2 files:\n%s", n, &log)
		}
	})
}

// Each of 450 days has three problems, and one of them a flood. Origins that get them in another order keep the same.
func TestAFloodOfProblemsErasesNoOtherDayOfTheHistory(t *testing.T) {
	now := time.Date(2027, 6, 1, 0, 0, 0, 0, time.UTC)
	var all []spell
	add := func(daysAgo int, kind string, length int64) {
		from := now.AddDate(0, 0, -daysAgo).Unix()
		all = append(all, spell{Key: uint64(len(all)), From: from, To: from + length, Kind: kind})
	}
	for ago := range 450 * 3 {
		add(1+ago/3, api.OfChannel, 0)
	}
	add(5, api.OfMachine, 0)
	for range 2 * maxSettled {
		add(5, api.OfChannel, 60)
	}
	a, b := newChronicle(), newChronicle()
	a.merge(now, all)
	slices.Reverse(all)
	for some := range slices.Chunk(all, 2000) {
		b.merge(now, some)
	}
	count := func(wanted func(spell) bool) int { return len(a.those(wanted)) }
	flood := now.AddDate(0, 0, -5).Unix()
	if n := count(func(spell) bool { return true }); n != maxSettled {
		t.Errorf("%d are kept", n)
	}
	if n := count(func(s spell) bool { return s.From != flood }); n != 3*(daysKept-1) {
		t.Errorf("%d of the other days are kept", n)
	}
	if count(func(s spell) bool { return s.Kind == api.OfMachine }) != 1 {
		t.Error("the machine's problem is gone")
	}
	if a.sum(now.Unix()) != b.sum(now.Unix()) {
		t.Error("the origins differ")
	}
}
