package hooks

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/edge/visits"
	"weir/internal/base/synctest"
	"weir/internal/transport/web"
)

// The shop hangs for a minute. Those who start in its first second wait for it, and then one in five
// seconds does, who finds out whether it is back.
func TestCircuitBreakerProbesWithOneViewer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs := true
		d := New(Options{Timeout: time.Second, Authorize: &Service{Client: web.HandlerFunc(func(ctx context.Context, _ *web.Request) (*web.Response, error) {
			if hangs {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return web.NewResponse(403, nil), nil
		})}})
		begin := func(i int) (waited time.Duration, refused error) {
			began := time.Now()
			refused = d.Begins(t.Context(), visits.Visit{Client: netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), Channel: "/live/news"})
			return time.Since(began), refused
		}
		var waited atomic.Int64
		for i := range 600 {
			time.Sleep(100 * time.Millisecond)
			go func() {
				took, refused := begin(i)
				if took > 0 {
					waited.Add(1)
				}
				if took > time.Second || refused != nil {
					t.Errorf("viewer %d waited %v: %v", i, took, refused)
				}
			}()
		}
		time.Sleep(time.Minute)
		if n := waited.Load(); n < 10+5 || n > 10+12 {
			t.Errorf("%d viewers waited", n)
		}
		hangs = false
		for i := range 2 {
			if _, refused := begin(1000 + i); refused == nil {
				t.Error("the shop is back, and is not asked")
			}
		}
	})
}

// The operator learns why viewers were refused whom their service never refused.
func TestRefusalsWithoutADecisionAreCounted(t *testing.T) {
	f := func(refuse bool, sessions, clients, status int, reason string, want float64) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			slow := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
				time.Sleep(2 * time.Second)
				return web.NewResponse(status, nil), nil
			})
			h := New(Options{Timeout: time.Second, RefuseOnFailure: refuse, Authorize: &Service{Client: slow}})
			for i := range sessions {
				v := visits.Visit{Client: netip.AddrFrom4([4]byte{10, 0, 0, byte(i % clients)}), Channel: fmt.Sprint(i)}
				h.decide(v.ID(), v)
				synctest.Wait()
			}
			time.Sleep(time.Minute)
			if got := testutil.ToFloat64(h.metrics.undecided.WithLabelValues(reason)); got != want {
				t.Errorf("%v refusals for %s, want %v", got, reason, want)
			}
		})
	}
	f(true, maxCalls+3, 10, 200, "calls", 3)
	f(false, maxCalls+3, 10, 200, "calls", 0)
	f(true, maxClientCalls+2, 1, 200, "client_calls", 2)
	f(true, 4, 1, 500, "service", 4)
	f(true, 4, 1, 403, "service", 0)
	f(true, 4, 1, 404, "status", 4)
	f(true, 4, 1, 403, "status", 0)
}
