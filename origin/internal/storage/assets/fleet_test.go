package assets

import (
	"errors"
	"testing"
	"time"
)

// join restarts both nodes as origins of a fleet. They are a pair unless lone.
func (n *node) join(lone bool) {
	for _, n := range []*node{n, n.peer} {
		n.stop()
		n.inFleet, n.lone = true, lone
		n.start()
	}
}

// What an operator removes or replaces while an asset's origin is down stays so when that origin is back.
func TestAnOriginOfAFleetFollowsWhatOthersDidToItsAssets(t *testing.T) {
	twoNodes(t, 1, func(a, b *node) {
		a.join(true)
		a.make("removed", 2, 100)
		a.make("replaced", 2, 100)
		b.hear()
		b.catchUp()
		if _, err := b.Begin("removed"); !errors.Is(err, ErrExists) {
			t.Errorf("another origin can take the name: %v", err)
		}
		b.remove("removed")
		b.remove("replaced")
		b.make("replaced", 3, 100)
		a.hear()
		a.stop()
		a.start()
		if all := a.List(); len(all) > 0 {
			t.Errorf("the origin serves %v", all)
		}
		time.Sleep(time.Hour)
		if left := a.directories(); len(left) > 0 {
			t.Errorf("%d assets stay on its disk", len(left))
		}
	})
}

// A pair copies its own assets, and is in sync without those of the fleet's other origins.
func TestAPairInAFleetLacksNoAssetOfOthers(t *testing.T) {
	twoNodes(t, 1, func(a, b *node) {
		a.join(false)
		a.make("ours", 2, 100)
		theirs := description{ID: newID(), Info: Info{Asset: "theirs"}}
		a.must(a.db.Merge(t.Context(), false, theirs.record()))
		b.must(b.pull())
		if lacks, err := b.shared.Lacks(); lacks || err != nil || len(b.List()) != 1 {
			t.Errorf("the origin has %v, and lacks others: %v, %v", b.List(), lacks, err)
		}
	})
}
