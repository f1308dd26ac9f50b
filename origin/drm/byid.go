package drm

import (
	"cmp"
	"context"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/contentkey"
)

// ByID implements [media.Keys].
func (k *Keys) ByID(ctx context.Context, title string, scheme media.Scheme, kind media.TrackType, id media.KeyID) (*media.Key, error) {
	p, newest, err := k.ready(ctx, title)
	if err != nil {
		return nil, err
	}
	var failure error
	for _, s := range newest.counting(time.Now().Unix()) {
		key, err := k.withID(ctx, p, s, title, scheme, kind, id)
		if key != nil {
			return key, nil
		}
		failure = cmp.Or(failure, err)
	}
	return nil, failure
}

// withID is ByID for one secret.
func (k *Keys) withID(ctx context.Context, p *plan, s *secret, title string, scheme media.Scheme, kind media.TrackType, id media.KeyID) (*media.Key, error) {
	var date time.Time
	if strings.HasPrefix(title, "/live/") { // InUse takes a later date for one that is listed, and changes of keys wait for it
		date = time.Unix(min(contentkey.StartOf(id), max(k.listed.Load(), time.Now().Add(lead).Unix())), 0)
	}
	key, _, err := k.bySecret(ctx, p, s, title, scheme, kind, date)
	if err == nil && key.KeyID != id && date.IsZero() {
		key = k.byFormerSettings(ctx, p, s, title, scheme, kind)
	}
	if err == nil && !date.IsZero() && key.KeyID != id { // a vendor's first key is fetched in the era before its own
		if _, end := k.plan.Load().at(date.Unix()); end <= k.soonest() {
			key, _, err = k.bySecret(ctx, p, s, title, scheme, kind, time.Unix(end, 0))
		}
	}
	if err == nil && !date.IsZero() && key.KeyID != id {
		key, err = k.chosen(ctx, s, title, scheme, kind, id)
	}
	if err != nil || key == nil || key.KeyID != id {
		return nil, err
	}
	return key, nil
}

// chosen returns a channel's key from the set that has an ID which the key server has chosen; nil: there is no such set.
func (k *Keys) chosen(ctx context.Context, s *secret, title string, scheme media.Scheme, kind media.TrackType, id media.KeyID) (*media.Key, error) {
	set, err := k.vendor.setWith(ctx, s, stream{s.id, title, scheme}, id)
	if err != nil {
		return nil, k.unreadable(title, err)
	} else if set == nil {
		return nil, nil
	}
	return set.of(kind), nil
}
