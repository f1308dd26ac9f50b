package edge

import (
	"context"
	"flag"
	"net/http"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/transport/web"
	"weir/token"
)

// asLoops has all tests of this package ask as event loops do: whoever has to wait is called back.
var asLoops = flag.Bool("held", false, "ask by Start where that can be")

// answerTo calls h as a listener does.
func answerTo(ctx context.Context, h web.Handler, req *web.Request) (*web.Response, error) {
	a, ok := h.(web.AsyncHandler)
	if !*asLoops || !ok {
		return h.Serve(ctx, req)
	}
	woken := make(chan struct{})
	resp, pending := a.Start(req, func() { close(woken) })
	if resp != nil {
		return resp, nil
	}
	select {
	case <-woken:
	case <-ctx.Done():
		pending.Cancel()
		return nil, context.Cause(ctx)
	}
	if resp, ok := pending.TryAnswer(); ok {
		return resp, nil
	}
	return pending.Answer(ctx)
}

// atOnce returns the response if Start has it without waiting. Otherwise it cancels the request.
func atOnce(e *Edge, req *web.Request) (*web.Response, bool) {
	resp, pending := e.Start(req, func() {})
	if pending != nil {
		pending.Cancel()
	}
	return resp, pending == nil
}

// A thousand viewers who wait for one object need no goroutine each, and cause one upstream request.
// Those who leave release everything.
func TestStartWakesWhenTheResponseIsReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(time.Second)
			return media(ctx, req)
		}}
		e := newEdge(t, Options{}, o)
		idle, woken := runtime.NumGoroutine(), 0
		all := make([]web.PendingRequest, 1000)
		for i := range all {
			_, all[i] = e.Start(newRequest(http.MethodGet, "/s.m4s"), func() { woken++ })
			if all[i] == nil {
				t.Fatal("the request is not pending")
			}
		}
		if n := runtime.NumGoroutine() - idle; n > 10 {
			t.Errorf("%d goroutines", n)
		}
		for _, h := range all[:500] {
			h.Cancel()
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if woken != 500 || o.count() != 1 {
			t.Fatalf("%d were called back, upstream was asked %d times", woken, o.count())
		}
		all[999].Cancel() // the viewer left as the response came
		for _, h := range all[500:999] {
			resp, ok := h.TryAnswer()
			if !ok || resp.Status != http.StatusOK {
				t.Fatalf("%v %v", resp, ok)
			}
			resp.Close()
		}
		e.opts.Cache.Evict("/s.m4s")
		if s := e.opts.Cache.Stats(); s.Bytes != 0 {
			t.Errorf("%d bytes are still held", s.Bytes)
		}
	})
}

// An unauthorized viewer is refused without a wait, and counted once against the limits.
func TestRefusalDoesNotBlock(t *testing.T) {
	_, _, src := revocable(t)
	e := newEdge(t, Options{Tokens: src}, &fake{answer: media})
	if resp, ok := atOnce(e, newRequest(http.MethodGet, "/s.m4s")); !ok || resp.Status != http.StatusForbidden {
		t.Errorf("%v %v", resp, ok)
	}
}

// A token with an unknown key is checked again after new keys were fetched, and counted once.
func TestTokenCheckIsCountedOnce(t *testing.T) {
	reg := prometheus.NewRegistry()
	none, err := token.New(token.Options{Registerer: reg})
	if err != nil {
		t.Fatal(err)
	}
	src := token.NewSource(func(context.Context) bool { return false })
	src.Store(none)
	_, sign := signer(t)
	e := newEdge(t, Options{Tokens: src}, &fake{answer: media})
	was := *asLoops
	*asLoops = true
	defer func() { *asLoops = was }()
	if g := get(t, e, "/t/"+sign(time.Hour, "/")+"/s.m4s"); g.Status != http.StatusForbidden {
		t.Errorf("%d %s", g.Status, g.text)
	}
	all, _ := reg.Gather()
	sum := 0.0
	for _, m := range all {
		if m.GetName() == "weir_token_verdicts_total" {
			for _, one := range m.GetMetric() {
				sum += one.GetCounter().GetValue()
			}
		}
	}
	if sum != 1 {
		t.Errorf("%v verdicts", sum)
	}
}
