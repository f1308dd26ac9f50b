package node

import (
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"weir/internal/base/abridge"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/internal/assembly/reload"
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

// reloadFile reads a config again, has stage get it ready, and puts all of it in force, or nothing.
func reloadFile[C any](log *slog.Logger, m *metrics, reread func() (*C, error), stage func(*reload.Changes, *C) (Applied, error)) (Applied, error) {
	done := Applied{Live: []string{}, Restart: []string{}}
	if reread == nil {
		return done, nil
	}
	c := reload.Changes{OfFile: true}
	var staged Applied
	next, err := reread()
	if err == nil {
		staged, err = stage(&c, next)
	}
	if err != nil {
		c.Discard()
		m.refused.Inc()
		log.Error("reload: the new config cannot be applied, nothing changed", "error", err)
		return Applied{}, err
	}
	c.Commit()
	done.Live, done.Restart = append(done.Live, staged.Live...), append(done.Restart, staged.Restart...)
	m.reloaded.Inc()
	m.pending.Set(float64(len(done.Restart)))
	log.Info("reload: applied", "keys", done.Live)
	if len(done.Restart) > 0 {
		log.Warn("reload: these keys changed and need a restart", "keys", done.Restart)
	}
	return done, nil
}
