package node

import (
	"context"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/records"
	"weir/node/config"
)

// The record of the service's key for watermarks. It is written once, and nothing removes it.
const watermarkKind, watermarkRecord = "watermark", "key"

type storedWatermarkKey struct {
	Key []byte `json:"key"`
}

// watermarkKey returns the service's key for watermarks. If there is none yet, it makes one with create, and else
// returns nil.
func (r *recordStore) watermarkKey(ctx context.Context, create bool) (*watermark.Key, error) {
	var shared []string
	if r.peer != nil && r.database == nil {
		shared = r.peer.config().Peer.Keys
	}
	key, err := readWatermarkKey(ctx, r.store)
	if key != nil || err != nil || !create {
		return key, err
	}
	return makeWatermarkKey(ctx, r.store, r.sync, shared)
}

// readWatermarkKey returns nil if the records have no key.
func readWatermarkKey(ctx context.Context, store records.Store) (*watermark.Key, error) {
	r, err := store.Get(ctx, watermarkKind, watermarkRecord)
	if err != nil || r.Value == nil {
		return nil, err
	}
	var stored storedWatermarkKey
	if json.Unmarshal(r.Value, &stored) != nil || len(stored.Key) != len(watermark.Key{}) { // the error might quote it
		return nil, errors.New("the record of the key for watermarks is damaged")
	}
	return (*watermark.Key)(stored.Key), nil
}

// makeWatermarkKey returns the key of the other origins, whose records sync fetches, or else records a new one. The origins of a
// pair derive it from the first key that they share, so both make the same while they cannot reach each other.
func makeWatermarkKey(ctx context.Context, store records.Store, sync func(context.Context) error, shared []string) (*watermark.Key, error) {
	seed := rand.Text() + rand.Text()
	if len(shared) > 0 {
		seed = shared[0]
	}
	made, err := hkdf.Key(sha256.New, []byte(seed), nil, "key for watermarks", len(watermark.Key{}))
	if err != nil {
		return nil, err
	}
	value, _ := json.Marshal(storedWatermarkKey{made}) // it takes any bytes
	if err = sync(ctx); err == nil {
		err = store.Write(ctx, records.Change{Kind: watermarkKind, Key: watermarkRecord, Value: value})
	}
	if errors.Is(err, records.ErrChanged) { // another was faster
		err = sync(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("store the key for watermarks: %w", err)
	}
	key, err := readWatermarkKey(ctx, store)
	if key == nil && err == nil {
		err = errors.New("the record of the key for watermarks was removed")
	}
	return key, err
}

// announceCodeKey adds the key of the viewers' codes to the directories of source. Those are behind the same access check as
// the media, and whoever passes that can fetch both variants anyway.
func announceCodeKey(env *originEnv, store records.Store, source func() *directory.Directory) func() *directory.Directory {
	var last, from *directory.Directory
	var codes *watermark.CodeKey
	var changed <-chan struct{} // nil: the record has to be read
	var faults faultlog.Log
	return func() *directory.Directory {
		select {
		case <-changed:
			changed = nil
		default:
		}
		if changed == nil {
			changed = store.Changed(watermarkKind)
			switch key, err := readWatermarkKey(context.Background(), store); {
			case err != nil:
				changed = nil
				faults.Any("read").Warn(env.log, "edges do not get the key for watermarks, retrying", "error", err)
			case key != nil:
				codes, from = new(key.Codes()), nil
			}
		}
		d := source()
		if d == nil || codes == nil {
			return d
		}
		if d != from {
			last, from = new(*d), d
			last.CodeKey = codes
		}
		return last
	}
}

// bypassWarnings tells operators that the watermark of some channels names nobody who comes straight to the origin.
func bypassWarnings(cfg *config.Origin, marked func() []string) problem.List {
	if !cfg.IsOpenToOthers() {
		return nil
	}
	names := marked()
	if len(names) == 0 {
		return nil
	}
	return problem.List{problem.Newf(problem.WatermarkBypassed, "",
		"anybody can fetch the watermarked channels (%d: %s) from this origin, and such a copy cannot be traced: "+
			"set access.mode to pull-key, cidr or mtls, and send viewers to an edge", len(names), strings.Join(names[:min(len(names), 3)], ", "))}
}
