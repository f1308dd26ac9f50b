package node

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// An origin starts while its peer is slow to send its records. It must not encode a channel that was removed meanwhile,
// which would begin anew on both.
func TestAnOriginWaitsForTheRecordsOfAPeerThatResponds(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	t.Parallel()
	a, b := newPairSites(t)
	a.start(pairKey)
	b.start(pairKey)
	if code := say(t, "PUT", "http://"+a.Addrs().Admin+api.ChannelsPath+"/c/encoder", adminToken, `{"input": "test:160x90"}`, nil); code != http.StatusOK {
		t.Fatalf("the channel is not added: %d", code)
	}
	b.sees("live, on_air")
	b.halt()
	if _, err := a.Remove(t.Context(), "c"); err != nil {
		t.Fatal(err)
	}
	var released atomic.Bool
	b.toPeer = func(peer web.Handler) web.Handler {
		return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			for strings.Contains(req.Path, "/shared/records/") && !released.Load() {
				if !backoff.Sleep(ctx, 10*time.Millisecond) {
					return nil, errors.New("the records are held back")
				}
			}
			return patiently(peer).Serve(ctx, req)
		})
	}
	b.start(pairKey)
	time.Sleep(8 * time.Second) // far longer than it takes to start encoding
	if strings.Contains(b.log.String(), "found FFmpeg") {
		t.Error("the origin encodes without the records")
	}
	released.Store(true)
	eventually(t, "the channel is removed", func() bool {
		c, err := b.Channel(t.Context(), "c")
		return err != nil || states(c) == "removed"
	})
}
