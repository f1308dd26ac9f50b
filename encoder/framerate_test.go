package encoder

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/encoder/ladder"
)

// dawnCamera declares 15 frames a second, and sends 30 after six seconds.
const dawnCamera = "-f lavfi -i testsrc2=s=160x90:r=30:d=120 -vf select='gte(t,6)+not(mod(n,2))' " +
	"-fps_mode passthrough -c:v libx264 -preset ultrafast -g 30 -bsf:v h264_metadata=tick_rate=30"

// A camera sends more frames once there is light. Viewers get all of them, without a discontinuity.
func TestALadderFollowsASourceThatGetsFaster(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel(clip(t, "a.mp4", dawnCamera+" -t 10"), "90p"))
	h.until("the file has ended", func() bool { m := h.media("90p"); return m != nil && m.EndList })
	frames := 0
	for _, s := range h.media("90p").Segments {
		got := h.decodes("90p", s)
		n, err := strconv.Atoi(got[strings.LastIndex(got, ",")+1:])
		if err != nil || s.Discontinuity {
			t.Errorf("%s in %+v", got, s)
		}
		frames += n
	}
	if want := 6*15 + 4*30; frames != want {
		t.Errorf("%d frames, want %d", frames, want)
	}
}

// An encoder that needs a constant rate gives viewers the faster one after one discontinuity.
func TestAConstantRateIsRaisedForASourceThatGetsFaster(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	c := h.channel(clip(t, "a.mp4", dawnCamera), "90p")
	c.Tune = ladder.ZeroLatency
	h.set(c)
	h.until("the rate is raised", func() bool {
		s, _ := h.e.Status("c")
		return strings.Contains(strings.Join(s.Command, " "), "fps=30,")
	})
	m := h.publishes("90p", 3)
	breaks := 0
	for _, s := range m.Segments {
		if s.Discontinuity {
			breaks++
		}
	}
	if got := h.decodes("90p", m.Segments[len(m.Segments)-1]); !strings.HasSuffix(got, ",60") || breaks > 1 {
		t.Errorf("%s after %d discontinuities, want 60 frames after one", got, breaks)
	}
}

// A source has no audio. Viewers get all of its video without a discontinuity, and silence for as long.
func TestGeneratedSilenceEndsWithTheVideo(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel(clip(t, "a.mp4", "-f lavfi -i testsrc2=s=160x90:r=50:d=7 -preset ultrafast -g 50"), "90p"))
	for _, name := range []string{"90p", "audio"} {
		h.until("the file has ended", func() bool { m := h.media(name); return m != nil && m.EndList })
		var length time.Duration
		for _, s := range h.media(name).Segments {
			length += s.Duration
			if s.Discontinuity || s.Gap {
				t.Errorf("%s: %+v", name, s)
			}
		}
		if (length - 7*time.Second).Abs() > 400*time.Millisecond {
			t.Errorf("%s lasts %v, want 7s", name, length)
		}
	}
}
