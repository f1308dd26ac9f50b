package edgenode

import (
	"testing"

	"weir/node/config"
)

func TestThePullKeyStaysOffTheInternetByDefault(t *testing.T) {
	f := func(key string, trust, want bool) {
		t.Helper()
		c := config.DefaultEdge()
		c.Origins = []string{"http://origin.example"}
		c.OriginKey = key
		c.Fetch.TrustNetwork = c.Fetch.TrustNetwork || trust
		if o, err := requestSettings(c); err != nil || o.Private != want {
			t.Errorf("with key %q and trust %t: private %t, %v", key, trust, o.Private, err)
		}
	}
	f("secret", false, true)
	f("secret", true, false)
	f("", false, false)
}
