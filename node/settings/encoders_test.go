package settings

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/base/synctest"
	"weir/internal/transport/web"
	"weir/node/config"
)

func TestAnEncoderWaitsForAnUpgradeAndThenForChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin, _ := openBare(t.TempDir(), config.DefaultOrigin())
		encoder, _ := openBare(t.TempDir(), config.DefaultOrigin())
		older := web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			if IsEncoderRequest(req) {
				return web.Text(http.StatusForbidden, ""), nil
			}
			return web.Text(http.StatusOK, ""), nil
		})
		newer := &EncoderServer{Keeper: origin, Next: older, Identify: func(*web.Request) Publisher { return Publisher{Known: true, Reports: true} }}
		var upgraded atomic.Bool
		var asked atomic.Int32
		in := &Ingest{Client: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if IsEncoderRequest(req) {
				asked.Add(1)
			}
			if upgraded.Load() {
				return newer.Serve(ctx, req)
			}
			return older(ctx, req)
		})}
		go encoder.FollowIngest(t.Context(), []*Ingest{in})
		uploadFor := func(minutes int) {
			for range minutes {
				if _, _, err := web.Fetch(t.Context(), in, &web.Request{Method: http.MethodPut}, 100); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
			}
		}
		uploadFor(20)
		if n := asked.Load(); n != 1 || in.TakesReports() {
			t.Errorf("an older origin: %d requests, reports %v", n, in.TakesReports())
		}
		asked.Store(0)
		upgraded.Store(true)
		uploadFor(1)
		if n := asked.Load(); n > 5 || !in.TakesReports() {
			t.Errorf("after its upgrade: %d requests in a minute, reports %v", n, in.TakesReports())
		}
		time.Sleep(maxWait / 2)
		origin.take(documentWith("channels.defaults.linger", "1m"))
		time.Sleep(time.Second)
		if len(encoder.current.Load().Settings) != 1 {
			t.Error("a change has not ended the wait")
		}
	})
}
