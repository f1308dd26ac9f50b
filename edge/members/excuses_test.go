package members

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

// An autoscaler takes edges away all day. Only one that stays and fails needs an operator.
func TestAnAutoscaledEdgeThatVanishesIsNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &excuses{expendable: func(name string) bool { return strings.HasPrefix(name, "auto") }}
		check := func(want ...string) {
			t.Helper()
			c := api.Cluster{On: true, Members: []api.Member{
				{Name: "auto1", State: "lost"}, {Name: "auto2", State: "draining"}, {Name: "auto3", State: "failing"},
				{Name: "auto4", State: "alive"}, {Name: "fixed", State: "lost"}}}
			e.grant(c.Members)
			c.Agree = agreement(&c, e.covers)
			if got := c.Wrong().Texts(); !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		check("member fixed is lost")
		time.Sleep(vanishWithin)
		check("member auto3 is failing", "member fixed is lost")
	})
}
