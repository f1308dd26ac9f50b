package pair_test

import (
	"testing"
	"time"

	"weir/origin"
	"weir/origin/internal/redundancy/checkpoint"
)

// A fleet moves a channel off a pair, whose origins learn of that one after the other. The next origin goes on without a
// discontinuity only if the checkpoint is final, and lists the segments that it names.
func TestAPairHandsAChannelOverLikeOneOrigin(t *testing.T) {
	for _, leaderFirst := range []bool{true, false} {
		inPair(t, origin.Channel{}, func(w *world) {
			for _, n := range []*node{w.a, w.b} {
				is(t, "placing", n.process().Moves().Continue("c", 1, nil), nil)
				w.chunks("c", []string{"hi"}, n)
			}
			time.Sleep(10500 * time.Millisecond)
			leader := w.leader()
			first := leader.other()
			if leaderFirst {
				first = leader
			}
			var data []byte
			for _, n := range []*node{first, first.other()} {
				n.process().Moves().Yield("c")
				own := n.process().Moves().Checkpoint("c")
				is(t, "it has a checkpoint", own != nil, n == leader)
				data = append(data, own...)
				time.Sleep(2300 * time.Millisecond)
			}
			x, err := checkpoint.Decode(data)
			if err != nil || x == nil || !x.Floor.Final || len(x.Before()) == 0 {
				t.Fatalf("the checkpoint is %s (%v)", data, err)
			}
			is(t, "the leader has stayed", w.leader() == leader, true)
			for rendition, window := range x.Before() {
				for _, n := range []*node{w.a, w.b} {
					status, _ := n.get("/live/c/" + rendition + "/" + window.Last().Name())
					is(t, "the last segment", status, 200)
				}
			}
		})
	}
}
