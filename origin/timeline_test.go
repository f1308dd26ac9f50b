package origin

import (
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/input/pushed"
)

// A transport stream's clock begins again every 26.5 hours: that is no jump.
func TestMediaTimesGoAcrossAWrap(t *testing.T) {
	f := func(a, b time.Duration, ts bool, want time.Duration) {
		t.Helper()
		if got := pushed.TimeDifference(a, b, ts); got != want {
			t.Errorf("%v - %v: %v, want %v", a, b, got, want)
		}
	}
	f(3*time.Second, time.Second, true, 2*time.Second)
	f(time.Second, pushed.ClockWrap-time.Second, true, 2*time.Second)
	f(pushed.ClockWrap-time.Second, time.Second, true, -2*time.Second)
	f(5*pushed.ClockWrap+time.Second, 0, true, time.Second)
	f(0, 30*time.Hour, false, -30*time.Hour)
}

// Parameter sets that are repeated, or not seen in one segment, make no discontinuity (SRS
// 4695); another codec, size or sound does.
func TestWhatADecoderCanGoOnWith(t *testing.T) {
	video := cmaf.Track{ID: 256, Kind: cmaf.Video, Codec: "avc1.42c01e", Width: 320, Height: 180, Config: []byte("sps")}
	audio := cmaf.Track{ID: 257, Kind: cmaf.Audio, Codec: "mp4a.40.2", SampleRate: 48000, Channels: 2}
	f := func(loose, strict bool, b ...cmaf.Track) {
		t.Helper()
		a := []cmaf.Track{video, audio}
		if pushed.SameTracks(a, b, false) != loose || pushed.SameTracks(a, b, true) != strict {
			t.Errorf("%+v: %v, %v", b, pushed.SameTracks(a, b, false), pushed.SameTracks(a, b, true))
		}
	}
	with := func(x cmaf.Track, change func(*cmaf.Track)) cmaf.Track { change(&x); return x }
	f(true, true, video, audio)
	f(true, false, with(video, func(x *cmaf.Track) { x.Config = []byte("other") }), audio)
	f(true, true, with(video, func(x *cmaf.Track) { x.Config = nil }), audio)
	f(false, false, with(video, func(x *cmaf.Track) { x.Width = 640 }), audio)
	f(false, false, with(video, func(x *cmaf.Track) { x.Codec = "avc1.64001f" }), audio)
	f(false, false, video, with(audio, func(x *cmaf.Track) { x.SampleRate = 44100 }))
	f(true, false, video)
	f(true, false, video, audio, with(audio, func(x *cmaf.Track) { x.ID = 258 }))
	f(true, false, with(video, func(x *cmaf.Track) { x.ID = 300 }), audio)
	f(true, true)
}
