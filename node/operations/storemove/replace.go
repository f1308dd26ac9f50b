package storemove

import (
	"context"
	"fmt"
	"time"

	"weir/internal/storage/records/postgres"
)

// refillWithin is how long an origin may take to bring its copy of the records into a database. A command waits a little longer.
const refillWithin = 4 * time.Minute

// replace has a service that is in a database use next. That is the same one by another URL, a restored dump of it, or
// an empty one. The other machines follow the service's URL, and add what only their copies have.
func (m *Mover) replace(ctx context.Context, service Service, next *postgres.Store) error {
	store := m.o.Store
	if next.ID() != store.ID() {
		if err := m.bequeath(ctx, next); err != nil {
			return err
		}
	}
	former, url := store.URL(), next.URL()
	store.SetURL(url)
	refilling, cancel := context.WithTimeout(ctx, refillWithin)
	defer cancel()
	err := store.AwaitSync(refilling)
	if err == nil {
		err = service.SetDatabase(ctx, url)
	}
	if err != nil {
		store.SetURL(former)
		return fmt.Errorf("%w; the same command goes on where this one stopped", err)
	}
	m.switched.Store(true)
	return nil
}

// bequeath lets an empty database take the place of a lost one. One that still works has the viewers' profiles, of which
// no node has a copy.
func (m *Mover) bequeath(ctx context.Context, next *postgres.Store) error {
	if !m.o.Store.IsLost(ctx) {
		return refusal("the service uses another database, %s: dump that, stop it, and restore the dump into the new one first", postgres.Redacted(m.url()))
	}
	done, err := next.Inherit(ctx, m.o.Store)
	if err != nil {
		return err
	}
	if !done {
		return errUsed
	}
	m.emptied.Store(true)
	m.o.Log.Warn("an empty database replaces the lost one: it gets all records, and lacks the viewers' profiles", "url", postgres.Redacted(next.URL()))
	return nil
}
