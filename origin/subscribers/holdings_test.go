package subscribers

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// The clock of these tests starts on 2000-01-01.

const day = 24 * time.Hour

func startWithPackages(t *testing.T) running {
	r := start(t)
	r.addPackages("basic", "cup", "final")
	return r
}

// holds compares a subscriber's packages and passes, as in "basic | final=2000-01-02T23:59:59Z".
func (r running) holds(name, want string) {
	r.t.Helper()
	s, err := r.Accounts.Get(r.t.Context(), name)
	check(r.t, err)
	var passes []string
	for _, name := range slices.Sorted(maps.Keys(s.Passes)) {
		passes = append(passes, name+"="+s.Passes[name].Format(time.RFC3339))
	}
	if got := strings.TrimSpace(strings.Join(s.Packages, " ") + " | " + strings.Join(passes, " ")); got != want {
		r.t.Errorf("%s has %q, want %q", name, got, want)
	}
}

// A billing system adds one pass, repeats the request, and later sends the packages and a renewal without any pass.
func TestAPassIsSetByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPackages(t)
		r.put("ann", `{"packages": ["basic"], "passes": {"cup": "2000-01-02"}}`)
		const final = `{"passes": {" Final": "2000-01-05T20:00:00+02:00"}}`
		if first, again := r.put("ann", final), r.put("ann", final); first.Version != again.Version || again.Warnings != nil {
			t.Errorf("%+v, and then %+v", first, again)
		}
		r.holds("ann", "basic | cup=2000-01-02T23:59:59Z final=2000-01-05T18:00:00Z")
		r.put("ann", `{"packages": [], "expires": "2001-01-01"}`)
		r.holds("ann", "| cup=2000-01-02T23:59:59Z final=2000-01-05T18:00:00Z")
		r.put("ann", `{"passes": {"cup": null, "final": "2000-01-06", "gone": ""}}`)
		r.holds("ann", "| final=2000-01-06T23:59:59Z")
	})
}

// The shop sends only the pass, and later the whole subscriber as its billing has them.
func TestAFormerCustomerStaysExpiredDuringTheirPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPackages(t)
		const billed = `{"packages": ["basic"], "expires": "1999-06-30"}`
		f := func(body, want string) {
			t.Helper()
			s := r.put("ann", body)
			if got := fmt.Sprint(s.State, " ", s.Expires.Year(), " ", s.Warnings); !strings.HasPrefix(got, want) {
				t.Errorf("after %s: %s, want %s", body, got, want)
			}
		}
		f(billed, "expired 1999 []")
		f(`{"passes": {"final": "2000-01-01"}}`, "expired 1999 [their packages have expired")
		f(billed, "expired 1999 [their packages have expired")
		time.Sleep(day)
		f(billed, "expired 1999 []")
	})
}

// A customer with a pass for the week buys one for the day, or the shop repeats an old request.
func TestOnlyARequestWithTheVersionShortensAPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPackages(t)
		r.put("ann", `{"passes": {"final": "2000-01-02"}}`)
		r.put("ann", `{"passes": {"final": "2000-01-07"}}`)
		s := r.put("ann", `{"passes": {"Final": "2000-01-02", "cup": "2000-01-03"}}`)
		r.holds("ann", "| cup=2000-01-03T23:59:59Z final=2000-01-07T23:59:59Z")
		if !strings.Contains(fmt.Sprint(s.Warnings), "keep their longer pass for final") {
			t.Errorf("the warnings are %q", s.Warnings)
		}
		r.put("ann", fmt.Sprintf(`{"passes": {"final": "2000-01-02"}, "version": %q}`, s.Version))
		r.holds("ann", "| cup=2000-01-03T23:59:59Z final=2000-01-02T23:59:59Z")
	})
}

func TestABuyerOfAPassDoesNotGetEverythingByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		r.put("ann", `{"passes": {"all": "2000-01-01"}}`)
		r.holds("ann", "| all=2000-01-01T23:59:59Z")
	})
}

func TestAPassThatMisleadsIsRefusedOrWarnedOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPackages(t)
		for body, want := range map[string]string{
			`{"passes": {"final": "never"}}`:                             "an end must be a date",
			`{"passes": {"final": "tomorrow"}}`:                          "an end must be a date",
			`{"passes": {"fnial": "2000-01-02"}}`:                        "does not exist",
			`{"passes": {"x,all": "1999-12-31"}}`:                        "does not exist",
			`{"passes": {"final": "2000-01-02", "Final": "2000-01-03"}}`: "two for one package",
			`{"packages": ["final@2027"]}`:                               "is no package",
			`{"passes": {"final": "1999-01-02"}}`:                        "is in the past",
			`{"passes": {"final": "2000-01-03"}, "packages": ["final"]}`: "keep it after their pass",
		} {
			s, err := r.try(fmt.Sprintf("%x", body)[20:], body)
			if got := fmt.Sprint(api.FieldsOf(err), s.Warnings); !strings.Contains(got, want) {
				t.Errorf("%s: %s, want %s", body, got, want)
			}
		}
	})
}

func TestOnlyARunningPassHoldsItsPackage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPackages(t)
		r.put("ann", `{"passes": {"final": "2000-01-01"}}`)
		f := func(want int) {
			t.Helper()
			list, err := r.Accounts.List(t.Context(), Query{Package: "final", Limit: 10})
			check(t, err)
			was, err := r.Packages.Remove(t.Context(), "final", "")
			if list.Total != want || was.Subscribers != want || (err != nil) != (want > 0) {
				t.Errorf("%d are listed and %d counted, want %d; the removal: %v", list.Total, was.Subscribers, want, err)
			}
		}
		f(1)
		time.Sleep(day)
		f(0)
		if got, err := r.load(r.export()); err != nil || got.Unchanged != 1 {
			t.Errorf("the export of a pass whose package is gone: %+v, %v", got, err)
		}
	})
}

// A fan buys many passes a day for months.
func TestEndedPassesDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		buy := func(name string) int {
			r.addPackages(name)
			r.put("ann", fmt.Sprintf(`{"passes": {%q: %q}}`, name, time.Now().Add(time.Minute).Format(time.RFC3339)))
			e, _ := r.replica.find("ann")
			return len(e.change().Subscriber.Packages)
		}
		for i := range 100 {
			if n := buy(fmt.Sprint("match", i)); n != min(i+1, subscriber.MaxPackages/2) {
				t.Fatalf("after %d passes, edges receive %d", i+1, n)
			}
			time.Sleep(time.Hour)
		}
		time.Sleep(subscriber.PassMemory)
		r.holds("ann", "|")
		if got, err := r.load(r.export()); err != nil || got.Unchanged != 1 {
			t.Errorf("the export: %+v, %v", got, err)
		}
		if n := buy("final"); n != 1 || len(r.replica.byPass) != 1 {
			t.Errorf("a month later, edges receive %d passes, and the index has %v", n, r.replica.byPass)
		}
	})
}

func TestPassesAreImportedAsPeopleWriteThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const both = "basic | cup=2030-02-01T23:59:59Z final=2030-01-31T18:00:00Z"
		for cell, want := range map[string]string{
			"cup=2030-02-01,final=2030-01-31 18:00":          both,
			"Cup = Feb 1, 2030, Final = Jan 31, 2030 6:00pm": both,
			"cup=01/02/2030; final=31/01/2030 18:00;":        both,
			"cup=1.2.2030\nfinal=1896112800":                 both,
			"":                                               "basic |",
			"final":                                          "Passes: write each pass as",
			"cup=2030-02-01 final=2030-01-31":                "Passes: write each pass as",
			"final=never":                                    "pass 1 has no date",
			"final=":                                         "pass 1 has no date",
			"final=01/02/2030":                               "is ambiguous",
			"final=2030-01-01,FINAL=2030-01-02":              "the same package",
			"fnial=2030-01-01":                               `"fnial" is no package`,
		} {
			r := startWithPackages(t)
			r.put("ann", `{"packages": ["basic"], "passes": {"basic": "2000-01-02"}}`)
			if _, err := r.load("name,Passes\nann,\"" + cell + "\"\n"); err != nil {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q: %v, want %s", cell, err, want)
				}
				continue
			}
			r.holds("ann", want)
			if got, err := r.load(r.export()); err != nil || got.Unchanged != 1 {
				t.Errorf("%q: its export: %+v, %v", cell, got, err)
			}
			moved := startWithPackages(t)
			_, err := moved.load(r.export())
			check(t, err)
			moved.holds("ann", want)
		}
	})
}

// A file without the column keeps all passes, and an earlier release's export has them among the packages.
func TestAnImportOfPackagesKeepsPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPackages(t)
		r.put("ann", `{"passes": {"cup": "2000-01-02"}}`)
		_, err := r.load("name,packages\nann,\"basic,final@1896112800\"\n")
		check(t, err)
		r.holds("ann", "basic | cup=2000-01-02T23:59:59Z final=2030-01-31T18:00:00Z")
	})
}

// A customer buys a pass while a large import changes their packages and their other passes.
func TestAPassThatOvertakesAnImportLeavesItsChanges(t *testing.T) {
	list := "basic,cup@5,final@7,old@1"
	carryHoldings(&list, "basic,cup@2,old@1", "cup@3,new@4,sport")
	if want := "cup@5,final@7,new@4,sport"; list != want {
		t.Errorf("got %s, want %s", list, want)
	}
}

func TestPassesOfBothOriginsOfASplitPairHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := startWithPackages(t), start(t)
		a.put("ann", `{"packages": []}`)
		mirror(t, a, b)
		time.Sleep(time.Minute)
		a.put("ann", `{"passes": {"cup": "2000-01-02"}}`)
		b.put("ann", `{"passes": {"final": "2000-01-03"}, "packages": ["basic"], "streams": 2}`)
		mirror(t, a, b)
		mirror(t, b, a)
		for _, r := range []running{a, b} {
			r.holds("ann", "basic | cup=2000-01-02T23:59:59Z final=2000-01-03T23:59:59Z")
			if conflicts, err := records.Conflicts(t.Context(), r.o.Records); err != nil || len(conflicts) > 0 {
				t.Errorf("the conflicts are %v, %v", conflicts, err)
			}
		}
	})
}

func TestAMergeThatOverfillsTheListKeepsTheSubscriber(t *testing.T) {
	h := holdings{packages: []string{"basic"}}
	for i := range subscriber.MaxPackages {
		h.passes = append(h.passes, subscriber.Pass{Package: fmt.Sprint("match", i), Ends: int64(1 + i)})
	}
	s := stored{Name: "ann", Hash: make([]byte, len(subscriber.Hash{})), Packages: h.list()}
	e, err := s.entry(records.Record{Key: "ann"})
	check(t, err)
	if got := e.stored().Packages; got != strings.Replace(s.Packages, "match0@1,", "", 1) {
		t.Errorf("the subscriber has %s", got)
	}
}

// The origin that sold the pass is away, and only the edges have it.
func TestAnEdgeGivesAPassBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := startWithPackages(t), start(t)
		a.put("ann", `{"packages": ["basic"]}`)
		mirror(t, a, b)
		time.Sleep(time.Minute)
		a.put("ann", `{"passes": {"final": "2000-01-02"}}`)
		e, _ := a.replica.find("ann")
		b.isOffered(e.change())
		b.holds("ann", "basic | final=2000-01-02T23:59:59Z")
	})
}

func TestARestoredPassBringsItsPackage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startWithPackages(t)
		r.put("ann", `{"passes": {"final": "2000-01-02"}}`)
		saved := r.saves("ann")
		final, err := r.o.Records.Get(t.Context(), packageKind, "final")
		check(t, err)
		r.removes("ann")
		_, err = r.Packages.Remove(t.Context(), "final", "")
		check(t, err)
		r.restores(saved, RestoreOptions{Saved: func(_ context.Context, _, key string) (records.Record, error) {
			return map[string]records.Record{"final": final}[key], nil
		}})
		r.holds("ann", "| final=2000-01-02T23:59:59Z")
		_, err = r.Packages.Get(t.Context(), "final")
		check(t, err)
	})
}
