package dvr

import (
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/synctest"
)

// A player that has its playlist updated learns that media of hours ago are lost: it would ask for them, and
// some players end with the 404.
func TestNoDeltaUpdateWhileMediaWereLostLately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPastRig(1, 32<<20)
		p.query = "_HLS_skip=YES"
		updated := func(what string, want bool) {
			t.Helper()
			time.Sleep(2 * time.Second)
			p.step()
			p.publish()
			if size := p.get(t, 100); size < 3000 != want {
				t.Errorf("%s: %d bytes", what, size)
			}
		}
		updated("all is well", true)
		first, _ := p.r.Index.First()
		p.r.Index.MarkDamaged(first + 500)
		for range 5 {
			updated("a segment is lost", false)
		}
		updated("all know of it", true)
	})
}

// The first viewer after a start has all of a long DVR read, and publishers wait for a few pages of it at most.
func TestReadingALongIndexDoesNotBlockPublishers(t *testing.T) {
	p := newPastRig(10, 32<<20)
	l := list{index: p.r.Index, to: p.at.UnixNano(), tail: noTail}
	read := map[blockKey]*block{}
	l.someBlocks(&blocks{}, read, &media.Listing{}, false)
	if len(read) != maxRead {
		t.Errorf("%d pages were read at once", len(read))
	}
}
