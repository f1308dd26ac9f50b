package ingest

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
	"weir/playlist"
)

// Whatever a pushed playlist holds, reading it ends: with an error that names the channel and
// is the sender's fault, or with entries that lie in the channel, in bounded number, whose
// numbers follow one another and whose durations are those of segments.
func FuzzPushedPlaylist(f *testing.F) {
	for _, text := range []string{
		listing(0, "x0.ts", "#EXT-X-DISCONTINUITY", "x1.ts:3.5", "#EXT-X-ENDLIST"),
		listing(7, `#EXT-X-MAP:URI="init.mp4"`, "a/x.m4s", `#EXT-X-MAP:URI="../c/i2.mp4"`, "../c/y.m4s?token=x#y"),
		listing(0, "../../etc/passwd", "http://evil.example/x.ts", "//evil/x.ts", "/ingest/c/x.ts", "/ingest/d/x.ts", "x%2e%2e%2fy.ts", "a%00b.ts"),
		strings.Replace(listing(18446744073709551, "x.ts", "y.ts"), "SEQUENCE:18446744073709551", "SEQUENCE:18446744073709551615", 1),
		strings.Replace(listing(0, "x.ts:1e300", "y.ts:-1"), "TARGETDURATION:2", "TARGETDURATION:99999999999999999999", 1),
		"#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-KEY:METHOD=AES-128,URI=\"k\"\n#EXT-X-BYTERANGE:1@2\n#EXT-X-GAP\n#EXTINF:2,\nx.ts\n",
		"#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\na/index.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=1\n../../x.m3u8\n",
		"#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"a\",NAME=\"en\",URI=\"en.m3u8\"\n#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"a\"\nv.m3u8\n",
		strings.Replace(listing(0, "20:15:00.ts", "http://me:pw@h:1/ingest/c/x.ts", "/ingest/k/key/c/100%.ts", "up?cid=1&file=x%201.ts"), "#EXTINF", "#EXT-X-CUE-OUT:8\n#EXT-OATCLS-SCTE35:/DAg\n#EXTINF", 2),
		"#EXTM3U\n#EXT-X-VERSION:3\n", "", "<html>", "\xef\xbb\xbf#EXTM3U\r\n",
		"#EXTM3U\n#EXT-X-TARGETDURATION:2\n" + strings.Repeat("#EXTINF:1,\nx.ts\n", 9000),
	} {
		f.Add("index.m3u8", []byte(text))
		f.Add("a/b/v.m3u8", []byte(text))
	}
	f.Fuzz(func(t *testing.T, from string, text []byte) {
		in, err := parseLocal("/ingest/c/" + from)
		if err != nil || len(text) > playlist.MaxBytes {
			return
		}
		now := time.Unix(1_700_000_000, 0)
		x, err := parsePushed("c", in.path, text, now)
		if err != nil {
			if s := web.StatusOf(err); s != 400 && s != 415 || web.ReasonOf(err) == "" || !strings.Contains(err.Error(), "channel c") {
				t.Fatalf("%v", err)
			}
			return
		}
		within := func(p string) {
			t.Helper()
			again, err := parseLocal("/ingest/c/" + p)
			if err != nil || again.path != p {
				t.Fatalf("%q is no path of the channel: %v", p, err)
			}
		}
		switch {
		case x.multivariant != nil && x.media != nil:
			t.Fatal("it is two things at once")
		case x.multivariant != nil:
			if len(x.multivariant.Paths) > uploads.MaxRenditions {
				t.Fatalf("%d renditions are expected", len(x.multivariant.Paths))
			}
			for _, p := range x.multivariant.Paths {
				within(p)
			}
			for p := range x.multivariant.Renditions {
				within(p)
			}
		case x.media != nil:
			checkPushed(t, x.media, within, now)
		}
	})
}

func checkPushed(t *testing.T, p *sequence.Playlist, within func(string), now time.Time) {
	t.Helper()
	if n := len(p.Entries); n == 0 || n > sequence.MaxListed {
		t.Fatalf("%d entries", n)
	}
	if p.TargetDuration < 1 || p.TargetDuration > sequence.MaxTarget {
		t.Fatalf("target duration %d", p.TargetDuration)
	}
	for i, e := range p.Entries {
		within(e.Path)
		if e.InitPath != "" {
			within(e.InitPath)
		}
		if e.Number != p.First()+uint64(i) || e.Number < p.First() {
			t.Fatalf("entry %d has number %d, the first %d", i, e.Number, p.First())
		}
		if e.Duration < 0 || e.Duration > sequence.MaxDuration || !e.Listed.Equal(now) {
			t.Fatalf("entry %d: %v, listed %v", i, e.Duration, e.Listed)
		}
	}
	// What was read is taken in whole by a reorder buffer that knows nothing else.
	in, uploads := sequence.New(3*time.Second, 0), uploads.New(uploads.Limits{})
	steps, _ := in.AddPlaylist(p, uploads)
	if in.Pending() > sequence.MaxQueue || len(steps) > len(p.Entries)+sequence.MaxMissed {
		t.Fatal(fmt.Sprint(in.Pending(), " wait, ", len(steps), " steps"))
	}
}

// listing returns a playlist of segments, each NAME or NAME:SECONDS, and of the tags among them.
func listing(first int, lines ...string) string {
	text := fmt.Sprintf("#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n", first)
	for _, line := range lines {
		if name, seconds, _ := strings.Cut(line, ":"); name[0] != '#' {
			line = "#EXTINF:" + cmp.Or(seconds, "2.000000") + ",\n" + name
		}
		text += line + "\n"
	}
	return text
}
