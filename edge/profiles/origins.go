package profiles

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/base/faultlog"
	"weir/internal/protocol/profile"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

const (
	maxOrigins    = 3               // that one call goes to
	viewerTimeout = 3 * time.Second // for one origin, while a viewer waits
	// maxCalls bounds the edits at once for viewers, so that a store that hangs leaves the connections to media.
	maxCalls = 64
)

// ErrUnavailable is what a viewer receives while the store cannot be reached.
var ErrUnavailable = &web.Error{Status: http.StatusServiceUnavailable, Reason: "profiles_unavailable", RetryAfter: 30 * time.Second,
	Err: errors.New("profiles cannot be reached now")}

// origins makes calls at the origins.
type origins struct {
	list        func() []request.Origin
	subscribers *subscribers.Copy
	log         *slog.Logger
	failures    prometheus.Counter

	current atomic.Uint32 // which one is called first; it changes when that fails
	calls   viewerCalls
	stores  stores
	faults  faultlog.Log
}

func newOrigins(o *Options, failures prometheus.Counter) *origins {
	return &origins{list: o.Origins, subscribers: o.Subscribers, log: o.Log, failures: failures,
		stores: stores{wake: make(chan struct{}, 1), byOrigin: map[string]store{}}}
}

// An attempt makes a call at one origin.
type attempt func(request.Origin) (profile.Reply, error)

func (o *origins) send(ctx context.Context, to request.Origin, timeout time.Duration, c *profile.Call) (profile.Reply, error) {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), timeout)
	defer cancel()
	return profile.Send(ctx, to.Handler, o.subscribers.Keys().Credential(), c)
}

func (o *origins) sending(ctx context.Context, timeout time.Duration, c *profile.Call) attempt {
	return func(to request.Origin) (profile.Reply, error) { return o.send(ctx, to, timeout, c) }
}

// inOrder returns the reply or the refusal of the first origin that has one.
func (o *origins) inOrder(ctx context.Context, try attempt) (profile.Reply, error) {
	all := o.list()
	failure := errors.New("no origin is configured for /live/")
	at := o.current.Load()
	for range min(len(all), maxOrigins) {
		origin := all[at%uint32(len(all))]
		reply, err := try(origin)
		if profile.IsRefusal(err) || ctx.Err() != nil {
			return reply, err
		}
		o.stores.note(origin.Name, reply.Store)
		if err == nil {
			return reply, nil
		}
		failure = fmt.Errorf("%s: %w", origin.Name, err)
		o.current.CompareAndSwap(at, at+1)
		at++
	}
	o.failures.Inc()
	o.faults.Any("call").Warn(o.log, "no origin serves viewers' profiles: the edge and the devices keep the changes", "error", failure)
	return profile.Reply{}, failure
}

// viewerCalls bounds the calls that viewers wait for.
type viewerCalls struct{ waiting atomic.Int64 }

// run makes a call if there is room. Its errors are for the viewer.
func (v *viewerCalls) run(call func() (profile.Reply, error)) (profile.Reply, error) {
	waiting := v.waiting.Add(1)
	defer v.waiting.Add(-1)
	if waiting > maxCalls {
		return profile.Reply{}, ErrUnavailable
	}
	reply, err := call()
	if err != nil && !profile.IsRefusal(err) {
		return reply, ErrUnavailable
	}
	return reply, err
}

// edit has the preferred origin change the household of an account, and returns the result.
func (o *origins) edit(ctx context.Context, a *subscribers.Account, c profile.Call) (profile.Household, error) {
	c.Owner = a.ID()
	reply, err := o.calls.run(func() (profile.Reply, error) { return o.inOrder(ctx, o.sending(ctx, viewerTimeout, &c)) })
	return reply.Household, err
}
