package subscribers

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A removal leaves a record of departureKind with the subscriber's last terms, so that a restore from an older snapshot
// undoes only the removal. The record names nobody.

func (r *Registry) departureKey(e *entry) string {
	return hex.EncodeToString(r.keys.Sum("departure", string(subscriber.NewID(e.key, e.created)))[:12])
}

// remove appends the changes that remove a subscriber, and end their link for whoever gets their name and password.
func (r *Registry) remove(ctx context.Context, changes []records.Change, e *entry) ([]records.Change, error) {
	changes = append(changes, records.Change{Kind: subscriberKind, Key: e.key, Replaces: e.version, ByField: true})
	if e.isRehearsal() { // there are many, and none returns
		return changes, nil
	}
	last := e.stored()
	last.Name, last.ExternalID, last.Note, last.Created = "", "", "", 0
	value, err := json.Marshal(last)
	if err != nil {
		return nil, err
	}
	changes, err = r.put(ctx, changes, departureKind, r.departureKey(e), value)
	if err != nil {
		return nil, err
	}
	return r.put(ctx, changes, deadLinkKind, deadLinkKey(e.hash), deadLinkMark())
}

func (e *entry) isRehearsal() bool {
	return strings.HasPrefix(e.key, subscriber.RehearsalName) && strings.HasPrefix(e.note, subscriber.RehearsalNote)
}

// asRemoved returns a subscriber of a snapshot with the terms that they had at their removal, or nil if none is recorded.
func (r *Registry) asRemoved(ctx context.Context, saved *entry) (*entry, error) {
	rec, err := r.o.Records.Get(ctx, departureKind, r.departureKey(saved))
	if err != nil || rec.Value == nil {
		return nil, err
	}
	var last stored
	if err := json.Unmarshal(rec.Value, &last); err != nil {
		return nil, fmt.Errorf("read how a subscriber was at their removal: %w", err)
	}
	last.Name, last.ExternalID, last.Note, last.Created = saved.name, saved.externalID, saved.note, saved.created
	return last.entry(records.Record{Key: saved.key})
}
