package film

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/storage/blob"
)

const (
	renewEvery = 5 * time.Minute
	// leaseLife is for how long an origin has to see a lease unchanged before it takes its writer for dead.
	leaseLife     = time.Hour
	maxLeaseBytes = 16 << 20
	leaveWithin   = time.Second
	// writeGap is the least time between two changes of one object. R2 and Google refuse more than one a second.
	writeGap = time.Second
)

// errLeased says that a version is being erased when it should be written, or the reverse.
var errLeased = errors.New("another task is at work on this version")

// leases are the versions in a store that this origin writes, holds or erases. It informs other origins by objects: one
// for all that it holds, and one for each version while it writes or erases that, so that no task waits for writeGap.
// A writer and an eraser each store their lease and then read the others', so at least one of them sees the other.
type leases struct {
	store  blob.Store // nil: no other origin uses it
	prefix string     // of the keys of this origin's objects

	turn   chan struct{} // held while leases are written or read; guards what follows
	serial uint64
	holds  *ownLease
	stored map[*ownLease]bool  // those whose object the store may have
	seen   map[string]sighting // by the key of another origin's lease

	mu      sync.Mutex // guards what follows
	writing map[versionID]int
	held    map[versionID]int
	erasing map[versionID]bool
	used    map[versionID]bool // written or held since the last sweep
}

// A lease is the content of an object.
type lease struct {
	Serial  uint64   `json:"serial"`
	Using   []string `json:"using,omitempty"`
	Erasing []string `json:"erasing,omitempty"`
}

// An ownLease is one of this origin's objects.
type ownLease struct {
	lease
	key       string
	written   time.Time
	withdrawn atomic.Bool
}

type sighting struct {
	serial uint64
	since  time.Time
}

func newLeases(store blob.Store, run string) *leases {
	return &leases{store: store, prefix: leasePrefix + run, turn: make(chan struct{}, 1),
		holds: &ownLease{key: leasePrefix + run + ".json"}, stored: map[*ownLease]bool{},
		writing: map[versionID]int{}, held: map[versionID]int{}, erasing: map[versionID]bool{}, used: map[versionID]bool{}}
}

// count changes one of the counters. The caller holds mu.
func (c *leases) count(in map[versionID]int, id versionID, by int) {
	in[id] += by
	if in[id] == 0 {
		delete(in, id)
	}
	c.used[id] = true
}

// hold counts a holder. Other origins learn of it at the next renewal, long before they would erase the version.
func (c *leases) hold(id versionID, by int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count(c.held, id, by)
}

func (c *leases) isHeld(id versionID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held[id] > 0
}

func (c *leases) isWritten(id versionID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writing[id] > 0
}

// takeUsed returns the versions that this origin has used since the last call.
func (c *leases) takeUsed() map[versionID]bool {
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
func (c *leases) toWrite(ctx context.Context, id versionID, f func() error) error {
	c.mu.Lock()
	taken := c.erasing[id]
	c.count(c.writing, id, 1)
	c.mu.Unlock()
	defer c.locked(func() { c.count(c.writing, id, -1) })
	if taken {
		return errLeased
	}
	return c.unless(ctx, lease{Using: []string{id.String()}}, func(others lease) bool { return slices.Contains(others.Erasing, id.String()) }, f)
}

// toErase calls f while no origin writes or holds the version.
func (c *leases) toErase(ctx context.Context, id versionID, f func() error) error {
	c.mu.Lock()
	taken := c.erasing[id] || c.writing[id]+c.held[id] > 0
	if !taken {
		c.erasing[id] = true
	}
	c.mu.Unlock()
	if taken {
		return errLeased
	}
	defer c.locked(func() { delete(c.erasing, id) })
	return c.unless(ctx, lease{Erasing: []string{id.String()}}, func(others lease) bool { return slices.Contains(others.Using, id.String()) }, f)
}

func (c *leases) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// unless stores a lease, and calls f unless the leases of other origins conflict with it.
func (c *leases) unless(ctx context.Context, mine lease, conflicts func(others lease) bool, f func() error) error {
	if c.store == nil {
		return f()
	}
	own := &ownLease{lease: mine, key: c.prefix + "-" + strings.ToLower(rand.Text()) + ".json"}
	defer c.withdraw(ctx, own)
	if err := inTurn(ctx, c.turn, func() error { return c.write(ctx, own) }); err != nil {
		return err
	}
	others, err := c.others(ctx)
	if err != nil {
		return err
	}
	if conflicts(others) {
		return errLeased
	}
	return f()
}

// withdraw has a lease deleted after writeGap. If the store fails, the lease stays until the next renewal, which reports that.
func (c *leases) withdraw(ctx context.Context, own *ownLease) {
	own.withdrawn.Store(true)
	time.AfterFunc(writeGap, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), listTimeout)
		defer cancel()
		_ = inTurn(ctx, c.turn, func() error { return c.delete(ctx, own) })
	})
}

// leave deletes this origin's leases as it stops. If the store fails, others delete them after leaseLife.
func (c *leases) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveWithin)
	defer cancel()
	_ = inTurn(ctx, c.turn, func() error {
		for own := range c.stored {
			_ = c.delete(ctx, own)
		}
		clear(c.stored)
		return nil
	})
}

// write stores a lease with a new serial, by which others see that its origin is alive. The caller holds turn.
func (c *leases) write(ctx context.Context, own *ownLease) error {
	c.serial++
	own.Serial, c.stored[own] = c.serial, true
	text, _ := json.Marshal(own.lease) // strings and numbers cannot fail
	err := writeObject(ctx, c.store, own.key, text)
	own.written = time.Now()
	return err
}

// delete deletes a lease. The caller holds turn.
func (c *leases) delete(ctx context.Context, own *ownLease) error {
	if !c.stored[own] {
		return nil
	}
	err := deleteObject(ctx, c.store, own.key)
	if err == nil {
		delete(c.stored, own)
	}
	return err
}

// renew stores this origin's leases again, and deletes those that are withdrawn.
func (c *leases) renew(ctx context.Context) error {
	if c.store == nil {
		return nil
	}
	return inTurn(ctx, c.turn, func() (failed error) {
		c.holds.Using = nil
		c.locked(func() {
			for id := range c.held {
				c.holds.Using = append(c.holds.Using, id.String())
			}
		})
		c.holds.withdrawn.Store(c.holds.Using == nil)
		if c.holds.Using != nil {
			c.stored[c.holds] = true
		}
		for own := range c.stored {
			switch {
			case time.Since(own.written) < writeGap:
			case own.withdrawn.Load():
				failed = cmp.Or(c.delete(ctx, own), failed)
			default:
				failed = cmp.Or(c.write(ctx, own), failed)
			}
		}
		return failed
	})
}

// others returns the leases of all other origins as one, and deletes those of dead ones.
func (c *leases) others(ctx context.Context) (all lease, err error) {
	if c.store == nil {
		return all, nil
	}
	err = inTurn(ctx, c.turn, func() error {
		ctx, cancel := context.WithTimeout(ctx, objectTimeout)
		defer cancel()
		seen := map[string]sighting{}
		for object, err := range c.store.List(ctx, leasePrefix, "") {
			if err != nil {
				return err
			}
			if strings.HasPrefix(object.Key, c.prefix) {
				continue
			}
			text, err := blob.ReadAll(ctx, c.store, object.Key, maxLeaseBytes)
			if errors.Is(err, blob.ErrNotFound) {
				continue
			} else if err != nil {
				return err
			}
			var one lease
			_ = json.Unmarshal(text, &one) // a damaged one leases nothing until its writer renews it
			last, known := c.seen[object.Key]
			if !known || last.serial != one.Serial {
				last = sighting{one.Serial, time.Now()}
			}
			if time.Since(last.since) > leaseLife {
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
