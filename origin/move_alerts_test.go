package origin

import (
	"testing"
	"time"

	"weir/bench/tier"
)

// A channel whose encoder does not follow it is on air nowhere. WeirChannelStandsStill sees that at its new origin alone,
// and only if the channel should be on air.
func TestOnlyTheOriginThatHasAChannelReportsItsStall(t *testing.T) {
	tier.LongIfRaced(t)
	const last = "weir_origin_last_publish_timestamp_seconds"
	for name, c := range map[string]struct {
		segments int
		silence  time.Duration // before the move
		after    func(*rig)
		stalls   bool
	}{
		"on air":          {segments: 3, stalls: true},
		"never published": {},
		"long silent":     {segments: 3, silence: 10 * time.Minute, stalls: true},
		"on demand":       {segments: 3, after: func(r *rig) { r.o.Rest("c", "") }},
		"moved again":     {segments: 3, after: func(r *rig) { r.drained() }},
	} {
		t.Run(name, func(t *testing.T) {
			twoOrigins(t, func(a, b *rig) {
				a.deliver("a", c.segments)
				time.Sleep(c.silence)
				b.place(2, a.drained())
				var want float64
				if c.stalls {
					want = float64(time.Now().UnixMilli()) / 1000
				}
				if c.after != nil {
					c.after(b)
				}
				time.Sleep(2 * time.Minute)
				if got := b.metric(last, "c"); got != want {
					a.Errorf("the new origin reports %v, want %v", got, want)
				}
				for _, gauge := range []string{last, "weir_origin_warnings"} {
					if got := a.metric(gauge, "c"); got != 0 {
						a.Errorf("%s of the former origin is %v", gauge, got)
					}
				}
			})
		})
	}
}
