package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/system/statedir"
)

// outdatedServe makes the working directory that of a weir serve which has replaced a secret, and could not write its
// file. It returns the ID of the new secret.
func outdatedServe(t *testing.T, kind string) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	top := t.TempDir()
	t.Chdir(top)
	state, file := filepath.Join(top, "state"), fileWith(t, top, "weir.yaml", "state: state\n")
	t.Setenv(envState, state)
	dir, err := statedir.Open(state)
	check(err)
	t.Cleanup(func() { check(dir.Close()) })
	check(dir.Announce(statedir.Node{URL: "http://" + unusedAddr(t), Config: file}))
	c, _, err := config.LoadServe(file)
	check(err)
	ledger, err := secrets.OpenLedger(&c.Origin, &c.Edge)
	check(err)
	held := secrets.HeldSecrets(&c.Origin, &c.Edge)
	for i := range held {
		held[i].File = ""
	}
	keeper := secrets.NewKeeper(secrets.Options{Ledger: ledger, Parts: []string{api.PartOrigin, api.PartEdge}, Log: slog.New(slog.DiscardHandler),
		Held:     func() []secrets.Held { return held },
		Earliest: func(string) (time.Time, error) { return time.Time{}, nil },
		Apply:    func() error { return nil }})
	all, err := keeper.Replace(t.Context(), kind, api.SecretRequest{Grace: new(api.Seconds(0))})
	check(err)
	for _, s := range all.Nodes[0].Secrets {
		if s.Name == kind {
			return s.ID
		}
	}
	t.Fatalf("the node has no secret %s", kind)
	return ""
}

func TestTokensAreSignedAndVerifiedWithTheKeyThatTheEdgeUses(t *testing.T) {
	outdatedServe(t, api.SecretLinks)
	code, raw, errs := weir(t, "", "token", "sign", "--key", "state/keys/links.pem", "--path", "/")
	if code != 0 || !strings.Contains(errs, "was replaced") {
		t.Fatal(code, errs)
	}
	if code, _, errs := weir(t, raw, "token", "verify", "--config", "weir.yaml", "-"); code != 0 {
		t.Errorf("the edge's verdict: %s", errs)
	}
	if code, _, _ := weir(t, raw, "token", "verify", "--key", "state/keys/links.pub.pem", "-"); code != 1 {
		t.Errorf("the former key verifies it: exit code %d", code)
	}
}

// Operators compare that ID between machines, of which only some may write their files.
func TestCheckPrintsTheIDOfTheSecretOfSubscribersThatIsInUse(t *testing.T) {
	id := outdatedServe(t, api.SecretSubscribers)
	const subscribers = "subscribers: {secret_file: state/keys/subscribers.secret}\n"
	for kind, text := range map[string]string{
		config.KindOrigin: "store: {dir: state/origin}\n",
		config.KindEdge:   "origins: [http://127.0.0.1:8080]\ncluster: {state_dir: state/edge}\n",
	} {
		if _, out, errs := weir(t, "", "check", "--kind", kind, fileWith(t, ".", kind+".yaml", "listen: 127.0.0.1:0\n"+subscribers+text)); !strings.Contains(out, "has the ID "+id) {
			t.Errorf("%s: the ID %s is missing: %s", kind, id, errs)
		}
	}
}

// What all may write stands for what the service's user owns.
func TestRootSavesNothingThatTheServiceCanRedirect(t *testing.T) {
	if os.Geteuid() != 0 {
		tier.Unsupported(t, "only root is restricted")
	}
	outdatedServe(t, api.SecretPull)
	for _, step := range []struct {
		config, state os.FileMode
		want          string
	}{{0o666, 0o700, "names the config"}, {0o600, 0o777, "root does not write it"}, {0o600, 0o700, "pull.key has the new secret"}} {
		for name, mode := range map[string]os.FileMode{".": 0o700, "weir.yaml": step.config, "state": step.state} {
			if err := os.Chmod(name, mode); err != nil {
				t.Fatal(err)
			}
		}
		if _, out, errs := weir(t, "", "secret", "save"); !strings.Contains(out+errs, step.want) {
			t.Errorf("%s%s, want %q", out, errs, step.want)
		}
	}
}
