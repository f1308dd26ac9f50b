package mpegts

import (
	"bytes"
	"encoding/binary"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
)

func sample(t testing.TB, name string) []byte {
	t.Helper()
	p, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// The multivariant playlist of a transport stream channel is made of this; a wrong codec
// string is a rendition that no player picks. The samples are FFmpeg 5.1's.
func TestSegmentsSayWhatTheyHold(t *testing.T) {
	f := func(file string, first, last time.Duration, want ...cmaf.Track) {
		t.Helper()
		info, err := Inspect(sample(t, file))
		if err != nil {
			t.Errorf("%s: %v", file, err)
			return
		}
		near := func(a, b time.Duration) bool { return (a - b).Abs() < time.Millisecond }
		if !near(info.FirstPTS, first) || !near(info.LastPTS, last) || !info.StartsIndependent || len(info.Tracks) != len(want) {
			t.Errorf("%s: %+v", file, info)
			return
		}
		for i, got := range info.Tracks {
			w := want[i]
			if got.ID != w.ID || got.Kind != w.Kind || got.Codec != w.Codec || got.Width != w.Width || got.Height != w.Height ||
				got.Timescale != 90000 || got.Language != w.Language || got.VideoRange != w.VideoRange || got.Channels != w.Channels || got.SampleRate != w.SampleRate ||
				math.Abs(got.FrameRate-w.FrameRate) > 1e-6 || len(got.Config) == 0 || got.Guessed {
				t.Errorf("%s: got %+v\nwant %+v", file, got, w)
			}
		}
	}
	const ms = time.Millisecond
	f("h264-aac.ts", 1480*ms, 1840*ms,
		cmaf.Track{ID: 256, Kind: cmaf.Video, Codec: "avc1.4d400a", Width: 64, Height: 64, FrameRate: 25},
		cmaf.Track{ID: 257, Kind: cmaf.Audio, Codec: "mp4a.40.2", Language: "deu", Channels: 1, SampleRate: 48000})
	// HLG as it is broadcast: BT.2020 to old receivers, with a message beside it.
	f("hlg-sei.ts", 1480*ms, 1840*ms, cmaf.Track{ID: 256, Kind: cmaf.Video, Codec: "hvc1.2.4.L30.90", Width: 64, Height: 64, FrameRate: 25, VideoRange: cmaf.HLG})
	f("hevc.ts", 1466733333, 1833766666, cmaf.Track{ID: 256, Kind: cmaf.Video, Codec: "hvc1.1.6.L30.90", Width: 66, Height: 50, FrameRate: 30000.0 / 1001})
	f("aac.ts", 1400*ms, 1762666666, cmaf.Track{ID: 256, Kind: cmaf.Audio, Codec: "mp4a.40.2", Channels: 2, SampleRate: 48000})
	f("ac3.ts", 1400*ms, 1752*ms, cmaf.Track{ID: 256, Kind: cmaf.Audio, Codec: "ac-3", Channels: 1, SampleRate: 48000})
	f("eac3.ts", 1400*ms, 1752*ms, cmaf.Track{ID: 256, Kind: cmaf.Audio, Codec: "ec-3", Channels: 1, SampleRate: 48000})
	f("mp3.ts", 1400*ms, 1760*ms, cmaf.Track{ID: 256, Kind: cmaf.Audio, Codec: "mp4a.40.34", Channels: 1, SampleRate: 48000})
}

// shift moves the presentation times of a stream's packets by n ticks of 90 kHz.
func shift(p []byte, n uint64) []byte {
	p = slices.Clone(p)
	each(p, func(k packet) bool {
		if _, pts, timed := unit(k.payload); k.start && timed {
			pts = (pts + n) % wrap
			b := k.payload[9:14]
			b[0] = b[0]&0xf1 | byte(pts>>30)<<1
			b[1] = byte(pts >> 22)
			b[2] = byte(pts>>15)<<1 | 1
			b[3] = byte(pts >> 7)
			b[4] = byte(pts)<<1 | 1
		}
		return true
	})
	return p
}

// drop leaves out the packets that f picks by their number and content.
func drop(p []byte, f func(i int, k packet) bool) []byte {
	var out []byte
	for i := 0; i+packetSize <= len(p); i += packetSize {
		keep := true
		each(p[i:i+packetSize], func(k packet) bool { keep = !f(i/packetSize, k); return true })
		if keep {
			out = append(out, p[i:i+packetSize]...)
		}
	}
	return out
}

// After 26.5 hours the clock of a stream begins again: a segment in which it does is no
// shorter for it.
func TestAClockThatWrapsGoesOn(t *testing.T) {
	p := sample(t, "h264-aac.ts")
	plain, err := Inspect(p)
	if err != nil {
		t.Fatal(err)
	}
	begin := uint64(1.48 * 90000)
	for _, at := range []uint64{wrap - begin, wrap - begin - 9000, wrap - begin - 18000} {
		info, err := Inspect(shift(p, at))
		if err != nil {
			t.Fatal(err)
		}
		if want := plain.LastPTS - plain.FirstPTS; (info.LastPTS-info.FirstPTS-want).Abs() > time.Microsecond || info.FirstPTS < 0 {
			t.Errorf("from %v to %v, want %v", info.FirstPTS, info.LastPTS, want)
		}
		if info.Tracks[0].FrameRate != 25 {
			t.Errorf("frame rate %v", info.Tracks[0].FrameRate)
		}
	}
}

// Of a segment of many megabytes, the ends are read.
func TestALongSegmentIsReadAtBothEnds(t *testing.T) {
	p := sample(t, "h264-aac.ts")
	null := bytes.Repeat([]byte{0xff}, packetSize)
	copy(null, []byte{syncByte, 0x1f, 0xff, 0x10})
	long := slices.Concat(p, bytes.Repeat(null, 20000), shift(p, 10*90000), []byte("rest"))
	info, err := Inspect(long)
	if err != nil {
		t.Fatal(err)
	}
	if got := info.LastPTS - info.FirstPTS; (got - 10*time.Second - 360*time.Millisecond).Abs() > time.Millisecond {
		t.Errorf("it lasts %v", got)
	}
}

// A player that joins at a segment without a key frame shows grey until the next.
func TestASegmentThatDoesNotStartWithAKeyFrameIsSeen(t *testing.T) {
	p := sample(t, "h264-aac.ts")
	f := func(want bool, p []byte) {
		t.Helper()
		info, err := Inspect(p)
		if err != nil {
			t.Error(err)
			return
		}
		if info.StartsIndependent != want || info.Tracks[0].Codec != "avc1.4d400a" {
			t.Errorf("independent %v, want %v; %+v", info.StartsIndependent, want, info.Tracks[0])
		}
	}
	f(true, p)
	// without its first picture: what comes then is shown later than what follows it
	units := 0
	headless := drop(p, func(_ int, k packet) bool {
		if k.pid == 256 && k.start {
			units++
		}
		return k.pid == 256 && units == 1
	})
	f(false, headless)
	if info, err := Inspect(headless); err != nil || info.FirstPTS < 1500*time.Millisecond || info.LastPTS != 1840*time.Millisecond {
		t.Errorf("%+v, %v", info, err)
	}
	// begun in the middle of its first picture
	first := true
	f(false, drop(p, func(_ int, k packet) bool {
		is := first && k.pid == 256
		first = first && !is
		return is
	}))
	// with the rest of a picture before the first whole one
	var rest []byte
	for i := 0; rest == nil; i += packetSize {
		each(p[i:i+packetSize], func(k packet) bool {
			if k.pid == 256 && !k.start {
				rest = p[i : i+packetSize]
			}
			return true
		})
	}
	f(false, slices.Concat(rest, p))
}

// A segment without parameter sets must not replace the codec string of the segment before:
// players reject a multivariant playlist with a bare avc1.
func TestUndescribedTracksAreGuessed(t *testing.T) {
	p := sample(t, "h264-aac.ts")
	f := func(p []byte, video, audio bool) {
		t.Helper()
		info, err := Inspect(p)
		if err != nil || len(info.Tracks) != 2 {
			t.Fatalf("%+v, %v", info, err)
		}
		if info.Tracks[0].Guessed != video || info.Tracks[1].Guessed != audio {
			t.Errorf("%+v", info.Tracks)
		}
	}
	f(p, false, false)
	f(drop(p, func(_ int, k packet) bool { return k.pid == 257 }), false, true)
	// the parameter sets are filler data now
	f(bytes.ReplaceAll(p, []byte("\x00\x00\x01\x67"), []byte("\x00\x00\x01\x0c")), true, false)
}

// retype replaces stream types in the program map.
func retype(t testing.TB, p []byte, types map[byte]byte) []byte {
	t.Helper()
	p = slices.Clone(p)
	each(p, func(k packet) bool {
		if k.pid != 4096 {
			return true
		}
		section := k.payload[1:]
		n := 3 + (int(section[1]&0xf)<<8 | int(section[2])) - 4 // less the CRC
		for i := 12 + (int(section[10]&0xf)<<8 | int(section[11])); i < n; i += 5 + (int(section[i+3]&0xf)<<8 | int(section[i+4])) {
			if x, ok := types[section[i]]; ok {
				section[i] = x
			}
		}
		crc := ^uint32(0) // ISO 13818-1 annex A
		for _, c := range section[:n] {
			crc ^= uint32(c) << 24
			for range 8 {
				crc = crc<<1 ^ crc>>31*0x04c11db7
			}
		}
		binary.BigEndian.PutUint32(section[n:], crc)
		return true
	})
	return p
}

// SAMPLE-AES hides pictures and sound, not what they are: the channel needs its codecs.
func TestSampleEncryptedStreamsAreDescribed(t *testing.T) {
	f := func(file string, types map[byte]byte) {
		t.Helper()
		p := sample(t, file)
		want, err := Inspect(p)
		if err != nil {
			t.Fatal(err)
		}
		secret := retype(t, p, types)
		want.audio[0].measured = false // the sizes of encrypted frames are not taken for silence
		if got, err := Inspect(secret); err != nil || bytes.Equal(p, secret) || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v\nwant %+v", file, got, err, want)
		}
	}
	f("h264-aac.ts", map[byte]byte{0x1b: 0xdb, 0x0f: 0xcf})
	f("ac3.ts", map[byte]byte{0x81: 0xc1, 0x06: 0xc1})
	f("eac3.ts", map[byte]byte{0x87: 0xc2, 0x06: 0xc2})
}

// An upload of something else, or of a broken stream, is refused with the reason.
func TestWhatIsNoTransportStreamIsRefused(t *testing.T) {
	p := sample(t, "h264-aac.ts")
	f := func(want string, p []byte) {
		t.Helper()
		if info, err := Inspect(p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v, %v, want %q", info, err, want)
		}
	}
	f("0 bytes are less than a packet", nil)
	f("no packets of 188 bytes", make([]byte, 1000))
	f("no packets of 188 bytes", append([]byte{syncByte}, make([]byte, 1000)...))
	f("no program map", drop(p, func(_ int, k packet) bool { return k.pid == 0 }))
	f("no program map", drop(p, func(_ int, k packet) bool { return k.pid == 4096 }))
	f("no presentation times", drop(p, func(_ int, k packet) bool { return k.pid == 256 }))
	f("no program map", bytes.Repeat(append([]byte{syncByte, 0, 0, 0x10, 0, 0, 0xb0, 0xff}, make([]byte, packetSize-8)...), 5000))
}

// astits copies what it has of a unit again with each packet: a picture of a megabyte would
// cost a second. Nor may tables that never end.
func TestTheCostIsThatOfTheBytes(t *testing.T) {
	p := sample(t, "h264-aac.ts")
	filler := bytes.Repeat([]byte{0x55}, packetSize)
	var units, tables []byte
	for i := range 6000 {
		copy(filler, []byte{syncByte, 0x01, 0x00, 0x10 | byte(i&15)})
		units = append(units, filler...)
		copy(filler, []byte{syncByte, 0x10, 0x00, 0x10 | byte(i&15)})
		tables = append(tables, filler...)
	}
	f := func(p []byte) {
		t.Helper()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		var err error
		tier.WithinCPU(t, 20*time.Second, func() { _, err = Inspect(p) })
		runtime.ReadMemStats(&after)
		if spent := after.TotalAlloc - before.TotalAlloc; spent > 8<<20 {
			t.Errorf("%d bytes took %d bytes of memory (%v)", len(p), spent, err)
		}
	}
	f(slices.Concat(p[:5*packetSize], units, p))
	f(slices.Concat(p[:2*packetSize], tables, p))
}

func FuzzInspect(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.ts")
	for _, file := range files {
		p := sample(f, filepath.Base(file))
		f.Add(p[:min(len(p), 10*packetSize)])
	}
	f.Add(sample(f, "h264-aac.ts"))
	f.Add(bare(sample(f, "h264-aac.ts")))
	f.Add(retype(f, sample(f, "h264-aac.ts"), map[byte]byte{0x1b: 0xdb, 0x0f: 0xcf}))
	f.Fuzz(func(t *testing.T, p []byte) {
		info, err := Inspect(p)
		if err != nil {
			return
		}
		if len(info.Tracks) == 0 || len(info.Tracks) > maxTracks || info.LastPTS < info.FirstPTS || info.FirstPTS < 0 {
			t.Errorf("%+v", info)
		}
	})
}

func BenchmarkInspect(b *testing.B) {
	p := sample(b, "h264-aac.ts")
	b.SetBytes(int64(len(p)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Inspect(p); err != nil {
			b.Fatal(err)
		}
	}
}

// A segment that came bit by bit says the same as one in a piece, wherever it was cut.
func TestASegmentInPiecesSaysTheSame(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.ts")
	for _, file := range files {
		for _, size := range []int{1, 100, packetSize + 1, 16 << 10} {
			p := sample(t, filepath.Base(file))
			p = p[:min(len(p), 4000*size)]
			want, wrong := Inspect(p)
			got, err := InspectPieces(int64(len(p)), func(off int64) []byte {
				return p[off:min(len(p), (int(off)/size+1)*size)]
			})
			if !reflect.DeepEqual(got, want) || (err == nil) != (wrong == nil) {
				t.Errorf("%s in pieces of %d: %+v %v, want %+v %v", file, size, got, err, want, wrong)
			}
		}
	}
}
