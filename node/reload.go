package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"weir/internal/base/abridge"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"

	"weir/node/config"
)

// Applied is what a reload did, by config key.
type Applied = api.Reload

// A reloadOutcome tells the operator of a reload that has failed, since a signal has no response.
type reloadOutcome struct {
	mu   sync.Mutex // held during a reload, so that the last one counts
	last atomic.Pointer[error]
}

// maxReloadError is how many bytes of the error a problem shows. A file may have one in each line.
const maxReloadError = 500

func (r *reloadOutcome) warnings() problem.List {
	last := r.last.Load()
	if last == nil || *last == nil {
		return nil
	}
	why := abridge.Text(strings.ReplaceAll((*last).Error(), "\n", "; "), maxReloadError)
	return problem.List{problem.Newf(problem.ReloadRefused, "",
		"the last reload has failed, so the former config is in force: correct the file and reload again, before a restart reads it (%s)", why)}
}

// live holds the config in force, and replaces it as a whole.
type live[C config.Origin | config.Edge] struct {
	sync.Mutex // held during a reload: one at a time

	current atomic.Pointer[C]
	read    *C                                  // current, with the secrets as the files have them
	secrets func(read *C) *C                    // replaces those that others have followed; nil: the node has no such secrets
	prepare func(c *changes, old, new *C) error // gets ready all that differs
	running func() []string                     // the channels that an origin has; nil: the node is no origin

	checkOpen func(*C) error // refuses a config that serves everybody unasked; nil: the node has no viewers
}

// get returns the config in force.
func (l *live[C]) get() *C { return l.current.Load() }

// start puts the first config in force, and returns it with the secrets that count now.
func (l *live[C]) start(read *C) *C {
	l.read = read
	l.current.Store(l.withSecrets(read))
	return l.get()
}

func (l *live[C]) withSecrets(read *C) *C {
	if l.secrets == nil {
		return read
	}
	return l.secrets(read)
}

// refresh puts in force the secrets that count now. It does not read the config file, which an operator may be editing.
func (l *live[C]) refresh() error {
	l.Lock()
	defer l.Unlock()
	var c changes
	if err := l.stageRead(&c, l.read); err != nil {
		c.discard()
		return err
	}
	c.commit()
	return nil
}

// reload reads a config again, has stage get it ready, and puts all of it in force, or nothing.
func reload[C any](log *slog.Logger, m *metrics, reread func() (*C, error), stage func(*changes, *C) (Applied, error)) (Applied, error) {
	done := Applied{Live: []string{}, Restart: []string{}}
	if reread == nil {
		return done, nil
	}
	c := changes{ofFile: true}
	var staged Applied
	next, err := reread()
	if err == nil {
		staged, err = stage(&c, next)
	}
	if err != nil {
		c.discard()
		m.refused.Inc()
		log.Error("reload: the new config cannot be applied, nothing changed", "error", err)
		return Applied{}, err
	}
	c.commit()
	done.Live, done.Restart = append(done.Live, staged.Live...), append(done.Restart, staged.Restart...)
	m.reloaded.Inc()
	m.pending.Set(float64(len(done.Restart)))
	log.Info("reload: applied", "keys", done.Live)
	if len(done.Restart) > 0 {
		log.Warn("reload: these keys changed and need a restart", "keys", done.Restart)
	}
	return done, nil
}

// stage adds to c what puts in force those keys of next that can change while the node runs.
func (l *live[C]) stage(c *changes, next *C) (done api.Reload, err error) {
	var running []string
	if l.running != nil {
		running = l.running()
	}
	adopted := config.Adopt(l.read, next)
	done.Live, done.Restart = config.Split(config.Diff(adopted, next, running...))
	for _, change := range config.Diff(l.read, adopted, running...) {
		done.Live = append(done.Live, change.Key)
	}
	read := config.Live(adopted, next, running...)
	if l.checkOpen != nil { // next has passed, but perhaps by a key that does not take effect yet
		if err := l.checkOpen(read); err != nil {
			return done, fmt.Errorf("until a restart applies %s, the node would be open: %w", strings.Join(done.Restart, ", "), err)
		}
	}
	return done, l.stageRead(c, read)
}

func (l *live[C]) stageRead(c *changes, read *C) error {
	next := l.withSecrets(read)
	c.add(func() {
		l.read = read
		l.current.Store(next)
	}, nil)
	return l.prepare(c, l.get(), next)
}

// changes are the parts of a reload that are ready to be put in force. What can fail has succeeded.
type changes struct {
	commits, discards []func()
	ofFile            bool // the config file was read again
}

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
