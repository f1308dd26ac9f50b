package members

import (
	"testing"

	"weir/edge/cluster"
)

// A player can put another host in a URL, and nothing else (HLSbis 7.3): edges that
// differ by more are not for it.
func TestSteeringNeedsSameSchemeAndPort(t *testing.T) {
	f := func(own, other, host string) {
		t.Helper()
		open, odd := steerableFrom(own, []cluster.Frontend{{Name: "x", Public: other, Weight: 3, Used: 70, Closed: true}})
		if host == "" {
			if len(open) != 0 || len(odd) != 1 || odd[0] != "x" {
				t.Errorf("%s from %s: %+v, %v", other, own, open, odd)
			}
		} else if len(open) != 1 || len(odd) != 0 || open[0].Host != host || open[0].Weight != 3 || open[0].Used != 70 || !open[0].Closed {
			t.Errorf("%s from %s: %+v, %v", other, own, open, odd)
		}
	}
	f("https://e1.example", "https://e2.example", "e2.example")
	f("https://e1.example", "https://e2.example:443", "e2.example")
	f("http://127.0.0.1:8090", "http://127.0.0.2:8090", "127.0.0.2")
	f("http://[::1]:8090", "http://[::2]:8090", "[::2]")
	f("https://e1.example", "http://e2.example", "")
	f("https://e1.example", "https://e2.example:8443", "")
	f("http://127.0.0.1:8090", "http://127.0.0.1:8091", "")
}
