package steering

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"weir/bench/tier"
)

var provider = netip.MustParsePrefix("203.0.0.0/16")

// A court is the judges of some edges, each of which gets the others' notes at its next review.
type court struct {
	now      time.Time
	judges   map[string]*Judge
	notes    map[string][]byte
	verdicts map[string]Verdicts
}

func newCourt() *court {
	return &court{now: time.Unix(1e9, 0), judges: map[string]*Judge{}, verdicts: map[string]Verdicts{}}
}

// review is one review by each edge that has tallies.
func (c *court) review(tallies map[string][]Tally) {
	posted := map[string][]byte{}
	for name, own := range tallies {
		if c.judges[name] == nil {
			c.judges[name] = new(Judge)
		}
		others := map[string][]byte{}
		for from, note := range c.notes {
			if from != name && note != nil {
				others[from] = note
			}
		}
		c.verdicts[name], posted[name] = c.judges[name].Review(c.now, name, own, others)
	}
	c.notes = posted
}

// sit reviews for d with the same numbers: stalling and all addresses of the edges a, b and so on. It
// returns b's verdict on a.
func (c *court) sit(d time.Duration, numbers ...int) Verdict {
	tallies := map[string][]Tally{}
	for i := range len(numbers) / 2 {
		tallies[string(rune('a'+i))] = []Tally{{provider, numbers[2*i+1], numbers[2*i]}}
	}
	for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(ReviewInterval) {
		c.review(tallies)
	}
	return c.verdicts["b"][provider]["a"]
}

// Viewers who had nowhere to go do not all leave at once when an edge has room again.
func TestStepsWaitForRoom(t *testing.T) {
	c := newCourt()
	edges := []Edge{{Name: "a", Used: 10}, {Name: "b", Used: ample}}
	c.judges["b"] = &Judge{Edges: func() []Edge { return edges }}
	if v := c.sit(5*time.Minute, 50, 100, 0, 100); v.Avoid != step {
		t.Errorf("without room: %+v", v)
	}
	edges[1].Used = 10
	if v := c.sit(leaveStep+ReviewInterval, 50, 100, 0, 100); v.Avoid != 2*step {
		t.Errorf("one step after there is room: %+v", v)
	}
}

// Viewers are moved for a clear difference only, and all edges agree on it.
func TestOnlyAClearDifferenceMovesViewers(t *testing.T) {
	f := func(why string, worse bool, numbers ...int) {
		t.Helper()
		c := newCourt()
		c.sit(time.Minute, numbers...)
		for name, verdicts := range c.verdicts {
			if v := verdicts[provider]["a"]; v.Worse != worse || (v.Avoid > 0) != worse || !worse && len(verdicts) > 0 {
				t.Errorf("%s: %s has the verdicts %+v", why, name, verdicts)
			}
		}
	}
	f("a lossy path", true, 30, 100, 2, 100, 3, 100)
	f("five viewers who all stall", true, 5, 5, 0, 100)
	f("two bad paths of three", true, 100, 100, 100, 100, 0, 100)
	f("one viewer", false, 1, 1, 0, 10000)
	f("four viewers", false, 4, 4, 0, 10000)
	f("chance", false, 8, 20, 2, 20)
	f("a small difference", false, 1100, 10000, 200, 10000)
	f("stalls everywhere", false, 90, 100, 88, 100, 93, 100)
	f("stalls everywhere, and a few more here", false, 9000, 10000, 7000, 10000)
	f("nothing to compare with", false, 100, 100, 0, 0)
	f("too little to compare with", false, 100, 100, 0, 1)
}

// The reference values are sums of binomial coefficients, worked out exactly.
func TestChanceIsFishersExactTest(t *testing.T) {
	f := func(stalling, addresses, othersStalling, others int, want float64) {
		t.Helper()
		got := chance(Tally{Addresses: addresses, Stalling: stalling}, Tally{Addresses: others, Stalling: othersStalling})
		if !(math.Abs(got-want) <= want*1e-4) {
			t.Errorf("%d of %d beside %d of %d: %g, want %g", stalling, addresses, othersStalling, others, got, want)
		}
	}
	f(4, 4, 0, 4, 1.0/70)
	f(3, 4, 1, 4, 17.0/70)
	f(5, 5, 0, 5, 1.0/252)
	f(maxAddresses, maxAddresses, 0, maxAddresses, 0)
}

// Where all paths are equal chance alone hardly ever moves a viewer.
func TestChanceAloneMovesHardlyAnybody(t *testing.T) {
	dice, worse := rand.New(rand.NewPCG(1, 2)), 0
	draw := func(n int, p float64) (t Tally) {
		for t.Addresses = 0; t.Addresses < n; t.Addresses++ {
			if dice.Float64() < p {
				t.Stalling++
			}
		}
		return t
	}
	for range 20000 {
		if p := dice.Float64() / 2; draw(10+dice.IntN(50), p).worseThan(draw(100, p)) {
			worse++
		}
	}
	if worse > 2 {
		t.Errorf("%d of 20000 equal paths were found worse", worse)
	}
}

// A tenth of the viewers leaves at a time, and about ten stay. They return a tenth at a time, and later
// each time that it was in vain.
func TestAVerdictChangesStepByStep(t *testing.T) {
	c := newCourt()
	want := func(when string, got, want Verdict) {
		t.Helper()
		if got != want {
			t.Fatalf("%s: %+v, want %+v", when, got, want)
		}
	}
	want("at first", c.sit(9*time.Second, 200, 200, 0, 200), Verdict{Avoid: 10, Back: 10, Worse: true})
	want("two steps later", c.sit(30*time.Second, 200, 200, 0, 200), Verdict{Avoid: 30, Back: 30, Worse: true})
	want("an hour later", c.sit(time.Hour, 10, 10, 0, 390), Verdict{Avoid: 95, Back: 95, Worse: true})
	want("just healed", c.sit(57*time.Second, 1, 10, 0, 390), Verdict{Avoid: 95, Back: 95})
	want("healed for a minute", c.sit(45*time.Second, 1, 10, 0, 390), Verdict{Avoid: 75, Back: 75, Well: true})
	want("a relapse", c.sit(time.Minute, 50, 50, 0, 350), Verdict{Avoid: 95, Back: 95, Worse: true})
	want("healed again", c.sit(117*time.Second, 0, 10, 0, 390), Verdict{Avoid: 95, Back: 95})
	want("healed for two minutes", c.sit(15*time.Second, 0, 10, 0, 390), Verdict{Avoid: 85, Back: 85, Well: true})
	c.sit(30*time.Minute, 0, 200, 0, 200)
	if len(c.verdicts["a"])+len(c.verdicts["b"])+len(c.notes["a"])+len(c.notes["b"]) > 0 {
		t.Errorf("when all is well there are the verdicts %v and the notes %v", c.verdicts, c.notes)
	}
}

// If no viewer has stayed nobody is moved back on a guess, but those who begin may try the path.
func TestAPathWithoutViewersIsOpenedToThoseWhoBegin(t *testing.T) {
	c := newCourt()
	c.sit(3*time.Minute, 20, 20, 0, 200)
	if v := c.sit(4*time.Minute, 0, 0, 0, 220); v != (Verdict{Avoid: 75, Back: 75}) {
		t.Errorf("after four minutes: %+v", v)
	}
	if v := c.sit(6*time.Minute, 0, 0, 0, 220); v != (Verdict{Back: 75}) {
		t.Errorf("after ten minutes: %+v", v)
	}
}

// When the trouble spreads to all edges viewers neither leave nor return.
func TestNobodyMovesOnceTheNetworkStallsEverywhere(t *testing.T) {
	c := newCourt()
	c.sit(time.Minute, 100, 100, 0, 100)
	if v := c.sit(4*time.Minute, 60, 60, 140, 140); v.Worse || v.Well {
		t.Errorf("%+v", v)
	}
}

// An edge that has restarted knows no verdict, and reports all the same that its path is well.
func TestARestartedEdgeAnswers(t *testing.T) {
	c := newCourt()
	c.sit(time.Minute, 100, 100, 0, 100)
	c.judges["a"] = nil
	if v := c.sit(90*time.Second, 0, 20, 0, 180); !v.Well {
		t.Errorf("%+v", v)
	}
}

// manyNetworks returns the tallies of fifty edges with 256 networks each, which all have stalls.
func manyNetworks() map[string][]Tally {
	tallies := map[string][]Tally{}
	for e := range 50 {
		name := "e" + strconv.Itoa(e)
		for n := range 256 {
			tallies[name] = append(tallies[name], Tally{netip.PrefixFrom(netip.AddrFrom16([16]byte{0x20, 1, 0, byte(n)}), 32), 1000, 150})
		}
	}
	return tallies
}

// Where more networks are in question than a note holds the worst are judged.
func TestAFullNoteHasTheWorstNetworks(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	c, tallies := newCourt(), manyNetworks()
	bad := &tallies["e7"][255]
	bad.Stalling = 900
	for range 3 {
		c.review(tallies)
	}
	for name, note := range c.notes {
		if v := c.verdicts[name]; len(note) > maxNote || len(v) != 1 || !v[bad.Network]["e7"].Worse {
			t.Fatalf("%s: a note of %d bytes, verdicts %v", name, len(note), v)
		}
	}
}

func BenchmarkReviewOfFifty(b *testing.B) {
	c, tallies := newCourt(), manyNetworks()
	c.review(tallies)
	delete(c.notes, "e0")
	for b.Loop() {
		c.judges["e0"].Review(c.now, "e0", tallies["e0"], c.notes)
	}
}

// Whatever a note says, it is read as valid tallies or not at all, and the judge survives it.
func FuzzNote(f *testing.F) {
	entries := []entry{{Tally{provider, 300, 200}, true}, {Tally{netip.MustParsePrefix("2001:db8::/32"), 1, 0}, false}}
	good := encodeNote(entries)
	if got := parseNote(good); !slices.Equal(got, entries) {
		f.Fatalf("%v is read as %v", entries, got)
	}
	for i := range len(good) + 1 {
		f.Add(good[:i])
	}
	for _, bad := range []string{"\x02\x00\x10\xcb\x00\x01\x01", "\x01\x00\x10\xcb\x00\x01\x02", "\x01\x00\x28\x01\x02\x03\x04\x05\x01\x01",
		"\x01\x00\x10\xcb\x00\xff\xff\xff\xff\x7f\x01", "\x01\x01\xff" + string(make([]byte, 34))} {
		if got := parseNote([]byte(bad)); got != nil {
			f.Errorf("%q is read as %v", bad, got)
		}
		f.Add([]byte(bad))
	}
	f.Fuzz(func(t *testing.T, note []byte) {
		entries := parseNote(note)
		if again := parseNote(encodeNote(entries)); !slices.Equal(again, entries) {
			t.Errorf("%v is read again as %v", entries, again)
		}
		new(Judge).Review(time.Unix(1e9, 0), "a", []Tally{{provider, 100, 0}}, map[string][]byte{"b": note})
	})
}
