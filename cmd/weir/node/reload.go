package node

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"weir/internal/web"

	"weir/cmd/weir/config"
)

// Applied is what a reload did, by config key.
type Applied struct {
	Live    []string `json:"applied"`       // changed, and in force now
	Restart []string `json:"needs_restart"` // changed, and not in force until the node is restarted
}

// live holds the config in force, and replaces it as a whole.
type live[C config.Origin | config.Edge] struct {
	mu      sync.Mutex // held during a reload: one at a time
	current atomic.Pointer[C]
	reread  func() (*C, error)                  // nil: there is nothing to read again
	prepare func(c *changes, old, new *C) error // gets ready all that differs
	running func() []string                     // the channels that an origin has; nil: the node is no origin
	log     *slog.Logger
	metrics *metrics
}

func (l *live[C]) get() *C { return l.current.Load() }

// reload implements [Node.Reload].
func (l *live[C]) reload() (Applied, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	done := Applied{Live: []string{}, Restart: []string{}}
	if l.reread == nil {
		return done, nil
	}
	next, err := l.reread()
	if err == nil {
		old := l.get()
		var running []string
		if l.running != nil {
			running = l.running()
		}
		live, restart := config.Split(config.Diff(old, next, running...))
		done.Live, done.Restart = append(done.Live, live...), append(done.Restart, restart...)
		err = l.apply(old, config.Live(old, next, running...))
	}
	if err != nil {
		l.metrics.refused.Inc()
		l.log.Error("reload: the new config cannot be applied, nothing changed", "error", err)
		return Applied{}, err
	}
	l.metrics.reloaded.Inc()
	l.metrics.pending.Set(float64(len(done.Restart)))
	l.log.Info("reload: applied", "keys", done.Live)
	if len(done.Restart) > 0 {
		l.log.Warn("reload: these keys changed and need a restart", "keys", done.Restart)
	}
	return done, nil
}

// apply puts new in force: all of it, or nothing.
func (l *live[C]) apply(old, new *C) error {
	var c changes
	if err := l.prepare(&c, old, new); err != nil {
		c.discard()
		return err
	}
	l.current.Store(new)
	c.commit()
	return nil
}

// changes are the parts of a reload that are ready to be put in force. What can fail has succeeded.
type changes struct{ commits, discards []func() }

// add takes in what puts one change in force and what frees it instead; nil: nothing is to be freed.
func (c *changes) add(commit, discard func()) {
	c.commits = append(c.commits, commit)
	if discard != nil {
		c.discards = append(c.discards, discard)
	}
}

func (c *changes) commit() {
	for _, f := range c.commits {
		f()
	}
}

func (c *changes) discard() {
	for _, f := range c.discards {
		f()
	}
}

// A replaceableHandler passes requests to the handler that a reload put in force last.
type replaceableHandler struct{ current atomic.Pointer[web.Handler] }

func (r *replaceableHandler) replace(h web.Handler) { r.current.Store(&h) }

// Serve implements [web.Handler].
func (r *replaceableHandler) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	return (*r.current.Load()).Serve(ctx, req)
}
