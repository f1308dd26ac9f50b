package audience

import (
	"math/rand/v2"
	"testing"
	"time"

	"weir/bench/tier"
)

// While crowds come and go, a table has the same sessions as a map.
func TestATableKeepsWhatAMapKeeps(t *testing.T) {
	tier.Long(t)
	random := rand.New(rand.NewPCG(1, 2))
	var table table
	want := map[uint64]time.Duration{}
	for round := range 200 {
		for range random.IntN(3000) {
			id := random.Uint64N(5000) << (round % 2 * 50) // IDs that differ in few bits, and 0
			s := table.find(id)
			if last, ok := want[id]; ok != (s != nil) || ok && s.last != last {
				t.Fatalf("round %d: session %d is %+v, want %v, %v", round, id, s, last, ok)
			}
			if s == nil {
				s = table.add(&session{id: id, channel: new(channel)})
			}
			s.last++
			want[id]++
		}
		stay, seen, had := random.IntN(5), 0, len(want)
		table.keep(func(s *session) bool {
			seen++
			if random.IntN(4) >= stay {
				delete(want, s.id)
			}
			return want[s.id] > 0
		})
		if seen != had || table.used != len(want) || len(table.slots) > 8*len(want) {
			t.Fatalf("round %d: saw %d of %d; %d are left in room for %d, want %d", round, seen, had, table.used, len(table.slots), len(want))
		}
	}
}
