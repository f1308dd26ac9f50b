package cmaf

import (
	"bytes"
	"testing"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"
)

// Media encrypted by the packager pass through as they are: a playlist needs their codecs,
// times and key frames all the same, and only the boxes are in the clear. FFmpeg made this
// with -encryption_scheme cenc-aes-ctr.
func TestEncryptedFragmentsAreDescribedByTheirBoxes(t *testing.T) {
	p := sample(t, "cenc.mp4")
	init, err := ParseInit(p)
	if err != nil || len(init.Tracks) != 2 {
		t.Fatalf("%+v, %v", init, err)
	}
	video, sound := init.Tracks[0], init.Tracks[1]
	if video.Codec != "avc1.64000a" || video.Width != 64 || video.Height != 64 || video.FrameRate != 25 {
		t.Errorf("%+v", video)
	}
	if sound.Codec != "mp4a.40.2" || sound.SampleRate != 48000 || sound.Channels != 1 {
		t.Errorf("%+v", sound)
	}
	got := outline(t, p, 100).Segment(init)
	if !got.Timed || got.End-got.Start != 400*time.Millisecond || !got.Independent || got.FrameRate != 25 || len(got.Keys) != 2 || got.Keys[0].Length == 0 {
		t.Errorf("%+v", got)
	}
}

// HLS players want cbcs. The description is the same as before encryption.
func TestEncryptionChangesNoDescription(t *testing.T) {
	f := func(file, scheme string) {
		t.Helper()
		p := sample(t, file)
		plain, err := ParseInit(p)
		if err != nil {
			t.Fatal(err)
		}
		want := outline(t, p, len(p)).Segment(plain)
		secret := encrypt(t, p, scheme)
		init, err := ParseInit(secret)
		if err != nil {
			t.Fatal(err)
		}
		a, b := plain.Tracks[0], init.Tracks[0]
		if a.Codec != b.Codec || a.Width != b.Width || a.Height != b.Height || a.FrameRate != b.FrameRate || a.Channels != b.Channels ||
			a.SampleRate != b.SampleRate || a.VideoRange != b.VideoRange {
			t.Errorf("%s: %+v\nwant %+v", file, b, a)
		}
		got := outline(t, secret, 100).Segment(init)
		if got.Start != want.Start || got.End != want.End || !got.Timed || got.Independent != want.Independent || got.FrameRate != want.FrameRate || len(got.Keys) != len(want.Keys) {
			t.Errorf("%s: %+v\nwant %+v", file, got, want)
		}
	}
	for _, scheme := range []string{"cbcs", "cenc"} {
		f("h264-chunks.mp4", scheme)
		f("hevc.mp4", scheme)
		f("ac3.mp4", scheme)
		f("eac3.mp4", scheme)
	}
}

func encrypt(t *testing.T, p []byte, scheme string) []byte {
	t.Helper()
	file, err := mp4.DecodeFile(bytes.NewReader(p))
	if err != nil {
		t.Fatal(err)
	}
	key, iv := make([]byte, 16), make([]byte, 16)
	protect, err := mp4.InitProtect(file.Init, key, iv, scheme, make(mp4.UUID, 16), nil)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := file.Init.Encode(&out); err != nil {
		t.Fatal(err)
	}
	for _, s := range file.Segments {
		for _, fragment := range s.Fragments {
			if _, err := mp4.EncryptFragment(fragment, key, iv, protect); err != nil {
				t.Fatal(err)
			}
			if err := fragment.Encode(&out); err != nil {
				t.Fatal(err)
			}
		}
	}
	return out.Bytes()
}
