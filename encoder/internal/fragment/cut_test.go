package fragment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// short is half a second of video and audio as FFmpeg writes them.
func short(t testing.TB) []byte {
	t.Helper()
	args := strings.Fields("-nostdin -v error -f lavfi -i color=size=32x32:rate=10 -f lavfi -i sine=sample_rate=8000 -t 0.5 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 2 -c:a aac -b:a 8k")
	out, err := exec.Command("ffmpeg", append(append(args, Flags(200*time.Millisecond)...), "pipe:1")...).Output()
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// all reads a stream to its end.
func all(p []byte) (list []Chunk, err error) {
	for r := NewReader(bytes.NewReader(p)); ; {
		c, err := r.Next()
		if errors.Is(err, io.EOF) {
			return list, nil
		}
		if err != nil {
			return list, err
		}
		list = append(list, c)
	}
}

// FFmpeg may be killed at any byte: all whole chunks before it are read, and the end is one in good order only
// where a chunk ends.
func TestStreamsThatAreCutShort(t *testing.T) {
	p := short(t)
	list, err := all(p)
	if err != nil || len(list) < 4 {
		t.Fatal(len(list), err)
	}
	ends := map[int]int{0: 0, bytes.Index(p, []byte("moov")) - 4: 0} // bytes: chunks
	at := bytes.Index(p, []byte("moof")) - 4
	for i, c := range list {
		ends[at] = i
		at += len(c.Bytes)
	}
	ends[at] = len(list)
	for n := range p {
		got, err := all(p[:n])
		if want, whole := ends[n]; whole && (err != nil || len(got) != want) || !whole && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%d of %d bytes: %d chunks, %v", n, len(p), len(got), err)
		}
	}
}

// Wherever a box claims to be larger or smaller than it is, reading ends, with an error or without.
func TestBoxesThatLieAboutTheirSize(t *testing.T) {
	p := short(t)
	for at := range len(p) - 8 {
		if !bytes.Contains([]byte("ftyp moov moof mdat trak mdia traf trun tfdt tfhd edts elst mvex trex stsd avcC"), p[at+4:at+8]) {
			continue
		}
		for _, size := range []uint32{0, 1, 2, 7, 8, 9, binary.BigEndian.Uint32(p[at:]) - 1, binary.BigEndian.Uint32(p[at:]) + 1, 1 << 20, 1 << 31, math.MaxUint32} {
			q := bytes.Clone(p)
			binary.BigEndian.PutUint32(q[at:], size)
			_, _ = all(q)
		}
	}
	f := func(want string, boxes ...string) {
		t.Helper()
		if _, err := all([]byte(strings.Join(boxes, ""))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", boxes, err, want)
		}
	}
	header := string(p[:bytes.Index(p, []byte("moof"))-4])
	f("begins with mdat", "\x00\x00\x00\x08ftyp", "\x00\x00\x00\x09mdat1")
	f("at most 1048576", "\x00\x10\x00\x01free")
	f(`"free" of 15 bytes`, header, "\x00\x00\x00\x01free\x00\x00\x00\x00\x00\x00\x00\x0f")
	f("at most 67108864", header, "\x00\x00\x00\x01free\xff\xff\xff\xff\xff\xff\xff\xff")
	f("unexpected EOF", header, "\x00\x00\x00\x0bfree12")
	f("moof of", header, "\x00\x10\x00\x01moof")
	f("followed by free", header, "\x00\x00\x00\x08moof", "\x00\x00\x00\x08free")
}

func TestTicks(t *testing.T) {
	f := func(n int64, scale uint32, want time.Duration) {
		t.Helper()
		if got := ticks(n, scale); got != want {
			t.Errorf("%d of %d: %v, want %v", n, scale, got, want)
		}
	}
	f(90_000, 90_000, time.Second)
	f(-45_000, 90_000, -time.Second/2)
	f(1, 0, forever)
	f(math.MaxInt64, 1, forever)
	f(math.MaxInt64, 1<<31, 4294967295999999999)
	f(math.MinInt64, 1, 0)
}

// Whatever a process writes: reading ends, and chunks are what they say.
func FuzzReader(f *testing.F) {
	f.Add(short(f))
	f.Fuzz(func(t *testing.T, p []byte) {
		list, _ := all(p)
		for _, c := range list {
			if len(c.Bytes) > len(p) || c.Duration < 0 || c.Samples < 0 {
				t.Errorf("%+v", c)
			}
		}
	})
}
