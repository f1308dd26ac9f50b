package dvr

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/playlist"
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
			if size := p.get(t, 100); size < 6000 != want {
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

// An update lists what a player has missed in a minute. One that was away for longer soon gets the whole playlist.
func TestUpdatesServeAPlayerThatWasAway(t *testing.T) {
	p := newPastRig(1, 32<<20)
	oldest, _, _ := p.r.Index.Span()
	request := &web.Request{Method: "GET", Query: "_HLS_skip=YES"}
	whole := 0
	for range 32 {
		p.step()
		p.publish()
		body := p.kept.respond(request, playlist.Span{Start: oldest.UTC()}, p.r).Body
		var text []byte
		for view, _ := body.View(0); len(view) > 0; view, _ = body.View(int64(len(text))) {
			text = append(text, view...)
		}
		update, err := playlist.ParseUpdate(text)
		switch {
		case err != nil:
			t.Fatal(err)
		case update.Skip == nil:
			whole++
		case len(update.Segments) != 31:
			t.Fatalf("an update lists %d segments of 2 s", len(update.Segments))
		}
	}
	if whole != 2 {
		t.Errorf("%d of 32 versions were whole, want 2", whole)
	}
}

// What whole playlists cost a viewer does not grow with the length of the start-over.
func TestLongPlaylistsAreSeldomSentWhole(t *testing.T) {
	const versions = 4096
	for _, length := range []int{0, 5000, 140_000} {
		sent := 0
		for n := length; n < length+versions; n++ {
			if isSentWhole(n) {
				sent += n
			}
		}
		if share := sent / versions; share < 100 || share > 256 {
			t.Errorf("from %d segments on, whole playlists add %d to the average update", length, share)
		}
	}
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
