package settings

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/secret"
	"weir/node/config"
)

const (
	oneSecret   = "the-subscribers-secret"
	otherSecret = "another-subscribers-secret"
	cdnKey      = "hush-key-0123456789abcdef0123456789"
)

func documentWithCDN(t *testing.T, version int64) *document {
	t.Helper()
	cdns, err := config.ParseSetting(config.CDNsKey, "{name: main, kind: weir, host: cdn.example.com, key: "+cdnKey+", pull_key: hush-pull-0123456789}", nil)
	if err != nil {
		t.Fatal(err)
	}
	return &document{version, config.Service{Settings: config.Values{config.CDNsKey: cdns, "player.latency": "steady"}}}
}

// originWith returns the keeper of an origin with some secrets, and its directory.
func originWith(t *testing.T, d *document, secrets ...string) (*Keeper, *directory.Directory) {
	base := config.DefaultOrigin()
	if len(secrets) > 0 {
		base.Subscribers.Secret, base.Subscribers.Accept = secrets[0], secrets[1:]
	}
	k, _ := openBare(t.TempDir(), base)
	k.take(d)
	return k, k.Announcing(func() *directory.Directory { return &directory.Directory{} }, func() *config.Origin { return base })()
}

func announced(t *testing.T, d *document, secrets ...string) *directory.Settings {
	_, dir := originWith(t, d, secrets...)
	return dir.Settings
}

// edgeWith returns an edge with a secret, and the function by which it takes announcements.
func edgeWith(t *testing.T, secret string) (*bareNode[config.Edge], func(...*directory.Settings) error) {
	base := config.DefaultEdge()
	base.Origins, base.Subscribers.Secret = []string{"http://origin"}, secret
	k, n := openBare(t.TempDir(), base)
	return n, func(all ...*directory.Settings) error { return k.hear(all, base) }
}

// A CDN with the origin's pull key can read the directory.
func TestTheKeysOfCDNsReachEdgesOnlySealed(t *testing.T) {
	k, dir := originWith(t, documentWithCDN(t, 1), oneSecret, otherSecret)
	var d edgeDocument
	if err := json.Unmarshal(dir.Settings.Document, &d); err != nil {
		t.Fatal(err)
	}
	for _, text := range append(d.Sealed, encode(dir), k.Copy(api.OnEncoder)) {
		if strings.Contains(string(text), "hush") {
			t.Errorf("a secret is in %s", text)
		}
	}
	for _, secret := range []string{oneSecret, otherSecret} {
		edge, hear := edgeWith(t, secret)
		err := hear(dir.Settings)
		if got := edge.loaded.CDN.Providers; err != nil || len(got) != 1 || got[0].Key != cdnKey {
			t.Errorf("with %s, the edge has %v: %v", secret, got, err)
		}
	}
	if err := d.unseal([]string{"a-third-secret"}); err == nil {
		t.Error("another secret opens the setting")
	}
	if got := k.Warnings(); len(got) > 0 {
		t.Errorf("the origin warns: %q", got)
	}
}

// COMPAT(1.2): such an origin sends a price beside its entry.
func TestAPriceReachesEdgesInOrBesideItsEntry(t *testing.T) {
	f := func(sent *directory.Settings) {
		t.Helper()
		edge, hear := edgeWith(t, oneSecret)
		err := hear(sent)
		if got := edge.loaded.CDN.Prices(); err != nil || got["main"] != 0.008 {
			t.Errorf("the edge has %v: %v", got, err)
		}
	}
	stored := documentWithCDN(t, 1)
	beside := encode(config.Values{config.CDNsKey: stored.Settings[config.CDNsKey], "cdn_prices": map[string]any{"main": "0.008"}})
	stored.Settings[config.CDNsKey].([]any)[0].(map[string]any)["price"] = "0.008"
	sent := announced(t, stored, oneSecret)
	f(sent)

	d, err := decode(sent.Document)
	if err != nil {
		t.Fatal(err)
	}
	d.Sealed = secret.Seal(sealedUse, beside, []string{oneSecret})
	sent.Document = encode(d)
	sent.Proofs = [][]byte{proof(oneSecret, sent.Document)}
	f(sent)
}

func TestNodesWithoutTheSecretSayThatCDNsAreMissing(t *testing.T) {
	edge, hear := edgeWith(t, "")
	err := hear(announced(t, documentWithCDN(t, 1), oneSecret))
	if err == nil || !strings.Contains(err.Error(), "cdn.providers") || !strings.Contains(err.Error(), "subscribers.secret_file") {
		t.Errorf("the edge says: %v", err)
	}
	if got := edge.loaded.Player.Latency; got != "steady" {
		t.Errorf("its player.latency is %s", got)
	}
	k, dir := originWith(t, documentWithCDN(t, 1))
	if got := k.Warnings().Texts(); len(got) != 1 || !strings.Contains(got[0], "cdn.providers") || !strings.Contains(got[0], "subscribers.secret_file") {
		t.Errorf("the origin says: %q", got)
	}
	if text := string(encode(dir)); strings.Contains(text, "hush") {
		t.Errorf("its directory is %s", text)
	}
}

// A client sends the whole list back, so an empty one would make it delete the stored entries.
func TestCDNsThatDoNotFitTheNodeAreListedAllTheSame(t *testing.T) {
	base := config.AnyEdge()
	base.CDN.ChecksViewers = true
	k, _ := openBare(t.TempDir(), base)
	d := documentWithCDN(t, 1)
	k.take(d)
	all := (&Editor{Store: &Store{keeper: k}}).list(&stored{values: d.Settings})
	x := all[slices.IndexFunc(all, func(x api.Setting) bool { return x.Key == config.CDNsKey })]
	if text := string(encode(x)); x.Problem == "" || !strings.Contains(text, "cdn.example.com") || strings.Contains(text, "hush") {
		t.Error(text)
	}
}

// A CDN could otherwise post to the operators' chat.
func TestTheTargetsOfAlertsReachEdgesOnlySealed(t *testing.T) {
	withAlerts := func(version int64) *document {
		return &document{version, config.Service{Settings: config.Values{config.AlertsKey: []any{"https://ntfy.sh/hush"}, config.HeartbeatKey: "https://a.example/hush"}}}
	}
	k, dir := originWith(t, withAlerts(1), oneSecret)
	if text := string(dir.Settings.Document) + string(k.Copy(api.OnEncoder)); strings.Contains(text, "hush") {
		t.Errorf("others read %s", text)
	}
	edge, hear := edgeWith(t, oneSecret)
	f := func(want bool, all ...*directory.Settings) {
		t.Helper()
		err := hear(all...)
		if got := edge.loaded.Alerts; err != nil || (len(got.To) == 1) != want || (got.Heartbeat != "") != want {
			t.Errorf("the edge has %v: %v", got, err)
		}
	}
	f(true, dir.Settings)
	f(false, announced(t, &document{Version: 3}, oneSecret))
	edge, hear = edgeWith(t, "") // it cannot tell who has chosen the targets
	f(false, dir.Settings)
}
