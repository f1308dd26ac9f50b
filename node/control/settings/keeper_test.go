package settings

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/protocol/directory"
	"weir/node/config"
)

// A bareNode has a config and no parts.
type bareNode[C config.Config] struct {
	Node
	base, loaded *C
	unfit        map[string]string
}

func (n *bareNode[C]) Apply(s config.Service) (err error) {
	n.loaded, n.unfit, err = config.Fit(n.base, s)
	return err
}

func (n *bareNode[C]) Unfit() map[string]string { return n.unfit }

func (n *bareNode[C]) Configs() (base, loaded any) { return n.base, n.loaded }

func openBare[C config.Config](dir string, base *C) (*Keeper, *bareNode[C]) {
	n := &bareNode[C]{base: base, loaded: base}
	return Open(Options{File: filepath.Join(dir, "settings.json"), Node: n, Log: slog.New(slog.DiscardHandler), Registerer: prometheus.NewRegistry()}), n
}

func documentWith(key, value string) *document {
	return &document{1, config.Service{Settings: config.Values{key: value}}}
}

func TestTheDVRNeverFallsBackToItsDefault(t *testing.T) {
	const key = "channels.defaults.dvr"
	dir, base := t.TempDir(), config.DefaultOrigin()
	base.Store.Dir, base.Channels.Defaults.Window = dir, 20*time.Second
	k, _ := openBare(dir, base)
	k.take(documentWith(key, "25s"))
	k.take(documentWith(key, "10s"))
	k, n := openBare(dir, base)
	if err := k.Err(); err != nil {
		t.Fatal(err)
	}
	if got := n.loaded.Channels.Defaults.DVR; got != 25*time.Second || len(k.Warnings()) != 1 {
		t.Errorf("after a value that does not fit, dvr is %s: %q", got, k.Warnings())
	}

	base.Channels.Defaults.Window = 30 * time.Second
	for range 2 { // a service manager starts the node again
		k, _ = openBare(dir, base)
		if err := k.Err(); err == nil || !strings.Contains(err.Error(), "contradicts the setting "+key) {
			t.Errorf("a start with a config that contradicts both values: %v", err)
		}
	}
	k.take(&document{Version: 2})
	if err := k.Err(); err != nil {
		t.Errorf("after the setting was unset: %v", err)
	}
}

func TestOnlyAnOpenEdgeTakesUnprovenSettingsAndOnlyHarmlessOnes(t *testing.T) {
	const other = "https://other.example"
	for _, guard := range []string{"none", "tokens", "hook"} {
		for key, value := range map[string]string{"player.latency": "steady", "public_url": other, "player.frame_origins": other, "player.licence_origins": other} {
			base := config.DefaultEdge()
			base.Origins = []string{"http://origin"}
			switch guard {
			case "tokens":
				base.Tokens.KeysDir = t.TempDir()
			case "hook":
				base.Hooks.Authorize = "https://shop.example"
			}
			k, _ := openBare(t.TempDir(), base)
			err := k.hear([]*directory.Settings{{Document: documentWith(key, value).text()}}, base)
			want := guard == "none" && value != other
			if taken := len(k.current.Load().Settings) > 0; taken != want || (err == nil) != want {
				t.Errorf("guard %s, %s: taken %v, %v", guard, key, taken, err)
			}
		}
	}
}
