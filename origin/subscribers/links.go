package subscribers

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A name and a password have one first link, which follows from them alone. When that link is replaced, or its
// subscriber is removed, a record of deadLinkKind says so for ever, and a later subscriber with that name and password gets
// a random link. The record outlives the subscriber, and names nobody.

func (r *Registry) link(e *entry) string {
	inUse := (*r.feed.secrets.Load())[0]
	return subscriber.LinkPrefix + inUse.Code(e.hash).Text()
}

// SetSecrets has links shown by the first secret, and the feed served to edges that have any of them. All must check the
// same passwords as [Options.Secret].
func (r *Registry) SetSecrets(secrets []string) {
	all := make([]*subscriber.Keys, len(secrets))
	for i, secret := range secrets {
		all[i] = subscriber.NewKeys(secret)
	}
	r.feed.secrets.Store(&all)
}

// NewLink gives a subscriber another link. Their password stays.
func (r *Registry) NewLink(ctx context.Context, name string) (api.Subscriber, error) {
	err := records.ErrChanged
	for try := 0; try < maxOvertaken && errors.Is(err, records.ErrChanged); try++ {
		err = r.change(ctx, func() ([]records.Change, error) {
			old, err := r.find(name)
			if err != nil {
				return nil, err
			}
			e := *old
			e.hash = old.hash.WithNewLink()
			return r.replace(ctx, nil, old, &e)
		})
	}
	if err != nil {
		return api.Subscriber{}, err
	}
	return r.withLink(name)
}

// replace appends the changes that put e in the place of old, which may be nil. It gives e another link if its own has
// been replaced before.
func (r *Registry) replace(ctx context.Context, changes []records.Change, old, e *entry) ([]records.Change, error) {
	if err := r.avoidDeadLink(ctx, old, e); err != nil {
		return nil, err
	}
	return r.store(ctx, changes, old, e)
}

func (r *Registry) avoidDeadLink(ctx context.Context, old, e *entry) error {
	if old != nil && e.hash == old.hash {
		return nil
	}
	dead, err := r.isDead(ctx, e.hash)
	if err == nil && !dead && old == nil { // not each removal has left a mark
		var former records.Record
		former, err = r.o.Records.Get(ctx, subscriberKind, e.key)
		dead = former.Version != 0
	}
	if dead {
		e.hash = e.hash.WithNewLink()
	}
	return err
}

// store is replace for an entry that has its link.
func (r *Registry) store(ctx context.Context, changes []records.Change, old, e *entry) (_ []records.Change, err error) {
	if old != nil && e.hash != old.hash {
		if changes, err = r.put(ctx, changes, deadLinkKind, deadLinkKey(old.hash), deadLinkMark()); err != nil {
			return nil, err
		}
	}
	c, err := r.record(ctx, subscriberKind, e.key, e.version, e.stored())
	return append(changes, c), err
}

// put appends the change that gives a record a value, whatever it has now; nil removes it.
func (r *Registry) put(ctx context.Context, changes []records.Change, kind, key string, value json.RawMessage) ([]records.Change, error) {
	now, err := r.o.Records.Get(ctx, kind, key)
	return append(changes, records.Change{Kind: kind, Key: key, Value: value, Replaces: now.Version}), err
}

func deadLinkMark() json.RawMessage { return json.RawMessage("{}") }

func (r *Registry) isDead(ctx context.Context, h subscriber.Hash) (bool, error) {
	mark, err := r.o.Records.Get(ctx, deadLinkKind, deadLinkKey(h))
	return mark.Value != nil, err
}

// deadLinkKey hides the hash, of which the link and the check of a password follow.
func deadLinkKey(h subscriber.Hash) string {
	sum := sha256.Sum256(h[:])
	return hex.EncodeToString(sum[:12])
}
