package dvr

import (
	"bytes"
	"context"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/playlist"
)

// An edge whose download of a packed playlist is cut goes on at the same byte of what has the same strong
// tag, also where its segments have gone from memory to disk since, or another origin answers.
func TestCompressedPlaylistsWithOneETagAreTheSameBytes(t *testing.T) {
	tier.Long(t)
	p := newPastRig(1, 32<<20)
	from, _, _ := p.r.Index.Span()
	s := playlist.Span{Start: from.Add(time.Minute).UTC(), End: p.at.Add(-8 * time.Second)}
	get := func() (tag string, packed []byte) {
		p.kept = newTestCache(32 << 20)
		resp := p.kept.respond(&web.Request{Method: "GET", Header: web.NewHeader("Accept-Encoding", "gzip")}, s, p.r)
		packed, err := web.ReadAll(context.Background(), resp.Body, 1<<20)
		if resp.Status != 200 || err != nil {
			t.Fatal(resp.Status, err)
		}
		return resp.Get("ETag"), packed
	}
	tag, packed := get()
	for i := range 300 { // until all of it is on disk, in pages that are full
		p.step()
		p.publish()
		if now, is := get(); now != tag || !bytes.Equal(is, packed) {
			t.Fatalf("%d segments later %s is %d bytes, and %s was %d others", i+1, now, len(is), tag, len(packed))
		}
	}
}
