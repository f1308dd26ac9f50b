package hooks

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"weir/edge/visits"
	"weir/internal/synctest"
	"weir/internal/web"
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
