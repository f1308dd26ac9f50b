package cache

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// A tier is the place of a stored response.
type tier uint8

const (
	nowhere tier = iota // not stored: not yet, or no longer
	young               // among the newest bytes, first in, first out
	memory              // among those that the policy expects to be used again
	tierCount
)

func (t tier) String() string { return [...]string{"held", "young", "memory"}[t] }

// A group is one of the kinds of objects that share the young tier.
type group uint8

const (
	live     group = iota // playlists, segments and init segments of live channels
	recorded              // recordings, and time-shift far behind
	other                 // everything else: files, pages
	groups
)

func (g group) String() string { return [...]string{"live", "recorded", "other"}[g] }

// Shares divides the young tier, in per cent. Each group has its share for sure; what it does not
// use the others may have until it does. The zero Shares are the default: 70, 20 and 10.
type Shares struct{ Live, Recorded, Other int }

var defaultShares = Shares{70, 20, 10}

func (s Shares) valid() bool {
	return min(s.Live, s.Recorded, s.Other) >= 0 && s.Live+s.Recorded+s.Other <= 100
}

// oldContent is the age from which on content is not live.
const oldContent = 10 * time.Minute

// groupOf returns the group of a response: by the request, which may know, or else by its dates,
// since file servers send when a recording was last changed. An init segment is as old as its
// channel.
func groupOf(q Query, lastModified string, received time.Time, age time.Duration) group {
	switch {
	case q.Recorded:
		return recorded
	case q.Class == Other || q.Class >= classes:
		return other
	case q.Class == Init:
		return live
	case age > oldContent:
		return recorded
	}
	if made, ok := web.ParseHTTPDate(lastModified); ok && received.Sub(made) > oldContent {
		return recorded
	}
	return live
}

// tiers decides what is evicted first. The goroutine that moves a response to nowhere, under mu,
// also removes it from the index and gives its bytes back.
type tiers struct {
	mu     sync.Mutex    // guards the lists, and the tier of each stored response
	young  [groups]list  // each first in, first out
	memory list          // by age; the policy says what is evicted
	share  [groups]int64 // bytes of the young tier that are a group's for sure
	max    [tierCount]int64
	policy *policy
	eras   map[uint64]int // number of stored responses by their number of the last purge
}

func (t *tiers) init(c *Cache, youngMax, memoryMax int64, shares Shares) (err error) {
	t.max[young], t.max[memory] = youngMax, memoryMax
	for g, percent := range [groups]int{shares.Live, shares.Recorded, shares.Other} {
		t.share[g] = youngMax / 100 * int64(percent)
	}
	t.policy, err = newPolicy(memoryMax, policyEvents{
		gone:    func(k *kept) { c.evictFromMemory(k) },
		evicted: func() { c.metrics.evicted(memory) },
		refused: func() { c.metrics.rejected[refusedByPolicy].Inc() },
	})
	return err
}

// list returns the list that k is in. The caller holds t.mu.
func (t *tiers) list(k *kept) *list {
	if k.tier == memory {
		return &t.memory
	}
	return &t.young[k.group]
}

// add puts k into the young tier. Its body is counted once it is complete; until then it counts as
// in flight.
func (t *tiers) add(k *kept) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k.tier, k.cost = young, int64(k.overhead)
	if !k.stored.Filling() {
		k.cost += k.stored.body.charged.Load()
	}
	t.list(k).push(k)
	if t.eras == nil {
		t.eras = map[uint64]int{}
	}
	t.eras[k.began]++
}

// gone notes that k is in no list any more. The caller holds t.mu.
func (t *tiers) gone(k *kept) {
	k.tier = nowhere
	t.eras[k.began]--
	if t.eras[k.began] == 0 {
		delete(t.eras, k.began)
	}
}

// oldestEra returns the lowest number of the last purge that any stored response has, at most the
// given one.
func (t *tiers) oldestEra(most uint64) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	for era := range t.eras {
		most = min(most, era)
	}
	return most
}

// complete counts the body of k, now that it is complete.
func (t *tiers) complete(k *kept) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k.tier != nowhere && k.cost == int64(k.overhead) {
		n := k.stored.body.charged.Load()
		k.cost += n
		t.list(k).bytes += n
	}
}

// stands reports whether k is in the given tier.
func (t *tiers) stands(k *kept, in tier) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return k.tier == in
}

// remove moves k to nowhere from the given tier or, if that is nowhere, from any. False means that
// another goroutine did, and that nothing is left to do.
func (t *tiers) remove(k *kept, from tier) (tier, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	was := k.tier
	if was == nowhere || from != nowhere && from != was {
		return nowhere, false
	}
	t.list(k).unlink(k)
	t.gone(k)
	return was, true
}

// overShare returns the groups of the young tier that exceed their share, the worst first. The
// caller holds t.mu.
func (t *tiers) overShare() []group {
	over := make([]group, 0, groups)
	for g := range groups {
		if t.young[g].bytes > t.share[g] {
			over = append(over, g)
		}
	}
	slices.SortFunc(over, func(a, b group) int {
		return cmp.Compare(t.young[b].bytes-t.share[b], t.young[a].bytes-t.share[a])
	})
	return over
}

func (t *tiers) youngBytes() (n, objects int64) {
	for g := range t.young {
		n += t.young[g].bytes
		objects += t.young[g].n
	}
	return n, objects
}

// overflow takes a complete response from the young tier if that is too large: the oldest of the
// group that exceeds its share most. It moves to memory if it can still be used.
func (t *tiers) overflow(now time.Time) (k *kept, to tier) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n, _ := t.youngBytes(); n <= t.max[young] {
		return nil, nowhere
	}
	for _, g := range t.overShare() {
		k = t.young[g].oldest(func(k *kept) bool { return !k.stored.Filling() })
		if k != nil {
			break
		}
	}
	if k == nil {
		return nil, nowhere
	}
	t.list(k).unlink(k)
	if !k.stored.worthKeeping(now) {
		t.gone(k)
		return k, nowhere
	}
	k.tier = memory
	t.memory.push(k)
	return k, memory
}

// victim takes the response out of its tier that is evicted first when the budget is spent and
// something of group g is to be stored. The order is: what exceeds its share (memory, if its policy
// lags behind, then the young tier); then memory; then g's own young. Live objects may displace the
// last of the others, never the other way round. Bodies that are read or still arriving are spared:
// evicting them would free nothing. The caller must unlink the victim.
func (t *tiers) victim(g group) (*kept, tier) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var order [2*groups + 2]*list
	in := order[:0]
	if t.memory.bytes > t.max[memory] {
		in = append(in, &t.memory)
	}
	for _, over := range t.overShare() {
		in = append(in, &t.young[over])
	}
	in = append(in, &t.memory, &t.young[g])
	for other := range groups {
		if other != live && other != g {
			in = append(in, &t.young[other])
		}
	}
	for _, l := range in {
		if k := l.oldest(func(k *kept) bool { return k.stored.body.idle() }); k != nil { // a body that arrives is never idle
			was := k.tier
			l.unlink(k)
			t.gone(k)
			return k, was
		}
	}
	return nil, nowhere
}

// usage returns how many bytes and objects a tier holds.
func (t *tiers) usage(of tier) (bytes, objects int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if of == memory {
		return t.memory.bytes, t.memory.n
	}
	return t.youngBytes()
}

// groups returns what each group has in the young tier.
func (t *tiers) groups() (all []Group) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for g := range groups {
		all = append(all, Group{g.String(), Tier{Bytes: t.young[g].bytes, Share: t.share[g], Objects: t.young[g].n}})
	}
	return all
}

// close drops everything.
func (t *tiers) close(c *Cache) {
	t.policy.close()
	flush := c.flushing()
	lists := []*list{&t.memory}
	for g := range t.young {
		lists = append(lists, &t.young[g])
	}
	for _, l := range lists {
		for {
			t.mu.Lock()
			k := l.head
			t.mu.Unlock()
			if k == nil {
				break
			}
			if from, ok := t.remove(k, nowhere); ok {
				c.unlink(k, from, flush(k))
			}
		}
	}
}

// trim evicts from the young tier until it fits.
func (c *Cache) trim() {
	for {
		k, to := c.tiers.overflow(time.Now())
		switch {
		case k == nil:
			return
		case to == nowhere:
			c.metrics.evicted(young)
			c.evict(k, young)
		case !c.tiers.policy.set(k):
			// A set that returns false never calls back: k is still ours.
			c.metrics.rejected[refusedByQueue].Inc()
			c.evictFromMemory(k)
		case !c.tiers.stands(k, memory):
			c.tiers.policy.del(k) // it was removed before the policy knew it
		}
	}
}

// discard removes k from whatever tier it is in.
func (c *Cache) discard(k *kept) {
	if from, ok := c.tiers.remove(k, nowhere); ok {
		c.drop(k, from)
	}
}

// evictFromMemory removes k because the policy has let it go.
func (c *Cache) evictFromMemory(k *kept) {
	if _, ok := c.tiers.remove(k, memory); ok {
		c.evict(k, nowhere)
	}
}

// drop ends the store's hold on k, which was moved from a tier to nowhere.
func (c *Cache) drop(k *kept, from tier) { c.unlink(k, from, false) }

// evict is drop for lack of room: k may go to disk.
func (c *Cache) evict(k *kept, from tier) { c.unlink(k, from, true) }

func (c *Cache) unlink(k *kept, from tier, toDisk bool) {
	s := c.shard(c.hash(k.key()))
	s.mu.Lock()
	vary, found := s.remove(k)
	if toDisk && found { // otherwise something newer has replaced it
		c.toDisk(k, vary)
	}
	s.mu.Unlock()
	if from == memory {
		c.tiers.policy.del(k)
	}
	c.budget.give(int64(k.overhead))
	k.stored.body.Close()
}

// touch tells the policy that k is used, at most once a second. The number of seconds in which an
// object was used is a better measure than the number of requests, and costs the most popular
// objects nothing.
func (c *Cache) touch(k *kept, now time.Time) {
	if sec := uint32(now.Unix()); k.touched.Load() != sec {
		k.touched.Store(sec)
		c.tiers.policy.touch(k.id)
	}
}

// A list holds the responses of one tier or group, the newest at its head.
type list struct {
	head, tail *kept
	n, bytes   int64
}

func (l *list) push(k *kept) {
	k.newer, k.older = nil, l.head
	if l.head != nil {
		l.head.newer = k
	} else {
		l.tail = k
	}
	l.head = k
	l.n++
	l.bytes += k.cost
}

func (l *list) unlink(k *kept) {
	if k.newer != nil {
		k.newer.older = k.older
	} else {
		l.head = k.older
	}
	if k.older != nil {
		k.older.newer = k.newer
	} else {
		l.tail = k.newer
	}
	k.newer, k.older = nil, nil
	l.n--
	l.bytes -= k.cost
}

// oldest returns the oldest response for which may is true, or nil if there is none among the last
// searchDepth.
func (l *list) oldest(may func(*kept) bool) *kept {
	k := l.tail
	for range searchDepth {
		if k == nil || may(k) {
			return k
		}
		k = k.newer
	}
	return nil
}

// searchDepth bounds how many responses are looked at to find a victim. Each paused viewer may hold one of the oldest.
const searchDepth = 1 << 13

// beingRead returns the bytes of the oldest responses that readers keep from being evicted. In a full cache those gather
// at the ends of the lists, so it stops after a few others.
func (t *tiers) beingRead() (bytes int64) {
	const maxIdle = 64
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range [...]*list{&t.memory, &t.young[live], &t.young[recorded], &t.young[other]} {
		idle := 0
		l.oldest(func(k *kept) bool {
			if k.stored.body.idle() {
				idle++
			} else {
				bytes += k.cost
			}
			return idle == maxIdle
		})
	}
	return bytes
}

// A budget counts the bytes of bodies and headers. It never shows less than is used: bytes are
// charged before memory is allocated, and given back after it is freed.
type budget struct {
	limit int64
	used  atomic.Int64
}

// take charges n bytes, unless that would exceed the limit.
func (b *budget) take(n int64) bool {
	for {
		used := b.used.Load()
		if used+n > b.limit {
			return false
		}
		if b.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

func (b *budget) give(n int64) { b.used.Add(-n) }

// reserve is reserveFor the live group, which may use everything.
func (c *Cache) reserve(n int64) bool { return c.reserveFor(live, n) }

// reserveFor charges n bytes for something of group g, and evicts until they fit. False means that
// nothing is left that could be evicted: the rest is in flight, being read, or the share of live
// objects.
func (c *Cache) reserveFor(g group, n int64) bool {
	for !c.budget.take(n) {
		if c.held()+n > c.budget.limit {
			return false // even an empty store would not do: spare it
		}
		k, from := c.tiers.victim(g)
		if k == nil {
			return false
		}
		c.metrics.evicted(from)
		c.evict(k, from)
	}
	return true
}
