package subscribers

import (
	"iter"
	"slices"
	"sort"
	"strings"
	"sync/atomic"

	"weir/internal/protocol/subscriber"
)

// blockSize is how many subscribers a block has after a split, at most. It may grow to twice that.
const blockSize = 1024

// An order has all subscribers by key, in blocks that are not empty. It is never changed, and the next one shares each
// block that has no change.
type order []*block

// A block has some subscribers who follow each other.
type block struct {
	entries []*entry
	tally   atomic.Pointer[tally] // nil: no list has needed it yet
}

func (b *block) lastKey() string { return b.entries[len(b.entries)-1].key }

// with returns the order in which some sorted and distinct keys have their entries of byKey, or none.
func (o order) with(keys []string, byKey map[string]*entry) order {
	next := make(order, 0, len(o)+1)
	for len(keys) > 0 && len(o) > 1 {
		i := o[:len(o)-1].reaching(keys[0]) // the last block takes all later keys
		if i == len(o)-1 {
			next, o = append(next, o[:i]...), o[i:]
			break
		}
		n := sort.Search(len(keys), func(k int) bool { return keys[k] > o[i].lastKey() })
		next = append(next, o[:i]...).appendBlocks(merged(o[i].entries, keys[:n], byKey))
		o, keys = o[i+1:], keys[n:]
	}
	if len(keys) == 0 {
		return append(next, o...)
	}
	return next.appendBlocks(merged(slices.Collect(o.after("")), keys, byKey))
}

// reaching returns the position of the first block that does not end before a key.
func (o order) reaching(key string) int {
	return sort.Search(len(o), func(i int) bool { return o[i].lastKey() >= key })
}

func (o order) appendBlocks(entries []*entry) order {
	if len(entries) > 0 && len(entries) <= 2*blockSize {
		return append(o, &block{entries: entries})
	}
	for some := range slices.Chunk(entries, blockSize) {
		o = append(o, &block{entries: slices.Clone(some)}) // else one block would keep the former entries of all
	}
	return o
}

// merged is [order.with] for the entries of one block.
func merged(entries []*entry, keys []string, byKey map[string]*entry) []*entry {
	next := make([]*entry, 0, len(entries)+len(keys))
	for _, key := range keys {
		i, found := search(entries, key)
		next = append(next, entries[:i]...)
		if found {
			i++
		}
		entries = entries[i:]
		if e := byKey[key]; e != nil {
			next = append(next, e)
		}
	}
	return append(next, entries...)
}

// after yields the subscribers who come after a name; "": all.
func (o order) after(name string) iter.Seq[*entry] {
	key := subscriber.Fold(name)
	return func(yield func(*entry) bool) {
		for _, b := range o[o.reaching(key):] {
			for _, e := range b.after(key) {
				if !yield(e) {
					return
				}
			}
		}
	}
}

func (o order) size() (n int) {
	for _, b := range o {
		n += len(b.entries)
	}
	return n
}

// after returns the entries that come after a key.
func (b *block) after(key string) []*entry {
	if b.entries[0].key > key {
		return b.entries
	}
	i, found := search(b.entries, key)
	if found {
		i++
	}
	return b.entries[i:]
}

func search(all []*entry, key string) (int, bool) {
	return slices.BinarySearchFunc(all, key, func(e *entry, key string) int { return strings.Compare(e.key, key) })
}
