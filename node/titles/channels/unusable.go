package channels

import (
	"maps"
	"sync"
)

// An unusableIndex has the added channels that cannot be encoded.
type unusableIndex struct {
	mu     sync.Mutex // guards the rest
	cursor Cursor
	why    map[string]string // by name
}

// unusable returns why added channels cannot be encoded here, as those that a later release on the other origin has
// accepted.
func (l *Lineup) unusable() map[string]string {
	x := &l.unusables
	x.mu.Lock()
	defer x.mu.Unlock()
	names, all := l.AdvanceInputs(&x.cursor)
	if all {
		names, x.why = l.Added.Names(), map[string]string{}
	}
	for _, name := range names {
		delete(x.why, name)
		if err := l.whyUnusable(name); err != nil {
			x.why[name] = err.Error()
		}
	}
	return maps.Clone(x.why)
}

// whyUnusable is unusable for one channel.
func (l *Lineup) whyUnusable(name string) error {
	if l.Added.Definition(name) == nil || l.isConfigured(name) {
		return nil
	}
	_, err := l.definition(name)
	return err
}
