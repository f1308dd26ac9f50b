package cmaf

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"
	"time"
)

// follow feeds a follower in pieces of n bytes and returns its events and chunks.
func follow(p []byte, n int) (events []Event, ends []int64, frags []Fragment, err error) {
	f := NewFollower()
	for at := 0; at < len(p) && err == nil; {
		piece := p[at:min(at+n, len(p))]
		for len(piece) > 0 && err == nil {
			var took int
			var e Event
			took, e, err = f.Next(piece)
			piece = piece[took:]
			at += took
			if e != None {
				events, ends = append(events, e), append(ends, int64(at))
			}
			if e == End {
				frags = append(frags, f.Fragment())
			}
		}
	}
	return events, ends, frags, err
}

func mp4box(name string, body ...[]byte) []byte {
	b := bytes.Join(body, nil)
	p := binary.BigEndian.AppendUint32(nil, uint32(8+len(b)))
	return append(append(p, name...), b...)
}

// chunkOf is a chunk of one track: n samples of ten ticks from at on.
func chunkOf(at uint64, n uint32, sync bool) []byte {
	flags := uint32(0x1010000)
	if sync {
		flags = 0x2000000
	}
	be := binary.BigEndian
	tfhd := mp4box("tfhd", []byte{0, 2, 0, 8 | 0x20}, be.AppendUint32(nil, 1), be.AppendUint32(nil, 10), be.AppendUint32(nil, flags))
	tfdt := mp4box("tfdt", []byte{1, 0, 0, 0}, be.AppendUint64(nil, at))
	trun := mp4box("trun", []byte{0, 0, 0, 0}, be.AppendUint32(nil, n))
	return append(mp4box("moof", mp4box("traf", tfhd, tfdt, trun)), mp4box("mdat", make([]byte, 50))...)
}

// A follower says the same of a stream in whatever pieces it comes: when a moof is there, when its
// mdat is, and what the chunk says.
func TestFollowerSplitsAnywhere(t *testing.T) {
	stream := bytes.Join([][]byte{mp4box("styp", []byte("cmfc")), chunkOf(100, 5, true), mp4box("emsg", make([]byte, 9)), chunkOf(150, 4, false), mp4box("mfra")}, nil)
	init := &Init{Tracks: []Track{{ID: 1, Kind: Video, Timescale: 100}}}
	want, wantEnds, _, _ := follow(stream, len(stream))
	for n := 1; n < len(stream); n++ {
		events, ends, frags, err := follow(stream, n)
		if err != nil {
			t.Fatal(err)
		}
		if len(events) != 4 || events[0] != Head || events[3] != End || len(want) != 4 {
			t.Fatalf("by %d: %v", n, events)
		}
		for i := range ends {
			if ends[i] != wantEnds[i] {
				t.Fatalf("by %d: events at %v, in one piece at %v", n, ends, wantEnds)
			}
		}
		a, b := frags[0].Span(init), frags[1].Span(init)
		if (a != Span{Start: time.Second, Dur: time.Second / 2, Timed: true, Independent: true}) || (b != Span{Start: 1500 * time.Millisecond, Dur: 400 * time.Millisecond, Timed: true}) {
			t.Fatalf("%+v %+v", a, b)
		}
		if frags[0].Begin() != 0 || frags[1].Begin() != frags[0].End() || frags[1].End() != int64(len(stream)-8) {
			t.Fatalf("chunks at %d-%d and %d-%d", frags[0].Begin(), frags[0].End(), frags[1].Begin(), frags[1].End())
		}
	}
}

// Offsets can begin anew with a chunk, and an outline of such fragments is that of their bytes.
func TestFollowerBeginsAnew(t *testing.T) {
	stream := append(chunkOf(0, 5, true), chunkOf(50, 5, true)...)
	f := NewFollower()
	init := &Init{Tracks: []Track{{ID: 1, Kind: Video, Timescale: 100}}}
	half := len(stream) / 2
	for rest := stream; len(rest) > 0; {
		n, e, err := f.Next(rest)
		rest = rest[n:]
		if err != nil {
			t.Fatal(err)
		}
		if e == Head && len(rest) < half {
			f.Rebase(0)
		}
	}
	last := f.Fragment()
	if last.Begin() != 0 || last.End() != int64(half) {
		t.Errorf("%d-%d", last.Begin(), last.End())
	}
	o := NewOutline()
	o.Add(&last)
	if s := o.Segment(init); s.Start != time.Second/2 || s.End != time.Second || len(s.Keys) != 1 || !s.Independent {
		t.Errorf("%+v", s)
	}
}

// What cannot be told apart is an error, for good; a moof may have a mebibyte and no more.
func TestFollowerHasBounds(t *testing.T) {
	f := func(p []byte, want string) {
		t.Helper()
		_, _, _, err := follow(p, 7)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	f(mp4box("moof", mp4box("free", make([]byte, maxMoof-16))), "")
	f(mp4box("moof", mp4box("free", make([]byte, maxMoof-15))), "at most")
	f(append(mp4box("moof"), mp4box("moof")...), "without mdat")
	f(mp4box("mdat", make([]byte, 10)), "not fragmented")
	f([]byte{0, 0, 0, 0, 'm', 'd', 'a', 't'}, "runs to the end")
	f([]byte{0, 0, 0, 3, 'm', 'o', 'o', 'f'}, "bytes")
	x := NewFollower()
	_, _, err := x.Next(mp4box("mdat"))
	if n, e, again := x.Next(chunkOf(0, 1, true)); err == nil || again == nil || n != 0 || e != None {
		t.Errorf("after an error: %d %v %v", n, e, again)
	}
}

// FuzzFollower: no bytes harm a follower, and it finds the chunks a Scanner finds.
func FuzzFollower(f *testing.F) {
	f.Add(append(mp4box("styp"), chunkOf(1, 3, true)...), 5)
	f.Add(append(chunkOf(1, 3, true), chunkOf(31, 3, false)...), 1)
	f.Fuzz(func(t *testing.T, p []byte, n int) {
		_, _, frags, err := follow(p, max(1, n%64))
		chunks, want := NewScanner(nil).Write(p)
		if len(frags) != len(chunks) || (err == nil) != (want == nil) {
			t.Fatalf("%d chunks, %v; a scanner finds %d, %v", len(frags), err, len(chunks), want)
		}
		for i := range frags {
			if frags[i].Begin() != chunks[i].Offset || frags[i].End() != chunks[i].Offset+chunks[i].Size {
				t.Fatalf("chunk %d is at %d-%d, for a scanner %+v", i, frags[i].Begin(), frags[i].End(), chunks[i])
			}
			frags[i].Span(&Init{Tracks: []Track{{ID: 1, Kind: Video, Timescale: 1}}})
		}
	})
}
