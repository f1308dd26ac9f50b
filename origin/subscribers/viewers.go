package subscribers

import (
	"context"
	"iter"

	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/records"
)

// Viewers returns whom the watermarks of all subscribers stand for. Later changes do not show in the result.
func (a *Accounts) Viewers(ctx context.Context) (iter.Seq[watermark.Viewer], error) {
	if a.replica.isOff {
		return func(func(watermark.Viewer) bool) {}, nil
	}
	if err := a.replica.ready(ctx); err != nil {
		return nil, err
	}
	all := a.replica.all()
	return func(yield func(watermark.Viewer) bool) {
		for e := range all.after("") {
			if !yield(subscriber.ViewerOf(e.key, e.created)) {
				return
			}
		}
	}, nil
}

// NameOf returns the name of a viewer's subscriber as it is spelt, if they still exist. A later namesake does not count.
func (a *Accounts) NameOf(v watermark.Viewer) (name string, exists bool) {
	e, missing := a.replica.find(v.Name)
	if missing != nil || e.created != v.Created {
		return v.Name, false
	}
	return e.name, true
}

// Removed returns the viewer of a subscriber's record in a snapshot, if it can be read and they no longer exist.
func (a *Accounts) Removed(saved records.Record) (_ watermark.Viewer, isRemoved bool) {
	e, unreadable := decodeEntry(saved)
	if unreadable != nil {
		return watermark.Viewer{}, false
	}
	v := subscriber.ViewerOf(e.key, e.created)
	_, exists := a.NameOf(v)
	return v, !exists
}
