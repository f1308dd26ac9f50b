package assets

import (
	"context"
	"errors"
	"maps"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// restart starts the next process, alone or as one of a pair.
func (n *node) restart(lone bool) {
	n.lone = lone
	n.powerCut()
}

// backUp reads an asset's directory, and returns a function that puts it back.
func (n *node) backUp(name string) (restore func()) {
	must := n.must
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
			if !maps.Equal(a.served(), want) {
				t.Errorf("removed alone %v: %v are served", lone, a.List())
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
		if log := a.log.String(); len(a.meet()) > 0 || !strings.Contains(log, undoRemedy) {
			t.Fatalf("%v are served:\n%s", a.List(), log)
		}
		time.Sleep(time.Minute)
		restore()
		a.restart(true)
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
		var begun, failed int
		var fixed atomic.Bool
		b.link = func(path string, resp *web.Response) (*web.Response, error) {
			switch {
			case strings.Contains(path, "/three/"):
			case strings.HasSuffix(path, "/hi/media/101"):
				begun++
			case strings.HasSuffix(path, "/lo/media/104") && !fixed.Load():
				failed++
				resp.Close()
				return web.NewResponse(500, nil), nil
			}
			return resp, nil
		}
		ctx, stop := context.WithCancel(b.Context())
		defer stop()
		go b.Library.Run(ctx)
		pull := func() {
			b.hear()
			synctest.Wait() // else the number of rounds depends on who wakes the copier first
			b.must(b.shared.Pull(ctx, b.toPeer()))
		}
		pull()
		time.Sleep(100 * time.Second)
		_, err := b.shared.Lacks()
		b.fails(err, "asset one", "1 more")
		a.make("three", 4, 100)
		pull()
		synctest.Wait()
		if b.get("three") == nil || failed > 20 {
			t.Errorf("%v are served after %d failures", b.List(), failed)
		}
		fixed.Store(true)
		time.Sleep(2 * time.Minute)
		if lacks, _ := b.shared.Lacks(); lacks || !maps.Equal(a.served(), b.served()) || begun != 2 {
			t.Errorf("%d copies were begun", begun)
		}
	})
}
