package node

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/node/config"
)

// An encoder with a name pushes under it, and tells the origin that it has only a substitute for its input.
func TestANamedEncoderReportsAFailedInput(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	var faults sync.Map
	ingest := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		faults.Store(r.URL.Path, r.Header.Get(web.MediaFault))
	}))
	t.Cleanup(ingest.Close)
	cfg := originConfig()
	cfg.Encoder.Name, cfg.Encoder.Origins, cfg.Encoder.Hardware = "b", []string{ingest.URL}, "off"
	c := cfg.Channels.Defaults
	c.Input, c.TargetDuration = []string{t.TempDir() + "/missing.mp4", "test:160x90"}, time.Second
	cfg.Channels.Named = map[string]config.Channel{"c": c}
	log, reg := &record{}, prometheus.NewRegistry()
	n, err := NewEncoder(Options[config.Origin]{Config: cfg, Registry: reg, Log: log.logger()})
	if err != nil {
		t.Fatal(err)
	}
	start(t, n, log, reg)
	eventually(t, "a playlist reports the slate", func() bool { fault, _ := faults.Load("/ingest/c@b/90p/index.m3u8"); return fault == "slate" })
}
