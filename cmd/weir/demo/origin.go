package demo

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cmd/weir/config"
	"weir/cmd/weir/node"
	"weir/internal/api"
)

// An origin is a part that serves the edges. Where the demo has no film it keeps nothing on a disk,
// and a restarted one has only what it copies from its peer.
type origin struct {
	*part
	config *config.Origin
	first  *node.Node
	office *api.Client
	life   atomic.Pointer[life] // the present one, or the last
}

// A life is what an origin has counted since one start.
type life struct {
	metrics *prometheus.Registry
	number  int     // of starts before it
	asked   float64 // requests of edges before it
}

func newOrigin(name string, c *config.Origin, o Options) (_ *origin, err error) {
	x := &origin{config: c}
	open := func() (*node.Node, error) {
		next := &life{metrics: prometheus.NewRegistry()}
		n, err := node.NewOrigin(node.Options[config.Origin]{Config: c, Log: o.Log.With("node", name), Registry: next.metrics, Version: o.Version})
		if err != nil {
			return nil, fmt.Errorf("the demo's %s: %w", name, err)
		}
		if last := x.life.Load(); last != nil {
			next.number, next.asked = last.number+1, x.asked()
		}
		x.life.Store(next)
		return n, nil
	}
	x.part = newPart(name, func() (runner, error) { return open() })
	if x.office, err = api.New(api.Options{URL: "http://" + c.Admin.Listen, Timeout: 2 * time.Second}); err != nil {
		return nil, err
	}
	if x.first, err = open(); err != nil {
		return nil, err
	}
	return x, nil
}

// channel returns what the origin says of the demo's channel.
func (x *origin) channel(ctx context.Context) (api.Channel, error) {
	return x.office.Channel(ctx, Channel)
}

// metric returns the sum of a metric's series since the origin's last start.
func (x *origin) metric(name string) float64 { return sum(x.life.Load().metrics, name, "", "") }

// asked returns how many requests edges have sent it.
func (x *origin) asked() float64 {
	l := x.life.Load()
	return l.asked + sum(l.metrics, "weir_http_requests_total", "listener", "viewers")
}
