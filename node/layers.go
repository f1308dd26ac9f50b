package node

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"weir/node/config"
)

// layered lays the service's settings into a node's config, and loads that again when a layer or the file changes.
type layered[C config.Config] struct {
	reread  func() (*C, error) // nil: there is nothing to read again
	log     *slog.Logger
	metrics *metrics
	state   atomic.Pointer[layering[C]]

	// These are nil while the node is assembled, since its parts are then made of the loaded config.
	changing sync.Locker // is held through each change of the config in force
	stage    func(*changes, *C) (Applied, error)
}

// A layering is the result of one load. It never changes.
type layering[C config.Config] struct {
	base, loaded *C // without and with the settings
	service      config.Service
	unfit        map[string]string
}

func (l *layered[C]) loaded() *C { return l.state.Load().loaded }

// govern has all further changes go through the parts of n, which are made.
func (l *layered[C]) govern(n *Node, changing sync.Locker, stage func(*changes, *C) (Applied, error)) {
	l.changing, l.stage = changing, stage
	n.reload, n.applyLayers = l.reload, l.applyLayers
}

// reload implements [Node.Reload].
func (l *layered[C]) reload() (Applied, error) {
	l.changing.Lock()
	defer l.changing.Unlock()
	return reload(l.log, l.metrics, l.reread, func(c *changes, base *C) (Applied, error) {
		now := l.state.Load()
		next, err := lay(base, now.service)
		if err != nil {
			return Applied{}, err
		}
		for _, key := range slices.Sorted(maps.Keys(next.unfit)) {
			if now.unfit[key] == "" { // its default might shorten the DVR
				return Applied{}, fmt.Errorf("the config contradicts the setting %s (%s): change or unset that with weir settings, or give the key in the file", key, next.unfit[key])
			}
		}
		return l.prepare(c, next)
	})
}

// applyLayers implements [Node.ApplyLayers].
func (l *layered[C]) applyLayers() (Applied, error) {
	l.changing.Lock()
	defer l.changing.Unlock()
	now := l.state.Load()
	base, err := config.With(now.base, config.Service{})
	if err != nil {
		return Applied{}, err
	}
	return l.change(base, now.service)
}

// Apply implements [settings.Node].
func (l *layered[C]) Apply(service config.Service) error {
	if l.changing != nil {
		l.changing.Lock()
		defer l.changing.Unlock()
	}
	_, err := l.change(l.state.Load().base, service)
	return err
}

func (l *layered[C]) change(base *C, service config.Service) (Applied, error) {
	next, err := lay(base, service)
	if err != nil {
		return Applied{}, err
	}
	var c changes
	done, err := l.prepare(&c, next)
	if err != nil {
		c.discard()
		return Applied{}, err
	}
	c.commit()
	l.metrics.pending.Set(float64(len(done.Restart)))
	if len(done.Live) > 0 {
		l.log.Info("the service has changed this node's config", "keys", done.Live)
	}
	return done, nil
}

func lay[C config.Config](base *C, service config.Service) (next *layering[C], err error) {
	next = &layering[C]{base: base, loaded: base, service: service}
	if len(service.Settings) > 0 {
		next.loaded, next.unfit, err = config.Fit(base, service)
	}
	return next, err
}

func (l *layered[C]) prepare(c *changes, next *layering[C]) (done Applied, err error) {
	if l.stage != nil {
		done, err = l.stage(c, next.loaded)
	}
	c.add(func() {
		was := l.state.Swap(next)
		for key, why := range next.unfit {
			if was.unfit[key] != why {
				l.log.Warn("this node ignores a setting of the service", "keys", key, "error", why)
			}
		}
	}, nil)
	return done, err
}

// Unfit implements [settings.Node].
func (l *layered[C]) Unfit() map[string]string { return l.state.Load().unfit }

// Configs implements [settings.Node].
func (l *layered[C]) Configs() (base, loaded any) {
	now := l.state.Load()
	return now.base, now.loaded
}

// Try implements [settings.Node].
func (l *layered[C]) Try(service config.Service) (any, error) {
	return config.With(l.state.Load().base, service)
}
