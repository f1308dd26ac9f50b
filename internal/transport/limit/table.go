package limit

import (
	"hash/maphash"
	"net/netip"
	"sync/atomic"
	"time"
)

// A table stores one number for each of many clients in a fixed amount of memory. It has no lock:
// two clients that claim one place at the same time may share it, and one of them counts the
// other's request. Clients are found by a hash with a secret seed, so that none can choose whose
// place to take.
type table struct {
	seed maphash.Seed
	base time.Time // numbers are nanoseconds since then, by the monotonic clock
	sets []set     // a power of two
}

// ways is the number of places for one hash: two cache lines.
const ways = 8

type set [ways]struct {
	who    atomic.Uint64 // 0: free
	number atomic.Int64
}

// newTable makes a table for at least n.
func newTable(n int, now time.Time) *table {
	sets := 1
	for sets*ways < n {
		sets *= 2
	}
	return &table{seed: maphash.MakeSeed(), base: now.Add(-time.Nanosecond), sets: make([]set, sets)}
}

func (t *table) at(now time.Time) int64 { return int64(now.Sub(t.base)) }

// find returns the number of who, or nil.
func (t *table) find(who uint64) *atomic.Int64 {
	s := &t.sets[who&uint64(len(t.sets)-1)]
	for i := range s {
		if s[i].who.Load() == who {
			return &s[i].number
		}
	}
	return nil
}

// claim returns the number of who, 0 if it is new. It replaces the lowest number.
func (t *table) claim(who uint64) *atomic.Int64 {
	for range 2 { // again if another client took the place in the meantime
		if n := t.find(who); n != nil {
			return n
		}
		s := &t.sets[who&uint64(len(t.sets)-1)]
		lowest := 0
		for i := range s {
			if s[i].number.Load() < s[lowest].number.Load() {
				lowest = i
			}
		}
		former := s[lowest].who.Load()
		if s[lowest].who.CompareAndSwap(former, who) {
			s[lowest].number.Store(0)
			return &s[lowest].number
		}
	}
	return new(atomic.Int64) // displaced twice: the request is not counted
}

func (t *table) text(s string) uint64 { return max(maphash.String(t.seed, s), 1) }

func (t *table) address(a netip.Addr) uint64 {
	b := a.As16()
	return max(maphash.Bytes(t.seed, b[:]), 1)
}
