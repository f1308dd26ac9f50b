package settings

import (
	"context"

	"weir/internal/protocol/api"
)

// Try returns the error that [Editor.Change] would have for a request, and changes nothing.
func (e *Editor) Try(ctx context.Context, r api.SettingsRequest) error {
	e.changing.Lock()
	defer e.changing.Unlock()
	now, err := e.Store.now(ctx)
	if err != nil {
		return err
	}
	changes, err := e.parse(now, r)
	if err != nil {
		return err
	}
	return e.check(ctx, now, changes, r.Confirmed)
}
