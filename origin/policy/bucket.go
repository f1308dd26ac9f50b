package policy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"weir/internal/storage/blob"
)

// Origins may share a bucket without sharing their records, so each store has a copy of its own there. Otherwise one would
// take the other's settings for records that it has lost. A store that has no copy yet may replace any of the others.

const (
	copiesPrefix = "encryption/"
	maxWitness   = 64 << 20 // bytes
)

// object returns the key of the origin's copy in the bucket.
func (w *Witness) object() string { return copiesPrefix + cmp.Or(w.Store, "shared") + ".json" }

// bucketCopies is what the bucket has for an origin.
type bucketCopies struct {
	testimony
	own     []byte // nil: the origin has no copy, and the testimony is that of all other stores
	damaged bool   // a copy cannot be read
}

// areMissing reports whether no store has said anything.
func (c bucketCopies) areMissing() bool {
	return c.own == nil && len(c.Settings) == 0 && c.Doubt == doubt{}
}

// fetch reads the origin's copy in the bucket, or else those of all stores.
func (w *Witness) fetch(ctx context.Context) (c bucketCopies, err error) {
	if c.own, err = w.readInto(ctx, &c, w.object()); !errors.Is(err, blob.ErrNotFound) {
		return c, err
	}
	for object, err := range w.Bucket.List(ctx, copiesPrefix, "") {
		if err != nil {
			return c, fmt.Errorf("list %s in the bucket: %w", copiesPrefix, err)
		}
		if _, err := w.readInto(ctx, &c, object.Key); err != nil && !errors.Is(err, blob.ErrNotFound) {
			return c, err
		}
	}
	return c, nil
}

// readInto merges an object of the bucket into c, and returns its content.
func (w *Witness) readInto(ctx context.Context, c *bucketCopies, key string) ([]byte, error) {
	text, err := blob.ReadAll(ctx, w.Bucket, key, maxWitness)
	if err != nil {
		return nil, fmt.Errorf("read %s in the bucket: %w", key, err)
	}
	var t testimony
	if err := json.Unmarshal(text, &t); err != nil {
		w.Log.Warn("the second copy of the encryption settings cannot be read, and is made anew", "file", key+" in store.s3", "error", err)
		c.damaged = true
		return text, nil
	}
	c.testimony = c.merge(t)
	return text, nil
}
