package assets

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"testing"
	"time"

	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// serves demands that viewers get these files, and no other asset.
func (n *node) serves(when string, want map[string]string) {
	n.Helper()
	if !maps.Equal(n.served(), want) {
		n.Fatalf("%s, %v are served\n%s", when, n.List(), &n.log)
	}
}

// keeps demands a number of directories, once the time of those that are retired is over.
func (n *node) keeps(want int) {
	n.Helper()
	time.Sleep(time.Minute)
	if names, _ := n.onDisk("/data/vod"); len(names) != want {
		n.Fatalf("%q are on disk, want %d\n%s", names, want, &n.log)
	}
}

func (n *node) conflicts(want int) []records.Conflict {
	n.Helper()
	all, err := records.Conflicts(n.Context(), n.db)
	if err != nil || len(all) != want {
		n.Fatalf("%d conflicts, want %d: %v", len(all), want, err)
	}
	return all
}

// copyRecords returns the name of a copy of the records.
func (n *node) copyRecords() string {
	f, err := os.Create(path.Join(n.TempDir(), "records.db"))
	n.must(err)
	n.must(errors.Join(n.db.Snapshot(f), f.Close()))
	return f.Name()
}

// downgrade leaves what an earlier release would have: no records, and a tombstone for each removed asset.
func (n *node) downgrade(removed ...Info) {
	fs := n.disk.FS()
	n.must(fs.MkdirAll("/data/removed"))
	for i, info := range removed {
		f, err := fs.Create(fmt.Sprintf("/data/removed/%016x.%s.%s", i, info.Asset, info.ID))
		n.must(err)
		n.must(errors.Join(f.Close(), fs.SyncDir("/data/removed")))
	}
	n.file = path.Join(n.TempDir(), "records.db")
	n.powerCut()
}

// Both origins make an asset of one name, in a split or under an earlier release. The later plays on both. The other
// stays on its origin until the operator decides, and plays on both if they restore it.
func TestLoserOfAConflictIsKept(t *testing.T) {
	for i := range 4 {
		earlier, restore := i&1 > 0, i&2 > 0
		twoNodes(t, 3, func(a, b *node) {
			a.make("final", 4, 100)
			time.Sleep(time.Second)
			b.make("final", 5, 100)
			loser, want := a.served(), b.served()
			if earlier {
				a.downgrade()
				b.downgrade()
			}
			a.meet()
			a.mediaStay(loser)
			for range 2 {
				a.keeps(2)
				a.powerCut()
				a.serves("in the conflict", want)
			}
			b.must(records.Settle(b.Context(), b.db, b.conflicts(1)[0].ID, restore))
			a.meet()
			if restore {
				want = loser
			}
			for _, n := range []*node{a, b} {
				n.keeps(1)
				n.powerCut()
				n.serves("after the conflict", want)
				n.conflicts(0)
			}
		})
	}
}

// The name of a winner that was removed can be used again while the loser's directory has it.
func TestNameOfALoserIsUsedAgain(t *testing.T) {
	twoNodes(t, 4, func(a, b *node) {
		lost := a.make("final", 4, 100)
		time.Sleep(time.Second)
		b.make("final", 5, 100)
		a.meet()
		if err := a.Remove("final", lost.ID); !errors.Is(err, records.ErrChanged) || len(a.List()) != 1 {
			t.Fatalf("a removal that meant the loser: %v", err)
		}
		a.remove("final")
		a.keeps(1)
		a.make("final", 6, 100)
		a.powerCut()
		a.meet()
		a.keeps(2)
	})
}

// Viewers keep the former asset while the newer one cannot be copied, and the origin says that it lacks one.
func TestFormerAssetPlaysUntilTheNewerIsHere(t *testing.T) {
	twoNodes(t, 19, func(a, b *node) {
		a.make("final", 4, 100)
		old := a.meet()
		a.remove("final")
		a.keeps(0)
		a.make("final", 5, 100)
		b.hear()
		for range 2 {
			if lacks, _ := b.shared.Lacks(); !lacks {
				t.Error("it lacks nothing")
			}
			b.keeps(1)
			b.powerCut()
			b.serves("without the newer", old)
		}
		want := a.served()
		a.meet()
		b.serves("with the newer", want)
		if lacks, err := b.shared.Lacks(); lacks {
			t.Error("it still lacks one:", err)
		}
		b.keeps(1)
	})
}

// The process ends when it has the peer's removal, and has not touched the directory yet. No clock brings the asset back.
func TestRestartEndsARemoval(t *testing.T) {
	twoNodes(t, 5, func(a, b *node) {
		a.make("final", 4, 100)
		a.meet()
		a.remove("final")
		b.redate("final", "2999")
		b.hear()
		b.powerCut()
		b.serves("after the removal", nil)
		b.keeps(0)
		b.conflicts(0)
	})
}

// Records are lost, or older than the directories. Each asset plays, even if its clock was behind that of a removal.
func TestUnknownDirectoryIsTakenIn(t *testing.T) {
	for i := range 6 {
		twoNodes(t, 20, func(a, _ *node) {
			a.restart(i >= 3)
			files := []string{path.Join(t.TempDir(), "new.db")}
			a.make("final", 4, 100)
			files = append(files, a.copyRecords())
			a.remove("final")
			a.keeps(0)
			files = append(files, a.copyRecords())
			a.make("final", 5, 100)
			a.redate("final", "1999")
			want := a.served()
			a.file = files[i%3]
			for range 2 {
				a.powerCut()
				a.keeps(1)
				a.serves(fmt.Sprint("with the records ", i), want)
			}
		})
	}
}

// An origin that has lost its records still has an asset that the pair has removed since.
func TestRemovedAssetDoesNotReturnWithLostRecords(t *testing.T) {
	twoNodes(t, 21, func(a, b *node) {
		a.make("final", 4, 100)
		a.meet()
		a.remove("final")
		b.file = "" // such records fit any peer
		b.powerCut()
		b.meet()
		a.serves("after the removal", nil)
		b.keeps(0)
		a.conflicts(0)
	})
}

// A store that was restored from a copy refuses to make and to remove, also in the middle of a cut, and nothing changes.
func TestRefusedChangesLeaveNothingBehind(t *testing.T) {
	twoNodes(t, 22, func(a, b *node) {
		a.make("final", 4, 100)
		a.meet()
		file := a.copyRecords()
		a.make("later", 4, 100)
		want := a.meet()
		a.file = file
		a.powerCut()
		draft, err := a.Begin("refused")
		a.must(err)
		a.meet()
		cut, rec := a.record(4, 100)
		_, made := draft.Make(a.Context(), cut, rec)
		_, begun := a.Begin("refused")
		for _, err := range []error{made, begun, a.Remove("final", "")} {
			if !errors.Is(err, records.ErrNotAdopted) || web.StatusOf(err) != 409 {
				t.Error(err)
			}
		}
		a.keeps(2)
		if r, err := a.db.Get(a.Context(), Kind, "refused"); r.Version != 0 || err != nil {
			t.Errorf("the refused asset has the record %s: %v", r.Value, err)
		}
		a.powerCut()
		a.serves("after the refusals", want)
	})
}

// A failing store fails writes while err returns an error.
type failing struct {
	records.Store
	err func() error
}

func (f failing) Write(ctx context.Context, changes ...records.Change) error {
	if err := f.err(); err != nil && len(changes) > 0 {
		return err
	}
	return f.Store.Write(ctx, changes...)
}

// A removal that the records fail changes nothing.
func TestFailedRemovalIsUndone(t *testing.T) {
	twoNodes(t, 23, func(a, _ *node) {
		a.make("final", 4, 100)
		want := a.served()
		a.opts.Records = failing{a.db, func() error { return errors.New("input/output error") }}
		a.fails(a.Remove("final", ""), "asset final", "input/output error")
		a.powerCut()
		a.serves("after the failure", want)
	})
}

// On a full disk a removal frees the files at once, even if the records have no room before that.
func TestRemovalFreesAFullDisk(t *testing.T) {
	for i := range 3 {
		twoNodes(t, 24, func(a, b *node) {
			if i == 2 {
				a.file = ""
			}
			a.config.KeepFree, b.config.KeepFree = 10_000, 10_000
			a.powerCut()
			b.powerCut()
			a.make("final", 30, 1000)
			a.meet()
			a.disk.Full(0)
			b.disk.Full(0)
			if i == 1 {
				a.opts.Records = failing{a.db, func() error {
					if _, bytes := a.onDisk("/data/vod"); bytes > 0 {
						return web.Errorf(507, "no space")
					}
					return nil
				}}
			}
			a.remove("final")
			_, here := a.onDisk("/data/vod")
			a.meet()
			time.Sleep(3 * time.Second)
			if _, there := b.onDisk("/data/vod"); here+there > 0 {
				t.Errorf("%d: %d bytes are left here, and %d on the peer", i, here, there)
			}
		})
	}
}

// A pair that was in sync has equal records after the upgrade, copies nothing, and changes nothing at a restart.
func TestUpgradeOfAPairInSync(t *testing.T) {
	twoNodes(t, 25, func(a, b *node) {
		removed := a.make("final", 4, 100)
		a.remove("final")
		a.keeps(0)
		a.make("final", 5, 100)
		want := a.meet()
		if _, err := a.disk.FS().ReadDir("/data/removed"); err == nil {
			t.Error("the store looks like one that an earlier release ran in a pair")
		}
		a.downgrade(removed)
		b.downgrade(removed)
		state := func() string {
			return fmt.Sprint(a.db.Mirror().Digest(), b.db.Mirror().Digest(), a.requests, b.requests)
		}
		was := state()
		a.meet()
		a.powerCut()
		a.serves("after the upgrade", want)
		if names, _ := a.onDisk("/data/removed"); state() != was || len(names) != 1 {
			t.Errorf("%s became %s, and the tombstones are %q", was, state(), names)
		}
	})
}

// An earlier release removed an asset while its peer was away, and may have used the name again, under any clock.
func TestUpgradeHeedsTombstones(t *testing.T) {
	for _, year := range []string{"", "1999", "2001"} {
		twoNodes(t, 26, func(a, b *node) {
			removed := a.make("final", 4, 100)
			a.meet()
			a.remove("final")
			a.keeps(0)
			if year != "" {
				a.make("final", 5, 100)
				a.redate("final", year)
			}
			want := a.served()
			a.downgrade(removed)
			b.downgrade()
			b.meet()
			b.serves("after the upgrade", want)
			b.keeps(len(a.List()))
			b.conflicts(0)
			if a.requests > 0 {
				t.Error("the removed asset was requested")
			}
		})
	}
}
