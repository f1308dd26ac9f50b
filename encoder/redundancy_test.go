package encoder

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/origin"
)

// beside starts an encoder with a name, which pushes to the same origin.
func (h *house) beside(name string) *house {
	h.t.Helper()
	o := h.e.opts
	o.Name, o.Log = name, o.Log.With("encoder", name)
	e, err := New(o)
	if err != nil {
		h.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); _ = e.Run(ctx) }()
	h.t.Cleanup(func() { stop(); <-done })
	return &house{h.t, h.origin, e}
}

// The only input of the encoder on air turns black. It goes on encoding that, and viewers get the other encoder's
// video without a discontinuity.
func TestAnotherEncoderTakesOverFromABlackInput(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	a, b := h.beside("a"), h.beside("b")
	run := func(x *house, input string) {
		c := h.channel(input, "90p")
		// The origin takes an encoder for stalled after three parts: with long ones a busy machine does not cause that.
		c.Segment, c.PartTarget, c.Reported = 4*time.Second, 2*time.Second, Faults{Black: time.Second}
		x.set(c)
	}
	var reasons []string // for each change of the encoder on air
	var since time.Time
	is := func(want origin.EncoderInfo) func() bool {
		return func() bool {
			s, _ := h.origin.Stream("c")
			if !s.OnAirAt.Equal(since) && !since.IsZero() {
				reasons = append(reasons, s.OnAirWhy)
			}
			since = s.OnAirAt
			return slices.ContainsFunc(s.Encoders, func(e origin.EncoderInfo) bool {
				return e.Name == want.Name && e.OnAir == want.OnAir && e.Fault == want.Fault
			})
		}
	}
	// Encoding a tone takes a tenth of a core, and on a busy machine a would stall before it turns black.
	const turnsBlack = "-f lavfi -i testsrc2=size=160x90:rate=25 -f lavfi -i anullsrc=r=48000 " +
		"-vf drawbox=t=fill:enable='gte(t,10)' -t 150 -preset ultrafast -g 25"
	run(a, clip(t, "a.mp4", turnsBlack))
	h.until("a is published", func() bool { return h.media("90p") != nil })
	is(origin.EncoderInfo{})()
	run(b, "test:160x90")
	h.until("a is off air because it is black", is(origin.EncoderInfo{Name: "a", Fault: black}))
	video := h.publishes("90p", 2)
	if h.isFill("c", "90p", video.Segments[len(video.Segments)-1]) { // a held frame follows a's last segment
		video = h.publishes("90p", 1)
	}
	h.until("b is on air", is(origin.EncoderInfo{Name: "b", OnAir: true}))
	if s, _ := a.e.Status("c"); s.State != OnAir || s.Inputs[0].Fault != black || s.Restarts != 0 {
		t.Errorf("a has given up its input: %+v", s)
	}
	if len(reasons) != 1 || !strings.Contains(reasons[0], black) {
		t.Errorf("the origin changed encoders because %q", reasons)
	}
	for _, name := range []string{"90p", "audio"} {
		m, n := h.media(name), 0
		for _, s := range m.Segments[1:] {
			if s.Discontinuity {
				n++
			}
		}
		if n != 0 {
			t.Errorf("%s has %d discontinuities: %+v", name, n, m.Segments)
		}
	}
	last := video.Segments[len(video.Segments)-1]
	if _, media := h.get("/live/c/90p/" + last.URI); len(media) < 20_000 || h.decodes("90p", last) == "" { // black has 2 KB a second
		t.Errorf("the newest segment has %d bytes", len(media))
	}
}
