package streams

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/bench/tier"
)

var start = time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)

// A house is edges that report to one counter, and the viewers of one customer.
type house struct {
	counter *Counter
	edges   []*ByAddress
	newest  bool
	limit   int
	now     time.Time
}

func newHouse(edges, limit int, refuseNewest bool) *house {
	h := &house{counter: NewCounter(1000), newest: refuseNewest, limit: limit, now: start}
	for range edges {
		h.edges = append(h.edges, NewByAddress(1000))
	}
	return h
}

// second passes, in which every viewer who is named asks through an edge. It returns who was
// refused.
func (h *house) second(asks map[ID]int) (refused []ID) {
	h.now = h.now.Add(time.Second)
	for _, stream := range slices.Sorted(func(yield func(ID) bool) {
		for p := range asks {
			if !yield(p) {
				return
			}
		}
	}) {
		if h.edges[asks[stream]].Seen(Report{Customer: 7, Stream: stream, Player: stream << 1, Limit: h.limit}, h.now) {
			refused = append(refused, stream)
		}
	}
	for _, e := range h.edges {
		if due := e.Due(h.now); len(due) > 0 {
			e.Judged(due, h.counter.Count(due, h.newest, h.now))
		}
	}
	return refused
}

// until lets seconds pass until who is refused is as wanted, and returns how many.
func (h *house) until(t *testing.T, most int, asks map[ID]int, want ...ID) int {
	t.Helper()
	var got []ID
	for i := range most {
		got = h.second(asks)
		if slices.Equal(got, want) {
			return i + 1
		}
	}
	t.Fatalf("after %d s %v are refused, want %v", most, got, want)
	return 0
}

// holds fails if somebody else is refused in so many seconds.
func (h *house) holds(t *testing.T, seconds int, asks map[ID]int, want ...ID) {
	t.Helper()
	for i := range seconds {
		if got := h.second(asks); !slices.Equal(got, want) {
			t.Fatalf("%d s later %v are refused, want %v", i+1, got, want)
		}
	}
}

func TestWhoBeganFirstEnds(t *testing.T) {
	h := newHouse(2, 2, false)
	h.holds(t, 30, map[ID]int{1: 0})
	h.holds(t, 30, map[ID]int{1: 0, 2: 1})
	all := map[ID]int{1: 0, 2: 1, 3: 0}
	h.until(t, 7, all, 1)
	h.holds(t, 60, all, 1)
	// The third leaves: the first may go on, if their player still tries.
	h.until(t, 70, map[ID]int{1: 0, 2: 1})
	h.holds(t, 60, map[ID]int{1: 0, 2: 1})
}

func TestWhoBeganLastIsRefused(t *testing.T) {
	h := newHouse(2, 1, true)
	h.holds(t, 10, map[ID]int{1: 0})
	all := map[ID]int{1: 0, 2: 1}
	if n := h.until(t, 3, all, 2); n > 2 {
		t.Errorf("it took %d s", n)
	}
	h.holds(t, 60, all, 2)
	h.until(t, 70, map[ID]int{2: 1})
	h.holds(t, 30, map[ID]int{2: 1})
}

// A viewer who goes back to the television, where their stream was ended, ends the telephone.
func TestAViewerWhoStartsAgainHasATurn(t *testing.T) {
	h := newHouse(1, 1, false)
	h.holds(t, 10, map[ID]int{1: 0})
	h.until(t, 7, map[ID]int{1: 0, 2: 0}, 1)
	h.holds(t, 12, map[ID]int{2: 0})
	h.until(t, 7, map[ID]int{1: 0, 2: 0}, 2)
	h.holds(t, 30, map[ID]int{1: 0, 2: 0}, 2)
}

// An ended player that turns to another edge has no new turn there, and one that goes on
// elsewhere keeps its turn.
func TestTurnsAreKeptFromEdgeToEdge(t *testing.T) {
	h := newHouse(3, 1, false)
	h.holds(t, 10, map[ID]int{1: 0})
	h.until(t, 7, map[ID]int{1: 0, 2: 1}, 1)
	for i := range 10 { // it tries them all
		h.second(map[ID]int{1: i % 3, 2: 1})
	}
	h.until(t, 3, map[ID]int{1: 2, 2: 1}, 1)
	h.holds(t, 30, map[ID]int{1: 2, 2: 1}, 1)

	h = newHouse(2, 1, true)
	h.holds(t, 10, map[ID]int{1: 0})
	h.until(t, 7, map[ID]int{1: 0, 2: 0}, 2)
	h.holds(t, 60, map[ID]int{1: 1, 2: 0}, 2)
}

// A player with IPv4 and IPv6 has two streams and one turn, and no more than that.
func TestAPlayerMayHaveAnAddressOfEachKind(t *testing.T) {
	at := func(stream, player ID) Report {
		return Report{Customer: 7, Stream: stream, Player: player, Limit: 1, Began: start.Add(time.Duration(stream) * time.Second), Seen: start.Add(time.Minute)}
	}
	for _, c := range []struct {
		what    string
		reports []Report
		newest  bool
		want    []ID
	}{
		{"both kinds", []Report{at(1, 10), at(2, 11)}, false, nil},
		{"both kinds", []Report{at(1, 10), at(2, 11)}, true, nil},
		{"one kind", []Report{at(1, 10), at(2, 10)}, true, []ID{2}},
		{"other players", []Report{at(1, 10), at(2, 13)}, true, []ID{2}},
		{"and a third", []Report{at(1, 10), at(2, 11), at(3, 10)}, true, []ID{3}},
		{"and a third", []Report{at(1, 10), at(2, 11), at(3, 10)}, false, []ID{1}},
		{"all the same", []Report{at(1, 10), at(2, 11), at(3, 10), at(4, 11)}, true, []ID{3, 4}},
	} {
		if got := NewCounter(100).Count(c.reports, c.newest, start.Add(time.Minute)); !slices.Equal(got, c.want) {
			t.Errorf("%s, refuseNewest %v: %v end, want %v", c.what, c.newest, got, c.want)
		}
	}
}

// Of any number of viewers with any limit exactly the allowed ones go on, and each counter
// that hears of them all says the same.
func TestAsManyAsTheLimitGoOn(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	rng := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		limit, n, newest := 1+rng.IntN(maxLimit), 1+rng.IntN(300), rng.IntN(2) == 0
		var reports []Report
		for i := range n {
			reports = append(reports, Report{Customer: 1, Stream: ID(i + 1), Player: ID(i) << 1, Limit: limit, Began: start.Add(time.Duration(rng.IntN(20)) * time.Second), Seen: start.Add(time.Minute)})
		}
		now := start.Add(time.Minute)
		a := NewCounter(1000).Count(reports, newest, now)
		if got, want := n-len(a), min(n, limit); got != want {
			t.Fatalf("limit %d, %d streams: %d go on", limit, n, got)
		}
		b := NewCounter(1000)
		for _, r := range slices.Backward(reports) {
			b.Count([]Report{r}, newest, now)
		}
		if n <= maxStreams && !slices.Equal(a, b.Count(reports, newest, now)) {
			t.Fatalf("limit %d, %d streams: the order in which they are heard of matters", limit, n)
		}
	}
}

// What is remembered is bounded, nobody is refused for it, and all of it is forgotten.
func TestMemoryIsBounded(t *testing.T) {
	p, c := NewByAddress(100), NewCounter(50)
	for i := range ID(1000) {
		if p.Seen(Report{Customer: i, Stream: i, Limit: 1}, start) {
			t.Fatal("refused")
		}
	}
	due := p.Due(start.Add(time.Second))
	if p.Len() != 100 || len(due) != 100 {
		t.Errorf("%d streams, %d reports", p.Len(), len(due))
	}
	if ended := c.Count(due, true, start); c.Len() != 50 || len(ended) > 0 {
		t.Errorf("%d counted, ended %v", c.Len(), ended)
	}
	spread := make([]Report, 1000)
	for i := range spread {
		spread[i] = Report{Customer: 5000, Stream: ID(i), Player: ID(i) << 1, Limit: 2, Began: start.Add(time.Duration(i) * time.Millisecond), Seen: start.Add(time.Second)}
	}
	c = NewCounter(10_000)
	if ended := c.Count(spread, false, start.Add(time.Second)); c.Len() != maxStreams || len(ended) != 998 {
		t.Errorf("a link that is all over the world: %d remembered, %d ended", c.Len(), len(ended))
	}
	late := start.Add(time.Hour)
	p.Due(late)
	c.Count(nil, false, late)
	if p.Len() != 0 || c.Len() != 0 || len(c.customers) != 0 {
		t.Errorf("left: %d streams, %d counted of %d customers", p.Len(), c.Len(), len(c.customers))
	}
}

func TestReportsTravelWhole(t *testing.T) {
	in := []Report{{1, 2, 3, 4, start, start}, {1 << 63, 1<<64 - 1, 0, maxLimit, start.Add(time.Millisecond), start}}
	out, err := ParseReports(AppendReports(nil, in), start.Add(time.Hour))
	if err != nil || len(out) != 2 || !out[0].Began.Equal(in[0].Began) || out[1].Stream != in[1].Stream || out[1].Limit != maxLimit || out[0].Player != 3 {
		t.Errorf("%v, %v", out, err)
	}
	if out, err = ParseReports(AppendReports(nil, in), start.Add(-time.Hour)); err != nil || !out[0].Began.Equal(start.Add(-time.Hour)) {
		t.Errorf("a clock that is ahead: %v, %v", out, err)
	}
	ids, err := ParseIDs(AppendIDs(nil, []ID{1, 1<<64 - 1}))
	if err != nil || !slices.Equal(ids, []ID{1, 1<<64 - 1}) {
		t.Errorf("%v, %v", ids, err)
	}
}

func FuzzParseReports(f *testing.F) {
	f.Add([]byte{})
	f.Add(AppendReports(nil, []Report{{1, 2, 3, 4, start, start}}))
	f.Add(AppendReports(nil, []Report{{1, 2, 3, 0, start, start}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		reports, err := ParseReports(b, start)
		if err != nil {
			return
		}
		for _, r := range reports {
			if r.Limit < 1 || r.Limit > maxLimit || r.Began.After(start) {
				t.Errorf("%+v", r)
			}
		}
		c := NewCounter(1000)
		if ended := c.Count(reports, len(b)%2 == 0, start); len(ended) > len(reports) {
			t.Errorf("%d reports, %d end", len(reports), len(ended))
		}
	})
}
