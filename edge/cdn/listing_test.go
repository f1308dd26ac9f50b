package cdn

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

const window7 = "#EXTM3U\n#EXT-X-MEDIA-SEQUENCE:7\n#EXT-X-MAP:URI=\"init.mp4\"\n#EXTINF:2,\na.m4s\n#EXTINF:1.5,\nb.m4s\n"

func TestOnlyWholeSegmentsOfTheDirectoryAreListed(t *testing.T) {
	f := func(text string, want ...string) {
		t.Helper()
		var got []string
		for _, s := range readListing([]byte(text)).segments {
			got = append(got, fmt.Sprintf("%d %s %s", s.sequence, text[s.from:s.to], s.date.Format("5s")))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q lists %q, want %q", text, got, want)
		}
	}
	f(window7, "7 a.m4s 0s", "8 b.m4s 0s")
	f(window7+"#EXT-X-PROGRAM-DATE-TIME:2027-01-05T20:00:10Z\n#EXTINF:2,\nc.m4s\n#EXTINF:2,\nd.m4s\n", "7 a.m4s 6s", "8 b.m4s 8s", "9 c.m4s 10s", "10 d.m4s 12s")
	f("#EXTINF:2,\n*.m4s\n#EXTINF:2,\n\"a.m4s\n#EXTINF:2,\n.a.m4s\n")
	f("\ufeff#EXTM3U\r\n#EXTINF:2,\r\na.ts \r\n", "0 a.ts 0s")
	f("#EXT-X-MEDIA-SEQUENCE:7\n#EXT-X-SKIP:SKIPPED-SEGMENTS=3\n#EXTINF:2,\na.m4s", "10 a.m4s 0s")
	f("#EXTINF:2,\n#EXT-X-GAP\na.m4s\n#EXTINF:2,\n#EXT-X-BYTERANGE:5@0\nb.m4s\n#EXTINF:2,\nc.m4s\n", "2 c.m4s 0s")
	f("#EXTINF:2,\n../a.m4s\n#EXTINF:2,\nhttp://other.example/b.m4s\n#EXTINF:2,\nc.m4s?x\n#EXTINF:2,\nd.m3u8\n")
	f(window7 + "#EXT-X-PART-INF:PART-TARGET=0.5\n")
}

// Whatever an origin sends, a playlist without a CDN stays as it is, and no signed URL leaves its directory.
func FuzzReadListing(f *testing.F) {
	f.Add(window7)
	f.Fuzz(func(t *testing.T, text string) {
		l := readListing([]byte(text))
		at := 0
		for _, s := range l.segments {
			if s.from < at || !isFileName(text[s.from:s.to]) {
				t.Fatalf("%+v", s)
			}
			at = s.to
		}
		if got := l.render("/live/c/", func(int) source { return source{} }, nil); string(got) != text {
			t.Fatalf("it became %q", got)
		}
	})
}

func TestAMarkFromTheFutureIsNone(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	var v Viewer
	for ahead, isTaken := range map[time.Duration]bool{-time.Hour: true, time.Minute: true, time.Hour: false} {
		mark := v.PlacedAt(now.Add(ahead))
		if got := MarkIn("a=b&"+mark.Query()+"&c=d", now); (got == mark) != isTaken {
			t.Errorf("a mark that is %v ahead is read as %v", ahead, got)
		}
	}
	if got := MarkIn(MarkParameter+"=%00", now); got != 0 {
		t.Errorf("a malformed mark is read as %v", got)
	}
}
