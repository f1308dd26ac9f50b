package growing

import (
	"context"
	"errors"
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// A source lists segment 2 with one part, and then as finished. Its files are the values of a map.
type source struct {
	media.Absent
	files map[string]string
}

func (s source) List(_ context.Context, _ string, q media.Query) (*media.Listing, media.Caching, error) {
	all := media.Slice{{Epoch: "e", Number: 1}, {Epoch: "e", Number: 2}}
	if q.Wait {
		return &media.Listing{Segments: all, Live: &media.Live{}}, media.Caching{}, nil
	}
	live := &media.Live{Published: time.Now(), Open: &all[1], OpenParts: []media.Part{{Name: "part"}}, NextPart: "next"}
	return &media.Listing{Segments: all[:1], Live: live}, media.Caching{}, nil
}

func (s source) Open(_ context.Context, _, name string) (media.File, error) {
	if text, ok := s.files[name]; ok {
		return media.File{Body: web.String(text), Header: response.MediaHeader("video/mp4", name)}, nil
	}
	return media.File{}, response.Gap(name, 0)
}

// Caches keep a body that ends whole under the segment's name for good.
func TestABodyIsWholeOnlyIfItIsTheFinishedSegment(t *testing.T) {
	for finished, whole := range map[string]bool{"abc": true, "abcd": true, "ab": false, "abx": false, "abxd": false, "a gap": false} {
		src := source{files: map[string]string{"part": "abc", "e-2": finished}}
		if finished == "a gap" {
			delete(src.files, "e-2")
		}
		f, ok := Open(t.Context(), src, "hi", "e-2")
		if !ok {
			t.Fatal("the segment does not grow")
		}
		got, err := web.ReadAll(t.Context(), f.Body, 100)
		if whole && (err != nil || string(got) != finished) || !whole && (!errors.Is(err, web.ErrAborted) || string(got) != "abc") {
			t.Errorf("a segment that becomes %q is sent as %q, %v", finished, got, err)
		}
	}
}
