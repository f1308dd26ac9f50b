package rewrite_test

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"weir/internal/format/m3u8/rewrite"
	"weir/playlist"
)

// A steering server can name each variant, its sound and its I-frames, whoever wrote the
// playlist; and the tag stands there once, with a pathway that the variants have (row CS-01).
func TestCS01TheTagNamesAPathwayOfTheVariants(t *testing.T) {
	in := "#EXTM3U\r\n#EXT-X-VERSION:6\r\n" + `#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="en",URI="sound/index.m3u8"
#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="c",NAME="en",INSTREAM-ID="CC1"
#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO="a"

# a comment
720p/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=2,STABLE-VARIANT-ID="hi" 
bé.m3u8?x=1
#EXT-X-STREAM-INF:BANDWIDTH=3
bé.m3u8?x=1
#EXT-X-I-FRAME-STREAM-INF:BANDWIDTH=1,URI="720p/iframes.m3u8"`
	want := "#EXTM3U\r\n" + `#EXT-X-CONTENT-STEERING:SERVER-URI="s.json",PATHWAY-ID="_e"` + "\n#EXT-X-VERSION:6\r\n" +
		`#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="en",URI="sound/index.m3u8",STABLE-RENDITION-ID="sound"
#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="c",NAME="en",INSTREAM-ID="CC1"
#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO="a",STABLE-VARIANT-ID="720p",PATHWAY-ID="_e"

# a comment
720p/index.m3u8
#EXT-X-STREAM-INF:BANDWIDTH=2,STABLE-VARIANT-ID="hi",PATHWAY-ID="_e" 
bé.m3u8?x=1
#EXT-X-STREAM-INF:BANDWIDTH=3,STABLE-VARIANT-ID="b=C3=A9.m3u8=3Fx=3D1",PATHWAY-ID="_e"
bé.m3u8?x=1
#EXT-X-I-FRAME-STREAM-INF:BANDWIDTH=1,URI="720p/iframes.m3u8",STABLE-VARIANT-ID="720p/iframes.m3u8",PATHWAY-ID="_e"`
	got, ok := rewrite.Steer([]byte("x"), []byte(in), "s.json", "_e")
	if !ok || string(got) != "x"+want {
		t.Errorf("%v, got\n%s\nwant\n%s", ok, got, want)
	}
	if _, err := playlist.ParseMultivariant(got[1:]); err != nil {
		t.Errorf("it cannot be read any more: %v", err)
	}
	if again, ok := rewrite.Steer(nil, got[1:], "s.json", "_e"); ok || again != nil {
		t.Errorf("steered twice:\n%s", again)
	}
}

// A variant that is listed with each sound is no backup of itself: "a stable identifier for the URI"
// is the same for both.
func TestAVariantThatIsListedForEachSoundIsSteered(t *testing.T) {
	in := "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"a\"\nhi/index.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=2,AUDIO=\"b\"\nhi/index.m3u8\n"
	if got, ok := rewrite.Steer(nil, []byte(in), "s.json", "_e"); !ok || strings.Count(string(got), `STABLE-VARIANT-ID="hi",PATHWAY-ID="_e"`) != 2 {
		t.Errorf("%v\n%s", ok, got)
	}
}

// Whoever steers himself, has backups, or plays from elsewhere is not interfered with.
func TestWhatCannotBeSteeredStaysAsItIs(t *testing.T) {
	f := func(lines ...string) {
		t.Helper()
		in := "#EXTM3U\n" + strings.Join(lines, "\n") + "\n"
		if got, ok := rewrite.Steer([]byte("x"), []byte(in), "s", "p"); ok || string(got) != "x" {
			t.Errorf("steered:\n%s", got)
		}
	}
	const variant = "#EXT-X-STREAM-INF:BANDWIDTH=1"
	f(variant, "a.m3u8", `#EXT-X-CONTENT-STEERING:SERVER-URI="x"`)
	f(variant+`,PATHWAY-ID="cdn"`, "a.m3u8")
	f(variant, "a.m3u8", variant, "backup/a.m3u8")
	f(variant, "https://cdn.example/a.m3u8")
	f(variant, "//cdn.example/a.m3u8")
	f(`#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="en",URI="https://cdn.example/a.m3u8"`, variant, "a.m3u8")
	f(variant)
	f("#EXT-X-TARGETDURATION:2", "#EXTINF:2,", "a.ts")
	f()
}

// A viewer whose token came in the query asks the steering server with it.
func TestAQueryReachesTheSteeringServer(t *testing.T) {
	in := "#EXT-X-CONTENT-STEERING:SERVER-URI=\"s.json\",PATHWAY-ID=\"p\"\n"
	if got, want := string(rewrite.AppendQuery(nil, []byte(in), "token=T")), strings.Replace(in, "s.json", "s.json?token=T", 1); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

var stable = regexp.MustCompile(`STABLE-[A-Z]+-ID="[a-zA-Z0-9+/=._-]*"`)

// Whatever an upstream sends: what was there is still there, line by line.
func FuzzSteer(f *testing.F) {
	for _, p := range playlists(f) {
		f.Add(p)
	}
	f.Add([]byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n\"é?{}\n"))
	f.Fuzz(func(t *testing.T, p []byte) {
		got, ok := rewrite.Steer(nil, p, "s.json", "_e")
		if !ok {
			return
		}
		was, is := bytes.SplitAfter(p, []byte("\n")), bytes.SplitAfter(got, []byte("\n"))
		if len(is) != len(was)+1 {
			t.Fatalf("%d lines became %d", len(was), len(is))
		}
		for i, line := range was {
			now := is[i+btoi(i > 0)]
			if text := bytes.TrimRight(line, " \t\r\n"); !bytes.HasPrefix(now, text) || !bytes.HasSuffix(now, line[len(text):]) {
				t.Errorf("%q became %q", line, now)
			}
			if added := now[len(bytes.TrimRight(line, " \t\r\n")):]; bytes.Contains(added, []byte("STABLE-")) && !stable.Match(added) {
				t.Errorf("no stable ID: %q", added)
			}
		}
	})
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}
