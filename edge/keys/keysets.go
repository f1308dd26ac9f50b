package keys

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"slices"
	"sync"
	"time"

	"weir/internal/base/loop"
	"weir/internal/storage/disk"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/token"
)

// When key sets are fetched. Issuers publish a new key before they start signing with it.
const (
	fetchInterval  = 10 * time.Minute
	fetchRetry     = 10 * time.Second // after a failure; also between fetches for unknown keys
	fetchTimeout   = 3 * time.Second  // for one issuer
	copyTimeout    = time.Second      // to write a copy
	unknownKeyWait = 5 * time.Second  // of a viewer whose key is not known: all issuers have responded by then, or will not
)

// A KeySet is where an issuer publishes its keys, in the format JWKS.
type KeySet struct {
	URL    string
	Issuer string   // of the tokens that its keys sign
	Paths  []string // what its tokens may open; nil: anything
	Copy   string   // a file that keeps the keys over restarts; "": none

	MakeDir bool // the directory of Copy is the edge's own, and may not exist yet
}

// ReadCopy reads the copy of a key set as it was last fetched. Without one both results are nil.
func (k KeySet) ReadCopy() (text []byte, keys []token.Key, err error) {
	if k.Copy == "" {
		return nil, nil, nil
	}
	if text, err = os.ReadFile(k.Copy); errors.Is(err, os.ErrNotExist) {
		return nil, nil, nil
	}
	if err == nil {
		keys, err = token.ParseKeySet(text)
	}
	if err != nil {
		return nil, nil, err
	}
	return text, keys, nil
}

// keySets fetch the keys that issuers publish, and keep the last good ones while an issuer does not
// respond.
type keySets struct {
	sets    func() []KeySet // in force
	log     *slog.Logger
	get     func(ctx context.Context, url string) ([]byte, error)
	metrics *keySetMetrics
	wake    chan struct{} // has run fetch at once
	writing disk.Turn     // for the copies

	mu      sync.Mutex             // guards what follows
	known   map[string]fetchedKeys // by URL
	round   *fetchRound            // in progress, or the next one
	due     bool                   // round is in progress, or starts at once
	fetched time.Time              // when the last round started
}

// fetchedKeys are what is known of a key set.
type fetchedKeys struct {
	text   []byte
	keys   []token.Key
	copied string // the file that holds text; "": none does
	failed error  // of the last attempt
}

// A fetchRound makes one request to each issuer, for all viewers that wait for a key.
type fetchRound struct {
	done    chan struct{}
	changed bool // written before done is closed
}

func newKeySets(sets func() []KeySet, log *slog.Logger, m *keySetMetrics) *keySets {
	return &keySets{
		sets: sets, log: log, metrics: m, wake: make(chan struct{}, 1), writing: disk.NewTurn(),
		get:   func(ctx context.Context, url string) ([]byte, error) { return getKeySet(ctx, url, log) },
		known: map[string]fetchedKeys{}, round: &fetchRound{done: make(chan struct{})},
	}
}

// keys returns configured and behind them the keys of sets, as far as they are known. Of two keys
// that a token could mean the first counts.
func (s *keySets) keys(sets []KeySet, configured []token.Key) []token.Key {
	all := slices.Clip(configured) // never written to: settings are shared
	for _, set := range sets {
		for _, k := range s.knownOf(set).keys {
			k.Issuer, k.Paths = set.Issuer, set.Paths
			if slices.ContainsFunc(all, k.Rivals) || len(all) == token.MaxKeys {
				s.log.Warn("a published key is ignored: another key has its id, or there are too many", "url", set.URL, "kid", k.ID, "limit", token.MaxKeys)
				continue
			}
			all = append(all, k)
		}
	}
	return all
}

// knownOf returns the last keys of a set that were fetched, also before a restart.
func (s *keySets) knownOf(set KeySet) fetchedKeys {
	s.mu.Lock()
	k, ok := s.known[set.URL]
	s.mu.Unlock()
	if ok {
		return k
	}
	text, keys, err := set.ReadCopy()
	if err != nil {
		s.log.Warn("the copy of a key set cannot be read", "file", set.Copy, "error", err)
	}
	k = fetchedKeys{text: text, keys: keys}
	if text != nil {
		k.copied = set.Copy
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if newer, ok := s.known[set.URL]; ok {
		return newer
	}
	s.known[set.URL] = k
	return k
}

// run fetches all key sets again and again until ctx is done. It calls changed when issuers published
// other keys.
func (s *keySets) run(ctx context.Context, changed func()) error {
	for {
		wait := fetchInterval
		if !s.fetchAll(ctx, changed) {
			wait = fetchRetry
		}
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-s.wake:
			t.Stop()
		case <-ctx.Done():
			t.Stop()
			return nil
		}
	}
}

// fetchAll makes one request to each issuer, and reports whether all responded. Viewers that wait for a key continue
// after changed has returned.
func (s *keySets) fetchAll(ctx context.Context, changed func()) (ok bool) {
	sets := s.sets()
	s.mu.Lock()
	s.due, s.fetched = true, time.Now()
	s.mu.Unlock()
	var fetching sync.WaitGroup
	differ := make([]bool, len(sets))
	for i, set := range sets {
		fetching.Go(func() { differ[i] = s.fetch(ctx, set) })
	}
	fetching.Wait()
	anyDiffers := slices.Contains(differ, true)
	if anyDiffers {
		changed()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.round.changed = anyDiffers
	close(s.round.done)
	s.round, s.due = &fetchRound{done: make(chan struct{})}, false
	return !slices.ContainsFunc(sets, func(set KeySet) bool { return s.known[set.URL].failed != nil })
}

// fetch requests the keys of one issuer, and reports whether they differ from those before.
func (s *keySets) fetch(ctx context.Context, set KeySet) (differ bool) {
	bounded, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	text, err := s.get(bounded, set.URL)
	var keys []token.Key
	if err == nil {
		keys, err = token.ParseKeySet(text)
	}
	if ctx.Err() != nil {
		return false // the node stops
	}
	s.metrics.count(err)
	s.mu.Lock()
	before := s.known[set.URL]
	next := fetchedKeys{text: text, keys: keys}
	switch {
	case err != nil:
		next = before
		next.failed = err
	case bytes.Equal(text, before.text):
		next.copied = before.copied
	}
	s.known[set.URL] = next
	s.mu.Unlock()
	switch {
	case err != nil && before.failed == nil:
		s.log.Warn("a key set cannot be fetched: its last known keys stay in force", "url", set.URL, "error", err)
	case err == nil && before.failed != nil:
		s.log.Info("a key set can be fetched again", "url", set.URL)
	}
	if err != nil {
		return false
	}
	if set.Copy != "" && set.Copy != next.copied {
		s.copy(set, next)
	}
	if bytes.Equal(text, before.text) {
		return false
	}
	if len(keys) == 0 {
		s.log.Warn("an issuer publishes no keys any more: its tokens are refused", "url", set.URL)
	}
	return true
}

// copy keeps the keys for a restart while the issuer is down.
func (s *keySets) copy(set KeySet, k fetchedKeys) {
	if err := s.write(set, k.text); err != nil {
		s.log.Warn("the copy of a key set cannot be written: after a restart its tokens are refused until the issuer responds", "file", set.Copy, "error", err)
		return
	}
	k.copied = set.Copy
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known[set.URL] = k
}

// write replaces the copy of a set, and gives up if the disk hangs: viewers wait for the keys.
func (s *keySets) write(set KeySet, text []byte) error {
	file := disk.StateFile[[]byte]{FS: disk.OS(), Name: set.Copy}
	if set.MakeDir {
		file.DirMode = 0o750
	}
	_, err := disk.Within(context.Background(), s.writing, copyTimeout, func() (any, error) { return nil, file.Save(text) })
	return err
}

// getKeySet returns what is published at a URL.
func getKeySet(ctx context.Context, at string, log *slog.Logger) ([]byte, error) {
	u, err := url.Parse(at)
	if err != nil {
		return nil, err
	}
	c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: u.Scheme, Host: u.Host}, MaxBody: token.MaxKeySet, Log: log})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	req := &web.Request{Method: http.MethodGet, Path: u.Path, Header: web.NewHeader("Accept", "application/jwk-set+json, application/json", "Accept-Encoding", "identity")}
	resp, err := c.Serve(ctx, req)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return nil, fmt.Errorf("responded with %d: a key set needs status 200, and redirects are not followed", resp.Status)
	}
	return web.ReadAll(ctx, resp.Body, token.MaxKeySet)
}

// renew fetches key sets for a key that is not known, and reports whether there are new keys. It
// waits for the issuers, and queries them no more often than every ten seconds.
func (s *keySets) renew(ctx context.Context) bool {
	if len(s.sets()) == 0 {
		return false
	}
	s.mu.Lock()
	r, due := s.round, s.due
	if !due && time.Since(s.fetched) < fetchRetry {
		s.mu.Unlock()
		return false
	}
	s.due = true
	s.mu.Unlock()
	if !due { // a wake-up during a round would cause another round after it, and so on
		s.refresh()
	}
	timeout := time.NewTimer(unknownKeyWait)
	defer timeout.Stop()
	select {
	case <-r.done:
		return r.changed
	case <-timeout.C:
	case <-ctx.Done():
	}
	return false
}

// refresh has all key sets fetched soon.
func (s *keySets) refresh() {
	loop.Wake(s.wake)
}

// missing returns the URLs of key sets of which no keys are known.
func (s *keySets) missing() (urls []string) {
	sets := s.sets()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, set := range sets {
		if len(s.known[set.URL].keys) == 0 {
			urls = append(urls, set.URL)
		}
	}
	return urls
}
