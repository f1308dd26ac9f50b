package vod

import (
	"errors"
	"maps"
	"path"
	"strings"
	"testing"
	"time"

	"weir/internal/web"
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

// backUp reads an asset's directory, and returns a function that puts it back.
func (n *node) backUp(name string) (restore func()) {
	must := func(err error) {
		if err != nil {
			n.Fatal(err)
		}
	}
	dir, files := n.get(name).dir, map[string]string{}
	names, _ := n.onDisk(dir)
	for _, base := range names {
		must(n.disk.Edit(path.Join(dir, base), func(p []byte) []byte { files[base] = string(p); return p }))
	}
	return func() {
		fs := n.disk.FS()
		must(fs.MkdirAll(dir))
		for base, text := range files {
			f, err := fs.Create(path.Join(dir, base))
			must(err)
			_, err = f.Write([]byte(text))
			must(errors.Join(err, f.Sync(), f.Close()))
		}
		must(errors.Join(fs.SyncDir(dir), fs.SyncDir(n.root)))
	}
}

// A lone origin serves a removed asset that is restored from a backup, also if it was removed in a pair.
func TestRemovedAssetIsRestoredOnALoneOrigin(t *testing.T) {
	for _, lone := range []bool{true, false} {
		twoNodes(t, 16, func(a, _ *node) {
			a.restart(lone)
			a.make("final", 4, 100)
			want, restore := a.served(), a.backUp("final")
			a.remove("final")
			time.Sleep(time.Minute)
			restore()
			a.restart(true)
			if names, _ := a.onDisk("/data/removed"); !maps.Equal(a.served(), want) || lone && len(names) > 0 {
				t.Errorf("removed alone %v: %v are served, and the tombstones are %q", lone, a.List(), names)
			}
		})
	}
}

// In a pair the removal holds, and the log says how to undo it.
func TestRemovalInAPairIsUndone(t *testing.T) {
	twoNodes(t, 17, func(a, b *node) {
		a.make("final", 4, 100)
		want, restore := a.meet(), a.backUp("final")
		a.remove("final")
		a.meet()
		time.Sleep(time.Minute)
		restore()
		a.restart(false)
		for _, n := range []*node{a, b} {
			names, _ := n.onDisk("/data/removed")
			file := "/data/removed/" + names[0]
			if log := a.log.String(); n == a && (len(a.List()) > 0 || !strings.Contains(log, "to undo the removal") || !strings.Contains(log, file)) {
				t.Fatalf("%v are served:\n%s", a.List(), log)
			}
			if err := errors.Join(n.fs.Remove(file), n.fs.SyncDir("/data/removed")); err != nil {
				t.Fatal(err)
			}
		}
		b.restart(false)
		restore()
		a.restart(false)
		if !maps.Equal(a.meet(), want) {
			t.Error("the restored asset is not served")
		}
	})
}

// Two assets fail partway. Each keeps what it has copied and is tried ever more seldom, and a third does not wait.
func TestFailingCopiesKeepTheirProgress(t *testing.T) {
	twoNodes(t, 18, func(a, b *node) {
		a.make("one", 6, 100)
		a.make("two", 6, 100)
		begun, failed, broken := 0, 0, true
		b.link = func(path string, resp *web.Response) (*web.Response, error) {
			switch {
			case strings.Contains(path, "/three/"):
			case strings.HasSuffix(path, "/hi/media/101"):
				begun++
			case strings.HasSuffix(path, "/lo/media/104") && broken:
				failed++
				resp.Close()
				return web.NewResponse(500, nil), nil
			}
			return resp, nil
		}
		for range 100 {
			b.fails(b.pull(), "asset one", "1 more")
			time.Sleep(time.Second)
		}
		a.make("three", 4, 100)
		if b.fails(b.pull(), "asset one"); b.get("three") == nil || failed > 20 {
			t.Errorf("%v are served after %d failures", b.List(), failed)
		}
		broken = false
		time.Sleep(maxRetryPause)
		if b.meet(); begun != 2 {
			t.Errorf("%d copies were begun", begun)
		}
	})
}
