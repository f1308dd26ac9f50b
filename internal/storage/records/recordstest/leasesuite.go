package recordstest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"weir/internal/storage/records"
)

// RunLeases tests leases, of which open returns an empty set at each call.
func RunLeases(t *testing.T, open func(*testing.T) records.Leases) {
	for name, test := range map[string]func(leases){
		"a lease excludes others until it is given up": excludes,
		"a lease expires and keeps its note":           expires,
		"of concurrent takers one wins":                takers,
		"leases are listed by kind and key":            lists,
		"only its holder drops a lease that runs":      drops,
	} {
		t.Run(name, func(t *testing.T) { test(leases{t, open(t)}) })
	}
}

type leases struct {
	t   *testing.T
	all records.Leases
}

func (l leases) hold(key, holder, note string, d time.Duration) string {
	got, err := l.all.Hold(l.t.Context(), records.Lease{Kind: "k", Key: key, Holder: holder, Note: []byte(note), For: d})
	if err != nil {
		l.t.Error(err)
	}
	return got
}

func (l leases) holds(key, holder, note string, d time.Duration, want string) {
	l.t.Helper()
	if got := l.hold(key, holder, note, d); got != want {
		l.t.Fatalf("after the request of %s, %s has %s, want %s", holder, got, key, want)
	}
}

// are checks key, holder and note of the leases, and whether they run.
func (l leases) are(want string, keys ...string) {
	l.t.Helper()
	found, err := l.all.Leases(l.t.Context(), "k", keys...)
	var got []string
	for _, f := range found {
		got = append(got, fmt.Sprintf("%s %s %s %v", f.Key, f.Holder, f.Note, f.For > 0))
		if f.Kind != "k" || f.For > time.Hour || f.For > 0 && f.For < time.Hour/2 {
			l.t.Errorf("lease %+v", f)
		}
	}
	if err != nil || fmt.Sprint(got) != want {
		l.t.Fatalf("leases %v, %v, want %s", got, err, want)
	}
}

func excludes(l leases) {
	l.holds("a", "x", "1", time.Hour, "x")
	l.holds("a", "y", "2", time.Hour, "x")
	l.holds("a", "y", "2", 0, "x")
	l.are("[a x 1 true]")
	l.holds("a", "x", "3", time.Hour, "x")
	l.are("[a x 3 true]")
	l.holds("a", "x", "4", 0, "x")
	l.are("[a x 4 false]")
	l.holds("a", "y", "", time.Hour, "y")
	l.are("[a y  true]")
}

func expires(l leases) {
	l.holds("a", "x", "1", 10*time.Millisecond, "x")
	time.Sleep(20 * time.Millisecond)
	l.are("[a x 1 false]")
	l.holds("a", "y", "2", time.Hour, "y")
	l.holds("a", "x", "3", time.Hour, "y")
}

func takers(l leases) {
	l.hold("expired", "x", "", 0)
	for _, key := range []string{"new", "expired"} {
		var all sync.WaitGroup
		holders := make([]string, 8)
		for i := range holders {
			all.Go(func() { holders[i] = l.hold(key, fmt.Sprint(i), "", time.Hour) })
		}
		all.Wait()
		if len(slices.Compact(slices.Clone(holders))) != 1 || holders[0] == "x" {
			l.t.Errorf("the takers of the %s lease see the holders %v", key, holders)
		}
	}
}

func lists(l leases) {
	l.are("[]")
	for _, key := range []string{"b", "a", "Z", "ä"} {
		l.holds(key, "x", "\x00\xff", time.Hour, "x")
		l.holds(key, "x", "1", time.Hour, "x")
	}
	if holder, err := l.all.Hold(l.t.Context(), records.Lease{Kind: "other", Key: "a", Holder: "y", For: time.Hour}); holder != "y" {
		l.t.Errorf("a lease of another kind has the holder %q: %v", holder, err)
	}
	l.are("[Z x 1 true a x 1 true b x 1 true ä x 1 true]")
	l.are("[a x 1 true b x 1 true]", "b", "missing", "a")
}

func drops(l leases) {
	l.hold("mine", "x", "1", time.Hour)
	l.hold("theirs", "y", "1", time.Hour)
	l.hold("expired", "y", "1", 0)
	for _, key := range []string{"mine", "theirs", "expired", "missing"} {
		if err := l.all.Drop(l.t.Context(), "k", key, "x"); err != nil {
			l.t.Error(err)
		}
	}
	l.are("[theirs y 1 true]")
}
