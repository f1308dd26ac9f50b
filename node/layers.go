package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"weir/node/config"
	"weir/node/control/settings"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/reload"
)

// layered lays the service's settings into a node's config, and loads that again when a layer or the file changes.
type layered[C config.Config] struct {
	reread  func() (*C, error) // nil: there is nothing to read again
	log     *slog.Logger
	metrics *metrics
	state   atomic.Pointer[layering[C]]
	tried   atomic.Pointer[layering[C]] // the last result of Try, which is usually applied next

	// These are nil while the node is assembled, since its parts are then made of the loaded config.
	changing sync.Locker // is held through each change of the config in force
	stage    func(*reload.Changes, *C) (Applied, error)
}

// A layering is the result of one load. It never changes.
type layering[C config.Config] struct {
	base, loaded *C // without and with the settings
	service      config.Service
	unfit        map[string]string
}

func (l *layered[C]) loaded() *C { return l.state.Load().loaded }

// A reloadable holds a role's config in force. It is locked through each change.
type reloadable[C config.Config] interface {
	sync.Locker
	Stage(c *reload.Changes, next *C) (Applied, error)
	RefreshSecrets() error
}

// govern has all further changes of the config go through a role whose parts are made, and serves the admin listener.
func (l *layered[C]) govern(n *Node, inForce reloadable[C], r core.Role) error {
	l.changing, l.stage = inForce, inForce.Stage
	n.reload, n.applyLayers, n.drain = l.reload, l.applyLayers, r.Drain
	return n.core.ServeAdmin(r, core.Controls{Reload: n.Reload, ApplyLayers: n.ApplyLayers, RefreshSecrets: inForce.RefreshSecrets})
}

// reload implements [Node.Reload].
func (l *layered[C]) reload() (Applied, error) {
	l.changing.Lock()
	defer l.changing.Unlock()
	return reloadFile(l.log, l.metrics, l.reread, func(c *reload.Changes, base *C) (Applied, error) {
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
	next, err := l.layUnlessTried(base, service)
	if err != nil {
		return Applied{}, err
	}
	var c reload.Changes
	done, err := l.prepare(&c, next)
	if err != nil {
		c.Discard()
		return Applied{}, err
	}
	c.Commit()
	l.metrics.pending.Set(float64(len(done.Restart)))
	if len(done.Live) > 0 {
		l.log.Info("the service has changed this node's config", "keys", done.Live)
	}
	return done, nil
}

// layUnlessTried is lay, but does not load the config again that Try has just loaded.
func (l *layered[C]) layUnlessTried(base *C, service config.Service) (*layering[C], error) {
	t := l.tried.Swap(nil)
	if t == nil || t.base != base || len(service.Settings) == 0 || !sameJSON(t.service.Settings, service.Settings) {
		return lay(base, service)
	}
	return &layering[C]{base: base, loaded: t.loaded, service: service}, nil
}

// sameJSON reports whether two sets of settings are stored as the same text.
func sameJSON(a, b config.Values) bool {
	x, errA := json.Marshal(a)
	y, errB := json.Marshal(b)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

func lay[C config.Config](base *C, service config.Service) (next *layering[C], err error) {
	next = &layering[C]{base: base, loaded: base, service: service}
	if len(service.Settings) > 0 {
		next.loaded, next.unfit, err = config.Fit(base, service)
	}
	return next, err
}

func (l *layered[C]) prepare(c *reload.Changes, next *layering[C]) (done Applied, err error) {
	if l.stage != nil {
		done, err = l.stage(c, next.loaded)
	}
	c.Add(func() {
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
	base := l.state.Load().base
	loaded, err := config.With(base, service)
	if err == nil {
		l.tried.Store(&layering[C]{base: base, loaded: loaded, service: service})
	}
	return loaded, err
}

// openLayers lays the node's copy of the settings into o.Config.
func openLayers[C config.Config](n *Node, o *Options[C], encoder bool) *layered[C] {
	l := &layered[C]{reread: o.Reread, log: n.core.Log, metrics: n.metrics}
	l.state.Store(&layering[C]{base: o.Config, loaded: o.Config})
	n.core.Settings.Layers = l
	n.core.Settings.Keeper = settings.Open(settings.Options{File: settings.FileOf(o.Config, encoder), Encoder: encoder, Node: l, Log: n.core.Log, Registerer: n.core.Registry})
	o.Config = l.loaded()
	return l
}

// ApplyLayers is [Node.Reload] for a change of the service's machines. It takes the config file as it was last read, since
// an operator may be editing it.
func (n *Node) ApplyLayers() (Applied, error) { return n.applyLayers() }
