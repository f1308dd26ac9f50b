package subscribers

import (
	"context"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

// Customers returns what the list of shared accounts shows of some subscribers. It leaves out test subscribers, and those
// who are removed.
func (a *Accounts) Customers(ctx context.Context, ids []subscriber.ID) (map[subscriber.ID]api.SharedAccount, error) {
	if err := a.replica.ready(ctx); err != nil {
		return nil, err
	}
	found, now := make(map[subscriber.ID]api.SharedAccount, len(ids)), time.Now()
	for _, id := range ids {
		if e := a.replica.withID(id); e != nil && !e.isRehearsal() {
			found[id] = api.SharedAccount{Name: e.name, State: e.state(now), ExternalID: e.externalID, Streams: e.terms.Value().streams}
		}
	}
	return found, nil
}
