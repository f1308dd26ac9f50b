package playlist

import (
	"errors"
	"reflect"
	"strings"
	"testing"
)

func TestWalkMediaReadsWhatParseMediaReads(t *testing.T) {
	text := []byte("#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-MEDIA-SEQUENCE:7\n#EXT-X-MAP:URI=\"i.mp4\"\n#EXT-X-KEY:METHOD=AES-128,URI=\"k\"\n" +
		"#EXT-X-PROGRAM-DATE-TIME:2026-01-02T03:04:05.678+01:00\n#EXTINF:3.9999995, a title\n#EXT-X-BYTERANGE:10@5\na b.mp4\n#EXTINF:4\n#EXT-X-BYTERANGE:10\na b.mp4\n" +
		"#EXT-X-DISCONTINUITY\n#EXT-X-GAP\n#EXTINF:1,\nc.mp4\n#EXT-X-ENDLIST\n")
	want, err := ParseMedia(text)
	if err != nil {
		t.Fatal(err)
	}
	var segments []Segment
	got, err := WalkMedia(text, func(s *Segment) error { segments = append(segments, *s); return nil })
	if err != nil || got.Segments != nil {
		t.Fatal(got, err)
	}
	got.Segments = segments
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// A film of ten hours in segments of a second has a playlist that ParseMedia refuses.
func TestWalkMediaReadsLongPlaylists(t *testing.T) {
	text, n := "#EXTM3U\n#EXT-X-TARGETDURATION:1\n"+strings.Repeat("#EXTINF:1.000,\nsegment.ts\n", 36000), 0
	if _, err := WalkMedia([]byte(text), func(*Segment) error { n++; return nil }); err != nil || n != 36000 || len(text) < MaxBytes {
		t.Errorf("%d segments: %v", n, err)
	}
	if _, err := WalkMedia([]byte(text+"#EXT-X-MEDIA-SEQUENCE:1\n"), func(*Segment) error { return nil }); err == nil || !strings.Contains(err.Error(), "line 72003") {
		t.Error(err)
	}
	stop := errors.New("stop")
	if _, err := WalkMedia([]byte(text), func(*Segment) error { return stop }); err != stop {
		t.Error(err)
	}
}
