package disk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
)

const (
	savePatience = 2 * time.Second // of a caller of Save
	saveRetry    = 5 * time.Second
)

// A Saver keeps a small file equal to a value in memory. It is safe for concurrent use.
type Saver struct {
	fsys    FS
	name    string
	content func() []byte
	turn    Turn
	fault   atomic.Pointer[error]
}

// NewSaver returns a Saver for a file. Content returns what the file should have now, or nil if it should not exist.
func NewSaver(fsys FS, name string, content func() []byte) *Saver {
	return &Saver{fsys: fsys, name: name, content: content, turn: NewTurn()}
}

// Save writes the file. It returns within two seconds, also if the disk hangs.
func (s *Saver) Save() error {
	_, err := Within(context.Background(), s.turn, savePatience, func() (any, error) { return nil, s.write() })
	if errors.Is(err, ErrHangs) {
		err = fmt.Errorf("write %s: %w", s.name, err)
	}
	s.fault.Store(&err)
	return err
}

// Err returns the error of the last attempt to save.
func (s *Saver) Err() error {
	if last := s.fault.Load(); last != nil {
		return *last
	}
	return nil
}

// Run repeats a failed attempt every few seconds, until ctx is done.
func (s *Saver) Run(ctx context.Context) error {
	for range loop.OnBeat(ctx, saveRetry) {
		if s.Err() != nil {
			_ = s.Save() // Err has the error
		}
	}
	return nil
}

func (s *Saver) write() error {
	dir, data := filepath.Dir(s.name), s.content()
	if data == nil {
		if err := s.fsys.Remove(s.name); errors.Is(err, fs.ErrNotExist) {
			return nil
		} else if err != nil {
			return err
		}
		return s.fsys.SyncDir(dir)
	}
	if err := s.fsys.MkdirAll(dir); err != nil {
		return err
	}
	return Replace(s.fsys, s.name, data)
}
