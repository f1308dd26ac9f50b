package trial

import (
	"fmt"
	"maps"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
)

// A pair of the last release is upgraded one origin at a time, while a viewer plays at an edge of that release.
func TestAnOlderWeirsPairIsUpgradedWhileViewersPlay(t *testing.T) {
	story(t)
	old, _ := released(t)
	config := fmt.Sprintf(shortChannels, "9s") + subscribersConfig(t)
	one, other := newPair(t, config, config)
	a, b := operate(one, "air@a"), operate(other, "air@b")
	a.become(old)
	b.become(old)
	whole := func() {
		a.inSync()
		b.inSync()
	}
	whole()
	rollOrigins(t, startEdge(t, old, []*node{a.node, b.node}), []*operated{a, b}, true, whole)
}

// Likewise a fleet, whose channel moves. The first upgraded origin migrates the database, which the other goes on using.
func TestAnOlderWeirsFleetIsUpgradedWhileViewersPlay(t *testing.T) {
	story(t)
	old, _ := released(t)
	f := newFleet(t)
	f.program = old
	config := subscribersConfig(t)
	a, b := f.join("origin", "o1", "", config), f.join("origin", "o2", "", config)
	f.awaitNodes(2)
	f.add(a, "air", nil)
	rollOrigins(t, startEdge(t, old, []*node{a.node, b.node}), []*operated{{node: a.node}, {node: b.node}}, false, func() { f.awaitNodes(2) })
}

// rollOrigins upgrades two origins that air the channel "air". whole waits until they work together again. At each step
// both take changes, and neither takes the other for an origin that lacks a feature.
func rollOrigins(t *testing.T, edge *node, origins []*operated, isPair bool, whole func()) {
	origins[0].call("PUT", "/packages/local", `{"all": true, "countries": ["NL"]}`, nil)
	videos := newLedger("rolling", true)
	videos.change(origins[0])
	edge.awaitLive("air", time.Now().Add(4*time.Second))
	stop := edge.watchFile("index.m3u8", false, "air")
	for _, upgraded := range origins {
		upgraded.end(syscall.SIGTERM)
		edge.awaitLive("air", time.Now())
		upgraded.start()
		upgraded.ready()
		upgraded.passGate(isPair)
		whole()
		edge.awaitLive("air", time.Now())
		for _, n := range origins {
			videos.demand(n)
			videos.change(n)
		}
		for _, n := range origins {
			videos.demand(n)
			n.quiet()
		}
	}
	seen := stop()
	maps.DeleteFunc(seen.Broken, func(rule string, _ int64) bool { return otherThanHinted.MatchString(rule) }) // a new leader has new names
	if len(seen.Failures)+len(seen.Broken) > 0 {
		t.Errorf("the viewer saw failures %v and broken rules %v", seen.Failures, seen.Broken)
	}
}

// passGate fails unless an origin that was upgraded comes to do what the manual waits for.
func (n *operated) passGate(isPair bool) {
	n.Helper()
	gate, err := tier.UpgradeGate("origins")
	must(n, err)
	var out []byte
	passes := func() bool {
		out, err = exec.Command(binary, append(gate.Args, "--admin", n.admin, "--admin-token", n.tokenFile())...).CombinedOutput()
		return err == nil && (!isPair || strings.Contains(string(out), gate.Says))
	}
	if !eventually(passes) {
		n.Fatalf("weir %q: %v\n%s", gate.Args, err, out)
	}
}
