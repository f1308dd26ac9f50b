package cmaf

import (
	"bytes"
	"testing"
)

// styp is a segment type box of these brands.
func styp(brands ...string) []byte {
	p := append([]byte(brands[0]), 0, 0, 0, 0)
	for _, b := range brands {
		p = append(p, b...)
	}
	return makeBox("styp", p)
}

// What an encoder says in front of a chunk: that it is the last, that it only fills a hole.
func TestWhatStandsBeforeAChunkIsTold(t *testing.T) {
	whole := sample(t, "h264-chunks.mp4")
	head, chunk := whole[:790], whole[790:2623]
	f := func(brands Brands, leading ...[]byte) {
		t.Helper()
		got, err := NewScanner(nil).Write(bytes.Join([][]byte{head, bytes.Join(leading, nil), chunk, chunk}, nil))
		if err != nil || len(got) != 2 {
			t.Fatal(len(got), err)
		}
		if got[0].Brands != brands || got[1].Brands != 0 {
			t.Errorf("got %v, and %v for the next", got[0].Brands, got[1].Brands)
		}
	}
	f(0)
	f(0, styp("msdh", "msix"))
	f(LastSegment, styp("msdh", "lmsg"))
	f(Filler, styp("slat"))
	f(LastSegment|Filler, styp("lmsg"), styp("slat"))
	// what is no such box says nothing, and harms nothing
	f(0, makeBox("styp", []byte("ms")))
	f(0, makeBox("styp", []byte("msdhlmsg"))) // its version is no brand
	f(0, makeBox("styp", make([]byte, maxBrands)))
}

// FFmpeg's mp4 muxer makes one body of it all: ftyp, moov, chunks, mfra, and when its fifo
// connected again or its input changed, another.
func TestOneStreamMayHoldInitsAndChunks(t *testing.T) {
	a, b := sample(t, "h264-chunks.mp4"), sample(t, "h264-aac.mp4")
	s := NewScanner(nil)
	at := func(from, to int64) {
		t.Helper()
		if a, b := s.InitAt(); a != from || b != to {
			t.Errorf("the init is at %d to %d, want %d to %d", a, b, from, to)
		}
	}
	at(0, 0)
	first, err := s.Write(a)
	if err != nil || !s.Boundary() {
		t.Fatal(err)
	}
	at(0, 790)
	if last := first[len(first)-1]; last.Offset+last.Size != 4084 {
		t.Errorf("mfra is in %+v", last)
	}
	n := int64(len(a))
	second, err := s.Write(b)
	if err != nil || second[0].Offset != n+1269 {
		t.Errorf("the second begins at %+v, %v", second[0], err)
	}
	at(n, n+1269)
	// chunks right behind an mfra do not take it with them
	end := n + int64(len(b))
	if again, err := s.Write(a[790:2623]); err != nil || again[0].Offset != end || again[0].Size != 1833 {
		t.Errorf("%+v, %v", again, err)
	}
	// an init without ftyp, and one beside which there is more
	bare := bytes.Join([][]byte{a[790:2623], makeBox("free", make([]byte, 3)), a[bytes.Index(a, []byte("moov"))-4 : 790], a[790:2623]}, nil)
	s = NewScanner(nil)
	got, err := s.Write(bare)
	if err != nil || got[1].Offset != int64(len(bare))-1833 {
		t.Errorf("%+v %v", got, err)
	}
	at(1833+11, int64(len(bare))-1833)
}
