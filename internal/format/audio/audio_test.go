package audio

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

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

func inspect(p []byte) (Segment, error) {
	return Inspect(int64(len(p)), func(off int64) []byte { return p[off:] })
}

// id3 is a tag of version 2.4 or 2.3 with a frame of text before the time.
func id3(version byte, ticks uint64) []byte {
	frame := func(name string, body []byte) []byte {
		size := []byte{0, 0, byte(len(body) >> 7), byte(len(body) & 0x7f)}
		if version == 3 {
			size = binary.BigEndian.AppendUint32(nil, uint32(len(body)))
		}
		return slices.Concat([]byte(name), size, []byte{0, 0}, body)
	}
	body := slices.Concat(frame("TIT2", bytes.Repeat([]byte("x"), 200)), frame("PRIV", binary.BigEndian.AppendUint64([]byte(owner), ticks)), make([]byte, 20))
	return slices.Concat([]byte("ID3"), []byte{version, 0, 0, 0, 0, byte(len(body) >> 7), byte(len(body) & 0x7f)}, body)
}

// A packed audio rendition had no CODECS, and durations that only the playlist told. The
// samples are FFmpeg 5.1's, the durations what ffprobe counts.
func TestPackedAudioIsDescribed(t *testing.T) {
	f := func(file, codec string, rate, channels, samples int) {
		t.Helper()
		p := sample(t, file)
		want := Segment{Track: cmaf.Track{Kind: cmaf.Audio, Codec: codec, SampleRate: rate, Channels: channels, Timescale: 90000}, Sound: cmaf.SoundPresent}
		want.Duration = time.Duration(samples) * time.Second / time.Duration(rate)
		check := func(got Segment, err error) {
			t.Helper()
			config := got.Track.Config
			got.Track.Config = nil
			if err != nil || !reflect.DeepEqual(got, want) || len(config) == 0 {
				t.Errorf("%s: %+v, %v\nwant %+v", file, got, err, want)
			}
		}
		check(inspect(p))
		for _, size := range []int{1, 7, 100} { // in pieces
			check(Inspect(int64(len(p)), func(off int64) []byte { return p[off:min(len(p), (int(off)/size+1)*size)] }))
		}
		want.Start, want.Timed = 10*time.Second, true
		check(inspect(append(id3(4, 900000), p...)))
		check(inspect(append(id3(3, 900000+1<<33), p...)))                               // the clock has 33 bits
		check(inspect(slices.Concat(id3(4, 900000), p, []byte("TAG"), make([]byte, 9)))) // and something behind
		check(inspect(slices.Concat(id3(4, 900000), p, p[len(p)-5:])))
	}
	f("aac.aac", "mp4a.40.2", 48000, 1, 16*1024)
	f("low.mp3", "mp4a.40.34", 22050, 1, 14*576)
	f("xing.mp3", "mp4a.40.34", 44100, 2, 13*1152) // the first frame of 14 is a table of contents
	f("layer2.mp2", "mp4a.40.33", 48000, 1, 13*1152)
	f("surround.ac3", "ac-3", 44100, 6, 9*1536)
	f("stereo.ec3", "ec-3", 48000, 1, 10*1536)
}

// Some encoders repeat the tag, or put another between the frames of a segment.
func TestTagsBetweenFramesAreNoAudio(t *testing.T) {
	p := sample(t, "aac.aac")
	got, err := inspect(slices.Concat(id3(4, 90000), id3(4, 180000), p, id3(4, 270000), p))
	if want := 32 * 1024 * time.Second / 48000; err != nil || got.Duration != want || got.Start != time.Second {
		t.Errorf("%+v, %v, want %v", got, err, want)
	}
}

// A frame that is cut short is not played, and what is no audio is refused.
func TestBrokenPackedAudio(t *testing.T) {
	p := sample(t, "aac.aac")
	if got, err := inspect(p[:len(p)-1]); err != nil || got.Duration != 15*1024*time.Second/48000 {
		t.Errorf("%+v, %v", got, err)
	}
	f := func(want string, p []byte) {
		t.Helper()
		if got, err := inspect(p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v, %v, want %q", got, err, want)
		}
	}
	f("no audio frame", nil)
	f("no audio frame", id3(4, 0))
	f("no audio frame", make([]byte, 1<<20))
	f("no audio frame", bytes.Repeat([]byte{0xff}, 1<<20))
	f("more than 65536 frames", bytes.Repeat([]byte{0xff, 0xf1, 0x4c, 0x40, 0x01, 0x1f, 0xfc, 0}, 1<<17))
}

// Whatever the bytes, what is told is possible, and no matter in which pieces they lie.
func FuzzInspect(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.*")
	for _, file := range files {
		f.Add(append(id3(4, 1), sample(f, filepath.Base(file))...), 100)
	}
	f.Fuzz(func(t *testing.T, p []byte, size int) {
		got, err := inspect(p)
		size = size&0xfff + 1
		again, wrong := Inspect(int64(len(p)), func(off int64) []byte { return p[off:min(len(p), (int(off)/size+1)*size)] })
		if !reflect.DeepEqual(got, again) || (err == nil) != (wrong == nil) {
			t.Errorf("%+v, in pieces of %d %+v", got, size, again)
		}
		if err == nil && (got.Track.Codec == "" || got.Track.SampleRate < 1000 || got.Track.Channels < 0 || got.Duration < 0 || got.Start < 0) {
			t.Errorf("%+v", got)
		}
	})
}

// A segment of a minute is some three thousand headers.
func BenchmarkInspect(b *testing.B) {
	p := bytes.Repeat(sample(b, "aac.aac"), 176)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := inspect(p); err != nil {
			b.Fatal(err)
		}
	}
}
