package snapshots

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
)

// patience is how long one step may take before operators are warned.
const patience = 15 * time.Minute

// A work is something that is done again and again, and how it has gone.
type work struct {
	failing  problem.Problem // begins its warnings
	log      *slog.Logger
	failures prometheus.Counter

	mu    sync.Mutex // guards the rest
	began time.Time  // zero: it is not being done
	why   string     // it failed the last time; "": it did not
}

func (w *work) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.began = time.Now()
}

// abandon ends an attempt that says nothing about the next.
func (w *work) abandon() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.began = time.Time{}
}

func (w *work) end(err error) {
	why := ""
	if err != nil {
		why = err.Error()
		w.failures.Inc()
	}
	w.mu.Lock()
	before := w.why
	w.began = time.Time{}
	w.why = why
	w.mu.Unlock()
	if err != nil && before == "" {
		w.log.Warn("a snapshot cannot be made or copied, retrying", "error", w.failing.Because(err).Text)
	}
}

func (w *work) hasFailed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.why != ""
}

func (w *work) warnings() problem.List {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case !w.began.IsZero() && time.Since(w.began) > patience:
		return problem.List{w.failing.Because(fmt.Errorf("one has not been written within %.0f minutes, as on a disk or a network that hangs", patience.Minutes()))}
	case w.why != "":
		return problem.List{w.failing.Because(errors.New(w.why))}
	}
	return nil
}

// isFull reports whether an error is for want of room.
func isFull(err error) bool { return errors.Is(err, blob.ErrNoSpace) || disk.IsFull(err) }

// steady returns an error without the names of temporary files, so that a lasting failure keeps one text.
func steady(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%s: %w", e.Op, e.Err)
	}
	return err
}

// failure returns an error of the disk for the API.
func failure(what string, err error) error {
	if isFull(err) {
		return api.Errorf(http.StatusInsufficientStorage, "no_space", "%s: %w", what, err)
	}
	return api.Errorf(http.StatusServiceUnavailable, "disk", "%s: %w", what, err)
}
