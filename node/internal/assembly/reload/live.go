package reload

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"weir/internal/protocol/api"
	"weir/node/config"
)

// Config holds the config in force, and replaces it as a whole.
type Config[C config.Origin | config.Edge] struct {
	sync.Mutex // held during a reload: one at a time

	current atomic.Pointer[C]
	read    *C                                  // current, with the secrets as the files have them
	Secrets func(read *C) *C                    // replaces those that others have followed; nil: the node has no such secrets
	Prepare func(c *Changes, old, new *C) error // gets ready all that differs
	Running func() []string                     // the channels that an origin has; nil: the node is no origin

	CheckOpen func(*C) error // refuses a config that serves everybody unasked; nil: the node has no viewers
}

// Get returns the config in force.
func (l *Config[C]) Get() *C { return l.current.Load() }

// Start puts the first config in force, and returns it with the secrets that count now.
func (l *Config[C]) Start(read *C) *C {
	l.read = read
	l.current.Store(l.withSecrets(read))
	return l.Get()
}

func (l *Config[C]) withSecrets(read *C) *C {
	if l.Secrets == nil {
		return read
	}
	return l.Secrets(read)
}

// RefreshSecrets puts in force the secrets that count now. It does not read the config file, which an operator may be editing.
func (l *Config[C]) RefreshSecrets() error {
	l.Lock()
	defer l.Unlock()
	var c Changes
	if err := l.stageRead(&c, l.read); err != nil {
		c.Discard()
		return err
	}
	c.Commit()
	return nil
}

// Stage adds to c what puts in force those keys of next that can change while the node runs.
func (l *Config[C]) Stage(c *Changes, next *C) (done api.Reload, err error) {
	var running []string
	if l.Running != nil {
		running = l.Running()
	}
	adopted := config.Adopt(l.read, next)
	done.Live, done.Restart = config.Split(config.Diff(adopted, next, running...))
	for _, change := range config.Diff(l.read, adopted, running...) {
		done.Live = append(done.Live, change.Key)
	}
	read := config.Live(adopted, next, running...)
	if l.CheckOpen != nil { // next has passed, but perhaps by a key that does not take effect yet
		if err := l.CheckOpen(read); err != nil {
			return done, fmt.Errorf("until a restart applies %s, the node would be open: %w", strings.Join(done.Restart, ", "), err)
		}
	}
	return done, l.stageRead(c, read)
}

func (l *Config[C]) stageRead(c *Changes, read *C) error {
	next := l.withSecrets(read)
	c.Add(func() {
		l.read = read
		l.current.Store(next)
	}, nil)
	return l.Prepare(c, l.Get(), next)
}
