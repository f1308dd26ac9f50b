package subscribers

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// annChooses returns the change that an edge makes for ann.
func (r running) annChooses(password string) *subscriber.LoginChange {
	e, err := r.replica.find("ann")
	check(r.t, err)
	return r.replica.keys.SignChange(subscriber.LoginChange{Owner: subscriber.NewID("ann", e.created), From: e.hash,
		To: r.replica.keys.Hash("ann", password).WithNewLink(), At: 1_800_000_000})
}

// A billing system sends the first password with each renewal. The customer keeps the one that they have chosen.
func TestARenewalLeavesASubscribersOwnPassword(t *testing.T) {
	r := start(t)
	r.put("ann", `{"password": "first"}`)
	change := r.annChooses("second")
	r.put("ann", `{"streams": 3}`)
	check(t, r.SelfService.ChangeLogin(t.Context(), change))
	check(t, r.SelfService.ChangeLogin(t.Context(), r.annChooses("third")))

	s := r.put("ann", `{"password": "first", "expires": "2040-01-31"}`)
	if !r.logsIn("ann", "third") || s.Streams != 3 || s.Expires.Year() != 2040 || !slices.Contains(s.Warnings, ownPasswordStays) {
		t.Errorf("after the renewal: %+v", s)
	}
	imported, err := r.Bulk.Import(t.Context(), []byte("name,password\nann,first\n"), ImportOptions{})
	check(t, err)
	if !r.logsIn("ann", "third") || !strings.Contains(strings.Join(imported.Warnings, " "), "their own") {
		t.Errorf("after the import: %+v", imported)
	}
	for _, password := range []string{"reset", "first"} {
		r.put("ann", `{"password": "`+password+`"}`)
		if !r.logsIn("ann", password) {
			t.Errorf("the operator cannot set the password %s", password)
		}
	}
}

func TestAnOwnChangeAppliesOnceAndOnlyToItsLogin(t *testing.T) {
	r := start(t)
	r.put("ann", `{"password": "first"}`)
	logout, late := r.annChooses("first"), r.annChooses("stolen")
	forged := *logout
	forged.To = late.To
	if r.SelfService.ChangeLogin(t.Context(), &forged) == nil {
		t.Error("a change needs no proof")
	}
	check(t, r.SelfService.ChangeLogin(t.Context(), logout))
	check(t, r.SelfService.ChangeLogin(t.Context(), logout))
	if err := r.SelfService.ChangeLogin(t.Context(), late); web.ReasonOf(err) != "login_changed" || !r.logsIn("ann", "first") {
		t.Error("a former link changes the password:", err)
	}
	if n := testutil.ToFloat64(r.SelfService.counts.WithLabelValues(actionLogout)); n != 1 {
		t.Errorf("%v logouts are counted", n)
	}
	for range ownChangeRate.Burst - 1 {
		check(t, r.SelfService.ChangeLogin(t.Context(), r.annChooses("first")))
	}
	if err := r.SelfService.ChangeLogin(t.Context(), r.annChooses("first")); web.ReasonOf(err) != "rate_profiles" {
		t.Error("a subscriber can fill the store:", err)
	}
}
