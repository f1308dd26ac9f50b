package vod

import (
	"maps"
	"strings"
	"testing"
	"time"
)

// restart starts the next process, alone or as one of a pair.
func (n *node) restart(lone bool) {
	n.lone = lone
	n.powerCut()
}

// Origins that become a pair have an asset of one name each. Both stay until the operator removes one.
func TestAssetsFromBeforeThePairingAreKept(t *testing.T) {
	f := func(firstLone, secondLone, removeFirst bool) {
		t.Helper()
		twoNodes(t, 15, func(a, b *node) {
			own := map[*node]map[string]string{}
			for i, n := range []*node{a, b} {
				n.restart([]bool{firstLone, secondLone}[i])
				time.Sleep(time.Second)
				n.make("final", 4+i, 100)
				own[n] = n.served()
			}
			for range 2 {
				a.restart(false)
				b.restart(false)
				for _, n := range []*node{a, b, a, b} {
					if err := n.pull(); err != nil || !maps.Equal(n.served(), own[n]) {
						t.Fatalf("an origin does not serve its own asset: %v", err)
					}
					if w := n.Warnings(); len(w) != 1 || !strings.Contains(w[0], "named final:") || !strings.Contains(n.log.String(), clashRemedy) {
						t.Fatalf("warnings: %q", w)
					}
				}
				time.Sleep(time.Minute)
			}
			unwanted := b
			if removeFirst {
				unwanted = a
			}
			unwanted.remove("final")
			if !maps.Equal(a.meet(), own[unwanted.peer]) || a.Warnings() != nil || b.Warnings() != nil {
				t.Errorf("the asset that was not removed is not served, or warnings stay: %q %q", a.Warnings(), b.Warnings())
			}
		})
	}
	f(true, true, true)
	f(true, true, false)
	f(true, false, false)
	f(false, true, true)
}
