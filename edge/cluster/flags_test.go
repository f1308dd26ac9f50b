package cluster

import (
	"testing"

	"weir/internal/base/synctest"
)

// An edge of 1.1 sends no notes and no secrets to an edge that does not announce them, and demands no proof from it.
func TestEdgesAnnounceTheFlagsThatTheLastReleaseReads(t *testing.T) {
	const notes, relays, secrets, proves = 1 << 1, 1 << 2, 1 << 3, 1 << 4
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		f := func(name, public string, want byte) {
			t.Helper()
			n := w.start(name, func(o *Options) { o.Public = public })
			n.SetAddress(Address{Host: "192.0.2.1", HTTP: 8090})
			meta := delegate{n.Cluster}.NodeMeta(512)
			if got := meta[1]; got&want != want {
				t.Errorf("%s announces the flags %05b, want at least %05b", name, got, want)
			}
		}
		f("public", "http://edge.example.com", notes|relays|secrets|proves)
		f("plain", "", secrets|proves)
	})
}
