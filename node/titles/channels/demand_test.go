package channels

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin"
)

// A viewer learns at once that memory has no room for a channel. Its input is opened, so that it can return.
func TestViewersDoNotWaitForARefusedChannel(t *testing.T) {
	tier.Need(t, "ffmpeg")
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	t.Cleanup(silent.Close)
	cfg := config.DefaultOrigin()
	cfg.Encoder.Hardware = "off"
	o, err := origin.New(origin.Options{Defaults: origin.Channel{Window: time.Minute}, MaxChannels: 1, MaxUpload: 1 << 20, Memory: 8 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	l := lineupOf(t, func() *config.Origin { return cfg })
	l.Origin = o
	x, err := NewTranscoder(slog.New(slog.DiscardHandler), prometheus.NewRegistry(), l, o.EncoderIngest())
	if err != nil {
		t.Fatal(err)
	}
	if err := x.Define("news", jsonOf(api.Settings{"input": silent.URL, "on_demand": true})); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { _ = x.Run(ctx) })

	full := Demand{Transcoder: x, Refuses: func(string) bool { return true }}
	for string(full.watched()) != "news" {
		if !backoff.Sleep(ctx, 10*time.Millisecond) {
			t.Fatal("the channel is not watched:", err)
		}
		_, err = full.await(ctx, "news", &web.Request{})
	}
	if !errors.Is(err, errNoMemory) {
		t.Errorf("the viewer has waited, until: %v", err)
	}
}
