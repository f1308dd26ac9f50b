package rewrite

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"weir/bench/tier"
)

// aPast is a playlist over a channel's past, from one segment to another.
func aPast(r *rand.Rand, from, to int) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-PLAYLIST-TYPE:EVENT\n", from)
	for i := from; i < to; i++ {
		switch { // the same for a number, whatever stands before it
		case i%500 == 0:
			b.WriteString("#EXT-X-DISCONTINUITY\n#EXT-X-MAP:URI=\"../../v/init.mp4\"\n")
		case i%777 == 0:
			b.WriteString("#EXT-X-GAP\n")
		}
		fmt.Fprintf(&b, "#EXT-X-PROGRAM-DATE-TIME:2026-12-%02dT%02d:%02d:%02d.640Z\n#EXTINF:2.000,\n../../v/mxzfvbcocze-%d.m4s", 1+i/43200%28, i/1800%24, i/30%60, i*2%60, 62302396+i)
		if r != nil && r.IntN(40) == 0 {
			b.WriteString([...]string{"?a=b", "#x", "?", "\r", " ", "\n\n\ufeff", "\nhttps://elsewhere.example/x"}[r.IntN(7)])
		}
		b.WriteByte('\n')
	}
	return b.Bytes()
}

func cutAll(text []byte) (all [][]byte) {
	for len(text) > 0 {
		n := Cut(text[:min(len(text), MostStretch)], len(text) <= MostStretch)
		all, text = append(all, text[:n]), text[n:]
	}
	return all
}

// Whoever unpacks a long playlist, which was packed in stretches, gets byte for byte what he would
// have got plain, from whichever place he reads on.
func TestStretchesMakeTheSplicedPlaylist(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	r := rand.New(rand.NewPCG(1, 2))
	for range 3 {
		text := append([]byte([...]string{"", "\ufeff"}[r.IntN(2)]), aPast(r, 0, 3000+r.IntN(9000))...)
		n := []int{1, 20, 300, 700}[r.IntN(4)]
		var list []*Stretch
		for _, lines := range cutAll(text) {
			list = append(list, Pack(lines, QuerySlots(lines), n))
		}
		z := Join(list...)
		for seed := range uint64(2) {
			query := aQuery(n, seed)
			packed, want := z.Append(nil, query), AppendQuery(nil, text, query)
			if got := unzip(t, packed); !bytes.Equal(got, want) || len(packed) != z.Len() || z.Plain() != len(want) {
				t.Fatalf("%d stretches, a query of %d bytes: %d bytes are %d, want %d", len(list), n, len(packed), len(got), len(want))
			}
			a, read := z.For(query), []byte(nil)
			for p := a.From(0); len(p) > 0; p = a.From(len(read)) {
				if len(read) > 0 && r.IntN(20) == 0 && !bytes.HasPrefix(packed[len(read)-1:], a.From(len(read)-1)) {
					t.Fatalf("from %d on it is something else", len(read)-1)
				}
				read = append(read, p[:1+r.IntN(len(p))]...)
			}
			if !bytes.Equal(read, packed) || a.Len() != len(packed) {
				t.Fatalf("read piece by piece it is %d bytes, and not %d", len(read), len(packed))
			}
		}
	}
}

// An edge packs a playlist that somebody watches from its start anew with each segment: what was
// packed of the version before has to do, whether it grew or lost its beginning too.
func TestVersionsShareTheirStretches(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	known := map[string]bool{}
	for _, lines := range cutAll(aPast(nil, 1000, 60_000)) {
		known[string(lines)] = true
	}
	for _, span := range [][2]int{{1000, 60_001}, {1000, 60_100}, {1001, 60_001}, {1700, 60_700}, {9000, 60_000}} {
		anew, all := 0, 0
		for _, lines := range cutAll(aPast(nil, span[0], span[1])) {
			all += len(lines)
			if !known[string(lines)] {
				anew += len(lines)
			}
		}
		if anew > 2*MostStretch || all < 4<<20 {
			t.Errorf("%v: %d bytes of %d are new", span, anew, all)
		}
	}
}

func TestCut(t *testing.T) {
	long := strings.Repeat("x", MostStretch)
	f := func(text string, last bool, want int) {
		t.Helper()
		if n := Cut([]byte(text), last); n != want {
			t.Errorf("%d bytes, and not %d", n, want)
		}
	}
	f("", true, 0)
	f("a", true, 1)
	f(long, true, len(long))
	f(long, false, 0)
	f(long+"\n", false, 0) // what follows may be a byte order mark
	f(long+"\n#", false, len(long)+1)
	f(long+"\n\ufeff", false, 0)
	f(long+"\n\ufeff", true, len(long)+4)
}
