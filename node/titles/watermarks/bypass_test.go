package watermarks

import (
	"testing"

	"weir/node/config"
)

func TestAnOpenOriginWarnsOfItsMarkedChannels(t *testing.T) {
	f := func(listen, mode string, marked []string, want int) {
		t.Helper()
		cfg := &config.Origin{}
		cfg.Listen, cfg.Access.Mode = listen, mode
		if got := BypassWarnings(cfg, func() []string { return marked }); len(got) != want {
			t.Errorf("%s, %s, %q: %v", listen, mode, marked, got)
		}
	}
	f(":8080", config.AccessOpen, []string{"news"}, 1)
	f(":8080", config.AccessOpen, nil, 0)
	f(":8080", config.AccessPullKey, []string{"news"}, 0)
	f("127.0.0.1:8080", config.AccessOpen, []string{"news"}, 0)
}
