package hooks

import (
	"context"
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/edge/internal/visits"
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
			refused = d.Begins(t.Context(), visits.Visit{Client: netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), Channel: "/live/news", Verified: true})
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
	f := func(fallback Fallback, sessions, clients, status int, reason string, want float64) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			slow := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
				time.Sleep(2 * time.Second)
				return web.NewResponse(status, nil), nil
			})
			h := New(Options{Timeout: time.Second, OnFailure: fallback, Authorize: &Service{Client: slow}})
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
	f(RefuseAll, maxCalls+3, 10, 200, "calls", 3)
	f(AllowAll, maxCalls+3, 10, 200, "calls", 0)
	f(RefuseAll, maxClientCalls+2, 1, 200, "client_calls", 2)
	f(RefuseAll, 4, 1, 500, "service", 4)
	f(RefuseAll, 4, 1, 403, "service", 0)
	f(RefuseAll, 4, 1, 404, "status", 4)
	f(RefuseAll, 4, 1, 403, "status", 0)
}

// shopThat returns hooks whose service responds with a status, which the test may change.
func shopThat(status *int, fallback Fallback) *Hooks {
	return New(Options{Timeout: time.Second, OnFailure: fallback, Authorize: &Service{Client: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(*status, nil), nil
	})}})
}

// A customer who has not paid does not watch, however the shop says so. Its outage admits no stranger.
func TestARefusalRefusesAndAnOutageAdmitsOnlyVerifiedViewers(t *testing.T) {
	f := func(fallback Fallback, status int, customer, stranger bool, unchecked float64) {
		t.Helper()
		h := shopThat(&status, fallback)
		for verified, want := range map[bool]bool{true: customer, false: stranger} {
			if refused := h.Begins(t.Context(), visits.Visit{Verified: verified}); (refused == nil) != want {
				t.Errorf("status %d, verified %t: %v", status, verified, refused)
			}
		}
		if got := testutil.ToFloat64(h.metrics.unchecked.WithLabelValues("service")); got != unchecked {
			t.Errorf("status %d: %v sessions count as unchecked, want %v", status, got, unchecked)
		}
	}
	var byDefault Fallback
	f(byDefault, 204, true, true, 0)
	for _, status := range []int{301, 302, 400, 401, 402, 403, 404, 410} {
		f(byDefault, status, false, false, 0)
		f(AllowAll, status, false, false, 0)
	}
	for _, status := range []int{429, 500, 503} {
		f(byDefault, status, true, false, 1)
		f(AllowAll, status, true, true, 2)
		f(RefuseAll, status, false, false, 0)
	}
}

func TestAnOutageLiftsNoRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status := 0
		h := shopThat(&status, AllowVerified)
		for _, status = range []int{402, 500, 500, 200} {
			if refused := h.Begins(t.Context(), visits.Visit{Verified: true}); (refused == nil) != (status == 200) {
				t.Errorf("status %d: %v", status, refused)
			}
			time.Sleep(retryDecision)
		}
	})
}

func TestEventsWaitAsLongAsTheServiceAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		busy := &Service{Client: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			requests.Add(1)
			resp := web.NewResponse(429, nil)
			resp.Header.Add("Retry-After", "100")
			return resp, nil
		})}
		q := New(Options{Events: busy}).events
		q.add(Event{}, &visits.Visit{})
		go q.run(t.Context())
		time.Sleep(150 * time.Second)
		if n := requests.Load(); n != 2 {
			t.Errorf("%d requests", n)
		}
	})
}
