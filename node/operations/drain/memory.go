package drain

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

// FileName is that of the file in an edge's state directory which exists while an operator has the edge drained.
const FileName = "drained"

// What a [Memory] passes to the next process.
const (
	drained   = "drained\n"
	inService = "in service\n"
)

// MemoryOptions configures a [Memory]. Only File may be empty.
type MemoryOptions struct {
	File string // "": the edge has no directory
	// Carry has a restart pass some state to the next process, and returns what the last one has passed.
	Carry func(state func() []byte) (former []byte)
	// Apply drains the running edge, or undrains it.
	Apply func(drained bool) (api.Drained, error)
	Log   *slog.Logger
}

// A Memory drains an edge, and remembers that through restarts and crashes until the undrain.
type Memory struct {
	apply   func(drained bool) (api.Drained, error)
	saver   *disk.Saver // nil: the edge has no directory
	lasting atomic.Bool
	stale   bool // the process before could not update the file

	changing sync.Mutex // is held through a change, so that the file follows the last one
}

// OpenMemory reads whether the edge was drained when it last ran. It does not apply that.
func OpenMemory(o MemoryOptions) *Memory {
	m := &Memory{apply: o.Apply}
	if o.File != "" {
		file := &disk.StateFile[[]byte]{Name: o.File, DirMode: 0o700}
		m.saver = disk.NewSaver(o.File, func() error { return m.write(file) })
		_, err := os.Stat(o.File)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			o.Log.Warn("cannot tell whether the edge was drained, so it takes viewers", "error", err)
		}
		m.lasting.Store(err == nil)
	}
	if former := o.Carry(m.carried); former != nil {
		was := string(former) == drained
		m.stale = m.IsDrained() != was
		m.lasting.Store(was)
	}
	return m
}

// IsDrained reports whether the next start finds the edge drained.
func (m *Memory) IsDrained() bool { return m.lasting.Load() }

// Change applies an order, and stores it. A drain until the stop leaves an earlier lasting one in force.
func (m *Memory) Change(order api.DrainOrder) (api.Drained, error) {
	m.changing.Lock()
	defer m.changing.Unlock()
	d, err := m.apply(order != api.Undrain)
	if err != nil {
		return d, err
	}
	if order != api.DrainUntilStop {
		m.lasting.Store(order == api.Drain)
	}
	if m.saver == nil {
		return d, nil
	}
	if order != api.DrainUntilStop {
		_ = m.saver.Save() // Warnings has the error
	}
	d.Unsaved = strings.Join(m.Warnings().Texts(), "")
	d.Lasts = m.IsDrained() && d.Unsaved == ""
	return d, nil
}

// Run stores what could not be stored at first, until ctx is done.
func (m *Memory) Run(ctx context.Context) error {
	if m.saver == nil {
		return nil
	}
	if m.stale {
		_ = m.saver.Save() // Warnings has the error
	}
	return m.saver.Run(ctx)
}

// Warnings says that the file is not up to date, if so.
func (m *Memory) Warnings() problem.List {
	if m.saver == nil {
		return nil
	}
	err := m.saver.Err()
	switch {
	case err == nil:
		return nil
	case m.IsDrained():
		return problem.List{problem.Newf(problem.DrainUnsaved, "", "the drain is not stored, so it ends when the edge stops: %v", err)}
	}
	return problem.List{problem.Newf(problem.DrainUnsaved, "", "the undrain is not stored, so the edge may be drained after its next start: %v", err)}
}

func (m *Memory) write(file *disk.StateFile[[]byte]) error {
	if m.IsDrained() {
		return file.Save([]byte(drained))
	}
	return file.Remove()
}

func (m *Memory) carried() []byte {
	if m.IsDrained() {
		return []byte(drained)
	}
	return []byte(inService)
}
