package growing

import (
	"context"
	"testing"
	"time"

	"weir/internal/media"
)

type listed struct {
	media.Source
	listing *media.Listing
}

func (x listed) List(context.Context, string, media.Query) (*media.Listing, media.Caching, error) {
	return x.listing, media.Caching{}, nil
}

// The encoder loses segment 2, and restarts. The origin dies in segment 4, and starts again. The other origin takes over in segment 7.
func TestOnlyTheDeathOfAnOriginAbandonsASegment(t *testing.T) {
	list := media.Slice{{}, {Gap: true}, {Timeline: 1}, {Gap: true, Skipped: true}, {Gap: true, Skipped: true}, {Timeline: 1}, {Timeline: 1}}
	for i := range list {
		s := &list[i]
		s.Number, s.Epoch, s.Ext, s.Init = uint64(i+1), "a", ".m4s", &media.Init{}
	}
	list[6].Epoch = "b"
	for _, part := range []time.Duration{0, time.Second} {
		src := listed{listing: &media.Listing{Segments: list, Live: &media.Live{PartTarget: part}}}
		for name, want := range map[string]bool{"a-2.m4s": false, "a-4.m4s": true, "a-5.m4s": false, "a-7.m4s": true, "a-8.m4s": false, "b-8.m4s": false, "c-7.m4s": false} {
			if got := Abandoned(t.Context(), src, "hi", name); got != (want && part > 0) {
				t.Errorf("with parts of %v, %s is abandoned: %v", part, name, got)
			}
		}
	}
}
