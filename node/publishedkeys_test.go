package node

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/node/config"
	"weir/token"
)

// A keyPublisher signs tokens for tests, and publishes its keys as an issuer does.
type keyPublisher struct {
	t    testing.TB
	mu   sync.Mutex // guards what follows
	keys map[string]token.Key
	set  struct {
		Keys []json.RawMessage `json:"keys"`
	}
	fails bool
	asked int
}

func newKeyPublisher(t testing.TB, id string) *keyPublisher {
	i := &keyPublisher{t: t, keys: map[string]token.Key{}}
	i.add(id)
	return i
}

func (i *keyPublisher) add(id string) {
	i.t.Helper()
	priv, _, err := token.GenerateKey(token.ES256, id)
	if err != nil {
		i.t.Fatal(err)
	}
	k, err := token.ParseKey(id, token.ES256, priv)
	if err != nil {
		i.t.Fatal(err)
	}
	text, err := token.FormatKeySet(k)
	if err != nil {
		i.t.Fatal(err)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys[id] = k
	former := i.set.Keys
	i.set.Keys = nil
	if err := json.Unmarshal(text, &i.set); err != nil {
		i.t.Fatal(err)
	}
	i.set.Keys = append(former, i.set.Keys...)
}

func (i *keyPublisher) fail(yes bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.fails = yes
}

func (i *keyPublisher) times() int {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.asked
}

func (i *keyPublisher) token(id, path string) string {
	i.t.Helper()
	i.mu.Lock()
	defer i.mu.Unlock()
	raw, err := token.Sign(i.keys[id], token.Claims{Issuer: "shop", Expires: time.Now().Add(time.Hour), Paths: []string{path}})
	if err != nil {
		i.t.Fatal(err)
	}
	return raw
}

// ServeHTTP publishes the keys.
func (i *keyPublisher) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.asked++
	if i.fails || r.URL.Path != "/.well-known/jwks.json" {
		http.Error(w, "down", http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(i.set)
}

// Through a whole edge: viewers play by keys that it learned from their issuer, the copy of
// which serves them after a restart while the issuer is down; without one the edge says why it
// refuses them.
func TestPublishedKeysAdmitViewers(t *testing.T) {
	i := newKeyPublisher(t, "k1")
	login := httptest.NewServer(i)
	defer login.Close()
	media := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("media")) }))
	defer media.Close()
	file := filepath.Join(t.TempDir(), "keys.json")
	edge := func(kept string) *running {
		t.Helper()
		c := edgeConfig(media.URL)
		c.Tokens.KeySets = []config.KeySet{{URL: login.URL + "/.well-known/jwks.json", Issuer: "shop", Copy: kept}}
		return startEdge(t, c)
	}
	plays := func(e *running, want int) {
		t.Helper()
		if status, text := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+i.token("k1", "/live/")+"/live/a.m4s"); status != want {
			t.Errorf("%d %s, want %d", status, text, want)
		}
	}
	e := edge(file)
	plays(e, 200)
	eventually(t, "the copy is written", func() bool { _, err := os.Stat(file); return err == nil })

	i.fail(true)
	plays(edge(file), 200)
	e = edge("")
	plays(e, 403)
	if _, text := ask(t, "GET", "http://"+e.Addrs().Admin+"/-/ready"); !strings.Contains(text, "no keys from "+login.URL) {
		t.Errorf("the operator is not told: %s", text)
	}
}

// Paying viewers play on when the edge restarts while their issuer is down, although nobody has named a copy.
func TestPublishedKeysAreKeptInTheStateDirectory(t *testing.T) {
	i := newKeyPublisher(t, "k1")
	login := httptest.NewServer(i)
	defer login.Close()
	media := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("media")) }))
	defer media.Close()
	state := filepath.Join(t.TempDir(), "edge")
	for _, down := range []bool{false, true} {
		i.fail(down)
		c := edgeConfig(media.URL)
		c.Cluster.StateDir = state
		c.Tokens.KeySets = []config.KeySet{{URL: login.URL + "/.well-known/jwks.json", Issuer: "shop"}}
		e := startEdge(t, c)
		if status, text := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+i.token("k1", "/live/")+"/live/a.m4s"); status != 200 {
			t.Errorf("with the issuer down %t: %d %s", down, status, text)
		}
		halt(t, e)
	}
}
