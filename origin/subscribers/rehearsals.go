package subscribers

import (
	"context"
	"fmt"
	"strings"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

// leftoversEvery is how often an origin looks for what a rehearsal has left.
const leftoversEvery = time.Minute

// removeLeftovers removes test subscribers once they have expired, until ctx is done. A rehearsal removes its own, unless it
// is killed or its machine is lost. A restore may also bring them back.
func (b *Bulk) removeLeftovers(ctx context.Context) {
	for now := range loop.Every(ctx, leftoversEvery) {
		versions := b.leftovers(now)
		if len(versions) == 0 || b.isOff {
			continue
		}
		done, err := b.RemoveMany(ctx, versions)
		if len(done.Removed) > 0 {
			b.log.Info("removed expired test subscribers of weir bench viewers", "records", len(done.Removed))
		}
		if err != nil && ctx.Err() == nil {
			b.faults.Any("leftovers").Warn(b.log, "expired test subscribers cannot be removed, retrying", "error", err)
		}
	}
}

// leftovers returns the versions of as many expired test subscribers as one removal takes.
func (b *Bulk) leftovers(now time.Time) map[string]string {
	versions := map[string]string{}
	for e := range b.replica.all().after(subscriber.RehearsalName) {
		if !strings.HasPrefix(e.key, subscriber.RehearsalName) || len(versions) == api.MaxRemovedSubscribers {
			break
		}
		if e.isRehearsal() && e.state(now) == api.SubscriberExpired {
			versions[e.key] = fmt.Sprint(e.version)
		}
	}
	return versions
}

// isNamesake reports whether edges take a customer for a test subscriber, and so leave them out of all totals.
func (e *entry) isNamesake() bool {
	return !e.isRehearsal() && (&subscriber.Subscriber{Name: e.name, Expires: e.expires}).IsRehearsal()
}

// checkNoNamesake keeps the names of rehearsals from customers. One who has such a name already can still be changed, unless
// that would take them out of the totals.
func checkNoNamesake(old, e *entry) error {
	const why = "edges take such a subscriber for a test subscriber of weir bench viewers, and leave them out of reports and totals"
	switch {
	case old == nil && strings.HasPrefix(e.key, subscriber.RehearsalName) && !e.isRehearsal():
		return api.Invalid("name", "must not begin with %s: %s", subscriber.RehearsalName, why)
	case old == nil || old.isNamesake() || !e.isNamesake():
		return nil
	case old.isRehearsal():
		return api.Invalid("note", "must begin with %q while the name begins with %s: %s", subscriber.RehearsalNote, subscriber.RehearsalName, why)
	}
	return api.Invalid("expires", "must be never while the name begins with %s: %s", subscriber.RehearsalName, why)
}
