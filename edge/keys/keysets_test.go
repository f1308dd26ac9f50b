package keys

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"weir/token"
)

// A loginService signs tokens and publishes its keys.
type loginService struct {
	t     testing.TB
	mu    sync.Mutex // guards what follows
	keys  map[string]token.Key
	set   jose.JSONWebKeySet
	fails bool
	asked int
}

func newLogin(t testing.TB, ids ...string) *loginService {
	i := &loginService{t: t, keys: map[string]token.Key{}}
	for _, id := range ids {
		i.add(id)
	}
	return i
}

func (i *loginService) add(id string) {
	i.t.Helper()
	priv, pub, err := token.GenerateKey(token.ES256, id)
	if err != nil {
		i.t.Fatal(err)
	}
	k, err := token.ParseKey(id, token.ES256, priv)
	if err != nil {
		i.t.Fatal(err)
	}
	block, _ := pem.Decode(pub)
	key, err := x509.ParsePKIXPublicKey(block.Bytes)
	if err != nil {
		i.t.Fatal(err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys[id] = k
	i.set.Keys = append(i.set.Keys, jose.JSONWebKey{Key: key, KeyID: id, Algorithm: "ES256", Use: "sig"})
}

func (i *loginService) fail(yes bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.fails = yes
}

func (i *loginService) times() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.asked
}

func (i *loginService) published(context.Context, string) ([]byte, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.asked++
	if i.fails {
		return nil, errors.New("down")
	}
	var texts []string
	for _, k := range i.set.Keys {
		text, err := k.MarshalJSON()
		if err != nil {
			return nil, err
		}
		texts = append(texts, string(text))
	}
	return []byte(`{"keys":[` + strings.Join(texts, ",") + `]}`), nil
}

// An issuer changes its keys, breaks down, and gets requests for keys that do not exist: it is
// asked no more than once in ten seconds, and all who wait for a new key have it.
func TestPublishedKeysAreFollowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		i := newLogin(t, "k1")
		set := KeySet{URL: "https://login.example/keys", Issuer: "shop"}
		var changes atomic.Int64
		var s *keySets
		src := token.NewSource(func(ctx context.Context) bool { return s.renew(ctx) })
		changed := func() {
			changes.Add(1)
			v, err := token.New(token.Options{Keys: s.keys([]KeySet{set}, nil)})
			if err != nil {
				t.Error(err)
			}
			src.Store(v)
		}
		s = newKeySets(func() []KeySet { return []KeySet{set} }, slog.New(slog.DiscardHandler), newKeySetMetrics(nil))
		s.get = i.published
		ctx, stop := context.WithCancel(t.Context())
		go func() { _ = s.run(ctx, changed) }()
		defer func() { stop(); synctest.Wait() }()
		is := func(asked, keys int, changed int64) {
			t.Helper()
			synctest.Wait()
			known := s.keys([]KeySet{set}, nil)
			if i.times() != asked || len(known) != keys || changes.Load() != changed || keys > 0 && known[0].Issuer != "shop" {
				t.Errorf("asked %d times, %d keys, %d changes; want %d, %d, %d", i.times(), len(known), changes.Load(), asked, keys, changed)
			}
		}
		is(1, 1, 1)
		if src.Renew(ctx, src.Load()) {
			t.Error("new keys just after a look")
		}
		is(1, 1, 1)

		time.Sleep(fetchRetry)
		i.add("k2")
		found, v := atomic.Int64{}, src.Load()
		var all sync.WaitGroup
		for range 1000 {
			all.Go(func() {
				if src.Renew(ctx, v) {
					found.Add(1)
				}
			})
		}
		all.Wait()
		if found.Load() != 1000 {
			t.Errorf("%d of 1000 found the new key", found.Load())
		}
		is(2, 2, 2)

		for range 1000 { // forged ones, for a hundred seconds
			all.Go(func() { src.Renew(ctx, src.Load()) })
			time.Sleep(100 * time.Millisecond)
		}
		all.Wait()
		if n := i.times() - 2; n < 9 || n > 10 {
			t.Errorf("forged keys had the issuer asked %d times in 100 s", n)
		}

		i.fail(true)
		before := i.times()
		time.Sleep(time.Hour)
		synctest.Wait()
		is(i.times(), 2, 2)
		if n := i.times() - before; n < 100 {
			t.Errorf("an issuer that is down was asked %d times in an hour", n)
		}
		i.fail(false)
		time.Sleep(fetchRetry)
		before = i.times()
		time.Sleep(time.Hour)
		if n := i.times() - before; n < 5 || n > 7 {
			t.Errorf("an issuer that is well was asked %d times in an hour", n)
		}
	})
}

// One issuer does not answer: the viewers of the other have its new key within their patience.
func TestHangingIssuerDelaysNoOtherKeySet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		well := newLogin(t, "k1")
		sets := []KeySet{{URL: "https://hangs.example/keys", Issuer: "club"}, {URL: "https://login.example/keys", Issuer: "shop"}}
		s := newKeySets(func() []KeySet { return sets }, slog.New(slog.DiscardHandler), newKeySetMetrics(nil))
		s.get = func(ctx context.Context, url string) ([]byte, error) {
			if url == sets[0].URL {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return well.published(ctx, url)
		}
		ctx, stop := context.WithCancel(t.Context())
		go func() { _ = s.run(ctx, func() {}) }()
		defer func() { stop(); synctest.Wait() }()
		time.Sleep(time.Minute)
		well.add("k2")
		time.Sleep(fetchRetry - time.Second) // it is tried again all the time
		if !s.renew(ctx) && len(s.keys(sets, nil)) != 2 {
			t.Error("a viewer with a new key is refused")
		}
	})
}

// The copy is written when that is possible, also if the keys have not changed since.
func TestKeySetCopyIsRetried(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "not mounted yet")
	set := KeySet{URL: "https://login.example/keys", Issuer: "shop", Copy: filepath.Join(dir, "keys.json")}
	s := newKeySets(func() []KeySet { return []KeySet{set} }, slog.New(slog.DiscardHandler), newKeySetMetrics(nil))
	s.get = newLogin(t, "k1").published
	s.fetchAll(t.Context(), func() {})
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	s.fetchAll(t.Context(), func() {})
	if text, keys, err := set.ReadCopy(); err != nil || len(keys) != 1 {
		t.Errorf("%s, %v, %v", text, keys, err)
	}
	if err := os.Remove(set.Copy); err != nil {
		t.Fatal(err)
	}
	s.fetchAll(t.Context(), func() {})
	if _, err := os.Stat(set.Copy); err == nil {
		t.Error("written again for nothing")
	}
}
