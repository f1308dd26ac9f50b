package cmaf

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

// A channel that goes on through an upgrade, and two origins of different releases, must make the same init segments.
// The sums are those of release 1.1.
func TestInitSegmentsKeepTheirBytes(t *testing.T) {
	sps := []byte("\x67\x42\xc0\x0c\xda\x05\x07\xe8\x40\x00\x00\x03\x00\x40\x00\x00\x0c\x83\xc5\x0a\xa8")
	f := func(name, want string, write func() ([]byte, error)) {
		t.Helper()
		init, err := write()
		if got := fmt.Sprintf("%.8x", sha256.Sum256(init)); err != nil || got != want {
			t.Errorf("%s: %s, %v; want %s", name, got, err, want)
		}
	}
	of := func(e Entry) func() ([]byte, error) { return func() ([]byte, error) { return WriteInit([]Entry{e}) } }
	picture := Parameters{Width: 720, Height: 576, PixelWidth: 64, PixelHeight: 45}
	f("avc1", "f608a0d093251fba", of(Entry{Name: "avc1", Timescale: 90000, Parameters: picture, SPS: [][]byte{sps}, PPS: [][]byte{{0x68, 0xce, 0x3c, 0x80}}}))
	f("mp4v", "2f0ee409c5bae5d0", of(Entry{Name: "mp4v", Timescale: 90000, Parameters: picture, Object: 0x61}))
	f("mp4a", "3659b8f01234fc9e", of(Entry{Name: "mp4a", Timescale: 44100, Channels: 2, Object: 0x40, Config: []byte{0x12, 0x10}}))
	f("ac-3", "589edb1bd3663fed", of(Entry{Name: "ac-3", Timescale: 48000, Channels: 6, Config: []byte{0x10, 0x3d, 0xe0}}))
	f("ec-3", "74551ae6473c39ec", of(Entry{Name: "ec-3", Timescale: 48000, Channels: 6, Config: []byte{0x18, 0, 0x20, 0x0f, 0, 1, 16}}))
	f("wvtt", "f35b8253627f4f25", func() ([]byte, error) { return WriteTextInit(1000) })
	f("stpp", "645045d57654a3b8", func() ([]byte, error) { return WriteTTMLInit(1000) })
}

// Some muxers pad a box. Players skip the padding, so the track keeps its codec string and its samples.
func TestPaddingInABoxIsSkipped(t *testing.T) {
	const padding = "\x00\x00\x00\x00"
	f := func(entry, name, body, wantCodec string, wantChannels int) {
		t.Helper()
		track := Track{Codec: entry}
		err := track.configure(box{name: name, body: []byte(body + padding)}, &colour{})
		if err != nil || track.Codec != wantCodec || track.Channels != wantChannels {
			t.Errorf("%s: %s with %d channels, %v; want %s with %d", name, track.Codec, track.Channels, err, wantCodec, wantChannels)
		}
	}
	f("mp4a", "esds", "\x00\x00\x00\x00\x03\x19\x00\x01\x00\x04\x11\x40\x15\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x05\x02\x12\x10\x06\x01\x02", "mp4a.40.2", 2)
	f("Opus", "dOps", "\x00\x02\x01\x38\x00\x00\xbb\x80\x00\x00\x00", "Opus", 2)
	for name, body := range map[string]string{"tfhd": "\x00\x02\x00\x00\x00\x00\x00\x01", "tfdt": "\x00\x00\x00\x00\x00\x00\x00\x09"} {
		if _, err := decodeConfig(box{name: name, body: []byte(body + padding)}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
