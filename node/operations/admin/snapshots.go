package admin

import (
	"context"
	"net/http"

	"weir/internal/protocol/api"
)

// Snapshots are an origin's snapshots.
type Snapshots interface {
	List() (api.Snapshots, error)
	Make(context.Context) (api.Snapshot, error)
	ShowKey(context.Context, api.RecoveryKeyRequest) (api.RecoveryKey, error)
	ConfirmKey(context.Context, api.RecoveryConfirmation) (api.Recovery, error)
}

// A Restorer brings back parts of a snapshot.
type Restorer interface {
	Restore(ctx context.Context, id string, r api.SnapshotRestore) (api.Restored, error)
}

// SnapshotRoutes returns the API about snapshots.
func SnapshotRoutes(s Snapshots, restorer Restorer) []Route {
	return []Route{
		{"listSnapshots", func(*http.Request) (int, any, error) {
			all, err := s.List()
			return http.StatusOK, all, err
		}},
		{"makeSnapshot", func(r *http.Request) (int, any, error) {
			made, err := s.Make(r.Context())
			return http.StatusCreated, made, err
		}},
		{"showRecoveryKey", func(r *http.Request) (int, any, error) {
			var asked api.RecoveryKeyRequest
			if err := api.ReadBody(r, &asked); err != nil {
				return 0, nil, err
			}
			key, err := s.ShowKey(r.Context(), asked)
			return http.StatusOK, key, err
		}},
		{"confirmRecoveryKey", func(r *http.Request) (int, any, error) {
			var asked api.RecoveryConfirmation
			if err := api.ReadBody(r, &asked); err != nil {
				return 0, nil, err
			}
			confirmed, err := s.ConfirmKey(r.Context(), asked)
			return http.StatusOK, confirmed, err
		}},
		{"restoreSnapshot", func(r *http.Request) (int, any, error) {
			var asked api.SnapshotRestore
			if err := api.ReadBody(r, &asked); err != nil {
				return 0, nil, err
			}
			asked.Confirmed = api.IsConfirmed(r)
			done, err := restorer.Restore(r.Context(), r.PathValue("snapshot"), asked)
			return http.StatusOK, markDry(asked.DryRun, done), err
		}},
	}
}
