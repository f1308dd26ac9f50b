package admin

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/protocol/directory"
)

// An origin announces the newest maxRemovals of the last announceRemovalFor.
const (
	maxRemovals        = 10_000
	announceRemovalFor = 24 * time.Hour
)

// Removals are the titles that were removed at a separate origin since it has started. The zero value has none.
type Removals struct {
	mu     sync.Mutex         // guards titles
	titles *directory.Removed // is replaced, and never changed
}

// add is an [endOfLinks].
func (x *Removals) add(_ context.Context, titles []string) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	next, now := directory.Removed{}, time.Now().UTC()
	if x.titles != nil {
		maps.Copy(next, *x.titles)
	}
	for _, title := range titles {
		next[title] = now
	}
	newestFirst := slices.SortedFunc(maps.Keys(next), func(a, b string) int { return next[b].Compare(next[a]) })
	for i, title := range newestFirst {
		if i >= maxRemovals || now.Sub(next[title]) > announceRemovalFor {
			delete(next, title)
		}
	}
	x.titles = &next
	return 0, nil
}

// Announcing returns the source of a directory that also has the removals.
func (x *Removals) Announcing(source func() *directory.Directory) func() *directory.Directory {
	var last, from *directory.Directory
	var announced *directory.Removed
	return func() *directory.Directory {
		d := source()
		x.mu.Lock()
		defer x.mu.Unlock()
		if d == nil || x.titles == nil {
			return d
		}
		if d != from || x.titles != announced {
			last, from, announced = new(*d), d, x.titles
			last.Removed = *announced
		}
		return last
	}
}
