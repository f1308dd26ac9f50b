package audience

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/token"
)

// A fleet is the counters of several edges.
type fleet []*Counter

func newFleet(edges int) (f fleet) {
	for i := range edges {
		f = append(f, New(Options{Edge: fmt.Sprint("e", i), Country: func(a netip.Addr) string { return []string{"DE", "FR"}[a.As4()[3]%2] }}))
	}
	return f
}

// fetch has a viewer fetch a segment of news from an edge.
func (f fleet) fetch(edge, viewer int, rendition string) {
	f[edge].Record(&Request{Now: time.Now(), Path: "/live/news/" + rendition + "/1.m4s", Kind: Segment, Header: new(web.Header),
		Claims: &token.Claims{Session: strconv.Itoa(viewer)}, Client: netip.AddrFrom4([4]byte{192, 0, 2, byte(viewer)})})
}

// news counts on all edges, and merges what has gone through the wire form.
func (f fleet) news(t *testing.T) *Merged {
	t.Helper()
	var all []*Snapshot
	for _, c := range f {
		s, err := ParseSnapshot(c.Count().Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	merged := Merge(all)
	if len(merged) != 1 {
		t.Fatalf("%d channels", len(merged))
	}
	m := &merged[0]
	var groups, edges int
	for _, g := range m.Groups {
		groups += g.Viewers
	}
	for _, p := range m.Edges {
		edges += p.Viewers
	}
	if groups != m.Viewers || edges != m.Viewers {
		t.Errorf("%d viewers, but %d in the groups and %d on the edges", m.Viewers, groups, edges)
	}
	return m
}

// An operator sees the same number while a third of the audience moves to another edge, and sees them there.
func TestViewersWhoMoveAreCountedOnce(t *testing.T) {
	tier.Long(t)
	f := func(viewers int, exact bool) {
		synctest.Test(t, func(t *testing.T) {
			edges := newFleet(2)
			for v := range viewers {
				edges.fetch(v%5/4, v, "720p") // a fifth begins on the second edge
			}
			if m := edges.news(t); m.Viewers != viewers {
				t.Errorf("before any has moved, %d viewers are counted as %d", viewers, m.Viewers)
			}
			time.Sleep(4 * time.Second)
			var second, moved, french int
			for v := range viewers {
				edge := v % 5 / 4
				if v%3 == 0 {
					edge, moved, french = 1-edge, moved+1, french+v%2
					edges.fetch(edge, v, "360p")
				}
				second += edge
			}
			m := edges.news(t)
			near := func(what string, got, want int, tolerance float64) {
				if off := math.Abs(float64(got-want)) / float64(want); off > tolerance || exact && off > 0 {
					t.Errorf("of %d viewers, %s: %d, want %d", viewers, what, got, want)
				}
			}
			t.Logf("%d viewers are counted as %d", viewers, m.Viewers)
			near("all", m.Viewers, viewers, 0.02)
			near("on the second edge", m.Edges[1].Viewers, second, 0.02)
			near("in 360p", m.Groups[0].Viewers+m.Groups[1].Viewers, moved, 0.02)
			near("in 360p in France", m.Groups[1].Viewers, french, 0.02)
			if m.Exact != exact {
				t.Errorf("%d viewers: exact is %v", viewers, m.Exact)
			}
		})
	}
	f(30, true)
	f(999, true)
	f(10_000, true)
	f(200_000, false)
}

// Behind a balancer that sends each request to the next edge, every edge counts all viewers.
func TestViewersOnAllEdgesAreCountedOnce(t *testing.T) {
	for _, viewers := range []int{999, 40_000} {
		synctest.Test(t, func(t *testing.T) {
			edges := newFleet(4)
			for turn := range edges {
				for v := range viewers {
					edges.fetch((v+turn)%len(edges), v, "720p")
				}
				time.Sleep(2 * time.Second)
			}
			m := edges.news(t)
			if off := m.Viewers - viewers; off < -2 || off > 2 || viewers < 1000 && off != 0 { // each edge's part is rounded
				t.Errorf("%d viewers are counted as %d", viewers, m.Viewers)
			}
			for _, p := range m.Edges {
				if p.Viewers < viewers*23/100 || p.Viewers > viewers*27/100 || p.Own.Viewers != viewers {
					t.Errorf("%s has %d of %d viewers, and counts %d", p.Edge, p.Viewers, viewers, p.Own.Viewers)
				}
			}
		})
	}
}

// The few viewers of a new edge are not lost because none of them is in the samples of a full one.
func TestAnEdgeWithoutCommonSamplesKeepsItsViewers(t *testing.T) {
	m := Merge([]*Snapshot{
		{Edge: "full", Channels: []Channel{{Name: "news", Viewers: 50_000, Groups: []Group{{"720p", "", 50_000}}, Shift: 2, Samples: []Sample{{ID: 1}}}}},
		{Edge: "new", Channels: []Channel{{Name: "news", Viewers: 1, Groups: []Group{{"360p", "", 1}}, Samples: []Sample{{ID: 1 << 63}}}}},
	})[0]
	if m.Viewers != 50_001 || m.Exact || !slices.Equal(m.Groups, []Group{{"360p", "", 1}, {"720p", "", 50_000}}) {
		t.Errorf("%+v", m)
	}
}

// An hour is billed as an hour, over however many edges the viewer's requests are spread.
func TestTimeWatchedIsCountedOnce(t *testing.T) {
	f := func(name string, n int, tolerance float64, edgeOf func(viewer, second int) int) {
		synctest.Test(t, func(t *testing.T) {
			const viewers, seconds = 60, 600
			edges := newFleet(n)
			var before *Merged
			var counted, watched time.Duration
			for second := 0; second <= seconds; second += 2 {
				for v := range viewers {
					edges.fetch(edgeOf(v, second)%n, v, "720p")
				}
				if second%10 == 0 {
					m, sum := edges.news(t), time.Duration(0)
					for _, p := range m.Edges {
						sum += p.Own.Watched
					}
					if before != nil {
						watched += m.WatchedSince(before, sum-counted)
					}
					before, counted = m, sum
				}
				time.Sleep(2 * time.Second)
			}
			t.Logf("%s: %v, the edges count %v", name, watched, counted)
			if off := watched.Seconds()/(viewers*seconds) - 1; math.Abs(off) > tolerance {
				t.Errorf("%s: %v watched, want %v", name, watched, viewers*seconds*time.Second)
			}
		})
	}
	f("staying", 3, 0, func(v, _ int) int { return v })
	f("moving each minute", 3, 0.001, func(v, s int) int { return v + (s+v)/60 })
	f("round robin", 3, 0.001, func(v, s int) int { return v + s/2 })
	f("round robin over more edges than the window has segments", 20, 0.001, func(v, s int) int { return v + s/2 })
}
