package cdn

import (
	"crypto/subtle"
	"slices"
	"sync/atomic"
	"time"
)

// KeyField is the request header field in which a CDN sends its pull key.
const KeyField = "Weir-CDN-Key"

// formerKeyLife is for how long a pull key still opens media when its CDN no longer needs it. Playlists list its URLs.
const formerKeyLife = time.Minute

// A pullKey identifies a CDN to the edge.
type pullKey struct {
	key        []byte
	of         *entry
	isListed   bool      // the entry has it now
	opensMedia bool      // else it only passes a check
	until      time.Time // zero: an entry or its endpoint has it
}

// pullKeys returns those of the entries, and those of the state before that are to last a moment. The caller holds s.mu.
func (s *Set) pullKeys(before []pullKey, now time.Time) (all []pullKey) {
	for _, e := range s.entries {
		keys := e.PullKeys
		if e.serving != nil {
			keys = slices.Concat(keys, e.serving.pullKeys)
		}
		for _, key := range keys {
			all = append(all, pullKey{key: []byte(key), of: e, isListed: slices.Contains(e.PullKeys, key), opensMedia: e.Use != Off && !e.leaks})
		}
	}
	for _, k := range before {
		if k.until.IsZero() {
			k.isListed, k.until = false, now.Add(formerKeyLife)
		}
		isKept := slices.ContainsFunc(all, func(now pullKey) bool { return now.opensMedia && slices.Equal(now.key, k.key) })
		if k.opensMedia && !isKept && !k.of.leaks && now.Before(k.until) {
			all = append(all, k)
		}
	}
	return all
}

func (k *pullKey) is(text string, now time.Time) bool {
	return subtle.ConstantTimeCompare(k.key, []byte(text)) == 1 && (k.until.IsZero() || now.Before(k.until))
}

// AdmitPull counts a CDN's request for media, and returns the counter for the bytes of its response; nil: the key opens none.
func (s *Set) AdmitPull(key string, now time.Time) *atomic.Int64 {
	for _, k := range s.state.Load().pullKeys {
		if k.opensMedia && k.is(key, now) {
			k.of.meters.pulls.Inc()
			return &k.of.meters.pulled
		}
	}
	return nil
}

// judgePullKey returns what a test object says of a key.
func (s *Set) judgePullKey(key string, now time.Time) string {
	if key == "" {
		return keyMissing
	}
	verdict := keyWrong
	for _, k := range s.state.Load().pullKeys {
		switch {
		case !k.is(key, now):
		case k.isListed:
			return keyRight
		default:
			verdict = keyFormer
		}
	}
	return verdict
}
