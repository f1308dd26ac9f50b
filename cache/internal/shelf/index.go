package shelf

import (
	"maps"
)

// An entry says where the head and the body of an object are. They are apart if the head was
// renewed without the body.
type entry struct {
	hash    uint64
	next    uint32 // entry of the same hash, as a slot
	sibling uint32 // entry whose body is in the same file, as a slot
	sub     uint32
	stamp   uint32
	head    Location
	body    Location
	headLen uint32 // 0: the slot is free, or its object is gone
	bodyLen uint32
}

// Memory is allocated for slotsAtOnce entries at a time. An entry takes entryBytes with its part of
// the map: 48 bytes, and 39 of a map from 8 to 4 bytes at its worst load.
const (
	slotsAtOnce = 1024
	entryBytes  = 88
)

// An index finds entries by hash, and those of one file. Slots count from 1.
type index struct {
	byHash map[uint64]uint32
	slots  []*[slotsAtOnce]entry
	used   uint32   // slots ever used
	free   []uint32 // of these: free now
	n      int64    // entries with an object

	// By hash, the newest file that still has a record of an object that was removed from the
	// index: a restart would bring it back.
	forgotten map[uint64]uint32
}

func (x *index) init() { x.byHash, x.forgotten = map[uint64]uint32{}, map[uint64]uint32{} }

// forget removes the entries of a hash that which selects, and remembers that their records are
// still on disk.
func (x *index) forget(hash uint64, which func(*entry) bool) {
	x.remove(hash, func(e *entry) bool {
		gone := which(e)
		if gone {
			x.markForgotten(hash, max(e.head.File, e.body.File))
		}
		return gone
	})
}

// markForgotten remembers that a file has a record of a hash that is not in the index any more.
func (x *index) markForgotten(hash uint64, file uint32) {
	x.forgotten[hash] = max(x.forgotten[hash], file)
}

// bytes returns how much memory was allocated.
func (x *index) bytes() int64 { return int64(len(x.slots)) * slotsAtOnce * entryBytes }

// full reports whether memory must be allocated before the next add.
func (x *index) full() bool { return len(x.free) == 0 && int(x.used) == len(x.slots)*slotsAtOnce }

func (x *index) grow() { x.slots = append(x.slots, new([slotsAtOnce]entry)) }

func (x *index) slot(slot uint32) *entry {
	if slot == 0 {
		return nil
	}
	return &x.slots[(slot-1)/slotsAtOnce][(slot-1)%slotsAtOnce]
}

// first returns the newest entry of a hash, or nil.
func (x *index) first(hash uint64) *entry { return x.slot(x.byHash[hash]) }

// find returns the entry of one object under a hash, or nil.
func (x *index) find(hash uint64, sub uint32) *entry {
	for e := x.first(hash); e != nil; e = x.slot(e.next) {
		if e.sub == sub {
			return e
		}
	}
	return nil
}

// add adds e, whose body is in f. There must be room.
func (x *index) add(e entry, f *file) {
	var slot uint32
	if last := len(x.free) - 1; last >= 0 {
		slot, x.free = x.free[last], x.free[:last]
	} else {
		x.used++
		slot = x.used
	}
	e.next, e.sibling = x.byHash[e.hash], f.first
	*x.slot(slot) = e
	x.byHash[e.hash], f.first = slot, slot
	x.n++
}

// remove removes the entries of a hash that which selects. Their slots stay with their file until
// that is removed.
func (x *index) remove(hash uint64, which func(*entry) bool) (removed int) {
	var keep uint32 // the last slot that stays
	for slot := x.byHash[hash]; slot != 0; {
		e := x.slot(slot)
		next := e.next
		switch {
		case !which(e):
			keep = slot
		default:
			if keep != 0 {
				x.slot(keep).next = next
			} else if next != 0 {
				x.byHash[hash] = next
			} else {
				delete(x.byHash, hash)
			}
			e.headLen, e.next = 0, 0
			x.n--
			removed++
		}
		slot = next
	}
	return removed
}

func every(*entry) bool { return true }

// removeFile removes all entries whose body is in f, and frees their slots.
func (x *index) removeFile(f *file) {
	for slot := f.first; slot != 0; {
		e := x.slot(slot)
		next := e.sibling
		if e.headLen != 0 {
			x.remove(e.hash, func(o *entry) bool { return o == e })
		}
		*e = entry{}
		x.free = append(x.free, slot)
		slot = next
	}
	f.first = 0
	maps.DeleteFunc(x.forgotten, func(_ uint64, file uint32) bool { return file <= f.number })
}

// A doorkeeper remembers the hashes that were seen lately, as many as it has places. Objects are
// written to disk when they are seen for the second time.
type doorkeeper [1 << 16]uint32

const doorkeeperBytes = 4 << 16

// seen reports whether the hash was seen before, and remembers it.
func (d *doorkeeper) seen(hash uint64) bool {
	mark := uint32(hash>>32) | 1
	at := &d[hash%uint64(len(d))]
	seen := *at == mark
	*at = mark
	return seen
}
