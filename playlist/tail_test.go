package playlist

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"weir/bench/tier"
)

// longList is a playlist of n segments as an encoder writes it that lists all since its
// beginning; odd adds what may stand between them, now and then.
func longList(n int, odd func(b *strings.Builder, i int)) string {
	var b strings.Builder
	b.WriteString("#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:7\n#EXT-X-PLAYLIST-TYPE:EVENT\n")
	for i := range n {
		odd(&b, i)
		fmt.Fprintf(&b, "#EXTINF:2.000000,\nindex%d.ts\n", i)
	}
	return b.String()
}

// An event that lists all since its beginning goes on: the end of the list says the same as
// it does in the whole one, whatever stands between the segments.
func TestEndOfALongListMeansTheSame(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 0))
		now := time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)
		text := longList(6000, func(b *strings.Builder, i int) {
			now = now.Add(2 * time.Second)
			if i == 0 && seed%2 == 0 {
				b.WriteString("#EXT-X-DISCONTINUITY-SEQUENCE:3\n")
			}
			for _, line := range []string{
				"#EXT-X-DISCONTINUITY", "#EXT-X-MAP:URI=\"init" + fmt.Sprint(i) + ".mp4\"", "#EXT-X-BITRATE:" + fmt.Sprint(i+1),
				"#EXT-X-KEY:METHOD=AES-128,URI=\"k" + fmt.Sprint(i) + "\"", "#EXT-X-KEY:METHOD=SAMPLE-AES,URI=\"s\",KEYFORMAT=\"x\"", "#EXT-X-KEY:METHOD=NONE",
				"#EXT-X-PROGRAM-DATE-TIME:" + now.Format(dateLayout), "", "# a comment", "#EXT-X-GAP",
			} {
				if r.IntN(int(10+seed*50)) == 0 {
					b.WriteString(line + "\n")
				}
			}
		})
		whole, err := ParseMedia([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		left, err := ReadTail(iotest.HalfReader(strings.NewReader(text)))
		if err != nil {
			t.Fatal(err)
		}
		if len(left) > 3*tailBytes || len(left) < tailBytes/2 {
			t.Errorf("seed %d: %d bytes are left of %d", seed, len(left), len(text))
		}
		m, err := ParseMedia(left)
		if err != nil {
			t.Fatalf("seed %d: %v\n%.600s", seed, err, left)
		}
		cut := len(whole.Segments) - len(m.Segments)
		if m.MediaSequence != whole.MediaSequence+uint64(cut) || m.Type != Event || m.TargetDuration != 2 {
			t.Errorf("seed %d: the list begins with number %d, want %d", seed, m.MediaSequence, whole.MediaSequence+uint64(cut))
		}
		breaks, clock := whole.DiscontinuitySequence, time.Time{}
		for i := range whole.Segments[:cut] {
			s := &whole.Segments[i]
			if s.Discontinuity {
				breaks++
			}
			if s.Discontinuity || !s.ProgramDateTime.IsZero() {
				clock = s.ProgramDateTime
			}
			if !clock.IsZero() {
				clock = clock.Add(s.Duration)
			}
		}
		if m.DiscontinuitySequence != breaks {
			t.Errorf("seed %d: the first discontinuity is number %d, want %d", seed, m.DiscontinuitySequence, breaks)
		}
		rest := whole.Segments[cut:]
		if first := &rest[0]; first.ProgramDateTime.IsZero() && !first.Discontinuity {
			first.ProgramDateTime = clock
		}
		for i := range rest {
			a, b := rest[i], m.Segments[i]
			if !reflect.DeepEqual(a, b) {
				t.Fatalf("seed %d: segment %d is\n%+v, and was\n%+v", seed, i, b, a)
			}
		}
	}
}

// What an encoder pushes that lists the newest segments alone is taken as it is.
func TestShortListIsReadAsItIs(t *testing.T) {
	text := longList(1000, func(*strings.Builder, int) {})
	for _, in := range []string{"", text, "\xef\xbb\xbf" + text, "#EXTM3U"} {
		got, err := ReadTail(iotest.OneByteReader(strings.NewReader(in)))
		if want := strings.TrimPrefix(in, "\xef\xbb\xbf"); err != nil || string(got) != want {
			t.Errorf("%.20q was read as %.20q: %v", in, got, err)
		}
	}
}

func TestWhatIsNoListIsNotReadToItsEnd(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	f := func(what string, text string, most int) {
		t.Helper()
		r := strings.NewReader(text)
		_, err := ReadTail(r)
		if err == nil || len(text)-r.Len() > most {
			t.Errorf("%s: %v after %d bytes", what, err, len(text)-r.Len())
		}
	}
	f("garbage", strings.Repeat("x\n", 1<<20), 1<<18)
	f("variants", "#EXTM3U\n"+strings.Repeat("#EXT-X-STREAM-INF:BANDWIDTH=1\nx\n", 1<<16), 1<<18)
	f("comments", "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"+strings.Repeat("# x\n", 1<<20), 2*MaxBytes)
	f("a line without end", "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"+strings.Repeat("x", 4<<20), 2*MaxBytes)
	f("years", longList(1<<20, func(*strings.Builder, int) {}), MaxPushed+1<<18)
	if _, err := ReadTail(iotest.ErrReader(errors.ErrUnsupported)); !errors.Is(err, errors.ErrUnsupported) {
		t.Error(err)
	}
}

// The list of a day costs its copying.
func BenchmarkReadTailOfADay(b *testing.B) {
	text := []byte(longList(43_200, func(b *strings.Builder, i int) {
		fmt.Fprintf(b, "#EXT-X-PROGRAM-DATE-TIME:%s\n", time.Unix(int64(2*i), 0).UTC().Format(dateLayout))
	}))
	b.SetBytes(int64(len(text)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := ReadTail(bytes.NewReader(text)); err != nil {
			b.Fatal(err)
		}
	}
}

// Whatever parses is left with an end that parses, and that ends with the same segment.
func FuzzReadTail(f *testing.F) {
	f.Add("#EXT-X-DISCONTINUITY\n#EXTINF:2,\n", "a.ts\n")
	f.Add("#EXT-X-PROGRAM-DATE-TIME:2026-11-25T20:15:00.000+0000\n#EXT-X-KEY:METHOD=NONE\n#EXTINF:2,\n", "a b.ts\r\n")
	f.Add("#EXT-X-DATERANGE:ID=\"a\",START-DATE=\"2026-11-25T20:15:00Z\"\n#EXT-X-MAP:URI=\"i\"\n#EXTINF:2.5,t\n#EXT-X-GAP\n", "x\n")
	f.Add("#EXT-X-KEY:METHOD=AES-128,URI=\"k\"\n#EXT-X-BITRATE:5\n#EXTINF:2,\n", "x\n")
	f.Fuzz(func(t *testing.T, tags, uri string) {
		if len(tags)+len(uri) == 0 || strings.Contains(tags+uri, "BYTERANGE") { // one may count on from the one before
			return
		}
		text := "#EXTM3U\n#EXT-X-TARGETDURATION:3\n" + strings.Repeat(tags+uri, 1+3*tailBytes/(len(tags)+len(uri)))
		whole, err := ParseMedia([]byte(text))
		left, failed := ReadTail(strings.NewReader(text))
		if err != nil || len(whole.Segments) == 0 {
			return
		}
		if failed != nil {
			t.Fatalf("%v", failed)
		}
		m, err := ParseMedia(left)
		if err != nil {
			t.Fatalf("%v\n%.1000s", err, left)
		}
		a, b := whole.Segments[len(whole.Segments)-1], m.Segments[len(m.Segments)-1]
		if !reflect.DeepEqual(a, b) || m.MediaSequence+uint64(len(m.Segments)) != uint64(len(whole.Segments)) {
			t.Errorf("%+v is left of %+v", b, a)
		}
	})
}
