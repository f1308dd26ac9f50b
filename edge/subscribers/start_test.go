package subscribers

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/request"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

func hasStarted(c *Copy) bool {
	synctest.Wait()
	select {
	case <-c.Started():
		return true
	default:
		return false
	}
}

// startWith runs an empty copy in a bubble, whose only origin is serve.
func startWith(t *testing.T, serve web.HandlerFunc) *Copy {
	c := New(Options{Secret: secret, Origins: func() []request.Origin { return []request.Origin{{Name: "origin1", Handler: serve}} }})
	go func() { _ = c.Run(t.Context()) }()
	return c
}

func stillReading() *web.Response {
	// The text is spelled out, since origins of the last release send it too.
	return web.NewResponse(http.StatusServiceUnavailable, web.String("it is still reading its subscribers"), "Content-Type", subscriber.RefusalType)
}

// An origin with a million subscribers reads them for many seconds after each start. No operator is woken for that.
func TestAnOriginThatStartsIsNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(set("ann", "pw"))
		var hasRead atomic.Bool
		c := startWith(t, func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if !hasRead.Load() {
				return stillReading(), nil
			}
			return o.Serve(ctx, req)
		})
		time.Sleep(time.Minute)
		if hasStarted(c) || !c.Missing() || len(c.Warnings()) > 0 {
			t.Errorf("while the origin reads: started %v, missing %v, warnings %q", hasStarted(c), c.Missing(), c.Warnings())
		}
		hasRead.Store(true)
		time.Sleep(time.Second)
		logsIn(t, c, "ann", "pw", nil)
		if !hasStarted(c) || c.Missing() {
			t.Errorf("afterwards: started %v, missing %v", hasStarted(c), c.Missing())
		}
	})
}

// An edge that gets no copy ends its start with a warning, and says that it lacks the subscribers unless there are none.
func TestAStartWithoutACopyEndsWithAWarning(t *testing.T) {
	f := func(respond func() *web.Response, after time.Duration, warning string, missing bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := startWith(t, func(context.Context, *web.Request) (*web.Response, error) { return respond(), nil })
			time.Sleep(after + time.Second)
			if w := c.Warnings().Texts(); !hasStarted(c) || c.Missing() != missing || len(w) != 1 || !strings.Contains(w[0], warning) {
				t.Errorf("started %v, missing %v, warnings %q, want %q", hasStarted(c), c.Missing(), w, warning)
			}
		})
	}
	status := func(code int) func() *web.Response { return func() *web.Response { return web.NewResponse(code, nil) } }
	f(stillReading, startPatience, "origin1: it is still reading", true)
	f(status(http.StatusBadGateway), patience, "origin1: it answered 502", true)
	f(status(http.StatusConflict), patience, "another secret", true)
	f(status(http.StatusNotFound), patience, "has no subscribers", false)
}

// The operator is not told that a saved copy is missing while the edge reads it.
func TestARefusalSaysWhetherThereIsASavedCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := Options{Secret: secret, File: t.TempDir() + "/subscribers.gz"}
		saveCompressed(t, opts.File, framesOf(1))
		c := New(opts)
		logsIn(t, c, customer(0), "pw", ErrLoading)
		var during error
		ctx := askedContext{t.Context(), func() { _, during = c.Link("code", home, time.Now()) }}
		if err := c.load(ctx); err != nil || during != ErrReading {
			t.Errorf("a link while the file is read: %v; the reading: %v", during, err)
		}
		logsIn(t, c, customer(0), "pw", nil)
	})
}

// An askedContext lets a test act in the middle of a function, whenever that asks whether it has to end.
type askedContext struct {
	context.Context
	asked func()
}

func (c askedContext) Err() error {
	c.asked()
	return c.Context.Err()
}
