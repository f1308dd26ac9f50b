package profiles

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

var households = flag.Int("households", 20_000, "how many subscribers of BenchmarkPositions have a profile")

// BenchmarkPositions sends the batches of one edge, each with the positions of 300 random viewers. The bar is 3,500 a second.
func BenchmarkPositions(b *testing.B) {
	owner := func(i int) subscriber.ID { return subscriber.NewID(fmt.Sprintf("customer%07d", i), 1_700_000_000) }
	for name, open := range stores {
		b.Run(name, func(b *testing.B) {
			s, now := open(b), time.Now().UnixMilli()
			var recent profile.Household // half full
			for i := range maxRecent / 2 {
				recent.Merge(s.store.decode(watched("", fmt.Sprint("episode-", i), now).Household))
			}
			value := recent.Encode()
			for first := 0; first < *households; first += 2000 {
				var keys []string
				for i := first; i < min(first+2000, *households); i++ {
					keys = append(keys, keysOf(owner(i))...)
				}
				check(s.store.table.Update(b.Context(), keys, func(values [][]byte) {
					for i := range values {
						values[i] = value
					}
				}))
			}
			random, batch := rand.New(rand.NewPCG(1, 1)), make([]profile.Change, 300)
			for b.Loop() {
				now++
				for i := range batch {
					batch[i] = watched(owner(random.IntN(*households)), fmt.Sprint("episode-", random.IntN(20)), now)
				}
				s.send(batch...)
			}
			var memory runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&memory)
			b.ReportMetric(float64(b.N*len(batch))/b.Elapsed().Seconds(), "positions/s")
			b.ReportMetric(float64(memory.HeapAlloc)/1e6, "heap-MB")
		})
	}
}
