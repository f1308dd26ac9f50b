package encoder

import (
	"testing"
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// A talk with a still slide, a dark scene and a mute camera are programmes. Only an input without anything is none.
func TestAFaultIsPartialWhileATrackGoesOn(t *testing.T) {
	const now = time.Minute
	usual := Faults{Black: 10 * time.Second, Frozen: 30 * time.Second, Silent: 30 * time.Second}
	video, audio := cmaf.Single{Track: cmaf.Track{Kind: cmaf.Video}}, cmaf.Single{Track: cmaf.Track{Kind: cmaf.Audio}}
	type since = map[string]time.Duration
	f := func(what string, want bool, assumed Faults, faults since, tracks ...cmaf.Single) {
		t.Helper()
		d := &detector{limits: usual, assumed: assumed, since: faults}
		if got := d.isPartial(now, &fragment.Header{Tracks: tracks}); got != want {
			t.Errorf("%s: %t", what, got)
		}
	}
	f("a still slide", true, usual, since{frozen: 0}, video, audio)
	f("the speaker takes a breath", true, usual, since{frozen: 0, silent: now - 2*time.Second}, video, audio)
	f("a dark scene", true, usual, since{black: 0, frozen: 0}, video, audio)
	f("a mute camera", true, usual, since{silent: 0}, video, audio)

	f("no fault", false, usual, since{}, video, audio)
	f("nothing is left", false, usual, since{black: now - 10*time.Second, silent: now - 10*time.Second}, video, audio)
	f("a silent radio", false, usual, since{silent: 0}, audio)
	f("a frozen camera without audio", false, usual, since{frozen: 0}, video)
	f("the operator has set frozen", false, Faults{Black: usual.Black}, since{black: 0, frozen: 0}, video, audio)
}

// Viewers keep hearing a speaker whose slide does not change, although a test pattern is ready.
func TestAStillSlideWithAudioStaysOnAir(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	c := h.channel(clip(t, "a.mp4", "-f lavfi -i smptebars=size=160x90 A -t 60 -preset ultrafast -g 25")+" test:160x90", "90p")
	c.Faults = Faults{Frozen: time.Second, Silent: time.Second}
	c.Assumed = c.Faults
	h.set(c)
	h.until("the frozen video is noticed", func() bool {
		s, _ := h.e.Status("c")
		return len(s.Inputs) > 0 && s.Inputs[0].Fault == frozen
	})
	h.publishes("90p", 3)
	if s, _ := h.e.Status("c"); s.Input != 0 || s.Switches != 0 {
		t.Errorf("%+v", s)
	}
}
