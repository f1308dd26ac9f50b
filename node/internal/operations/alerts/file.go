package alerts

import (
	"maps"
	"os"
	"slices"
)

// saved is the content of [Options.File].
type saved struct {
	history
	Unsent map[string][]*message `json:"unsent,omitempty"` // by the IDs of their targets
}

func (a *Announcer) load() error {
	var s saved
	if found, err := a.file.Load(&s); !found || err != nil {
		return err
	}
	a.tracker.merge(s.history)
	for id, queue := range s.Unsent {
		s.Unsent[id] = slices.DeleteFunc(queue, func(m *message) bool { return m == nil })
	}
	a.restored = s.Unsent
	return nil
}

// write saves the file. A node that has never had anything to keep makes none.
func (a *Announcer) write() error {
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
	if len(s.Entries)+len(s.Unsent) == 0 {
		if _, err := os.Stat(a.file.Name); err != nil {
			return nil
		}
	}
	return a.file.Save(s)
}
