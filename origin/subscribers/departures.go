package subscribers

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A removal leaves a record of departureKind with the subscriber's last terms, so that a restore from an older snapshot
// undoes only the removal. The record names nobody, and lasts as long as those snapshots do.

// departuresEvery is how often an origin looks for such records that are no longer needed.
const departuresEvery = time.Hour

// departures writes and reads the records that removals leave.
type departures struct {
	writer  *writer
	keys    *subscriber.Keys
	records records.Store
	undoFor func() time.Duration
	log     *slog.Logger

	faults faultlog.Log
}

func (d *departures) departureKey(e *entry) string {
	return hex.EncodeToString(d.keys.Sum("departure", string(subscriber.NewID(e.key, e.created)))[:12])
}

// remove appends the changes that remove a subscriber, and end their link for whoever gets their name and password.
func (d *departures) remove(ctx context.Context, changes []records.Change, e *entry) ([]records.Change, error) {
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
	changes, err = d.writer.put(ctx, changes, departureKind, d.departureKey(e), value)
	if err != nil {
		return nil, err
	}
	return d.writer.put(ctx, changes, deadLinkKind, deadLinkKey(e.hash), deadLinkValue())
}

func (e *entry) isRehearsal() bool {
	return strings.HasPrefix(e.key, subscriber.RehearsalName) && strings.HasPrefix(e.note, subscriber.RehearsalNote)
}

// asRemoved returns a subscriber of a snapshot with the terms that they had at their removal, or nil if none is recorded.
func (d *departures) asRemoved(ctx context.Context, saved *entry) (*entry, error) {
	rec, err := d.records.Get(ctx, departureKind, d.departureKey(saved))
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

// forgetDepartures deletes the records of removals that are older than all snapshots, until ctx is done.
func (d *departures) forgetDepartures(ctx context.Context) {
	if d.undoFor == nil {
		return
	}
	for now := range loop.Every(ctx, departuresEvery) {
		if err := d.forgetBefore(ctx, now.Add(-d.undoFor())); err != nil && ctx.Err() == nil {
			d.faults.Any("departures").Warn(d.log, "the last terms of removed subscribers cannot be deleted, retrying", "error", err)
		}
	}
}

// forgetBefore leaves no removal behind, so each origin does that for itself.
func (d *departures) forgetBefore(ctx context.Context, t time.Time) error {
	var old []records.Change
	for after := uint64(0); ; {
		page, err := d.records.Changes(ctx, departureKind, after)
		if err != nil {
			return err
		}
		if len(page) == 0 {
			break
		}
		for _, rec := range page {
			after = rec.Position
			if rec.Version < t.UnixMilli() {
				old = append(old, records.Change{Kind: departureKind, Key: rec.Key, Replaces: rec.Version, Forget: true})
			}
		}
	}
	for some := range slices.Chunk(old, importStep) {
		if err := d.records.Write(ctx, some...); err != nil {
			return err
		}
	}
	return nil
}
