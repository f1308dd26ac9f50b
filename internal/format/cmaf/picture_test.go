package cmaf

import (
	"os"
	"testing"
)

func TestATrackTellsItsPictureAndItsLoudspeakers(t *testing.T) {
	f := func(file string, pictured bool, speakers uint16) {
		t.Helper()
		raw, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}
		init, err := ParseInit(raw)
		if err != nil {
			t.Fatal(err)
		}
		track := init.Tracks[0]
		if p := track.Picture(); (p.Height == track.Height && p.PixelWidth == 1) != pictured || track.ChannelMap() != speakers {
			t.Errorf("%s has %+v and %04X", file, p, track.ChannelMap())
		}
		for whole := track.Config; len(whole) > 0; whole = whole[:len(whole)-1] { // one that is cut does not panic
			track.Config = whole
			track.Picture()
			track.ChannelMap()
		}
	}
	f("bframes.mp4", true, 0)
	f("hevc.mp4", true, 0)
	f("av1.mp4", false, 0)
	f("eac3.mp4", false, 0xF801)
}
