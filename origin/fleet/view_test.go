package fleet

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"

	"weir/bench/tier"
	"weir/internal/base/cowmap"
)

// A node that follows the changes one by one places, counts and lists the channels like one that has just started.
func TestAViewThatFollowsChangesEqualsANewOne(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		f := &Fleet{o: Options{Name: "n0", ID: func() string { return "id" }}}
		f.known = facts{nodes: map[string]stored[Node]{}, drained: map[string]stored[bool]{}, pulse: &pulse{}}
		v := f.newView(&view{})
		for step := range 300 {
			changeAtRandom(&f.known, v.plan, random, int64(step+1))
			v = f.newView(v)
			got, want := summaryOf(v), summaryOf(f.newView(f.newView(&view{})))
			for what := range want {
				if !reflect.DeepEqual(got[what], want[what]) {
					t.Fatalf("seed %d, step %d: %s: %v, want %v", seed, step, what, got[what], want[what])
				}
			}
		}
	}
}

func changeAtRandom(k *facts, p *plan, random *rand.Rand, version int64) {
	channel := func() string { return fmt.Sprint("c", random.IntN(12)) }
	node := func() string { return fmt.Sprint("n", random.IntN(3)) }
	want := Want{Cost: float64(random.IntN(100)) / 3, Pushed: random.IntN(4) == 0}
	placement := Placement{Origin: node(), Encoder: node(), Generation: random.Uint64N(3), Want: want}
	if version%2 == 0 {
		placement.Home = Site{placement.Encoder, placement.Encoder}
	}
	next := *k.pulse
	k.pulse = &next
	switch random.IntN(12) {
	case 0:
		file := map[string]Want{channel(): {Cost: 1, Digest: node()}}
		k.nodes[node()] = stored[Node]{Node{Origin: true, Capacity: 100, Channels: 5, File: file}, version}
	case 1:
		next.states = map[string]State{"n0": Alive, node(): Alive, node(): Alive}
	case 2:
		next.heard = map[string]Placement{channel(): placement}
	case 3:
		next.heard = nil
	case 4:
		k.added = k.added.With(map[string]*Want{channel(): nil})
	case 5:
		k.placed = k.placed.With(map[string]*stored[Placement]{channel(): {placement, version}})
	case 6:
		k.placed = k.placed.With(map[string]*stored[Placement]{channel(): {Placement{Generation: 1}, version}})
	case 7, 8:
		for name, move := range p.moves {
			k.placed = k.placed.With(map[string]*stored[Placement]{name: {move, version}})
		}
	default:
		want.Pushed = false
		k.added = k.added.With(map[string]*Want{channel(): &want})
	}
}

func summaryOf(v *view) map[string]any {
	used := maps.Clone(v.plan.usage)
	maps.DeleteFunc(used, func(_ string, u usage) bool { return u == usage{} })
	return map[string]any{
		"placed":    maps.Collect(v.placed.All()),
		"directory": string(encode(v.directory)),
		"displaced": maps.Collect(v.plan.displaced.All()),
		"wants":     maps.Collect(v.plan.wants.All()),
		"undefined": maps.Collect(v.plan.undefined.All()),
		"usage":     used,
		"moves":     v.plan.moves,
		"problems":  v.plan.problems,
	}
}

// Adding a channel takes as long in a fleet of thousands as in a small one.
func TestAViewLooksOnlyAtTheChannelsThatChanged(t *testing.T) {
	allocations := func(others int) float64 {
		f := &Fleet{o: Options{Name: "n", ID: func() string { return "id" }}}
		added := map[string]Want{}
		placed := map[string]stored[Placement]{}
		for i := range others {
			added[fmt.Sprint(i)] = Want{}
			placed[fmt.Sprint(i)] = stored[Placement]{Placement{Origin: "n", Encoder: "n", Generation: 1}, 1}
		}
		nodes := map[string]stored[Node]{"n": {Node{Origin: true, Channels: 10_000}, 1}}
		f.known = facts{nodes: nodes, added: cowmap.Of(added), placed: cowmap.Of(placed), pulse: &pulse{}}
		old := f.newView(f.newView(&view{}))
		f.known.added = f.known.added.With(map[string]*Want{"new": {}})
		return testing.AllocsPerRun(1, func() {
			if v := f.newView(old); len(v.changed) != 1 || v.plan.moves["new"].Origin != "n" {
				t.Fatalf("%d channels have changed, and the moves are %v", len(v.changed), v.plan.moves)
			}
		})
	}
	if few, many := allocations(50), allocations(5000); many > few+20 {
		t.Errorf("a view takes %v allocations beside 50 channels, and %v beside 5,000", few, many)
	}
}
