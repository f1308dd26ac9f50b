package census

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/edge/cluster"
	"weir/edge/internal/fanout"
)

// Seventy edges count through relays, of which e02 is the first. The bill is that of a small cluster,
// whatever happens to a relay or to an edge behind it.
func TestRelaysCountEachViewerAndByteOnce(t *testing.T) {
	tier.Long(t)
	const viewers, all = 140, 140 * 59 * time.Second // from the first segment to the middle of the last
	f := func(name string, edgeOf func(viewer, turn int) int, least time.Duration, chart bool, how func(from, to string) fault) {
		t.Run(name, func(t *testing.T) {
			inFleet(t, edgeNames(70), func(f *fleet) {
				f.watch(viewers, 20*time.Second, edgeOf)
				f.change(func() { f.fault = how })
				f.watch(viewers, 20*time.Second, edgeOf)
				f.change(func() { f.fault = nil })
				f.watch(viewers, 20*time.Second, edgeOf)
				if got := f.chart("e05", "news"); chart && got != "00:00:10 "+strings.Repeat("140 ", 6) {
					t.Error(got)
				}
				time.Sleep(3 * step)
				f.bill(viewers, least, all, 0)
				time.Sleep(time.Minute)
				f.report(viewers, viewers, 0)
			})
		})
	}
	f("viewers who alternate between all edges", roundRobin, all-viewers*step, true, nil)
	f("a relay's responses are lost", staying, all, false, func(_, to string) fault { return map[string]fault{"e02": responseLost}[to] })
	f("a relay reaches no edge", staying, all, true, func(from, _ string) fault { return map[string]fault{"e02": hangs}[from] })
	rng := rand.New(rand.NewPCG(2, 3))
	f("anything", staying, all, false, func(_, _ string) fault { return fault(rng.IntN(5)) })
}

// The keeper and all relays are autoscaled. The last edge has the history all the same, when the keeper has vanished.
// The keeper takes that edge for an autoscaled one, or it would make it a relay.
func TestTheHistoryPassesRelaysThatKeepNone(t *testing.T) {
	tier.Long(t)
	inFleet(t, nil, func(f *fleet) {
		f.configure = func(o *Options) { o.Autoscaled = func(edge string) bool { return edge != "e70" || o.Edge == "e01" } }
		for _, name := range edgeNames(70) {
			f.start(name)
		}
		f.watch(10, 20*time.Second, staying)
		time.Sleep(time.Minute)
		f.kill("e01")
		f.report(10, 10, 0)
	})
}

func TestAutoscaledEdgesRelayOnlyIfTheOthersAreTooFew(t *testing.T) {
	var peers []cluster.Peer
	for _, name := range edgeNames(81) { // nine groups
		peers = append(peers, &link{to: name})
	}
	for lastLasting, want := range map[string]int{"e00": 9, "e04": 5, "e09": 0, "e70": 0} {
		c := &Census{o: Options{Autoscaled: func(edge string) bool { return edge > lastLasting }}}
		relays, reached := 0, map[string]bool{}
		for _, group := range fanout.Groups(c.withLastingRelays(peers)) {
			if c.o.Autoscaled(group[0].Name()) {
				relays++
			}
			for _, p := range group {
				reached[p.Name()] = true
			}
		}
		if relays != want || len(reached) != len(peers) {
			t.Errorf("with lasting edges up to %s, %d autoscaled ones relay, and %d edges are reached", lastLasting, relays, len(reached))
		}
	}
}
