package cluster

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/memberlist"
)

// An edge that has left is no member of its own view, and goes on serving until it stops. It must not crash meanwhile.
func TestAnEdgeThatHasLeftExchangesNoState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, Options{})
		c.memberGone(&memberlist.Node{Name: "e1"})
		if n := c.Alive(); n != 0 {
			t.Fatalf("%d members after it has left", n)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 6*exchangeEvery)
		defer cancel()
		c.exchangeStates(ctx)
	})
}
