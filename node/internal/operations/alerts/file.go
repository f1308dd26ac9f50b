package alerts

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/storage/disk"
)

// saved is the content of [Options.File].
type saved struct {
	history
	Unsent map[string][]*message `json:"unsent,omitempty"` // by the IDs of their targets
}

func (a *Announcer) load() error {
	text, err := os.ReadFile(a.o.File)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var s saved
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		return err
	}
	a.tracker.merge(s.history)
	for id, queue := range s.Unsent {
		s.Unsent[id] = slices.DeleteFunc(queue, func(m *message) bool { return m == nil })
	}
	a.restored = s.Unsent
	return nil
}

// keepSaved writes the file after each change, apart from the rest, so that a disk which hangs delays no message.
func (a *Announcer) keepSaved(ctx context.Context) {
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.changed:
		case <-retry:
		}
		retry = nil
		if !a.save() {
			retry = time.After(lookEvery)
		}
	}
}

// save reports whether the file is up to date. A node that has never had anything to keep makes none.
func (a *Announcer) save() bool {
	a.mu.Lock()
	s := saved{a.tracker.history, map[string][]*message{}}
	s.Entries = maps.Clone(s.Entries)
	maps.Copy(s.Unsent, a.restored)
	for _, b := range a.outboxes {
		if len(b.queue) > 0 {
			s.Unsent[b.id()] = b.queue
		}
	}
	a.mu.Unlock()
	err := s.write(a.o.File)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.unsaved = err
	return err == nil
}

func (s saved) write(file string) error {
	if len(s.Entries)+len(s.Unsent) == 0 || file == "" {
		if _, err := os.Stat(file); err != nil {
			return nil
		}
	}
	return writeJSON(file, s)
}

func writeJSON(file string, content any) error {
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	if err := disk.OS().MkdirAll(filepath.Dir(file)); err != nil {
		return err
	}
	return disk.ReplaceShared(disk.Private(), file, text)
}
