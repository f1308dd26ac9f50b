package census

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"weir/edge/history"
)

// HistoryDir is the directory below [Options.Dir] that has the history.
const HistoryDir = "history"

const (
	// keepFree is what the history leaves free of its disk. It is less than a DVR leaves, so that a full DVR does not end
	// the history.
	keepFree = 256 << 20
	// tidyTime is for how long the history may keep the disk's goroutine from the totals.
	tidyTime = step
)

func newShelf(o *Options) *history.Shelf {
	shelf := history.Options{FS: o.FS, Size: o.HistoryMax, KeepFree: keepFree}
	if o.Dir != "" {
		shelf.Dir = filepath.Join(o.Dir, HistoryDir)
	}
	return history.NewShelf(shelf)
}

// Shelf returns the pages of the history that this edge has.
func (c *Census) Shelf() *history.Shelf { return c.store.shelf }

// Read returns the history of a time.
func (c *Census) Read(ctx context.Context, q history.Query) (*history.Result, error) {
	return c.Shelf().Read(ctx, q)
}

// HistoryWarnings returns why some of the history may be missing, or may be lost at a restart.
func (c *Census) HistoryWarnings() []string { return c.store.historyWarnings() }

// tidy saves the history, and until ctx is done also joins its pages.
func (s *store) tidy(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, tidyTime)
	defer cancel()
	switch ok := s.do(func() error { return s.shelf.Tidy(ctx) }, &s.tidied); {
	case ok:
	case s.shelf.Status().Waiting > 0:
		s.faults.write.Inc()
	default:
		s.faults.read.Inc()
	}
}

func (s *store) historyWarnings() (out []string) {
	if s.dir == "" {
		return []string{"this edge keeps the history only in memory: set viewers.dir"}
	}
	status := s.shelf.Status()
	s.mu.Lock()
	defer s.mu.Unlock()
	out = s.delays(&s.tidied, "earlier figures", "newer figures")
	if s.tidied.err != nil {
		out = append(out, fmt.Sprintf("the history cannot be read or saved: %v", s.tidied.err))
	}
	if status.Lost {
		out = append(out, "some of the history could not be saved in time: it is missing unless another edge has it")
	}
	for _, r := range status.Damaged[:min(len(status.Damaged), maxDamaged)] {
		out = append(out, fmt.Sprintf("the history's %s from %s was damaged: its numbers may be missing until another edge has sent them",
			r.Level, time.Unix(r.Start, 0).UTC().Format(time.RFC3339)))
	}
	return out
}
