package secrets

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin/drm"
)

// OpenLedger reads which secrets were replaced on a node with an origin, an edge or both; the other is nil. Each part has
// a copy, so that separate processes can take over from weir serve.
func OpenLedger(o *config.Origin, e *config.Edge) (*Ledger, error) {
	keys := map[string]string{} // that name the directories, by the files
	if o != nil && o.Store.Dir != "" {
		keys[filepath.Join(o.Store.Dir, FileName)] = "store.dir"
	}
	if e != nil {
		keys[e.StateFile(FileName)] = e.StateKey()
	}
	ledger, err := Open(slices.Sorted(maps.Keys(keys))...)
	if refused, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("%s: %w", keys[refused.Path], refused)
	}
	return ledger, err
}

// OpenEncodersLedger is [OpenLedger] for a weir encode, which has its files beside that of its channels; "": it has none.
func OpenEncodersLedger(channelsFile string) (*Ledger, error) {
	if channelsFile == "" {
		return Open()
	}
	return Open(channelsFile + "." + FileName)
}

// HeldSecrets returns the secrets that the configs of an origin, an edge or both name, with their files.
func HeldSecrets(o *config.Origin, e *config.Edge) (all []Held) {
	if o != nil {
		all = HeldByOrigin(o, "")
	}
	if e != nil {
		all = append(all, OfEdge(e, nil)...)
	}
	return all
}

// HeldByOrigin returns the secrets of an origin that has this secret of content keys.
func HeldByOrigin(c *config.Origin, content string) []Held {
	return OfOrigin(c, content, c.KeySettings(c.RecordsFile()).Secret.Name)
}

// KeySettings returns how an origin makes content keys, with the secrets that the ledger has replaced.
func KeySettings(cfg *config.Origin, ledger *Ledger) *drm.Settings {
	s := cfg.KeySettings(cfg.RecordsFile())
	s.Secret.Terms = ledger.ContentTerms
	return s
}

// CheckContentSecret returns the ID of the secret with which an origin would make content keys, or why it would make none.
// The ID is "" if there is no secret yet, or nothing needs one. It changes nothing.
func CheckContentSecret(ctx context.Context, cfg *config.Origin) (id string, _ error) {
	ledger, err := OpenLedger(cfg, nil)
	if errors.Is(err, fs.ErrPermission) { // this user cannot read the store either
		ledger, err = OpenLedger(nil, nil)
	}
	if err != nil {
		return "", err
	}
	file, secret := cfg.RecordsFile(), KeySettings(cfg, ledger).Secret
	if cfg.InFleet() {
		file = cfg.ReplicaFile(false)
	}
	var all []records.Record
	if x, err := records.ReadExport(ctx, file); err == nil { // else the origin has not run, or this user cannot read its store
		all = x.Records
	}
	return secret.Check(all, cfg.Encrypts() || cfg.DRM.SecretFile != "")
}
