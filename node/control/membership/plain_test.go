package membership

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
)

// wantOpen fails unless these are the plain ports that a machine needs at a time, of those for media and peers.
func wantOpen(t *testing.T, m *Member, now time.Time, when string, want ...tunnel.Service) {
	t.Helper()
	must(t, changing(m, func() error { return m.PlainPorts.keepPorts(now) }))
	for _, s := range []tunnel.Service{Media, Peers} {
		if open, _ := m.store.transport.Tunnel(s).NeedsPlain(); open != slices.Contains(want, s) {
			t.Errorf("%s, %s is open: %v", when, s, open)
		}
	}
}

func TestAnEdgeThatWasSetUpByHandKeepsItsPorts(t *testing.T) {
	m, now := firstMachine(t, ""), time.Now()
	withSecond(t, m, api.PartEdge)
	living := []Edge{{Name: "second"}, {Name: "by-hand"}}
	m.PlainPorts.edges = func() []Edge { return living }
	wantOpen(t, m, now, "while it could be a new machine")
	wantOpen(t, m, now.Add(unlistedFor), "when it is not listed", Media, Peers)
	living = living[:1]
	wantOpen(t, m, now.Add(time.Hour), "while it restarts", Media, Peers)
	wantOpen(t, m, now.Add(forgetAfter+time.Hour), "when it is gone")
}

func TestAClientOfThePlainPortKeepsItOpenThroughAnUpgrade(t *testing.T) {
	m := firstMachine(t, "")
	withSecond(t, m, api.PartEdge)
	m.PlainPorts.NoteFetch("192.0.2.9")
	m.PlainPorts.firstFetch = m.PlainPorts.firstFetch.Add(-fetchingFor)
	wantOpen(t, m, time.Now(), "while it fetches", Media)
	wantOpen(t, m, time.Now().Add(time.Hour), "while it rests", Media)
}

// A CDN fetches from the first machine, and turns to the second origin only when that fails.
func TestAllOriginsStayOpenForTheCDNOfOne(t *testing.T) {
	file := filepath.Join(t.TempDir(), "weir.yaml")
	must(t, os.WriteFile(file, []byte("origin: {listen: '127.0.0.1:18080'}"), 0o600))
	m := firstMachine(t, file)
	second, _ := running(t, m, withSecond(t, m, api.PartOrigin))
	if open, _ := second.store.transport.Tunnel(Media).NeedsPlain(); !open {
		t.Error("the second origin is closed")
	}
	if err := m.store.state.Load().obstacle(api.SecretPull); !strings.Contains(fmt.Sprint(err), "a key of their own") {
		t.Errorf("the CDN's pull key would be replaced: %v", err)
	}
}
