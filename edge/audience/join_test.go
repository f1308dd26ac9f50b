package audience

import (
	"math/rand/v2"
	"testing"
	"time"
)

// Of 400 edges with 1,000 viewers each, half are also on an edge of another group. The samples that
// are left after joining still show that.
func TestJoinedSnapshotsKeepTheShareThatIsCountedTwice(t *testing.T) {
	rng, now := rand.New(rand.NewPCG(1, 2)), time.Now()
	ids := make([]uint64, 300_000)
	for i := range ids {
		ids[i] = rng.Uint64()
	}
	var groups []*Snapshot
	for g := range 20 {
		var edges []*Snapshot
		for e := range 20 {
			c := Channel{Name: "news", Viewers: 1000, Groups: []Group{{Viewers: 1000}}}
			for v := range 1000 {
				c.Samples = append(c.Samples, Sample{ID: ids[((g*20+e)*1000+v)%len(ids)], Idle: uint16(g)})
			}
			edges = append(edges, &Snapshot{At: now, Channels: []Channel{c}})
		}
		joined, err := ParseSnapshot(Join("relay", edges).Append(nil))
		if err != nil || len(joined.Channels[0].Samples) > 1000 {
			t.Fatal(joined, err)
		}
		groups = append(groups, joined)
	}
	if got := Merge(groups)[0].Viewers; got < 297_000 || got > 303_000 {
		t.Errorf("%d viewers of %d", got, len(ids))
	}
}
