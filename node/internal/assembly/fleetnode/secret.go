package fleetnode

import (
	"context"
	"encoding/hex"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/storage/records/postgres"
	"weir/node/control/secrets"
	"weir/node/internal/assembly/core"
	"weir/origin/link"
)

// A fleetSecret is what the nodes of a fleet show each other. The database takes the place of its file.
type fleetSecret struct {
	db     *postgres.Store
	mesh   *link.Mesh
	ledger *secrets.Ledger
}

// addSecret has the fleet's secret replaced like the node's others.
func addSecret(n *core.Node, db *postgres.Store, mesh *link.Mesh) *fleetSecret {
	f := &fleetSecret{db, mesh, n.Secrets.Ledger}
	n.Secrets.Held = append(n.Secrets.Held, f.held)
	n.Secrets.Appliers = append(n.Secrets.Appliers, f.apply)
	n.Life.Background("the fleet's secret", func(ctx context.Context) error {
		var faults faultlog.Log
		for range loop.OnBeat(ctx, time.Second) {
			if err := f.save(ctx); err != nil && ctx.Err() == nil {
				faults.Any("save").Warn(n.Log, "the database does not have the fleet's new secret, retrying", "error", err)
			}
		}
		return nil
	})
	return f
}

func (f *fleetSecret) held() []secrets.Held {
	return []secrets.Held{{Kind: api.SecretFleet, Text: hex.EncodeToString(f.db.Secret())}}
}

// counting returns the secrets that count in the place of one, the one in use first.
func (f *fleetSecret) counting(stored []byte) (all []string, _ error) {
	for _, text := range f.ledger.Counting(api.SecretFleet, hex.EncodeToString(stored)) {
		secret, err := hex.DecodeString(text)
		if err != nil {
			return nil, err
		}
		all = append(all, string(secret))
	}
	return all, nil
}

func (f *fleetSecret) apply() error {
	all, err := f.counting(f.db.Secret())
	if err != nil {
		return err
	}
	return f.mesh.Use(all...)
}

// save gives the database the secret in use, from where new nodes take it.
func (f *fleetSecret) save(ctx context.Context) error {
	stored := f.db.Secret()
	all, err := f.counting(stored)
	if err != nil || all[0] == string(stored) {
		return err
	}
	return f.db.ReplaceSecret(ctx, stored, []byte(all[0]))
}
