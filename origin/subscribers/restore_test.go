package subscribers

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unique"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// saves returns a subscriber's record as a snapshot has it, and lets time pass.
func (r running) saves(key string) records.Record {
	rec, err := r.o.Records.Get(r.t.Context(), subscriberKind, key)
	check(r.t, err)
	time.Sleep(time.Hour)
	return rec
}

func (r running) restores(saved records.Record, o RestoreOptions) Outcome {
	r.t.Helper()
	all, err := r.Restores.NewRestorer(o).Restore(r.t.Context(), []records.Record{saved})
	check(r.t, err)
	return all[len(all)-1]
}

func (r running) removes(name string) {
	_, err := r.Accounts.Remove(r.t.Context(), name, "")
	check(r.t, err)
	time.Sleep(time.Hour)
}

// isOffered gives the origin a change as an edge offers it.
func (r running) isOffered(c *subscriber.Change) {
	r.t.Helper()
	_, err := r.Offers.takeOffers(r.t.Context(), bytes.NewReader(c.Append(nil)))
	check(r.t, err)
}

func TestARepeatedRestoreChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		r.put("ann", `{}`)
		saved := r.saves("ann")
		r.removes("ann")
		if first, again := r.restores(saved, RestoreOptions{}), r.restores(saved, RestoreOptions{}); first.After == nil || again.After != nil {
			t.Errorf("%+v, and then %+v", first, again)
		}
	})
}

// The name may be another customer's by now.
func TestARestoreSaysWhenTheNameWasGivenAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		r.put("ann", `{}`)
		saved := r.saves("ann")
		r.removes("ann")
		r.put("ann", `{}`)
		for _, missing := range []bool{true, false} {
			if out := r.restores(saved, RestoreOptions{Overwrite: !missing}); len(out.Notes) != 1 || (out.After == nil) != missing {
				t.Errorf("with only the missing %v: %+v", missing, out)
			}
		}
	})
}

// A customer who was shut out after the snapshot stays so, whether or not they were removed too.
func TestARestoreLiftsNoLaterSuspensionOrExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(removed bool, o RestoreOptions, want string) {
			t.Helper()
			r := start(t)
			r.put("ann", `{"password": "tulips", "streams": 2, "note": "VIP"}`)
			saved := r.saves("ann")
			link := r.put("ann", `{"password": "roses", "streams": 1, "suspended": true, "expires": "2001-01-31"}`).Link
			if removed {
				r.removes("ann")
			}
			r.restores(saved, o)
			ann, err := r.Accounts.Get(t.Context(), "ann")
			check(t, err)
			if got := fmt.Sprint(ann.Suspended, ann.Expires.Year(), ann.Streams, ann.Link == link, r.logsIn("ann", "tulips")); got != want || ann.Note != "VIP" {
				t.Errorf("removed %v, %+v: %s, want %s", removed, o, got, want)
			}
		}
		for _, removed := range []bool{false, true} {
			f(removed, RestoreOptions{}, "true 2001 1 true false")
			f(removed, RestoreOptions{ReplacedLinks: true}, "true 2001 1 false true")
			f(removed, RestoreOptions{Overwrite: true}, "true 2001 2 true false")
			f(removed, RestoreOptions{Overwrite: true, Reopen: true}, "false 1 2 true false")
		}
	})
}

// The operator reads in the preview what a customer would get back.
func TestARestoreNamesEachLaterLimitThatItLifts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(removed bool, o RestoreOptions, want string) {
			t.Helper()
			r := start(t)
			r.put("ann", `{"packages": ["all"], "streams": 2, "max_height": 1080}`)
			saved := r.saves("ann")
			r.put("ann", `{"packages": [], "streams": 1, "max_height": 720, "max_bitrate": 900000, "suspended": true, "expires": "2001-01-31"}`)
			if removed {
				r.removes("ann")
			}
			o.DryRun = true
			if _, got, _ := strings.Cut(strings.Join(r.restores(saved, o).Notes, "; "), "more than they had last: "); got != want {
				t.Errorf("removed %v, %+v: %q, want %q", removed, o, got, want)
			}
		}
		const limits = "more streams, a higher resolution, a higher bit rate, the package all"
		for _, removed := range []bool{false, true} {
			f(removed, RestoreOptions{}, "")
			f(removed, RestoreOptions{Overwrite: true}, limits)
			f(removed, RestoreOptions{Overwrite: true, Reopen: true}, "no suspension, more time, "+limits)
		}
	})
}

func TestOnlyALongerPassCountsAsALiftedLimit(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	with := func(ends time.Duration, packages ...string) *entry {
		h := holdings{packages: packages, passes: []subscriber.Pass{{Package: "sport", Ends: now.Add(ends).Unix()}}}
		return &entry{terms: unique.Make(terms{packages: h.list()})}
	}
	f := func(last, e *entry, want string) {
		t.Helper()
		if got := strings.Join(liftedLimits(last, e, now), ", "); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	f(with(time.Hour), with(2*time.Hour), "a pass for sport")
	f(with(time.Hour), with(time.Hour, "sport"), "the package sport")
	f(with(2*time.Hour), with(time.Hour), "")
	f(with(time.Hour, "sport"), with(2*time.Hour), "")
	f(with(-2*time.Hour), with(-time.Hour), "")
}

// Whoever has the link of a customer who has left does not watch as the next one. An undone removal brings it back.
func TestARemovedLinkReturnsOnlyByARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		link := r.put("ann", `{"password": "tulips"}`).Link
		saved := r.saves("ann")
		_, err := r.Bulk.RemoveMany(t.Context(), map[string]string{"ann": ""})
		check(t, err)
		r.put("ann", `{"password": "roses"}`)
		if r.put("ann", `{"password": "tulips"}`).Link == link {
			t.Error("the link has returned with the password")
		}
		r.removes("ann")
		r.restores(saved, RestoreOptions{})
		if ann, err := r.Accounts.Get(t.Context(), "ann"); err != nil || ann.Link != link {
			t.Errorf("after the restore: %+v, %v", ann, err)
		}
	})
}

// One origin knows of a removal only from an edge, and the operator undoes it there. Then the other origin returns.
func TestARestoreOutlastsTheRemovalThatItUndoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := start(t), start(t)
		a.put("ann", `{}`)
		mirror(t, a, b)
		saved := a.saves("ann")
		b.removes("ann")
		removal := b.saves("ann")
		a.isOffered(content{stamp: stampOf(&removal)}.subscriberChange("ann"))
		if out := a.restores(saved, RestoreOptions{Missing: true}); out.After == nil {
			t.Fatalf("%+v", out)
		}
		mirror(t, b, a)
		mirror(t, a, b)
		if a.Accounts.IsEmpty() || b.Accounts.IsEmpty() {
			t.Error("the subscriber is gone again")
		}
	})
}

// Nothing of a former customer's terms and password outlasts the snapshots that could bring them back.
func TestTheRecordOfARemovalNamesNobodyAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, func(o *Options) { o.UndoFor = func() time.Duration { return 48 * time.Hour } })
		r.put("annabel", `{"note": "annabel's", "external_id": "annabel-1"}`)
		r.removes("annabel")
		for _, want := range []int{1, 0} {
			time.Sleep(30 * time.Hour)
			all, err := r.o.Records.Changes(t.Context(), departureKind, 0)
			if err != nil || len(all) != want || want > 0 && bytes.Contains(append(all[0].Value, all[0].Key...), []byte("annabel")) {
				t.Errorf("%+v, %v, want %d", all, err, want)
			}
		}
	})
}
