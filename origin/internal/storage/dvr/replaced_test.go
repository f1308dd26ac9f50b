package dvr

import (
	"strings"
	"testing"
	"time"

	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/playlist"
)

// Other segments take the numbers of some that cached playlists list. Viewers get the new names.
func TestCachedPlaylistsListReplacedSegments(t *testing.T) {
	f := func(what string, replace func(p *pastRig)) {
		t.Helper()
		p := newPastRig(1, 32<<20)
		oldest, _, _ := p.r.Index.Span()
		for _, want := range []int{0, 1} {
			for _, span := range []playlist.Span{{Start: oldest.UTC()}, {Start: oldest.UTC(), End: p.r.Edge}} {
				text, err := web.ReadAll(t.Context(), p.kept.respond(&web.Request{Method: "GET"}, span, p.r).Body, 1<<20)
				if n := strings.Count(string(text), "/other-"); n != want || err != nil {
					t.Errorf("%s, span %s: %d segments have the new name, want %d: %v", what, span, n, want, err)
				}
			}
			replace(p)
		}
	}
	f("in the index", func(p *pastRig) {
		last, _ := p.r.Index.Last()
		s, _ := p.r.Index.Find(last)
		s.Epoch = "other"
		p.r.Index.Truncate(last)
		p.r.Index.Add(&s.Segment, seglog.Ref{File: 1}, time.Time{})
	})
	f("in memory", func(p *pastRig) {
		p.log[3].Epoch = "other"
		p.publish()
		p.r.Revision++
	})
}
