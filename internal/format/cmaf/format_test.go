package cmaf

import (
	"bytes"
	"slices"
	"testing"
)

// initOf returns the init segment of a file.
func initOf(t testing.TB, name string) []byte {
	all := sample(t, name)
	return slices.Clone(all[:bytes.Index(all, []byte("moof"))-4])
}

// changed returns an init segment with another byte so far behind the type of its last box of that type.
func changed(init []byte, box string, at int) []byte {
	init = slices.Clone(init)
	init[bytes.LastIndex(init, []byte(box))+4+at] ^= 1
	return init
}

func formatOf(t testing.TB, init []byte) string {
	t.Helper()
	is, err := ParseInit(init)
	if err != nil {
		t.Fatal(err)
	}
	return is.Format()
}

// Two programmes share an init segment, or at least a timeline, unless a decoder would notice.
func TestWhatMakesAnotherInitSegmentAndAnotherFormat(t *testing.T) {
	f := func(file, box string, at int, sameInit, sameFormat bool) {
		t.Helper()
		was := initOf(t, file)
		is := changed(was, box, at)
		if got := bytes.Equal(Neutral(was), Neutral(is)); got != sameInit {
			t.Errorf("%s, byte %d of %s: the same init segment: %v", file, at, box, got)
		}
		isLanguage := box == "mdhd" && at == 21
		if got := bytes.Equal(Plain(was), Plain(is)); got != (sameInit && !isLanguage) {
			t.Errorf("%s, byte %d of %s: the same plain init segment: %v", file, at, box, got)
		}
		if got := formatOf(t, was) == formatOf(t, Neutral(is)); got != sameFormat {
			t.Errorf("%s, byte %d of %s: the same format: %v", file, at, box, got)
		}
	}
	const file = "h264-aac.mp4"
	f(file, "btrt", 7, true, true)
	f(file, "mvhd", 7, true, true)  // the date
	f(file, "mdhd", 21, true, true) // the language
	f(file, "esds", 25, true, true) // the bit rate
	f(file, "udta", 50, true, true)
	f(file, "avcC", 3, false, true)   // the level
	f(file, "avcC", 4, false, false)  // the bytes of a length
	f(file, "esds", 35, false, false) // the sample rate
	f(file, "mdhd", 15, false, false) // the time scale
	f(file, "trex", 15, false, false) // the duration of frames that state none
	f("hevc.mp4", "hvcC", 12, false, false)
}

func FuzzNeutralKeepsTheFormat(f *testing.F) {
	for _, name := range []string{"h264-aac.mp4", "hevc.mp4", "av1.mp4", "vp9.mp4", "ac3.mp4", "eac3.mp4", "opus.mp4", "flac.mp4"} {
		init := initOf(f, name)
		if formatOf(f, Neutral(init)) != formatOf(f, init) {
			f.Errorf("%s has another format", name)
		}
		f.Add(init)
	}
	f.Fuzz(func(t *testing.T, init []byte) {
		if n := len(Neutral(init)); n > 2*len(init) {
			t.Errorf("%d bytes became %d", len(init), n)
		}
	})
}
