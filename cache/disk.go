package cache

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"time"

	"weir/cache/internal/purge"
	"weir/cache/internal/shelf"
	"weir/internal/storage/disk"
	"weir/internal/transport/web"
)

// openDisk opens the disk tier, if there is one.
func (c *Cache) openDisk() error {
	d := c.opts.Disk
	if d == nil {
		return nil
	}
	if d.FS == nil {
		d.FS = disk.Private()
	}
	s, err := shelf.New(shelf.Options{FS: d.FS, Dir: d.Dir, Max: d.Max, KeepFree: d.KeepFree,
		QueueBytes: min(c.opts.Bytes/16, 64<<20), Patience: d.patience(), Registerer: c.opts.Registerer, Log: c.log,
		Room: func(n int64) bool {
			if n < 0 {
				c.budget.give(-n)
				return true
			}
			return c.reserveFor(other, n)
		}})
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	c.shelf = s
	if c.purgeLog, err = purge.Open(d.FS, d.Dir, &c.purges, c.log); err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return nil
}

// minDiskTTL is how long an object must still be fresh to be written to disk.
const minDiskTTL = 30 * time.Second

// toDisk offers k, which leaves memory, to the disk. The caller holds the lock of k's shard, so
// that Invalidate finds k either in the index or in the disk's queue.
func (c *Cache) toDisk(k *kept, vary []string) {
	o := &k.stored
	if c.shelf == nil || k.purged || k.gone(&c.purges) || o.noCache || o.body.State() != web.Complete || o.TTL(time.Now()) < minDiskTTL {
		return
	}
	at := o.body.at
	o.body.ref()
	t := diskItem{k, vary}
	if !c.shelf.Put(shelf.Item{
		Key: k.key(), Sub: variantID(vary, k.variant), Stamp: versionID(o.head), Len: o.body.Len(),
		Wanted: k.touched.Load() != 0 || at != (shelf.Location{}), At: at, Thing: t,
	}) {
		t.Close()
	}
}

// diskItem is an object on its way to the disk. It is a [shelf.Thing].
type diskItem struct {
	k    *kept
	vary []string
}

func (l diskItem) Meta() []byte {
	return appendMeta(nil, l.k.stored.head, l.k.group, l.vary, l.k.variant, l.k.began)
}

func (l diskItem) View(off int64) []byte {
	p, _ := l.k.stored.body.View(off)
	return p
}

// Close gives up the reference on the body. It is also called under the lock of a shard.
func (l diskItem) Close() { l.k.stored.body.drop() }

// variantID identifies a variant of a key on disk.
func variantID(vary []string, variant string) uint32 {
	if len(vary) == 0 {
		return 0
	}
	h := crc32.NewIEEE()
	for _, name := range vary {
		_, _ = h.Write([]byte(name + "\x00"))
	}
	_, _ = h.Write([]byte(variant))
	return h.Sum32()
}

// versionID identifies a version of a response on disk.
func versionID(h *head) uint32 { return uint32(h.born.UnixMilli()) }

// forgetReplaced removes what k, which was just stored, replaces from the disk's index. Was is the
// head that k renews, if there is one: the disk may keep that if it allows no more than the new
// one. The caller holds the lock of k's shard.
func (c *Cache) forgetReplaced(s *shard, k *kept, was *head) {
	switch {
	case c.shelf == nil:
	case k.stored.body.at != (shelf.Location{}) && (was == nil || !k.stored.stricterThan(was)): // k's body is there
	case len(s.varyOf(k.key())) == 0:
		c.shelf.Forget(k.key()) // there are no variants
	default:
		c.shelf.Forget(k.key(), variantID(s.varyOf(k.key()), k.variant), 0) // 0: from before it had variants
	}
}

// remove is discard for what upstream says is outdated: the disk must not bring it back.
func (c *Cache) remove(k *kept) {
	if c.shelf != nil {
		s := c.shard(c.hash(k.key()))
		s.mu.Lock()
		k.purged = true
		c.shelf.Remove(k.key())
		s.mu.Unlock()
	}
	c.discard(k)
}

// patience returns Patience or its default.
func (d *Disk) patience() time.Duration { return cmp.Or(d.Patience, time.Second) }

// flushing returns a function that reports whether a response that is dropped by Close may still go
// to disk: while there is time.
func (c *Cache) flushing() func(*kept) bool {
	if c.shelf == nil {
		return func(*kept) bool { return false }
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.opts.Disk.patience())
	context.AfterFunc(ctx, cancel)
	return func(k *kept) bool { return c.shelf.Await(ctx, k.stored.body.Len()) }
}

// closeDisk writes what is queued and releases the directory.
func (c *Cache) closeDisk() {
	if c.shelf == nil {
		return
	}
	c.purgeLog.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*c.opts.Disk.patience())
	defer cancel()
	if err := c.shelf.Close(ctx); err != nil {
		c.log.Warn("cannot close the cache's disk tier", "error", err)
	}
}

// verifyFirst is the largest body that is read from disk and verified completely before the waiters
// get it. If it is damaged upstream is asked instead. A larger body is passed on while it is read,
// and cut short if it is damaged.
const verifyFirst = 4 << 20

// loadFromDisk brings the response into memory if it is on disk. If it is fresh all waiters get it.
// If it is stale they start again, and find it in memory, to be revalidated or served stale. False
// means that upstream is to be asked.
func (f *flight) loadFromDisk() (done bool, err error) {
	c := f.c
	if c.shelf == nil || f.private || f.stale != nil || !c.shelf.Has(f.q.Key) {
		return false, nil
	}
	asks := f.q.Header // a slow read that is given up may outlast this leader
	found, err := c.shelf.Get(f.ctx, f.q.Key, func(p []byte) bool {
		m, ok := parseMeta(p)
		return ok && m.answers(asks)
	})
	if err != nil {
		return f.ctx.Err() != nil, context.Cause(f.ctx) // the shelf has counted it
	}
	defer found.Close()
	f.progressed()
	m, ok := parseMeta(found.Meta)
	if !ok || m.born.After(time.Now().Add(time.Second)) || found.Len > c.opts.MaxObject {
		found.Forget() // from the future: its age is not known
		return false, nil
	}
	d := c.headOf(m)
	if m.began > c.Era() || c.purges.Reach(f.q.Key, d.header.Values).Hard > m.began {
		found.Forget() // or from a run whose clock was ahead: later purges have lower numbers
		return false, nil
	}
	// From now on the age is measured, not derived from a clock that may be set.
	now := time.Now()
	m.born = now.Add(m.born.Sub(now))
	f.group = m.group
	in, err := f.newBodyWriter(found.Len)
	if err != nil {
		return false, nil // upstream's response will be passed through
	}
	in.blob.at = found.At
	giveUp := func(err error) (bool, error) {
		in.abort(err)
		in.blob.Close()
		return f.ctx.Err() != nil, context.Cause(f.ctx)
	}
	body := diskBody{found}
	whole := found.Len <= verifyFirst
	if whole {
		if err := in.take(f.ctx, body); err != nil {
			return giveUp(err)
		}
	}
	f.s.mu.Lock()
	late := !f.outdated && !found.Current() // something newer was stored, and may have been evicted again
	f.s.mu.Unlock()
	if late {
		return giveUp(errAlreadySettled)
	}
	f.onDisk = found
	k := keptOf(f.q.Key, c.flightHash(flightKey{f.fk.key, f.fk.variant, false}), max(len(f.fk.variant), len(m.variant)), d, in.blob)
	k.group = f.group
	k.began = m.began
	k.comparedTo.Store(uint32(m.began))
	k.gone(&c.purges) // it can only be stale
	now = time.Now()
	if !k.stored.worthKeeping(now) {
		found.Forget()
		return giveUp(errAlreadySettled)
	}
	if !c.reserveFor(f.group, int64(k.overhead)) {
		return giveUp(ErrNoRoom)
	}
	o := result{object: &k.stored, how: Hit, joined: Joined, keep: k, vary: m.vary, shared: true,
		deliveryOf: validating(f.deliveryFor(response{vary: m.vary}))}
	if !k.stored.fresh(now) || f.q.Validate {
		f.s.mu.Lock()
		f.leader = nil // it starts again as well
		f.s.mu.Unlock()
		o = result{keep: k, vary: m.vary, deliveryOf: func(*waiter) delivery { return askAgain }}
	}
	f.body.Store(in)
	if !f.settle(o) {
		f.refund(k)
		return true, errAlreadySettled
	}
	if whole {
		return true, nil
	}
	if err := in.take(f.ctx, body); err != nil {
		return true, f.bodyError(err)
	}
	f.bodyComplete(in.blob)
	return true, nil
}

// validating makes waiters with Query.Validate start again, and leaves the others to what.
func validating(what func(*waiter) delivery) func(*waiter) delivery {
	return func(w *waiter) delivery {
		switch {
		case w.q.Validate:
			return askAgain
		case what == nil:
			return deliver
		}
		return what(w)
	}
}

// diskBody is a body that is read from disk. It is a [web.Drainer].
type diskBody struct{ *shelf.Found }

// Len implements [web.Body].
func (b diskBody) Len() int64 { return b.Found.Len }

// View implements [web.Body]; such a body is only drained.
func (b diskBody) View(int64) ([]byte, web.State) { return nil, web.Aborted }

// File implements [web.Body].
func (b diskBody) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Watch implements [web.Body].
func (b diskBody) Watch(_ int64, wake func()) (stop func()) {
	wake()
	return func() {}
}

var _ web.Drainer = diskBody{}
