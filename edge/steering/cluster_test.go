package steering

import (
	"math/rand/v2"
	"testing"
	"time"
)

const ttl = 10 * time.Second

// A crowd is viewers who ask where to play once each ttl, and edges whose load they
// are, which hear of each other's by gossip, a second late.
type crowd struct {
	t        *testing.T
	now      time.Time
	dice     *rand.Rand
	edges    []Edge // as they are heard of
	capacity float64
	gauges   map[string]*Gauge
	viewers  []*viewer
}

type viewer struct {
	Viewer
	asks  time.Time
	moves int // since the crowd was last counted
}

func newCrowd(t *testing.T, capacity float64, edges ...Edge) *crowd {
	c := &crowd{t: t, now: time.Unix(1e9, 0), dice: rand.New(rand.NewPCG(1, 2)), edges: edges, capacity: capacity, gauges: map[string]*Gauge{}}
	for _, e := range edges {
		c.gauges[e.Name] = &Gauge{}
	}
	return c
}

// join adds viewers, who come within a time; at is the edge that they were sent to by
// others, if they were.
func (c *crowd) join(n int, zone, at string, within time.Duration) {
	for range n {
		c.viewers = append(c.viewers, &viewer{Viewer: Viewer{Key: c.dice.Uint64(), Zone: zone, At: at},
			asks: c.now.Add(time.Duration(c.dice.Int64N(int64(within))))})
	}
}

// run lets time pass, and returns how many viewers moved; none may move twice.
func (c *crowd) run(d time.Duration) (moved int) {
	c.t.Helper()
	for _, v := range c.viewers {
		v.moves = 0
	}
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(time.Second) {
		for _, v := range c.viewers {
			if v.asks.After(c.now) {
				continue
			}
			v.asks, v.Coin = c.now.Add(ttl), c.dice.Float64()
			// A player whose edge has died goes to the next one by itself.
			if first, _ := Verdicts(nil).Choose(c.edges, v.Viewer, 1); len(first) > 0 && first[0].Name != v.At {
				if v.At != "" {
					v.moves++
				}
				v.At = first[0].Name
			}
		}
		count := c.count()
		for i := range c.edges { // heard by those who ask in a second
			e := &c.edges[i]
			e.Used = c.gauges[e.Name].Tell(c.now, float64(count[e.Name])/(c.capacity*float64(e.Weight)))
		}
	}
	for _, v := range c.viewers {
		if v.moves > 1 {
			c.t.Fatalf("a viewer moved %d times", v.moves)
		}
		moved += v.moves
	}
	return moved
}

func (c *crowd) count() map[string]int {
	n := map[string]int{}
	for _, v := range c.viewers {
		if v.At != "" {
			n[v.At]++
		}
	}
	return n
}

func (c *crowd) between(name string, low, high int) {
	c.t.Helper()
	if n := c.count()[name]; n < low || n > high {
		c.t.Errorf("%s has %d viewers, want %d to %d: %v", name, n, low, high, c.count())
	}
}

// Edges are drained and taken back one after the other, one dies, one comes: each
// time those move whose edge it is, once, and nobody else.
func TestOnlyThoseMoveWhoseEdgeGoes(t *testing.T) {
	c := newCrowd(t, 200, Edge{Name: "a", Weight: 10}, Edge{Name: "b", Weight: 10}, Edge{Name: "c", Weight: 10})
	c.join(1500, "", "", 30*time.Second)
	if moved := c.run(3 * time.Minute); moved != 0 {
		t.Errorf("%d moved while nothing happened", moved)
	}
	for i := range c.edges {
		had := c.count()[c.edges[i].Name]
		c.edges[i].Closed = true
		if moved := c.run(ttl + time.Second); moved != had || had < 100 {
			t.Errorf("%s stops: %d moved, want its %d", c.edges[i].Name, moved, had)
		}
		c.between(c.edges[i].Name, 0, 0)
		c.edges[i].Closed = false
		if moved := c.run(time.Minute); moved != 0 {
			t.Errorf("%s is back: %d moved", c.edges[i].Name, moved)
		}
		c.join(300, "", "", 10*time.Second) // those who begin fill it up again
		c.run(time.Minute)
	}
	had := c.count()["a"]
	c.edges = append(c.edges[1:], Edge{Name: "d", Weight: 10})
	c.gauges["d"] = &Gauge{}
	if moved := c.run(2 * time.Minute); moved != had {
		t.Errorf("a died and d came: %d moved, want a's %d", moved, had)
	}
	c.between("d", had*4/10, had)
}

// All viewers are given the URL of one edge, which holds half of them: it gives away
// what is too much, to where there is room, and that is that.
func TestAFullEdgeGivesAwayWhatIsTooMuch(t *testing.T) {
	c := newCrowd(t, 100, Edge{Name: "a", Weight: 10}, Edge{Name: "b", Weight: 10}, Edge{Name: "c", Weight: 10})
	c.join(1500, "", "a", ttl)
	moved := c.run(3 * time.Minute)
	t.Logf("%d of 1500 moved: %v", moved, c.count())
	c.between("a", 600, 900)
	c.between("b", 200, 900)
	c.between("c", 200, 900)
	if moved := c.run(5 * time.Minute); moved != 0 {
		t.Errorf("%d moved when all was done", moved)
	}
}

// A zone that is too small lends its viewers to another, and takes them back a few at a
// time when it has room again, without becoming full by that.
func TestViewersComeHome(t *testing.T) {
	c := newCrowd(t, 100, Edge{Name: "a", Zone: "1", Weight: 10}, Edge{Name: "far", Zone: "2", Weight: 20})
	c.join(1500, "1", "", time.Minute)
	c.run(5 * time.Minute)
	lent := c.count()["far"]
	if lent < 400 || lent > 900 {
		t.Errorf("%v: the zone's edge holds 1000", c.count())
	}
	c.edges = append(c.edges, Edge{Name: "b", Zone: "1", Weight: 20})
	c.gauges["b"] = &Gauge{}
	early := c.run(time.Minute)
	if late := c.run(10 * time.Minute); early > lent*6/10 || early+late < lent*9/10 {
		t.Errorf("%d came home within a minute and %d later, of %d: %v", early, late, lent, c.count())
	}
	c.between("b", lent*9/10, lent)
}
