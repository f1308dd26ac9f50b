// Package logouts keeps which logins have ended before they expire, and shares that with all nodes that a node has a
// link to.
//
// It promises that only a node which would accept a login can end it, that a logout names nobody, and that a node also
// passes on the logouts of admin tokens that it lacks.
package logouts

import (
	"cmp"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/internal/protocol/api"
)

const (
	// maxOfHolder is how many logouts are kept of each holder. With that many, the holder's logins before them end too.
	maxOfHolder = 256
	// maxShared is how many a node may have before it refuses those of other nodes.
	maxShared = 20_000
	// maxFromReader is the same for a caller with a read-only token. Anybody can sign logouts with keys of their own, and
	// those must leave room for the real ones.
	maxFromReader = maxShared / 10
	// maxLife is longer than a login lasts, also by another node's clock.
	maxLife = 30 * 24 * time.Hour
)

var (
	errForged = errors.New("a logout has the wrong signature")
	errFull   = errors.New("the node has too many logouts already")
)

// A Login is known by its holder, by the secret that has signed it, and by its expiry.
type Login struct {
	Holder, Secret string
	Expires        time.Time
}

func (k *Keeper) privateKey(l Login) ed25519.PrivateKey {
	seed := hmac.New(sha256.New, []byte(k.Stretched(l.Secret)))
	seed.Write([]byte("weir logouts\n" + l.Holder))
	return ed25519.NewKeyFromSeed(seed.Sum(nil))
}

func (k *Keeper) key(l Login) string {
	return base64.StdEncoding.EncodeToString(k.privateKey(l).Public().(ed25519.PublicKey))
}

// logout returns what ends l. It is the same on all nodes.
func (k *Keeper) logout(l Login) api.Logout {
	signature := ed25519.Sign(k.privateKey(l), signedText(l.Expires.Unix()))
	return api.Logout{Key: k.key(l), Expires: l.Expires.Unix(), Signature: base64.StdEncoding.EncodeToString(signature)}
}

func signedText(expires int64) []byte { return strconv.AppendInt(nil, expires, 10) }

func isGenuine(x api.Logout) bool {
	key, err := base64.StdEncoding.DecodeString(x.Key)
	if err != nil || len(key) != ed25519.PublicKeySize || len(x.Key+x.Signature) > 2*(ed25519.PublicKeySize+ed25519.SignatureSize) {
		return false
	}
	signature, err := base64.StdEncoding.DecodeString(x.Signature)
	return err == nil && ed25519.Verify(key, signedText(x.Expires), signature)
}

// A set has logouts. Sets that have merged each other's are equal. The zero set is empty, and safe for concurrent use.
type set struct {
	mu     sync.Mutex              // guards what follows
	byKey  map[string][]api.Logout // each in the order of the expiries
	count  int
	listed *api.Logouts // nil: the set has changed since
	oldest int64        // the first expiry in listed
}

func byExpiry(x api.Logout, expires int64) int { return cmp.Compare(x.Expires, expires) }

// has reports whether a login has ended, and else where its logout belongs. The caller holds s.mu.
func (s *set) has(key string, expires int64) (at int, ended bool) {
	own := s.byKey[key]
	at, found := slices.BinarySearchFunc(own, expires, byExpiry)
	return at, found || at == 0 && len(own) >= maxOfHolder
}

func (s *set) hasEnded(key string, expires int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ended := s.has(key, expires)
	return ended
}

func (s *set) size() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.count
}

// add takes a logout that is known to be genuine.
func (s *set) add(x api.Logout) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, ended := s.has(x.Key, x.Expires)
	if ended {
		return
	}
	if s.byKey == nil {
		s.byKey = map[string][]api.Logout{}
	}
	own := slices.Insert(s.byKey[x.Key], at, x)
	if len(own) > maxOfHolder {
		own = own[1:]
	} else {
		s.count++
	}
	s.byKey[x.Key] = own
	s.listed = nil
}

// merge takes the logouts of another node while the set has fewer than most, and reports whether one of them was new.
func (s *set) merge(theirs []api.Logout, most int) (changed bool, _ error) {
	now := time.Now()
	for _, x := range theirs {
		switch {
		case x.Expires < now.Unix(), x.Expires > now.Add(maxLife).Unix(), s.hasEnded(x.Key, x.Expires):
		case s.size() >= most:
			return changed, errFull
		case !isGenuine(x):
			return changed, errForged
		default:
			s.add(x)
			changed = true
		}
	}
	return changed, nil
}

// list forgets the logouts whose logins have expired, and returns the others. The caller must not change them.
func (s *set) list() api.Logouts {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now().Unix()
	if s.listed != nil && now <= s.oldest {
		return *s.listed
	}
	all, digest := []api.Logout{}, sha256.New()
	s.oldest = now + int64(maxLife.Seconds())
	for _, key := range slices.Sorted(maps.Keys(s.byKey)) {
		first, _ := slices.BinarySearchFunc(s.byKey[key], now, byExpiry)
		own := s.byKey[key][first:]
		if len(own) == 0 {
			delete(s.byKey, key)
			continue
		}
		s.byKey[key] = own
		s.oldest = min(s.oldest, own[0].Expires)
		all = append(all, own...)
	}
	for _, x := range all {
		fmt.Fprintln(digest, x.Key, x.Expires)
	}
	s.count = len(all)
	s.listed = &api.Logouts{Digest: hex.EncodeToString(digest.Sum(nil)[:16]), Logouts: all}
	return *s.listed
}
