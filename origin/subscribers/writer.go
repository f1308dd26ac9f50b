package subscribers

import (
	"context"
	"encoding/json"
	"net/http"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
)

// A writer stores the changes of this origin, one at a time.
type writer struct {
	replica  *replica
	records  records.Store
	volatile bool

	// writing is full from the reading of what a change replaces until it is in the index. Those who wait get their turns
	// in order, whereas a mutex would let the next step of an import overtake them.
	writing chan struct{}
}

// change stores what plan returns. No other change of this origin comes between.
func (wr *writer) change(ctx context.Context, plan func() ([]records.Change, error)) error {
	wr.writing <- struct{}{}
	defer func() { <-wr.writing }()
	if err := wr.readyToChange(ctx); err != nil {
		return err
	}
	changes, err := plan()
	if err != nil || len(changes) == 0 {
		return err
	}
	replaced := wr.replica.replaceOffers(changes)
	if err := wr.records.Write(ctx, changes...); err != nil {
		return err
	}
	return wr.replica.settle(context.WithoutCancel(ctx), replaced)
}

func (wr *writer) readyToChange(ctx context.Context) error {
	if err := wr.replica.ready(ctx); err != nil {
		return err
	}
	if wr.volatile {
		return api.Errorf(http.StatusConflict, "no_store", "this origin would forget its subscribers at a restart: set store.dir")
	}
	return context.Cause(ctx) // the client may have given up behind an import, and have sent a later change since
}

// record returns the change that gives a key a value; nil removes it. version is that of the value in the index, or 0.
func (wr *writer) record(ctx context.Context, kind, key string, version int64, value any) (c records.Change, err error) {
	c = records.Change{Kind: kind, Key: key, Replaces: version, ByField: true}
	if version == 0 && (kind != subscriberKind || !wr.replica.isUnused(key)) { // a removal has a version too
		old, err := wr.records.Get(ctx, kind, key)
		if err != nil {
			return c, err
		}
		wr.replica.mu.Lock()
		if old.Value == nil || wr.replica.unreadable[kind+" "+key] {
			c.Replaces = old.Version
		}
		wr.replica.mu.Unlock()
	}
	if value != nil {
		c.Value, err = json.Marshal(value)
	}
	return c, err
}

// put appends the change that gives a record a value, whatever it has now; nil removes it.
func (wr *writer) put(ctx context.Context, changes []records.Change, kind, key string, value json.RawMessage) ([]records.Change, error) {
	now, err := wr.records.Get(ctx, kind, key)
	return append(changes, records.Change{Kind: kind, Key: key, Value: value, Replaces: now.Version}), err
}
