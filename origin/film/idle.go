package film

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"weir/internal/storage/blob"
)

const maxIdleBytes = 256 << 20

// An idleVersion is one that no record names and no origin leases.
//
// Its time is what running origins have counted since one first saw it so. No date is compared with a clock, so a wrong
// clock erases nothing early.
type idleVersion struct {
	since    time.Time
	written  time.Time     // the store's date of its manifest, which each upload writes anew: then its time begins anew
	keep     time.Duration // 0: its manifest was not read yet
	complete bool
}

// An idleRecord is an idleVersion as the next process finds it.
type idleRecord struct {
	For     time.Duration `json:"for"`
	Written time.Time     `json:"written"`
}

// loadIdle takes over the times that earlier processes have counted, once.
func (d *depot) loadIdle(ctx context.Context) error {
	if d.idle != nil {
		return nil
	}
	text, err := readObject(ctx, d.store, idleKey, maxIdleBytes)
	if err != nil && !errors.Is(err, blob.ErrNotFound) {
		return err
	}
	d.idle, d.idleSaved = map[versionID]*idleVersion{}, err == nil
	var notes map[string]idleRecord
	if json.Unmarshal(text, &notes) != nil {
		return nil // all times begin anew
	}
	for name, n := range notes {
		if id, ok := parseID(name); ok {
			d.idle[id] = &idleVersion{since: time.Now().Add(-n.For), written: n.Written}
		}
	}
	return nil
}

// saveIdle stores the times for the next process. The origins of a bucket overwrite each other's, which are all true.
func (d *depot) saveIdle(ctx context.Context) error {
	if len(d.idle) == 0 {
		if !d.idleSaved {
			return nil
		}
		err := deleteObject(ctx, d.store, idleKey)
		d.idleSaved = err != nil
		return err
	}
	notes := make(map[string]idleRecord, len(d.idle))
	for id, v := range d.idle {
		notes[id.String()] = idleRecord{time.Since(v.since), v.written}
	}
	text, err := json.Marshal(notes)
	if err != nil {
		return err
	}
	d.idleSaved = true
	return writeObject(ctx, d.store, idleKey, text)
}
