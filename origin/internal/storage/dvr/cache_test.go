package dvr

import (
	"testing"
	"time"

	"weir/internal/transport/web"
	"weir/playlist"
)

// Viewers who ask for ever other spans cost no more memory than the cache may have.
func TestCacheStaysWithinItsBytes(t *testing.T) {
	const limit = 128 << 10
	p := newPastRig(1, limit)
	oldest, _, _ := p.r.Index.Span()
	for i := range 300 {
		s := playlist.Span{Start: oldest.Add(time.Duration(i) * time.Second).UTC(), End: p.at.Add(-time.Duration(40+i) * time.Second)}
		if resp := p.kept.respond(&web.Request{Method: "GET"}, s, p.r); resp.Status != 200 {
			t.Fatal(resp.Status)
		}
	}
	held := int64(0)
	for _, x := range p.kept.all {
		held += x.Playlist(x.listing, false, false).(*Playlist).body.Len()
	}
	for _, x := range p.kept.blocks.all {
		held += int64(len(x.once().text))
	}
	if one := int64(150 << 10); held > limit+one || p.kept.Bytes() > limit+one { // the newest playlist stays, whatever its size
		t.Errorf("%d bytes of playlists are kept, and %d are counted", held, p.kept.Bytes())
	}
}
