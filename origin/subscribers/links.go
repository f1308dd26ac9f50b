package subscribers

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A name and a password have one first link, which follows from them alone. When that link is replaced, or its
// subscriber is removed, a record of deadLinkKind says so for ever, and a later subscriber with that name and password gets
// a random link. The record outlives the subscriber, and names nobody.

// replace appends the changes that put e in the place of old, which may be nil. It gives e another link if its own has
// been replaced before.
func (wr *writer) replace(ctx context.Context, changes []records.Change, old, e *entry) ([]records.Change, error) {
	if err := wr.avoidDeadLink(ctx, old, e); err != nil {
		return nil, err
	}
	return wr.store(ctx, changes, old, e)
}

func (wr *writer) avoidDeadLink(ctx context.Context, old, e *entry) error {
	if old != nil && e.hash == old.hash {
		return nil
	}
	dead, err := wr.isDead(ctx, e.hash)
	if err == nil && !dead && old == nil && !wr.replica.isUnused(e.key) { // not each removal has left such a record
		var former records.Record
		former, err = wr.records.Get(ctx, subscriberKind, e.key)
		dead = former.Version != 0
	}
	if dead {
		e.hash = e.hash.WithNewLink()
	}
	return err
}

// store is replace for an entry that has its link.
func (wr *writer) store(ctx context.Context, changes []records.Change, old, e *entry) (_ []records.Change, err error) {
	if old != nil && e.hash != old.hash {
		if changes, err = wr.put(ctx, changes, deadLinkKind, deadLinkKey(old.hash), deadLinkValue()); err != nil {
			return nil, err
		}
	}
	c, err := wr.record(ctx, subscriberKind, e.key, e.version, e.stored())
	return append(changes, c), err
}

func deadLinkValue() json.RawMessage { return json.RawMessage("{}") }

func (wr *writer) isDead(ctx context.Context, h subscriber.Hash) (bool, error) {
	rec, err := wr.records.Get(ctx, deadLinkKind, deadLinkKey(h))
	return rec.Value != nil, err
}

// deadLinkKey hides the hash, of which the link and the check of a password follow.
func deadLinkKey(h subscriber.Hash) string {
	sum := sha256.Sum256(h[:])
	return hex.EncodeToString(sum[:12])
}
