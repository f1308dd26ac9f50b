package settings

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
	"weir/node/config"
)

// An encoder rarely repeats a request that a proxy refuses, and receives a change at once when it gets through.
func TestAnEncoderBacksOffAfterARefusalAndThenWaitsForChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin, _ := openBare(t.TempDir(), config.DefaultOrigin())
		encoder, _ := openBare(t.TempDir(), config.DefaultOrigin())
		server := &EncoderServer{Keeper: origin, Identify: func(*web.Request) Publisher { return Publisher{Known: true, Reports: true} }}
		var passes atomic.Bool
		var asked atomic.Int32
		in := &Ingest{Client: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			asked.Add(1)
			if passes.Load() {
				return server.Serve(ctx, req)
			}
			return web.Text(http.StatusForbidden, ""), nil
		})}
		go encoder.FollowIngest(t.Context(), []*Ingest{in})
		time.Sleep(20*afterRefusal - time.Second)
		if n := asked.Load(); n != 20 || in.TakesReports() {
			t.Errorf("while they are refused: %d requests, reports %v", n, in.TakesReports())
		}
		asked.Store(0)
		passes.Store(true)
		time.Sleep(time.Minute)
		if n := asked.Load(); n > 5 || !in.TakesReports() {
			t.Errorf("afterwards: %d requests in a minute, reports %v", n, in.TakesReports())
		}
		time.Sleep(maxWait / 2)
		origin.take(documentWith("channels.defaults.linger", "1m"))
		time.Sleep(time.Second)
		if len(encoder.current.Load().Settings) != 1 {
			t.Error("a change has not ended the wait")
		}
	})
}
