package audience

import (
	"math/bits"
	"math/rand/v2"
)

// A table holds sessions by their IDs, with open addressing. The zero table is empty.
//
// A viewer's session has left the processor's caches by its next request, so reads from memory are most of what
// counting costs. A map of pointers takes five to find a session, a table one.
type table struct {
	slots  []session // a free one has no channel; at least a third are free
	used   int
	spread uint64 // odd and random, so that clients cannot choose IDs that collide
}

// find returns the session with an ID, or nil. The pointer is valid until the table changes.
func (t *table) find(id uint64) *session {
	if t.used > 0 {
		if s := t.slot(id); s.channel != nil {
			return s
		}
	}
	return nil
}

// expect has the processor begin to read the slot where an ID is likely to be.
func (t *table) expect(id uint64) {
	if t.used > 0 {
		prefetch(&t.slots[t.home(id)])
	}
}

// slot returns the slot that has an ID, or else the free one where it belongs.
func (t *table) slot(id uint64) *session {
	for i := t.home(id); ; i = t.next(i) {
		if s := &t.slots[i]; s.id == id || s.channel == nil {
			return s
		}
	}
}

func (t *table) home(id uint64) int {
	i, _ := bits.Mul64(id*t.spread, uint64(len(t.slots)))
	return int(i)
}

func (t *table) next(i int) int {
	i++
	if i < len(t.slots) {
		return i
	}
	return 0
}

// add adds a session whose ID the table does not have.
func (t *table) add(s *session) *session {
	t.used++
	if 3*t.used > 2*len(t.slots) {
		t.resize()
	}
	slot := t.slot(s.id)
	*slot = *s
	return slot
}

// keep calls f for each session, and removes those for which it returns false.
func (t *table) keep(f func(*session) bool) {
	if t.used == 0 {
		return
	}
	i := 0
	for t.slots[i].channel != nil { // no search passes a free slot, so sessions only move to slots that were visited
		i++
	}
	gap := false // a slot has become free in this run of used ones
	for range t.slots {
		i = t.next(i)
		switch s := &t.slots[i]; {
		case s.channel == nil:
			gap = false
		case !f(s):
			*s, gap = session{}, true
			t.used--
		case gap:
			if first := t.slot(s.id); first != s {
				*first, *s = *s, session{}
			}
		}
	}
	if 8*t.used < len(t.slots) {
		t.resize() // the crowd has left
	}
}

func (t *table) resize() {
	old := t.slots
	t.slots, t.spread = make([]session, t.used*5/2), rand.Uint64()|1
	for i := range old {
		if old[i].channel != nil {
			*t.slot(old[i].id) = old[i]
		}
	}
}
