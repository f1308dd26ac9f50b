package node

import (
	"encoding/hex"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/bench/fixture/keyserver"
	"weir/bench/tier"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/origin/backup"
)

// keyTags waits until the channel news has keys at a listener, and returns the tags that name them.
func keyTags(t *testing.T, viewers string) (tags string) {
	t.Helper()
	eventually(t, "a playlist with a key at "+viewers, func() bool {
		_, text := ask(t, "GET", "http://"+viewers+"/live/news/main/index.m3u8")
		tags = strings.Join(regexp.MustCompile(`#EXT-X-KEY:.*`).FindAllString(text, -1), "\n")
		return tags != ""
	})
	return tags
}

// ownKey returns the key of the channel news as a viewer of a new edge receives it.
func ownKey(t *testing.T, origin string) (path, key string) {
	t.Helper()
	c := edgeConfig("http://" + origin)
	c.DRM.Public = true
	at := startEdge(t, c).Addrs()
	edge := at.Viewers
	path = "/live/news/main/" + regexp.MustCompile(`weir-\w+\.key`).FindString(keyTags(t, edge))
	status, key := ask(t, "GET", "http://"+edge+path)
	if status != http.StatusOK || len(key) != 16 {
		t.Fatalf("%s: %d %q", path, status, key)
	}
	if status, preview := ask(t, "GET", "http://"+at.Admin+"/page"+path); preview != key {
		t.Errorf("the preview of the edge's page receives %d %q", status, preview)
	}
	return path, hex.EncodeToString([]byte(key))
}

func TestAPairHasTheSameKeysWithoutASetting(t *testing.T) {
	tier.Long(t)
	a, b := newPairSites(t)
	for _, s := range []*pairSite{a, b} {
		s.more = "channels: {news: {encryption: cbcs}}\ndrm: {rotate: 0s}"
		s.start(strings.Repeat("k", 32))
	}
	a.becomes("in_sync")
	pushClip(t, a.Addrs().Ingest, "", "news")
	path, key := ownKey(t, a.Addrs().Viewers)
	if otherPath, other := ownKey(t, b.Addrs().Viewers); otherPath != path || other != key {
		t.Errorf("%s and %s differ, or their keys do", path, otherPath)
	}
	if status, body := ask(t, "GET", "http://"+a.Addrs().Viewers+path); status != http.StatusForbidden {
		t.Errorf("a viewer at the origin receives %d %q", status, body)
	}
	b.becomes("in_sync")

	b.halt()
	b.write("drm.secret", strings.Repeat("other", 8))
	b.start(strings.Repeat("k", 32))
	b.becomes("in_sync", "encrypted channels and videos are not served", "drm.secret has the secret")
}

func TestAPairPublishesAVendorsKeysOverTLS(t *testing.T) {
	tier.Long(t)
	vendor := new(keyserver.Server)
	server := httptest.NewTLSServer(vendor)
	defer server.Close()
	a, b := newPairSites(t)
	for _, s := range []*pairSite{a, b} {
		s.write("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
		s.write("auth", keyserver.Authorization)
		s.more = "channels: {news: {encryption: cbcs}}\ndrm: {rotate: 0s, key_server: {url: '" + server.URL + "/v2', ca_file: ca.pem, header_file: auth, timeout: 15s}}"
		s.start(strings.Repeat("k", 32))
	}
	a.becomes("in_sync")
	pushClip(t, a.Addrs().Ingest, "", "news")
	tags := keyTags(t, a.Addrs().Viewers)
	if keyTags(t, b.Addrs().Viewers) != tags || strings.Count(tags, "#") != 3 || strings.Contains(tags, "identity") {
		t.Errorf("the origins differ, or do not name just the three systems:\n%s", tags)
	}
	vendor.Away.Store(true)
	b.halt()
	b.start(strings.Repeat("k", 32))
	b.becomes("in_sync")
	if keyTags(t, b.Addrs().Viewers) != tags {
		t.Error("an origin that restarts without the key server has other keys")
	}
}

// An operator needs the key IDs for the vendor's entitlements, also before the first viewer comes.
func TestTheAPIListsTheKeyIDsOfBothSchemes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	server := httptest.NewServer(&keyserver.Server{Choose: keyserver.Wanted.ID})
	defer server.Close()
	s := loneSite(t)
	s.write("auth", keyserver.Authorization)
	s.operated("vod: {encryption: cbcs-cenc}\ndrm: {key_server: {url: '" + server.URL + "', header_file: " + filepath.Join(s.dir, "auth") + ", timeout: 15s}}")
	dir := s.storeFolder("sintel", ".m4s", "video.m3u8")
	all, err := s.ContentKeys(t.Context(), "videos", "sintel")
	if err != nil || len(all.Keys) != 2 {
		t.Fatalf("%+v, %v", all, err)
	}
	for i, c := range []struct{ scheme, file, before string }{{"cbcs", "video.m3u8/index.m3u8", "skd://"}, {"cenc", "index.mpd", `value="cenc" cenc:default_KID="`}} {
		key, id := all.Keys[i], keyserver.Wanted{Content: "vod-sintel", Scheme: c.scheme, Tracks: "ALL"}.ID()
		if key.ID != id || key.Scheme != c.scheme || !key.Vendor || len(key.Tracks) != 4 {
			t.Errorf("%+v, want %s in %s", key, id, c.scheme)
		}
		if status, text := s.view(dir + c.file); !strings.Contains(text, c.before+id) {
			t.Errorf("%s: %d %s", c.file, status, text)
		}
	}
	_, err = s.ContentKeys(t.Context(), "videos", "sintle")
	wantReason(t, err, "no_such_film")
}

func TestARestoreBringsTheSecretBack(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	c := originConfig()
	c.Store.Dir, c.Store.KeepFree, c.DRM.SecretFile, c.DRM.Rotate = filepath.Join(dir, "store"), 16*config.MiB, filepath.Join(dir, "secret"), 0
	c.Channels.Defaults.Encryption = "cbcs"
	store, saved := backup.Store{Dir: c.Store.Dir, SecretFile: c.DRM.SecretFile}, t.TempDir()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(nil, os.WriteFile(store.SecretFile, []byte(strings.Repeat("5e", 32)), 0o600))
	first := startOrigin(t, c)
	pushClip(t, first.Addrs().Ingest, "", "news")
	_, key := ownKey(t, first.Addrs().Viewers)
	first.stop()
	must(nil, first.wait(t))
	must(backup.Make(t.Context(), store, saved, func(_, _ int64) {}))

	must(nil, os.Remove(store.SecretFile))
	if _, err := secrets.CheckContentSecret(t.Context(), c); err == nil || !strings.Contains(err.Error(), "drm.replaces_secret") {
		t.Errorf("the check of a lost secret: %v", err)
	}
	lost := startOrigin(t, c)
	if status, body := ask(t, "GET", "http://"+lost.Addrs().Viewers+"/live/news/main/index.m3u8"); status != http.StatusServiceUnavailable ||
		!strings.Contains(body, "channel news") || lost.counter(t, "weir_origin_key_secret_failing") != 1 {
		t.Errorf("without the secret: %d %s", status, body)
	}
	lost.stop()
	must(nil, lost.wait(t))

	must(nil, os.RemoveAll(store.Dir))
	must(backup.Restore(t.Context(), saved, store, backup.ReadOptions{Progress: func(_, _ int64) {}}))
	if _, restored := ownKey(t, startOrigin(t, c).Addrs().Viewers); restored != key {
		t.Error("the restored origin has another key")
	}
}

func TestOnlyAHookThatAuthorizesLetsViewersWithoutATokenHaveKeys(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("sixteen bytes...")) }))
	defer service.Close()
	for _, c := range []struct {
		set  func(*config.Hooks)
		want int
	}{
		{func(h *config.Hooks) { h.Sessions = true }, http.StatusForbidden},
		{func(h *config.Hooks) { h.Events = service.URL }, http.StatusForbidden},
		{func(h *config.Hooks) { h.Authorize = service.URL }, http.StatusOK},
	} {
		cfg := edgeConfig(service.URL)
		c.set(&cfg.Hooks)
		if status, body := ask(t, "GET", "http://"+startEdge(t, cfg).Addrs().Viewers+"/live/news/weir-"+strings.Repeat("0", 32)+".key"); status != c.want {
			t.Errorf("%+v: %d %q", cfg.Hooks, status, body)
		}
	}
}

func TestAnOriginThatJoinsAFleetKeepsItsSecret(t *testing.T) {
	c := originConfig()
	c.Store.Dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(c.Store.Dir, "drm.secret"), []byte(strings.Repeat("5e", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Channels.Defaults.Encryption = "cbcs"
	alone, _ := secrets.CheckContentSecret(t.Context(), c)
	c.Database = "postgres://weir@127.0.0.1:1/weir"
	if id, err := secrets.CheckContentSecret(t.Context(), c); id != alone || id == "" {
		t.Errorf("%q, and %q before: %v", id, alone, err)
	}
}
