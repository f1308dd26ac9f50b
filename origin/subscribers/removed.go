package subscribers

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

const (
	// maxRemovals bounds the IDs that wait for [Owners.TakeRemoved].
	maxRemovals = 1000
	// clockSlack is by how many seconds a time of creation may be ahead of this origin's clock.
	clockSlack = 60
)

// removals remembers who was deleted lately.
type removals struct {
	mu     sync.Mutex
	ids    []subscriber.ID
	missed bool
	young  map[string]int64 // the times of creation that a new subscriber of the same key could get again
}

// note is called when e, which may be nil, has replaced old.
func (r *removals) note(old, e *entry) {
	if old == nil || e != nil && e.created == old.created {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.ids) < maxRemovals {
		r.ids = append(r.ids, subscriber.NewID(old.key, old.created))
	} else {
		r.missed = true
	}
	if now := time.Now().Unix(); old.created >= now {
		maps.DeleteFunc(r.young, func(_ string, created int64) bool { return created < now })
		r.young[old.key] = old.created
	}
}

// miss notes that some are not among the IDs.
func (r *removals) miss() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.missed = true
}

// creationTime returns the time for a new subscriber. It is after that of the last one with their key, whose ID and
// profiles they would else have.
func (r *removals) creationTime(key string) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(time.Now().Unix(), r.young[key]+1)
}

// Owners tells the store of profiles which subscribers are gone, and which requests come from edges.
type Owners struct {
	replica *replica
	feed    *Feed
	isOff   bool // subscribers are off
	records records.Store
}

// TakeRemoved returns who was deleted since the last call, and whether those are all. It keeps them until [Owners.Gone]
// can confirm them.
func (ow *Owners) TakeRemoved() (ids []subscriber.ID, all bool) {
	if !ow.feed.isLoaded() {
		return nil, true
	}
	ow.replica.removals.mu.Lock()
	defer ow.replica.removals.mu.Unlock()
	ids, all = ow.replica.removals.ids, !ow.replica.removals.missed
	ow.replica.removals.ids, ow.replica.removals.missed = nil, false
	return ids, all
}

// IsRemoved reports whether a subscriber of a name was removed, and nobody has that name now.
func (ow *Owners) IsRemoved(name string) bool {
	if !ow.feed.isLoaded() {
		return false
	}
	key := subscriber.Fold(name)
	ow.replica.mu.Lock()
	defer ow.replica.mu.Unlock()
	return ow.replica.byKey[key] == nil && ow.replica.isVacated(key)
}

// Admits reports whether a credential is that of an edge.
func (ow *Owners) Admits(credential string) bool {
	return !ow.isOff && ow.feed.admits(credential)
}

// Gone returns those of some subscribers whom a record shows to be deleted. One whom the store merely lacks is not among
// them, since it may be behind, restored or damaged. Nor is anybody while the origin first reads its subscribers:
// viewers would wait for their profiles for that long. [Owners.TakeRemoved] then calls for a sweep.
func (ow *Owners) Gone(ctx context.Context, ids []subscriber.ID) (gone []subscriber.ID, err error) {
	if !ow.feed.isLoaded() {
		ow.replica.removals.miss()
		return nil, nil
	}
	missing := slices.DeleteFunc(slices.Clone(ids), ow.replica.has)
	if len(missing) == 0 {
		return nil, nil
	}
	if err := ow.replica.ready(ctx); err != nil {
		return nil, err
	}
	for _, id := range missing {
		key, created := id.Parts()
		rec, err := ow.records.Get(ctx, subscriberKind, key)
		if err != nil {
			return nil, err
		}
		e, unreadable := decodeEntry(rec)
		replaced := rec.Value == nil || unreadable == nil && e.created != created
		if replaced && created <= time.UnixMilli(rec.Version).Unix()+clockSlack {
			gone = append(gone, id)
		}
	}
	return gone, nil
}
