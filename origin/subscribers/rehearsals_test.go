package subscribers

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// The machine of a rehearsal is lost, and nobody has to clean up after it. Customers who look much alike stay.
func TestOnlyExpiredTestSubscribersAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		add := func(name, note string, lasts time.Duration) {
			r.put(name, fmt.Sprintf(`{"note": %q, "expires": %q}`, note, time.Now().Add(lasts).Format(time.RFC3339)))
		}
		stay := func(want string) {
			t.Helper()
			page, err := r.Accounts.List(t.Context(), Query{Limit: 10})
			var names []string
			for _, s := range page.Subscribers {
				names = append(names, s.Name)
			}
			if got := fmt.Sprint(names); err != nil || got != want {
				t.Errorf("%s stay, want %s: %v", got, want, err)
			}
		}
		add("ann", subscriber.RehearsalNote, time.Second)
		r.storeNamesake("weir-rehearsal-1", time.Now().Add(time.Second).Unix())
		add("weir-rehearsal-2", subscriber.RehearsalNote+" (run a)", time.Second)
		add("weir-rehearsal-3", subscriber.RehearsalNote+" (run b)", 10*time.Minute)
		add("zoe", subscriber.RehearsalNote, time.Second)
		time.Sleep(2 * leftoversEvery)
		stay("[ann weir-rehearsal-1 weir-rehearsal-3 zoe]")
		time.Sleep(10 * time.Minute)
		stay("[ann weir-rehearsal-1 zoe]")
	})
}

// storeNamesake stores a customer with a rehearsal's name, as an earlier release could.
func (r running) storeNamesake(name string, expires int64) {
	r.put(name, fmt.Sprintf(`{"note": %q}`, subscriber.RehearsalNote))
	check(r.t, r.Accounts.writer.change(r.t.Context(), func() ([]records.Change, error) {
		old, err := r.Accounts.replica.find(name)
		check(r.t, err)
		e := *old
		e.note, e.expires = "a customer", expires
		return r.Accounts.writer.replace(r.t.Context(), nil, old, &e)
	}))
}

func TestNoCustomerLeavesTheTotalsByTheirName(t *testing.T) {
	first := start(t)
	first.storeNamesake("weir-rehearsal-1", 4e9)
	first.storeNamesake("weir-rehearsal-2", 0)
	first.put("weir-rehearsal-3", fmt.Sprintf(`{"note": %q, "expires": "2090-01-01"}`, subscriber.RehearsalNote))
	r := start(t, on(first.o.Records))
	for _, c := range []struct{ name, body, want string }{
		{"weir-rehearsal-4-0000001", `{"expires": "2090-01-01"}`, "must not begin with weir-rehearsal-: edges take"},
		{"Weir-Rehearsal-4", `{}`, "must not begin with"},
		{"weir-rehearsal-1", `{"expires": "2091-01-01", "suspended": true}`, "totals leave them out: add them under another name] <nil>"},
		{"weir-rehearsal-2", `{"streams": 2}`, "[] <nil>"},
		{"weir-rehearsal-2", `{"expires": "2090-01-01"}`, "must be never while"},
		{"weir-rehearsal-3", `{"note": "pays cash"}`, "must begin with"},
	} {
		if s, err := r.try(c.name, c.body); !strings.Contains(fmt.Sprint(s.Warnings, " ", err), c.want) {
			t.Errorf("%s %s: %v, %v, want %s", c.name, c.body, s.Warnings, err, c.want)
		}
	}
	if result, err := r.load("name,expires\nweir-rehearsal-5,2090-01-01\n"); !strings.Contains(fmt.Sprint(result, err), "must not begin with") {
		t.Errorf("an import: %+v, %v", result, err)
	}
}
