package frames

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/media"
)

// Any segment is refused, or becomes whole packets and a part of a file.
func FuzzSegment(f *testing.F) {
	names, _ := filepath.Glob("../../../../internal/format/*/testdata/*.[mt][ps]*")
	for _, name := range names {
		p, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		at := max(0, bytes.Index(p, []byte("moof"))-4)
		f.Add(p[:at], p[at:])
	}
	f.Fuzz(func(t *testing.T, init, p []byte) {
		if m, err := cmaf.NewMember(init); err == nil {
			_, _ = m.Start(p)
			_, _ = cmaf.Join([]*cmaf.Member{m}, []cmaf.Piece{{Size: int64(len(p)), Duration: time.Second}})
			_ = m.Move(slices.Clone(p), time.Second)
		}
		var x unpacked
		if x.parse(init, p) != nil {
			return
		}
		c := Chunk{Streams: x.streams, Next: Position{Time: second}}
		for _, frame := range x.frames {
			c.add(frame, frame.Stream, -x.start)
		}
		if packets, key := mpegts.NewMuxer(c.Streams).Chunk(c.Frames, 0, second); len(packets)%188 != 0 || key >= len(packets) {
			t.Errorf("%d bytes, with a key frame at %d", len(packets), key)
		}
	})
}

// A reader neither repeats nor misses a segment when the numbers or the dates of a channel start anew.
func TestAReaderFindsTheNextSegment(t *testing.T) {
	var list media.Slice
	for i := range 4 {
		list = append(list, media.Segment{Number: uint64(10 + i), Date: time.Unix(int64(100+2*i), 0), Duration: 2 * time.Second, Gap: i == 2})
	}
	for name, c := range map[string][2]Position{
		"in order":                {{11, 102 * second}, {11, 102 * second}},
		"after a gap":             {{12, 104 * second}, {13, 106 * second}},
		"behind the window":       {{3, 86 * second}, {10, 100 * second}},
		"at the edge":             {{14, 108 * second}, {}},
		"after lower numbers":     {{2, 102 * second}, {11, 102 * second}},
		"after higher numbers":    {{99, 102 * second}, {11, 102 * second}},
		"after a clock was set":   {{11, 900 * second}, {11, 102 * second}},
		"after an open GOP":       {{11, 102*second + 7200}, {11, 102*second + 7200}},
		"after a rounded time":    {{11, 102*second + 90}, {11, 102 * second}},
		"after too much of delay": {{11, 102*second + 50000}, {11, 102 * second}},
	} {
		var got Position
		if f := findIn(&media.Listing{Segments: list, Live: &media.Live{}}, nil, nil, "hd", c[0]); f != nil {
			got = f.At()
		}
		if got != c[1] {
			t.Errorf("%s: %v, want %v", name, got, c[1])
		}
	}
}
