package hosts

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// badFor is how long gossip is bad: several times as long as an edge that died is taken for alive.
const badFor = 35 * time.Second

// Three in ten packets of gossip get lost, of requests none. No edge takes another for dead, and
// no request fails.
func TestNobodyIsDeclaredDeadThoughGossipIsLost(test *testing.T) {
	t := story(test)
	needHosts(t)
	w := build(t, plan{edges: 5, debug: true})
	dice := rand.New(rand.NewPCG(1, 3))
	// lose drops the same 300 of each 1,000 packets in every run.
	lose := func(match string) string {
		var places []string
		for _, n := range dice.Perm(1000)[:300] {
			places = append(places, strconv.Itoa(n))
		}
		return fmt.Sprintf("%s %d numgen inc mod 1000 { %s } counter drop", match, w.ports[2], strings.Join(places, ", "))
	}
	for _, e := range w.edges {
		w.must(rules(e.host, lose("udp dport"), lose("tcp dport"), lose("tcp sport")))
	}
	w.endures("30 % of gossip is lost", func() error {
		for _, e := range w.edges {
			if n, err := dropped(e.host); n < 20 {
				return fmt.Errorf("%s lost %d packets of gossip: %v", e.name, n, err)
			}
		}
		return nil
	})
}

// Each packet of gossip takes 200 ms longer, each way.
func TestNobodyIsDeclaredDeadThoughGossipIsSlow(test *testing.T) {
	t := story(test)
	var late atomic.Int64
	w := build(t, plan{edges: 5, debug: true, advertise: func(w *world, e *node) string { return w.relay(e, 200*time.Millisecond, &late) }})
	w.endures("gossip is 200 ms late", func() error {
		if late.Load() < 150 {
			return fmt.Errorf("%d packets of gossip came late: it goes another way", late.Load())
		}
		return nil
	})
}

// endures watches a world under bad gossip: all edges see all edges all the time. It watches for
// badFor, and until harmed finds that enough packets have suffered.
func (w *world) endures(what string, harmed func() error) {
	w.Helper()
	c := w.encode("cam", 2, 30_000)
	a := newAudience(c)
	var over atomic.Bool
	for _, e := range w.edges {
		a.read(w, e, 400*time.Millisecond, &over)
	}
	var looks, missed atomic.Int64
	w.crew(func(ctx context.Context) {
		for ctx.Err() == nil && !over.Load() {
			for _, e := range w.edges {
				looks.Add(1)
				if e.sees(len(w.edges)) != nil {
					missed.Add(1)
				}
			}
			time.Sleep(250 * time.Millisecond)
		}
	})
	time.Sleep(badFor)
	eventually(w, what, harmed)
	over.Store(true)
	died, failures, suspects := 0, 0, 0
	for _, e := range w.edges {
		died += e.lines("cluster member unreachable")
		failures += e.count("weir_cluster_peer_failures_total")
		suspects += e.lines("gossip: Suspect")
	}
	w.Logf("%s for %v: %d members suspected, %d declared dead, %d marked as failing; of %d looks %d saw fewer than %d",
		what, badFor, suspects, died, failures, looks.Load(), missed.Load(), len(w.edges))
	if died > 0 || failures > 0 || missed.Load() > 0 {
		w.Errorf("%s: members that answer were declared dead", what)
	}
	a.content(w.edges...)
	c.right()
}
