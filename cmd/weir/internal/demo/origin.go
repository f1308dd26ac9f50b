package demo

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/protocol/api"
	"weir/node"
	"weir/node/config"
)

// An origin is a part that serves the edges. Where the demo has no film it keeps nothing on a disk,
// and a restarted one has only what it copies from its peer.
type origin struct {
	*part
	config  *config.Origin
	first   *node.Node
	office  *api.Client
	metrics atomic.Pointer[prometheus.Registry] // since its last start
	starts  atomic.Int64
}

func newOrigin(name string, c *config.Origin, o Options) (_ *origin, err error) {
	x := &origin{config: c}
	open := func() (*node.Node, error) {
		metrics := prometheus.NewRegistry()
		n, err := node.NewOrigin(node.Options[config.Origin]{Config: c, Log: o.Log.With("node", name), Registry: metrics, Version: o.Version,
			BackdateSchedules: true})
		if err != nil {
			return nil, fmt.Errorf("the demo's %s: %w", name, err)
		}
		x.metrics.Store(metrics)
		x.starts.Add(1)
		return n, nil
	}
	x.part = newPart(name, func() (runner, error) { return open() })
	if x.office, err = api.New(api.Options{URL: "http://" + c.Admin.Listen, Token: c.Admin.Token, Timeout: 2 * time.Second}); err != nil {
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

// isBehind reports whether the origin is copying what it has missed from its peer.
func (x *origin) isBehind() bool {
	families, _ := x.metrics.Load().Gather() // with an error it returns the other metrics
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "weir_origin_peer_behind" && m.GetGauge().GetValue() > 0 {
				return true
			}
		}
	}
	return false
}
