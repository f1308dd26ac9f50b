// Package watermarks keeps the generations of a service's key for watermarks in its records.
//
// It promises that no generation is ever changed or removed, so each capture stays traceable, and that origins which make one
// at the same time both keep theirs.
package watermarks

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/records"
	"weir/node/control/secrets"
)

const (
	kind = "watermark"
	// seedRecord is the one key of release 1.2, whose origins have shown its codes to CDNs.
	seedRecord = "key"
	retryAfter = time.Second
)

// Options configures [Keys]. All fields are required.
type Options struct {
	Records records.Store
	// Sync fetches what the other origins have written.
	Sync func(context.Context) error
	Log  *slog.Logger
}

// Keys are the generations of a service's key. They are safe for concurrent use.
type Keys struct {
	o      Options
	feed   *records.Feed
	all    atomic.Pointer[[]watermark.Key] // the newest first; never nil
	making sync.Mutex                      // is held while a generation is added

	damaged   atomic.Pointer[string] // the name of a record that cannot be read
	unchanged atomic.Pointer[error]  // why the key of release 1.2 is still in use
}

// New returns Keys that have read nothing yet.
func New(o Options) *Keys {
	k := &Keys{o: o}
	k.all.Store(new([]watermark.Key))
	k.feed = records.NewFeed(o.Records, kind, k.take)
	return k
}

func (k *Keys) take(changed []records.Record) {
	all := slices.Clone(*k.all.Load())
	for _, r := range changed {
		key, ok := decode(r)
		if !ok {
			k.damaged.Store(&r.Key)
		} else if !slices.ContainsFunc(all, func(known watermark.Key) bool { return known.Codes == key.Codes }) {
			all = append(all, key)
		}
	}
	slices.SortFunc(all, func(a, b watermark.Key) int {
		return cmp.Or(b.Made.Compare(a.Made), slices.Compare(a.Codes[:], b.Codes[:]))
	})
	k.all.Store(&all)
}

// decode returns no error, which might quote the key.
func decode(r records.Record) (key watermark.Key, ok bool) {
	if r.Key != seedRecord {
		return key, json.Unmarshal(r.Value, &key) == nil && key.Codes.ID() == r.Key
	}
	var stored struct {
		Seed []byte `json:"key"`
	}
	if json.Unmarshal(r.Value, &stored) != nil || len(stored.Seed) == 0 {
		return key, false
	}
	return watermark.KeyFromSeed(stored.Seed), true
}

// All returns the generations, the one in use first. There are none until a channel is marked. The caller must not change them.
func (k *Keys) All(ctx context.Context) ([]watermark.Key, error) {
	err := k.feed.Sync(ctx)
	return *k.all.Load(), err
}

// Generations implements [secrets.Recorded].
func (k *Keys) Generations() (all []secrets.Generation) {
	keys, _ := k.All(context.Background()) // the records warn of their own faults
	for _, key := range keys {
		all = append(all, secrets.Generation{ID: key.Codes.ID(), Made: key.Made})
	}
	return all
}

// Pictures returns the key for encoders, and makes the first generation if no origin has one.
func (k *Keys) Pictures(ctx context.Context) (watermark.PictureKey, error) {
	all, err := k.All(ctx)
	if err == nil && len(all) == 0 {
		all, err = k.addIf(ctx, false, func(all []watermark.Key) bool { return len(all) == 0 })
	}
	if err != nil {
		return watermark.PictureKey{}, err
	}
	return all[0].Pictures, nil
}

// Renew implements [secrets.Recorded]. Keeping the patterns spares each later trace a search for other ones.
func (k *Keys) Renew(ctx context.Context, ofEdges bool) error {
	_, err := k.addIf(ctx, ofEdges, func([]watermark.Key) bool { return true })
	return err
}

// addIf adds a generation if that is still needed once the other origins' records are in. It returns all, and at least one.
func (k *Keys) addIf(ctx context.Context, keepPictures bool, isNeeded func([]watermark.Key) bool) ([]watermark.Key, error) {
	k.making.Lock()
	defer k.making.Unlock()
	if err := k.o.Sync(ctx); err != nil {
		return nil, fmt.Errorf("fetch the keys for watermarks from the other origins: %w", err)
	}
	all, err := k.All(ctx)
	if err != nil || !isNeeded(all) {
		return all, err
	}
	key := following(all, keepPictures)
	value, _ := json.Marshal(key) // it has bytes and a present time
	if err := k.o.Records.Write(ctx, records.Change{Kind: kind, Key: key.Codes.ID(), Value: value}); err != nil {
		return nil, fmt.Errorf("store the key for watermarks: %w", err)
	}
	return k.All(ctx)
}

// following returns a random key that is later than all others, whatever another origin's clock has said.
func following(all []watermark.Key, keepPictures bool) watermark.Key {
	key := watermark.Key{Made: time.Now().UTC()}
	rand.Read(key.Pictures[:])
	rand.Read(key.Codes[:])
	if len(all) == 0 {
		return key
	}
	if !key.Made.After(all[0].Made) {
		key.Made = all[0].Made.Add(time.Millisecond)
	}
	if keepPictures {
		key.Pictures = all[0].Pictures
	}
	return key
}

// Run replaces the codes of release 1.2 whenever those are in use, until ctx is done. That may also begin after the start,
// beside an origin of that release.
func (k *Keys) Run(ctx context.Context) error {
	for {
		changed := k.o.Records.Changed(kind)
		if err := k.replaceSeed(ctx); err != nil {
			k.unchanged.Store(&err)
			if backoff.Sleep(ctx, retryAfter) {
				continue
			}
		}
		k.unchanged.Store(nil)
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

func (k *Keys) replaceSeed(ctx context.Context) error {
	all, err := k.All(ctx)
	if err != nil || !usesSeed(all) {
		return err
	}
	if _, err = k.addIf(ctx, true, usesSeed); err == nil {
		k.o.Log.Info("the key for watermarks is replaced, because release 1.2 may have shown it to a CDN")
	}
	return err
}

func usesSeed(all []watermark.Key) bool { return len(all) > 0 && all[0].Made.IsZero() }

// Warnings returns what operators have to settle.
func (k *Keys) Warnings() (all problem.List) {
	if name := k.damaged.Load(); name != nil {
		all = append(all, problem.Newf(problem.WatermarkKeyMissing, "",
			"the record of the key %.16q for watermarks is damaged, so its captures cannot be traced: restore a backup", *name))
	}
	if err := k.unchanged.Load(); err != nil && !errors.Is(*err, context.Canceled) && usesSeed(*k.all.Load()) {
		all = append(all, problem.Newf(problem.SecretsNotApplied, "",
			"the key for watermarks, which release 1.2 may have shown to a CDN, is not replaced yet: %v", *err))
	}
	return all
}
