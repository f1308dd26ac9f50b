package node

import (
	"fmt"
	"testing"
	"time"
)

// A buyer is not refused in extra time, whether the operator adds that or sets another end.
func TestAPassFollowsTheEndOfItsChannel(t *testing.T) {
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	start := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	at := func(d time.Duration) string { return start.Add(d).Format(time.RFC3339) }
	plan := func(d time.Duration) string {
		return fmt.Sprintf(`PUT channels/final/encoder {"input": "test", "start": %q, "end": %q}`, at(0), at(d))
	}
	endsAfter := func(d time.Duration) {
		t.Helper()
		eventually(t, "the pass", func() bool { return o.subscriberNow("ann").Passes["final"].Equal(start.Add(d)) })
	}
	o.sends(plan(time.Hour), `PUT packages/final {"channels": ["final"]}`, fmt.Sprintf(`PUT subscribers/ann {"passes": {"final": %q}}`, at(time.Hour)))
	o.sends(`POST channels/final/extend {"by": 1800}`)
	endsAfter(90 * time.Minute)
	o.sends(plan(2 * time.Hour))
	endsAfter(2 * time.Hour)
}
