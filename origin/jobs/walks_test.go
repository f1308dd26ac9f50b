package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// scanning returns a watcher of a drop folder, and a function that has it scan each second for some time, and returns how
// many folders it has walked.
func (r *rig) scanning() (w *watcher, scanFor func(time.Duration) int) {
	r.watched = r.TempDir()
	w = &watcher{q: r.Queue, kind: watchFolder, dir: r.watched, settle: settle, report: &r.Queue.watched}
	w.load()
	return w, func(d time.Duration) int {
		before := w.walks.count
		for range d / time.Second {
			_, err := w.scan(r.Context())
			r.must(err)
			time.Sleep(time.Second)
		}
		return w.walks.count - before
	}
}

// A published folder of HLS costs next to nothing, and each kind of change still replaces its video.
func TestAFolderOfHLSIsWalkedWhenItChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		_, scanFor := r.scanning()
		r.put("hls/index.m3u8", "ab")
		r.put("hls/720p/1.ts", "one")
		if walks := scanFor(later); walks > 1+int(later/walkAfter) || r.stored() != 1 {
			t.Fatalf("%d walks, and %d films were stored", walks, r.stored())
		}
		for i, c := range []struct {
			file   string
			within time.Duration
		}{{"hls/index.m3u8", 0}, {"hls/720p/2.ts", 0}, {"hls/720p/1.ts", walkAfter}} {
			for scanFor(time.Second) == 0 { // so that the next turn is far away
			}
			r.put(c.file, "changed")
			if i == 1 { // the kernel's clock may not have moved since the directory was made
				r.must(os.Chtimes(filepath.Join(r.watched, "hls/720p"), time.Now(), time.Now()))
			}
			scanFor(c.within + settle + 10*time.Second)
			if r.stored() != i+2 {
				t.Fatalf("after a change of %s, %d films were stored", c.file, r.stored())
			}
		}
	})
}

// A copy goes on within a segment, which no directory shows. The folder is taken once, when that has ended.
func TestAFolderIsNotTakenWhileASegmentGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		_, scanFor := r.scanning()
		r.put("hls/index.m3u8", "ab")
		for _, text := range []string{"a", "ab", "abc", "abcd"} {
			r.put("hls/1.ts", text)
			scanFor(settle - 5*time.Second)
		}
		if len(r.List()) > 0 {
			t.Fatalf("it is taken: %+v", r.List())
		}
		scanFor(2*settle + 10*time.Second)
		r.has("hls=ab")
	})
}

// A folder that cannot be a video is not read again at each scan.
func TestARefusedFolderWaitsForItsNextWalk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1)
		w, scanFor := r.scanning()
		r.put("series/1.mkv", "a")
		scanFor(settle + 2*time.Second)
		if problems := w.report.Load().Problems; problems != 1 || !w.walks.isDeclined(w.videos[0], w.circumstancesAt(0)) {
			t.Errorf("%d problems, and the folder is tried again", problems)
		}
		r.put("series/index.m3u8", "ab")
		scanFor(walkAfter + settle)
		r.has("series=ab")
	})
}

func TestARotaKeepsItsPaceAndLeavesNobodyOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var paths []string
		for i := range 1000 {
			paths = append(paths, fmt.Sprint(i))
		}
		var r rota
		visits := map[string]int{}
		for range 90 { // the first scan has the credit of ten
			time.Sleep(time.Second)
			r.advance(paths, 200, func(path string) int {
				visits[path]++
				return 20
			})
		}
		if visits["0"] != 1 || len(visits) != 990 {
			t.Errorf("%d were visited, and the first %d times", len(visits), visits["0"])
		}
	})
}
