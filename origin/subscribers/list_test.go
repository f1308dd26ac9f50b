package subscribers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unique"

	"weir/internal/protocol/api"
)

// someone returns a subscriber whose expiry and pass end within a minute of now.
func someone(r *rand.Rand, key string, now time.Time) *entry {
	pass := fmt.Sprint("sport@", now.Unix()+int64(r.IntN(3))*30)
	t := terms{packages: []string{"", "basic", "basic,sport", "basic," + pass, pass}[r.IntN(5)], suspended: r.IntN(10) == 0}
	e := &entry{key: key, name: key, note: []string{"", "Zahlt BAR", "ÄRGER"}[r.IntN(3)], terms: unique.Make(t)}
	if r.IntN(3) > 0 {
		e.expires = now.Unix() + r.Int64N(120) - 60
	}
	return e
}

// plainMatch says what a query selects, by the holdings that the API shows.
func plainMatch(q Query, e *entry, now time.Time) bool {
	held, state := e.holdings(now).held(now), api.SubscriberActive
	if e.terms.Value().suspended {
		state = api.SubscriberSuspended
	} else if hasPassed(e.expires, now) {
		state = api.SubscriberExpired
	}
	return (q.State == "" || q.State == state) && (q.Package == "" || slices.Contains(held, q.Package)) && (q.Expires == "" || e.expires == 0) &&
		(q.Words == nil || strings.Contains(strings.ToLower(e.note), q.Words[0]))
}

// Pages and their totals are right while subscribers come and go, and while the clock passes their ends in either direction.
func TestPagesAreThoseOfAPlainFilter(t *testing.T) {
	r, x, began := rand.New(rand.NewPCG(1, 2)), newIndex(), time.Unix(1.8e9, 0)
	someKey := func() string { return fmt.Sprintf("fan%05d", r.IntN(12*blockSize)) }
	for round, changes := range []int{8 * blockSize, 1, 0, 30, 0, 5 * blockSize, 0, 3} {
		for range changes {
			key := someKey()
			x.set(key, someone(r, key, began))
			x.set(someKey(), nil)
		}
		if round == 5 { // whole blocks go
			for i := range 6 * blockSize {
				x.set(fmt.Sprintf("fan%05d", i), nil)
			}
		}
		now, keys := began.Add(time.Duration(r.IntN(80))*time.Second), slices.Sorted(maps.Keys(x.byKey))
		for _, q := range []Query{{}, {State: "active"}, {State: "expired", Package: "basic"}, {Package: "sport"}, {Expires: never}, {Words: []string{"ärg"}}} {
			q.After, q.Offset, q.Limit = []string{"", someKey()}[r.IntN(2)], r.IntN(2*blockSize), 50
			var want []*entry
			wantTotal := 0
			for _, key := range keys {
				if e := x.byKey[key]; plainMatch(q, e, now) {
					wantTotal++
					if key > q.After {
						want = append(want, e)
					}
				}
			}
			want = want[min(q.Offset, len(want)):min(q.Offset+q.Limit+1, len(want))]
			if page, total := newListing(q, now).page(x.sorted()); total != wantTotal || !slices.Equal(page, want) {
				t.Fatalf("round %d, %+v: %d of %d, want %d of %d", round, q, len(page), total, len(want), wantTotal)
			}
		}
	}
}

// The operator's page polls a filtered list while a billing system renews subscribers.
func TestAFilteredPageAfterAChangeReadsOneBlock(t *testing.T) {
	const n = 50 * blockSize
	r, x, now := rand.New(rand.NewPCG(1, 2)), newIndex(), time.Unix(1.8e9, 0)
	for i := range n {
		key := fmt.Sprintf("fan%05d", i)
		x.set(key, someone(r, key, now))
	}
	var l *listing
	list := func(q Query) {
		x.set("fan20000", someone(r, "fan20000", now))
		q.Offset, q.Limit = n/10, 50
		l = newListing(q, now)
		l.page(x.sorted())
	}
	list(Query{State: "active"})
	if allocs := testing.AllocsPerRun(3, func() { list(Query{Package: "sport", State: "active"}) }); l.looked > n/8 || allocs > 100 {
		t.Errorf("a page has looked at %d of %d subscribers, with %v allocations", l.looked, n, allocs)
	}
	if allocs := testing.AllocsPerRun(1, func() { list(Query{Words: []string{"bar"}}) }); allocs > 100 {
		t.Errorf("a search makes %v allocations", allocs)
	}
}
