package film

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/blob"
)

const (
	renewEvery = 5 * time.Minute
	// claimLife is for how long an origin has to see a claim unchanged before it takes its writer for dead.
	claimLife     = time.Hour
	maxClaimBytes = 16 << 20
	leaveWithin   = time.Second
)

// errClaimed says that a version is being erased when it should be written, or the reverse.
var errClaimed = errors.New("another task is at work on this version")

// claims are the versions in a store that this origin writes, holds or erases. It tells other origins by one object.
// A writer and an eraser each store their claim and then read the others', so at least one of them sees the other.
type claims struct {
	store blob.Store // nil: no other origin uses it
	key   string

	turn    chan struct{} // held while claims are written or read; guards what follows
	serial  uint64
	written bool                // the store may have the object
	seen    map[string]sighting // by the key of another origin's claim

	mu      sync.Mutex // guards what follows
	writing map[versionID]int
	held    map[versionID]int
	erasing map[versionID]bool
	used    map[versionID]bool // written or held since the last sweep
}

// A claim is one origin's object.
type claim struct {
	Serial  uint64   `json:"serial"`
	Using   []string `json:"using,omitempty"`
	Erasing []string `json:"erasing,omitempty"`
}

type sighting struct {
	serial uint64
	since  time.Time
}

func newClaims(store blob.Store, run string) *claims {
	return &claims{store: store, key: claimPrefix + run + ".json", turn: make(chan struct{}, 1),
		writing: map[versionID]int{}, held: map[versionID]int{}, erasing: map[versionID]bool{}, used: map[versionID]bool{}}
}

// count changes one of the counters. The caller holds mu.
func (c *claims) count(in map[versionID]int, id versionID, by int) {
	if in[id] += by; in[id] == 0 {
		delete(in, id)
	}
	c.used[id] = true
}

// hold counts a holder. Other origins learn of it at the next renewal, long before they would erase the version.
func (c *claims) hold(id versionID, by int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count(c.held, id, by)
}

func (c *claims) isHeld(id versionID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held[id] > 0
}

// takeUsed returns the versions that this origin has used since the last call.
func (c *claims) takeUsed() map[versionID]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	used := c.used
	c.used = map[versionID]bool{}
	for _, in := range []map[versionID]int{c.writing, c.held} {
		for id := range in {
			used[id] = true
		}
	}
	return used
}

// toWrite calls f while no origin erases the version.
func (c *claims) toWrite(ctx context.Context, id versionID, f func() error) error {
	c.mu.Lock()
	taken := c.erasing[id]
	c.count(c.writing, id, 1)
	c.mu.Unlock()
	defer c.withdraw(ctx, func() { c.count(c.writing, id, -1) })
	if taken {
		return errClaimed
	}
	return c.unless(ctx, func(others claim) bool { return slices.Contains(others.Erasing, id.String()) }, f)
}

// toErase calls f while no origin writes or holds the version.
func (c *claims) toErase(ctx context.Context, id versionID, f func() error) error {
	c.mu.Lock()
	taken := c.erasing[id] || c.writing[id]+c.held[id] > 0
	if !taken {
		c.erasing[id] = true
	}
	c.mu.Unlock()
	if taken {
		return errClaimed
	}
	defer c.withdraw(ctx, func() { delete(c.erasing, id) })
	return c.unless(ctx, func(others claim) bool { return slices.Contains(others.Using, id.String()) }, f)
}

func (c *claims) unless(ctx context.Context, conflicts func(others claim) bool, f func() error) error {
	if err := c.renew(ctx); err != nil {
		return err
	}
	others, err := c.others(ctx)
	if err != nil {
		return err
	}
	if conflicts(others) {
		return errClaimed
	}
	return f()
}

// withdraw takes a claim back. If the store fails, the claim stays until the next renewal, which reports that.
func (c *claims) withdraw(ctx context.Context, change func()) {
	c.mu.Lock()
	change()
	c.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	_ = c.renew(ctx)
}

// leave deletes this origin's claim as it stops. If the store fails, others delete it after claimLife.
func (c *claims) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveWithin)
	defer cancel()
	_ = inTurn(ctx, c.turn, func() error { return c.delete(ctx) })
}

// delete deletes this origin's claim. The caller holds turn.
func (c *claims) delete(ctx context.Context) error {
	if !c.written {
		return nil
	}
	err := deleteObject(ctx, c.store, c.key)
	c.written = err != nil
	return err
}

// renew stores this origin's claim, or deletes it if it is empty.
func (c *claims) renew(ctx context.Context) error {
	if c.store == nil {
		return nil
	}
	return inTurn(ctx, c.turn, func() error {
		c.serial++
		mine := claim{Serial: c.serial}
		c.mu.Lock()
		for _, id := range slices.AppendSeq(slices.Collect(maps.Keys(c.writing)), maps.Keys(c.held)) {
			mine.Using = append(mine.Using, id.String())
		}
		for id := range c.erasing {
			mine.Erasing = append(mine.Erasing, id.String())
		}
		c.mu.Unlock()
		if len(mine.Using)+len(mine.Erasing) > 0 {
			c.written = true
			text, _ := json.Marshal(mine) // strings and numbers cannot fail
			return writeObject(ctx, c.store, c.key, text)
		}
		return c.delete(ctx)
	})
}

// others returns the claims of all other origins as one, and deletes those of dead ones.
func (c *claims) others(ctx context.Context) (all claim, err error) {
	if c.store == nil {
		return all, nil
	}
	err = inTurn(ctx, c.turn, func() error {
		ctx, cancel := context.WithTimeout(ctx, objectTimeout)
		defer cancel()
		seen := map[string]sighting{}
		for object, err := range c.store.List(ctx, claimPrefix, "") {
			if err != nil {
				return err
			}
			if object.Key == c.key {
				continue
			}
			text, err := blob.ReadAll(ctx, c.store, object.Key, maxClaimBytes)
			if errors.Is(err, blob.ErrNotFound) {
				continue
			} else if err != nil {
				return err
			}
			var one claim
			_ = json.Unmarshal(text, &one) // a damaged one claims nothing until its writer renews it
			last, known := c.seen[object.Key]
			if !known || last.serial != one.Serial {
				last = sighting{one.Serial, time.Now()}
			}
			if time.Since(last.since) > claimLife {
				if err := c.store.Delete(ctx, object.Key); err != nil {
					return err
				}
				continue
			}
			seen[object.Key] = last
			all.Using, all.Erasing = append(all.Using, one.Using...), append(all.Erasing, one.Erasing...)
		}
		c.seen = seen
		return nil
	})
	return all, err
}

func (l *Library) renewClaims(ctx context.Context) error { return l.main.claims.renew(ctx) }
