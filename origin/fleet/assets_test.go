package fleet_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/storage/records"
	"weir/origin"
	"weir/origin/fleet"
	"weir/origin/internal/storage/assets"
)

// A disk has at most one asset, and counts how often it is listed.
type disk struct {
	has      []origin.AssetInfo
	listings int
}

func (d *disk) Assets() []origin.AssetInfo {
	d.listings++
	return d.has
}

func (d *disk) Asset(string) (origin.AssetInfo, bool) { return origin.AssetInfo{}, len(d.has) > 0 }

func (d *disk) AssetsRevision() uint64 { return uint64(len(d.has)) }

func TestAssetsAreWalkedOnlyAfterAChangeOfThemOrOfTheNodes(t *testing.T) {
	inWorld(t, func(w *world) {
		ctx, id := w.Context(), strings.Repeat("a", 32)
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		settle()
		own := &disk{}
		placer, holder := fleet.NewAssets(o1.Fleet, &disk{}), fleet.NewAssets(o2.Fleet, own)
		name := func(value []byte) {
			old, err := w.db.Get(ctx, assets.Kind, "final")
			if err != nil || w.db.Write(ctx, records.Change{Kind: assets.Kind, Key: "final", Value: value, Replaces: old.Version}) != nil {
				w.Fatal("the asset's record cannot be written")
			}
		}
		holder.Announce(ctx)
		name(fmt.Appendf(nil, `{"id":%q}`, id))
		own.has = []origin.AssetInfo{{Asset: "final", ID: id}}
		for i := range 10 {
			w.add(small, fmt.Sprint("channel", i))
			holder.Announce(ctx)
		}
		if _, known := placer.Asset("final"); !known || own.listings != 3 || placer.Warnings() != nil {
			w.Errorf("after %d listings it is known: %v, with %v", own.listings, known, placer.Warnings())
		}
		o2.kill()
		settle()
		if len(placer.Warnings()) != 1 {
			w.Errorf("without its origin: %v", placer.Warnings())
		}

		name(nil)
		for _, stays := range []bool{true, true, false} {
			placer.Announce(ctx)
			if r, err := w.db.Get(ctx, "holding", "final"); err != nil || r.Value != nil != stays {
				w.Errorf("the holding is %s: %v", r.Value, err)
			}
			time.Sleep(31 * time.Minute)
		}
	})
}
