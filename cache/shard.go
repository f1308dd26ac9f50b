package cache

import (
	"slices"
	"strings"
	"sync"
	"time"

	"weir/cache/internal/header"
	"weir/cache/internal/purge"
	"weir/internal/transport/web"
)

const (
	shards      = 64
	maxVariants = 64 // of one key that are stored
)

// A shard is the part of the index for the keys of one hash class: stored responses, running fills
// and recent failures, which change in one step when a response arrives.
//
// Locks are taken in this order: shard.mu, then tiers.mu. No callback, no fill and no call into the
// memory tier's policy runs under either.
type shard struct {
	headers     *header.Table
	purges      *purge.History
	mu          sync.RWMutex // guards the rest, and the waiters of its flights
	entries     map[string]*entry
	flights     map[flightKey]*flight // those whose response header is not known yet
	failed      map[uint64]failure    // by hash of flight key: fills that have just failed
	unshareable map[uint64]time.Time  // by hash of key: until when responses are taken to be private
}

// An entry holds all variants of one key, the newest first.
type entry struct {
	vary  []string // request fields that select the variant, sorted; at most header.MaxVary
	first *kept
}

func (s *shard) init(t *header.Table, p *purge.History) {
	s.headers, s.purges = t, p
	s.entries = map[string]*entry{}
	s.flights = map[flightKey]*flight{}
	s.failed = map[uint64]failure{}
	s.unshareable = map[uint64]time.Time{}
}

// failure returns how the last flight with this key failed, if that was just now.
func (s *shard) failure(hash uint64, now time.Time) (failure, bool) {
	m, ok := s.failed[hash]
	if ok && !now.Before(m.until) {
		delete(s.failed, hash)
		return failure{}, false
	}
	return m, ok
}

func (s *shard) remember(hash uint64, failed failure, now time.Time) {
	limitSize(s.failed, func(m failure) bool { return !now.Before(m.until) })
	s.failed[hash] = failed
}

// isUnshareable reports whether responses for the key are taken to be private.
func (s *shard) isUnshareable(hash uint64, now time.Time) bool {
	until, ok := s.unshareable[hash]
	if ok && !now.Before(until) {
		delete(s.unshareable, hash)
		return false
	}
	return ok
}

func (s *shard) markUnshareable(hash uint64, now time.Time) {
	limitSize(s.unshareable, func(until time.Time) bool { return !now.Before(until) })
	s.unshareable[hash] = now.Add(bypassTTL)
}

// joinable returns the flight that a request may wait for. A request that must not wait for a peer
// only joins flights of its own kind: others may be waiting for a peer that waits for this edge.
func (s *shard) joinable(fk flightKey) *flight {
	if f := s.current(fk); f != nil {
		return f
	}
	fk.noPeer = true
	return s.current(fk)
}

// inProgress reports whether there is a flight of either kind for the request.
func (s *shard) inProgress(fk flightKey) bool {
	fk.noPeer = false
	return s.joinable(fk) != nil
}

// find returns the variant that fits the request, fresh or not, or nil. Purged responses are not
// found; they are evicted when their turn comes.
func (s *shard) find(key string, h *web.Header) *kept {
	e := s.entries[key]
	if e == nil {
		return nil
	}
	k := e.first
	if len(e.vary) > 0 {
		var buf [256]byte
		k = e.variant(header.AppendVariant(buf[:0], e.vary, h))
	}
	if k == nil || k.gone(s.purges) {
		return nil
	}
	return k
}

// varyOf returns the request fields that select among the variants of key.
func (s *shard) varyOf(key string) []string {
	if e := s.entries[key]; e != nil {
		return e.vary
	}
	return nil
}

// put stores k, which answers a request with header h and depends on the fields vary. It returns
// what k displaces. A response that depends on a new field displaces all others: it is not known
// what their requests had in it.
func (s *shard) put(k *kept, vary []string, h *web.Header) (displaced []*kept) {
	e := s.entries[k.key()]
	if e == nil {
		e = &entry{}
		s.entries[k.key()] = e
	}
	if all := header.Union(e.vary, vary); len(all) > len(e.vary) {
		if len(all) > header.MaxVary {
			all = vary // upstream names ever new fields: forget the old ones, with all variants that depend on them
		}
		displaced = e.all()
		for _, old := range displaced {
			e.unlink(old)
		}
		e.vary = s.headers.Vary(all)
	}
	k.variant = ""
	if len(e.vary) > 0 {
		k.variant = s.headers.Variant(header.AppendVariant(nil, e.vary, h))
	}
	if old := e.variant([]byte(k.variant)); old != nil {
		displaced = append(displaced, old)
		e.unlink(old)
	} else if e.count() >= maxVariants {
		last := e.leastRecentlyUsed()
		displaced = append(displaced, last)
		e.unlink(last)
	}
	k.next, e.first = e.first, k
	return displaced
}

// replace puts k, a renewed head of old, in its place. False means that old is not there any more.
func (s *shard) replace(old, k *kept) bool {
	e := s.entries[old.key()]
	if e == nil || !e.unlink(old) {
		return false
	}
	k.variant = old.variant
	k.next, e.first = e.first, k
	return true
}

// remove removes k if it is there, and returns the fields that selected its variant.
func (s *shard) remove(k *kept) (vary []string, found bool) {
	e := s.entries[k.key()]
	if e == nil {
		return nil, false
	}
	found = e.unlink(k)
	if e.first == nil {
		delete(s.entries, k.key())
	}
	return e.vary, found
}

// holding returns the stored responses for key that have the body b.
func (s *shard) holding(key string, b *blob) []*kept {
	e := s.entries[key]
	if e == nil {
		return nil
	}
	return slices.DeleteFunc(e.all(), func(k *kept) bool { return k.stored.body != b })
}

// all returns all variants stored for key.
func (s *shard) all(key string) []*kept {
	if e := s.entries[key]; e != nil {
		return e.all()
	}
	return nil
}

// othersThan reports whether there are usable variants for key beside k.
func (s *shard) othersThan(k *kept, key string) bool {
	e := s.entries[key]
	if e == nil {
		return false
	}
	for o := e.first; o != nil; o = o.next {
		if o != k && !o.gone(s.purges) {
			return true
		}
	}
	return false
}

// current returns the flight for fk that requests can join. One whose response a purge
// has reached is removed: requests after the purge start a new one. The caller holds s.mu.
func (s *shard) current(fk flightKey) *flight {
	f := s.flights[fk]
	if f == nil {
		return nil
	}
	now := s.purges.Count()
	if f.comparedTo == now {
		return f
	}
	r := s.purges.Reach(fk.key, nil)
	if r.Last() > f.began {
		delete(s.flights, fk)
		return nil
	}
	f.comparedTo = now
	return f
}

// otherVariants returns the other variants of key that a fill may have revalidated, the most recent
// first, with a reference on each. Weak entity tags may be the same in all codings (RFC 9110
// section 8.8.3.3): they do not identify a variant. The caller holds s.mu.
func (s *shard) otherVariants(key string, than *kept) []*kept {
	e := s.entries[key]
	if e == nil || len(e.vary) == 0 {
		return nil // there is at most one variant
	}
	others := slices.DeleteFunc(e.all(), func(k *kept) bool {
		tag := k.stored.ETag()
		return k == than || k.gone(s.purges) || strings.HasPrefix(tag, "W/") || !listable(tag) || k.stored.body.State() == web.Aborted
	})
	slices.SortFunc(others, func(a, b *kept) int { return b.stored.born.Compare(a.stored.born) })
	for _, k := range others {
		k.stored.body.ref()
	}
	return others
}

func (e *entry) variant(text []byte) *kept {
	for k := e.first; k != nil; k = k.next {
		if k.variant == string(text) {
			return k
		}
	}
	return nil
}

// unlink removes k, and reports whether it was there.
func (e *entry) unlink(k *kept) bool {
	for at := &e.first; *at != nil; at = &(*at).next {
		if *at == k {
			*at, k.next = k.next, nil
			return true
		}
	}
	return false
}

// leastRecentlyUsed returns the variant whose last use was the longest ago.
func (e *entry) leastRecentlyUsed() *kept {
	last := e.first
	for k := last; k != nil; k = k.next {
		if k.lastUsed().Before(last.lastUsed()) {
			last = k
		}
	}
	return last
}

func (e *entry) all() []*kept {
	var all []*kept
	for k := e.first; k != nil; k = k.next {
		all = append(all, k)
	}
	return all
}

func (e *entry) count() (n int) {
	for k := e.first; k != nil; k = k.next {
		n++
	}
	return n
}
