package node

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"testing"

	"weir/node/config"
)

// A reload fails because one of two listeners cannot get another server, as when no more files may be
// opened: neither the origins nor the token keys nor the other listener change.
func TestFailedReloadChangesNothing(t *testing.T) {
	media, _ := webServer(t, "media")
	cfg := edgeConfig(media)
	cfg.Cluster.Secret = "a secret for tests only"
	src := &rereader{cfg: cfg}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	get := func() (reused bool) {
		t.Helper()
		ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { reused = i.Reused }})
		req, err := http.NewRequestWithContext(ctx, "GET", "http://"+e.Addrs().Viewers+"/live/a.ts", nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.Body.Close() != nil || resp.StatusCode != 200 {
			t.Errorf("%d %v", resp.StatusCode, err)
		}
		return reused
	}
	get()

	key, _ := tokenKey(t, "new")
	src.set(func(c *config.Edge) {
		c.Limits.Connections = 7
		c.Origins = []string{"http://127.0.0.1:2"}
		c.Tokens.Keys = []config.TokenKey{key}
	})
	if err := e.edge.Components().PeerPort().Shutdown(context.Background()); err != nil { // it cannot be duplicated any more
		t.Fatal(err)
	}
	if _, err := e.Reload(); err == nil {
		t.Fatal("applied")
	}
	if got := e.edge.Components().Origins()[0].Name; got != media {
		t.Error("the origins changed:", got)
	}
	if e.edge.Components().Verifier.On() || e.edge.Components().Verifier.Source().Load() != nil {
		t.Error("the token keys changed")
	}
	if !get() {
		t.Error("the viewers' listener changed: it closed an idle connection")
	}
	if e.edge.Config().Get() != cfg {
		t.Error("the config changed")
	}
}
