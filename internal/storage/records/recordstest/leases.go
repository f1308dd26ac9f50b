package recordstest

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"weir/internal/storage/records"
)

// MemoryLeases are [records.Leases] for tests under a fake clock. The zero value holds none.
type MemoryLeases struct {
	mu  sync.Mutex
	all map[[2]string]heldLease
}

type heldLease struct {
	records.Lease
	until time.Time
}

func (l heldLease) excludes(holder string) bool {
	return l.Holder != holder && time.Now().Before(l.until)
}

// Hold implements [records.Leases].
func (m *MemoryLeases) Hold(_ context.Context, l records.Lease) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := [2]string{l.Kind, l.Key}
	if old := m.all[key]; old.excludes(l.Holder) {
		return old.Holder, nil
	}
	if m.all == nil {
		m.all = map[[2]string]heldLease{}
	}
	l.Note = bytes.Clone(l.Note)
	m.all[key] = heldLease{l, time.Now().Add(l.For)}
	return l.Holder, nil
}

// Leases implements [records.Leases].
func (m *MemoryLeases) Leases(_ context.Context, kind string, keys ...string) (found []records.Lease, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.all {
		if l.Kind == kind && (len(keys) == 0 || slices.Contains(keys, l.Key)) {
			l.For = time.Until(l.until)
			found = append(found, l.Lease)
		}
	}
	slices.SortFunc(found, func(a, b records.Lease) int { return cmp.Compare(a.Key, b.Key) })
	return found, nil
}

// Drop implements [records.Leases].
func (m *MemoryLeases) Drop(_ context.Context, kind, key, holder string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if k := [2]string{kind, key}; !m.all[k].excludes(holder) {
		delete(m.all, k)
	}
	return nil
}
