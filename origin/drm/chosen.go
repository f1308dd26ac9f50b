package drm

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/media"
)

// An ID that weir proposes states its scheme and its period. One that a key server chooses states nothing, so weir has to
// look for it, and to see that it stands for one key.

// setWith returns the newest set of a stream that has a key with an ID; nil: none has. It reads each record once.
func (v *vendor) setWith(ctx context.Context, s *secret, t stream, id media.KeyID) (*keySet, error) {
	for _, at := range slices.Backward(v.setsOf(t)) {
		ids := at.ids.Load()
		if ids == nil {
			set, err := v.read(ctx, s, t, at)
			if errors.Is(err, errDropped) {
				continue
			} else if err != nil {
				return nil, err
			}
			ids = new(set.ids())
			at.ids.Store(ids)
		}
		if slices.Contains(*ids, id) {
			return v.open(ctx, s, t, at)
		}
	}
	return nil, nil
}

// reconcile compares the keys of a new set with those that the title has. The names of segments contain only the ID, so a
// key whose ID comes again stays as it was received first, with its IV and its signalling.
func (v *vendor) reconcile(ctx context.Context, s *secret, t stream, set *keySet, start int64) error {
	other := stream{t.secret, t.title, media.CBCS}
	if t.scheme == media.CBCS {
		other.scheme = media.CENC
	}
	for i, proposed := range set.proposed(s, t, start) {
		key := set.Keys[i]
		if key.KeyID == proposed.KeyID {
			continue
		}
		// Licences state the scheme of a key, so that only one of the two would play.
		if clash, err := v.setWith(ctx, s, other, key.KeyID); err != nil {
			return err
		} else if clash != nil {
			return fmt.Errorf("key %s: the server has chosen this ID for both cbcs and cenc: have it choose one for each scheme, or keep weir's", key.KeyID.UUID())
		}
		earlier, err := v.setWith(ctx, s, t, key.KeyID)
		if err != nil {
			return err
		}
		if earlier != nil {
			first := earlier.Keys[slices.Index(earlier.ids(), key.KeyID)]
			v.compare(t, first, key)
			set.Keys[i] = withoutURLs(first)
		}
	}
	return v.compareSchemes(ctx, s, t, other, set, start)
}

// compareSchemes warns if a new set shares a key with the set that the title has in the other scheme at that time.
func (v *vendor) compareSchemes(ctx context.Context, s *secret, t, other stream, set *keySet, start int64) error {
	all := v.setsOf(other)
	if len(all) == 0 {
		return nil
	}
	i, _ := search(all, start+1)
	theirs, err := v.open(ctx, s, other, all[max(i, 1)-1])
	if errors.Is(err, errDropped) {
		return nil
	} else if err != nil {
		return err
	}
	for _, key := range set.Keys {
		if slices.ContainsFunc(theirs.Keys, func(k *media.Key) bool { return k.Secret == key.Secret }) {
			v.doubt(t, fmt.Errorf("the server has sent key %s for both cbcs and cenc, so a licence for one opens the other", key.KeyID.UUID()))
		}
	}
	return nil
}

// withoutURLs returns a copy of a key without what [Server.announce] has added.
func withoutURLs(key *media.Key) *media.Key {
	key = new(*key)
	key.Systems = slices.Clone(key.Systems)
	for i := range key.Systems {
		key.Systems[i].LicenseURL, key.Systems[i].CertificateURL = "", ""
	}
	return key
}
