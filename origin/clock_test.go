package origin

import (
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
)

// An encoder runs on while the origin's clock jumps. Its dates follow the media at first, in case the jump is undone,
// and then the clock: else catch-up would miss the channel for as long as the encoder runs.
func TestDatesFollowAClockThatWasSet(t *testing.T) {
	tier.LongIfRaced(t)
	onDisk(t, 83, Options{Defaults: Channel{Window: 12 * time.Second, DVR: time.Hour}}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true})
		m.run(e, 5)
		m.halt()
		time.Sleep(24 * time.Hour)
		m.again()
		for i := range 310 {
			_ = e.Step(m.Context())
			time.Sleep(bench.ClipSegment)
			if i == 10 && m.aheadBy("180p") > -23*time.Hour {
				t.Errorf("dates are %v ahead at once", m.aheadBy("180p"))
			}
		}
		for _, name := range []string{"180p", "90p"} {
			if off := m.aheadBy(name); off.Abs() > 5*time.Second {
				t.Errorf("%s is dated %v ahead: %s", name, off, sketch(m.media(name)))
			}
		}
		if n := m.metric("weir_origin_discontinuities_total"); n != 3 {
			t.Errorf("%v discontinuities in three renditions", n)
		}
	})
}
