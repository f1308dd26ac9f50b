package channels

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
	"weir/encoder"
	"weir/encoder/ffmpeg"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin"
)

// An operator ends and resumes a channel at the other origin of a pair, where this origin's API sees no command. Its
// encoder stops and starts all the same.
func TestTheEncoderFollowsCommandsToThePeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := config.DefaultOrigin()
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
		lineup := lineupOf(t, func() *config.Origin { return cfg })
		x, err := NewTranscoder(slog.New(slog.DiscardHandler), prometheus.NewRegistry(), lineup)
		if err != nil {
			t.Fatal(err)
		}
		x.lineup.Origin = o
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

// The first channel is added, and FFmpeg has yet to be found. An operator sees the channel at once, and a publisher
// waits for it: one created for the publisher would be replaced at once, and the publisher disconnected.
func TestChannelsAreKnownWhileFFmpegIsLookedFor(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	cfg := config.DefaultOrigin()
	cfg.Encoder.Hardware = "off"
	found := make(chan struct{})
	log := slog.New(slog.NewTextHandler(lineSignal{"found FFmpeg", found}, nil))
	x, err := NewTranscoder(log, prometheus.NewRegistry(), lineupOf(t, func() *config.Origin { return cfg }), web.HandlerFunc(nil))
	if err != nil {
		t.Fatal(err)
	}
	if err := x.Define("c", []byte(`{"input": "publish"}`)); err != nil {
		t.Fatal(err)
	}
	var opening sync.WaitGroup
	defer opening.Wait()
	x.mu.Lock() // holds up setting the channels
	defer x.mu.Unlock()
	opening.Go(func() { _, _ = x.open(t.Context()) })
	select {
	case <-found:
	case <-time.After(time.Minute):
		t.Fatal("FFmpeg is not found")
	}
	select {
	case <-x.opened:
		t.Error("publishers are admitted before the channels are set")
	case <-time.After(50 * time.Millisecond):
	}
	if s, ok := x.Status("c"); !ok || s.State != encoder.Starting {
		t.Errorf("%+v, %v", s, ok)
	}
}

// On an overloaded machine FFmpeg takes long to start. The channels do not wait for it, and weir learns later what it can do.
func TestChannelsStartWhileFFmpegIsSlow(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	t.Parallel()
	cfg, dir := config.DefaultOrigin(), t.TempDir()
	cfg.Encoder.Hardware, cfg.Encoder.FFmpeg = "off", filepath.Join(dir, "ffmpeg")
	script := "#!/bin/sh\n[ -e \"$0.quick\" ] || sleep 60\nexec ffmpeg \"$@\"\n"
	if err := os.WriteFile(cfg.Encoder.FFmpeg, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	x, err := NewTranscoder(slog.New(slog.DiscardHandler), prometheus.NewRegistry(), lineupOf(t, func() *config.Origin { return cfg }), web.HandlerFunc(nil))
	if err != nil {
		t.Fatal(err)
	}
	e, err := x.open(t.Context())
	if err != nil || x.lineup.tools.Load() != nil {
		t.Fatalf("there is no encoder, or FFmpeg was not slow: %v", err)
	}
	if err := os.WriteFile(cfg.Encoder.FFmpeg+".quick", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	x.awaitFFmpeg(ctx, e)
	if tools := x.lineup.tools.Load(); tools == nil || tools.Version == "" {
		t.Errorf("FFmpeg is still not known: %+v", tools)
	}
}

// A lineSignal is a log that closes a channel when it gets a line with a text.
type lineSignal struct {
	text string
	seen chan struct{}
}

func (s lineSignal) Write(line []byte) (int, error) {
	if strings.Contains(string(line), s.text) {
		close(s.seen)
	}
	return len(line), nil
}
