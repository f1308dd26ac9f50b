package placement

import (
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

func TestInterchangeableSegmentsHaveTheSameTimesAndAudio(t *testing.T) {
	f := func(what string, is bool, change func(*mpegts.Info)) {
		t.Helper()
		segment := func() *mpegts.Info {
			return &mpegts.Info{StartsIndependent: true, LastPTS: 2 * time.Second, Tracks: []cmaf.Track{{Kind: cmaf.Audio, SampleRate: 48000}}}
		}
		other := segment()
		change(other)
		if got := interchangeable(segment(), other); got != is {
			t.Errorf("%s: %t, want %t", what, got, is)
		}
	}
	f("two frames later", true, func(i *mpegts.Info) { i.FirstPTS = 80 * time.Millisecond })
	f("a second later", false, func(i *mpegts.Info) { i.FirstPTS = time.Second })
	f("shorter", false, func(i *mpegts.Info) { i.LastPTS = time.Second })
	f("no key frame", false, func(i *mpegts.Info) { i.StartsIndependent = false })
	f("another sample rate", false, func(i *mpegts.Info) { i.Tracks[0].SampleRate = 44100 })
}
