package node

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"weir/cmd/weir/config"
	"weir/internal/api"
	"weir/internal/web"
)

// A viewer learns at once that memory has no room for a channel. Its input is opened, so that it can return.
func TestViewersDoNotWaitForARefusedChannel(t *testing.T) {
	t.Parallel()
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	t.Cleanup(silent.Close)
	cfg := originConfig()
	cfg.Admin.Token = adminToken
	cfg.Store.Dir, cfg.Store.KeepFree = t.TempDir(), 16*config.MiB
	o, err := newOrigin(Options[config.Origin]{Config: cfg})
	if err != nil {
		t.Fatal(err)
	}
	start(t, o.Node, &record{}, nil)
	c, err := api.New(api.Options{URL: "http://" + o.Addrs().Admin, Token: adminToken})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Define(t.Context(), "news", map[string]any{"input": silent.URL, "on_demand": true}); err != nil {
		t.Fatal(err)
	}
	full := demandPart{transcoder: o.transcoder, refuses: func(string) bool { return true }}
	eventually(t, "the channel is watched", func() bool {
		_, err = full.await(t.Context(), "news", &web.Request{})
		return string(full.watched()) == "news"
	})
	if !errors.Is(err, errNoMemory) {
		t.Errorf("the viewer has waited, until: %v", err)
	}
}
