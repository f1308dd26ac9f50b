package originnode

import (
	"log/slog"

	"weir/internal/base/problem"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/operations/health"
	"weir/node/operations/admin"
	"weir/node/system/listen"
	"weir/origin"
)

// A partEnv is what every part of an origin is made with, and where it registers what it adds to the node. The order
// of registration is kept. No part can reach another through it.
type partEnv struct {
	log      *slog.Logger
	registry health.Metrics
	life     *lifecycle.Lifecycle
	sockets  *listen.Sockets
	config   func() *config.Origin // in force

	transport *membership.Transport // nil: the node is no weir serve

	routes    []admin.Route
	shared    []origin.Shared
	warners   []func() problem.List
	preparers []func(c *reload.Changes, next *config.Origin) error
}

// route adds operations to the API.
func (e *partEnv) route(routes ...admin.Route) { e.routes = append(e.routes, routes...) }

// shareWithPeer adds to what the origins of a pair keep the same.
func (e *partEnv) shareWithPeer(s origin.Shared) { e.shared = append(e.shared, s) }

// warnOf adds sources of the warnings that /-/ready shows.
func (e *partEnv) warnOf(warners ...func() problem.List) { e.warners = append(e.warners, warners...) }

// onPrepare adds a step that may refuse a reload.
func (e *partEnv) onPrepare(prepare func(c *reload.Changes, next *config.Origin) error) {
	e.preparers = append(e.preparers, prepare)
}

// onReload adds a step that cannot fail. It runs once all parts have accepted the config.
func (e *partEnv) onReload(apply func(next *config.Origin)) {
	e.onPrepare(func(c *reload.Changes, next *config.Origin) error {
		c.Add(func() { apply(next) }, nil)
		return nil
	})
}

// prepare gets the registered steps of a reload ready.
func (e *partEnv) prepare(c *reload.Changes, next *config.Origin) error {
	for _, prepare := range e.preparers {
		if err := prepare(c, next); err != nil {
			return err
		}
	}
	return nil
}

func (e *partEnv) warnings() (all problem.List) {
	for _, warnings := range e.warners {
		all = append(all, warnings()...)
	}
	return all
}
