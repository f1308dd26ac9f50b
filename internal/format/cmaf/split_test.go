package cmaf

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"
	"time"
)

// A player of one track gets an init segment in which nothing of the others is left.
func TestSplitGivesEachTrackAnInitOfItsOwn(t *testing.T) {
	init := sample(t, "h264-aac.mp4")
	whole, err := ParseInit(init)
	if err != nil {
		t.Fatal(err)
	}
	list, err := Split(init, 10*time.Second)
	if err != nil || len(list) != 2 {
		t.Fatal(len(list), err)
	}
	for i, s := range list {
		one, err := ParseInit(s.Init)
		if err != nil || len(one.Tracks) != 1 || len(one.defaults) != 1 || one.Tracks[0].ID != whole.Tracks[i].ID || !bytes.Equal(one.Tracks[0].Config, whole.Tracks[i].Config) {
			t.Errorf("track %d: %+v, %v", i, one, err)
		}
		if Delay(s.Init) != 0 || s.Sideways {
			t.Errorf("track %d: delay %v, sideways %v", i, Delay(s.Init), s.Sideways)
		}
		if least := int64(9 * s.Timescale); s.Shift < least || s.Shift > 11*int64(s.Timescale) {
			t.Errorf("track %d: shift %d", i, s.Shift)
		}
	}
}

// Television has pictures of 720x576 that are wide, and telephones film upright ones that lie on their side.
func TestSplitTellsHowThePictureIsShown(t *testing.T) {
	init := bytes.Clone(sample(t, "h264-aac.mp4"))
	header := init[bytes.Index(init, []byte("tkhd"))+4:] // version 0
	f := func(turned bool, width uint32, shape float64) {
		t.Helper()
		clear(header[40:76])
		if turned {
			header[40+5], header[40+12] = 1, 0xff
		} else {
			header[40+1], header[40+17] = 1, 1
		}
		binary.BigEndian.PutUint32(header[76:], width<<16)
		binary.BigEndian.PutUint32(header[80:], 64<<16)
		list, err := Split(init, 0)
		if err != nil || list[0].Sideways != turned || list[0].Shape != shape {
			t.Errorf("%+v, %v", list[0], err)
		}
	}
	f(false, 64, 1)
	f(false, 96, 1.5)
	f(true, 64, 1)
	f(false, 0, 0)
}

// Decode times are moved in place, in both of their forms (8.8.12).
func TestShift(t *testing.T) {
	fragment := func(tfdt ...byte) []byte {
		return makeBox("moof", makeBox("traf", makeBox("tfdt", tfdt)))
	}
	f := func(in []byte, by int64, want []byte) {
		t.Helper()
		if err := Shift(in, by); err != nil || !bytes.Equal(in, want) {
			t.Errorf("%x, want %x, %v", in, want, err)
		}
	}
	f(fragment(0, 0, 0, 0, 0, 0, 0, 9), -4, fragment(0, 0, 0, 0, 0, 0, 0, 5))
	f(fragment(1, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff), 1, fragment(1, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0))
	for _, in := range [][]byte{nil, fragment(), fragment(1, 0, 0, 0, 0, 0, 0, 0), fragment(0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff), makeBox("moof")} {
		was := bytes.Clone(in)
		if err := Shift(in, 1); err == nil || !bytes.Equal(in, was) {
			t.Errorf("%x becomes %x, which has no room for a time", was, in)
		}
	}
}

// Whatever an encoder writes, what is taken apart can be read again.
func FuzzSplit(f *testing.F) {
	for _, name := range []string{"h264-aac.mp4", "hevc.mp4", "ac3.mp4", "cenc.mp4"} {
		f.Add(sample(f, name))
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		list, err := Split(p, 10*time.Second)
		if err != nil {
			return
		}
		for _, s := range list {
			if one, err := ParseInit(s.Init); err != nil || len(one.Tracks) == 0 || one.Track(s.ID) == nil {
				t.Errorf("track %d: %v", s.ID, err)
			}
		}
		if all, err := WithoutEdits(p); err != nil || Delay(all) != 0 && len(all) == len(p) {
			t.Errorf("delay %v, %v", Delay(all), err)
		}
		_ = Shift(p, math.MinInt64)
	})
}
