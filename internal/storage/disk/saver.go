package disk

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
)

const (
	savePatience = 2 * time.Second  // of a caller of Save
	runPatience  = 30 * time.Second // where nobody waits, so that a busy disk raises no warning
	saveRetry    = 5 * time.Second
)

// A Saver keeps a [StateFile] equal to a value in memory, also through a disk that fails or hangs for a while. It is safe
// for concurrent use.
type Saver struct {
	name     string
	write    func() error
	turn     Turn
	wake     chan struct{}
	attempts atomic.Uint64

	mu     sync.Mutex // guards the rest
	newest uint64     // of the attempts that have ended
	fault  error      // of that attempt
}

// NewSaver returns a Saver for the file with a name. write saves the present value there, and is called once at a time.
func NewSaver(name string, write func() error) *Saver {
	return &Saver{name: name, write: write, turn: NewTurn(), wake: make(chan struct{}, 1)}
}

// Save writes the file. It returns within two seconds, also if the disk hangs.
func (s *Saver) Save() error { return s.save(context.Background(), savePatience) }

// Wake has Run write the file. It does not wait.
func (s *Saver) Wake() { loop.Wake(s.wake) }

// Err returns the error of the last attempt to save.
func (s *Saver) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fault
}

// Run writes the file after each Wake, and repeats a failed attempt every few seconds, until ctx is done.
func (s *Saver) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		case <-time.After(loop.ToBeat(saveRetry)):
			if s.Err() == nil {
				continue
			}
		}
		_ = s.save(ctx, runPatience) // Err has the error
	}
}

func (s *Saver) save(ctx context.Context, patience time.Duration) error {
	attempt := s.attempts.Add(1)
	_, err := Within(ctx, s.turn, patience, func() (any, error) { return nil, s.write() })
	if errors.Is(err, ErrHangs) {
		err = fmt.Errorf("write %s: %w", s.name, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if attempt > s.newest && ctx.Err() == nil { // a slow write of an older value must not hide that a newer one is unsaved
		s.newest, s.fault = attempt, err
	}
	return err
}
