package membership

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"weir/internal/base/problem"
)

// faults are the failures of the tasks that a machine repeats.
type faults struct {
	log *slog.Logger

	mu   sync.Mutex // guards byID
	byID map[string]problem.Problem
}

// report notes the outcome of a task, and logs a failure once.
func (f *faults) report(ctx context.Context, what problem.Problem, err error) {
	if ctx.Err() != nil {
		return
	}
	f.mu.Lock()
	_, known := f.byID[what.ID()]
	delete(f.byID, what.ID())
	if err != nil {
		f.byID[what.ID()] = what.Because(err)
	}
	f.mu.Unlock()
	if err != nil && !known {
		f.log.Warn(what.Text, "error", err)
	}
}

// current returns the faults of the tasks that have failed last time.
func (f *faults) current() problem.List {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.SortedFunc(maps.Values(f.byID), problem.Compare)
}
