package operators

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

// An unsteadyOrigin counts the requests for its list, and lets them time out while it is down.
type unsteadyOrigin struct {
	*Accounts
	down     bool
	requests int
}

func (o *unsteadyOrigin) List(ctx context.Context) (api.OperatorList, error) {
	o.requests++
	if o.down {
		<-ctx.Done()
		return api.OperatorList{}, ctx.Err()
	}
	return o.Accounts.List(ctx)
}

// An operator keeps an edge's page for an hour without origins, and loses it within seconds of being removed.
func TestACopyFollowsItsOriginAndOutlastsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &unsteadyOrigin{Accounts: withAnn(t)}
		c := NewCopy(origin, slog.New(slog.DiscardHandler))
		f := func(after time.Duration, found bool, requests int) {
			t.Helper()
			time.Sleep(after)
			o, err := c.Find(t.Context(), "ann")
			if (o.PasswordID != "") != found || origin.requests != requests || (err != nil) != (origin.down && !found) {
				t.Errorf("found %+v by %d requests: %v", o, origin.requests, err)
			}
		}
		f(0, true, 1)
		f(time.Second, true, 1)
		origin.down = true
		f(time.Minute, true, 2)
		f(0, true, 2)
		f(time.Hour, false, 3)
		origin.down = false
		f(3*time.Second, true, 4)
		if _, err := origin.Remove(t.Context(), "ann"); err != nil {
			t.Fatal(err)
		}
		f(3*time.Second, false, 5)
	})
}
