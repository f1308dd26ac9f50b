package node

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
	"weir/cmd/weir/config"
	"weir/encoder"
	"weir/encoder/ffmpeg"
	"weir/internal/synctest"
	"weir/internal/web"
	"weir/origin"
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

// An operator ends and resumes a channel at the other origin of a pair, where this origin's API sees no command. Its
// encoder stops and starts all the same.
func TestTheEncoderFollowsCommandsToThePeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := originConfig()
		c := cfg.Channels.Defaults
		c.Input = []string{"test"}
		cfg.Peer.Origins, cfg.Channels.Named = []string{"127.0.0.1:1"}, map[string]config.Channel{"c": c}
		o, err := origin.New(origin.Options{Defaults: origin.Channel{Window: time.Minute}, MaxChannels: 1, MaxUpload: 1 << 20, Memory: 8 << 20})
		if err != nil {
			t.Fatal(err)
		}
		defer o.Close()
		resp, err := o.LocalIngest().Serve(t.Context(), &web.Request{Method: http.MethodPut, Path: "/ingest/c/0.vtt", Body: strings.NewReader("WEBVTT\n")})
		if err != nil {
			t.Fatal(err)
		}
		resp.Close()
		e, err := encoder.New(encoder.Options{Tools: &ffmpeg.Tools{}, Ingest: []web.Handler{o.LocalIngest()}})
		if err != nil {
			t.Fatal(err)
		}
		channels := lineupOf(t, func() *config.Origin { return cfg })
		x, err := newTranscoder(slog.New(slog.DiscardHandler), prometheus.NewRegistry(), channels)
		if err != nil {
			t.Fatal(err)
		}
		x.lineup.origin = o
		go x.followPeer(t.Context(), e)
		for i, command := range []func(string) error{o.End, o.Resume, o.End} {
			if err := command("c"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(1500 * time.Millisecond)
			if s, ok := e.Status("c"); !ok || (s.State == encoder.Stopped) != (i != 1) {
				t.Errorf("after command %d: %+v", i, s)
			}
		}
	})
}
