package encoder

import (
	"strings"
	"testing"
	"time"
)

// A camera declares 15 frames a second, and sends 30 once there is light. Viewers get those, after one discontinuity.
func TestALadderFollowsASourceThatGetsFaster(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	const camera = "-f lavfi -i testsrc2=s=160x90:r=30:d=120 -vf select='gte(t,6)+not(mod(n,2))' -fps_mode passthrough " +
		"-c:v libx264 -preset ultrafast -g 30 -bsf:v h264_metadata=tick_rate=30"
	h.set(h.channel(clip(t, "a.mp4", camera), "90p"))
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
