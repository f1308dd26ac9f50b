package schedule

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// day is a live playlist with a day of one-second segments: more than is read, and than is kept track of.
func day(first, n int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-MAP:URI=\"init0.mp4\"\n", first)
	for i := first; i < first+n; i++ {
		if i%10_000 == 0 {
			fmt.Fprintf(&b, "#EXT-X-DISCONTINUITY\n#EXT-X-MAP:URI=\"init%d.mp4\"\n", i)
		}
		fmt.Fprintf(&b, "#EXT-X-PROGRAM-DATE-TIME:2026-03-01T20:00:00.000Z\n#EXTINF:1.000,\nseg%d.m4s\n", i)
	}
	return b.String()
}

func shortened(t testing.TB, text string) *Listing {
	t.Helper()
	short, skipped, err := Shorten(iotest.OneByteReader(bytes.NewReader([]byte(text[:1000]))))
	if err != nil || skipped != 0 || string(short) != text[:1000] {
		t.Fatalf("a short one: %v", err)
	}
	short, skipped, err = Shorten(strings.NewReader(text))
	if err != nil || len(short) > 2*mostTail {
		t.Fatalf("%d bytes are left: %v", len(short), err)
	}
	l, err := Scan(short)
	if err != nil {
		t.Fatal(err)
	}
	l.Unread = skipped
	return l
}

// What is left of a long playlist says the same of its end, and of how far it goes.
func TestALongPlaylistIsReadByItsEnds(t *testing.T) {
	l := shortened(t, day(7, 86_400))
	last := l.Segments[len(l.Segments)-1]
	if l.Sequence != 7 || l.Next() != 7+86_400 || last.URI != "seg86406.m4s" || last.Map != "init80000.mp4" || !l.Blocks || len(l.Segments) < maxTracked {
		t.Errorf("from %d to %d, %d are left, the last is %+v", l.Sequence, l.Next(), len(l.Segments), last)
	}
	if first := l.Segments[0]; first.URI != fmt.Sprintf("seg%d.m4s", 7+l.Unread) || first.Map != "init70000.mp4" {
		t.Errorf("%d were passed, and the first left is %+v", l.Unread, first)
	}
	for _, text := range []string{"#EXTM3U\n" + strings.Repeat("#EXT-X-STREAM-INF:BANDWIDTH=1\nx.m3u8\n", 1e5), day(1, 100) + strings.Repeat("#\n", 2e6)} {
		if _, _, err := Shorten(strings.NewReader(text)); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%.50q: %v", text, err)
		}
	}
}

// A playlist that was cut while it was gzipped ends too early: it is no version from which segments are gone.
func TestALongPlaylistThatWasCutIsNotRead(t *testing.T) {
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	_, _ = io.WriteString(w, day(1, 30_000))
	_ = w.Close()
	for _, cut := range []int{0, 4, 8, packed.Len() / 4} { // whole, within its length and its checksum, within its text
		r, err := gzip.NewReader(bytes.NewReader(packed.Bytes()[:packed.Len()-cut]))
		if err != nil {
			t.Fatal(err)
		}
		if text, _, err := Shorten(r); (err == nil) != (cut == 0) {
			t.Errorf("without its last %d bytes: %d bytes, %v", cut, len(text), err)
		}
	}
}

// A window of a day goes on as one of a minute does: what is new is fetched, what it lists is not
// given up, and who asks for something old is not told that it cannot be.
func TestALongWindowGoesOn(t *testing.T) {
	b := New(Options{})
	see := func(seconds float64, first int) Report {
		t.Helper()
		rep := b.Observe(Version{ID: "/v/index.m3u8", Listing: shortened(t, day(first, 50_000)), Now: at(seconds), Key: under("/v/"), Digest: uint64(first)})
		consistent(t, b)
		return rep
	}
	see(0, 1)
	for i := 1; i < 6; i++ {
		rep := see(float64(i), 1+i)
		if rep.Verdict != Newer || len(rep.New) != 1 || rep.New[0] != fmt.Sprintf("/v/seg%d.m4s", 50_000+i) || len(rep.Expired) > 0 || rep.Reach.First != uint64(1+i) {
			t.Errorf("version %d: %+v", i, rep)
		}
	}
	if rep := see(6, 3); rep.Verdict != Older {
		t.Errorf("what is older is %v", rep.Verdict)
	}
	if why, no := b.Impossible("/v/seg100.m4s", at(7)); no {
		t.Errorf("what is listed and was not read cannot be: %s", why)
	}
}
