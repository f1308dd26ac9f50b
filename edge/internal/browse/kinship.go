package browse

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/neighbours"
)

// A kinship says which works of an index go together. Each arrival ranks hundreds of works, so it goes by their slots, and
// touches no item. It has none of a table's neighbours, which so do not outlive the table here.
type kinship struct {
	in *index
	// slotOf has the slot of each title. One that is removed is not in it, and so drops out of all rows at once.
	slotOf  map[id]int32
	learned []int32 // the slot of each title of the table, or noSlot

	// These are by slot.
	workOf    []int32 // the slot of an episode's series, and else its own
	learnedAt []int32 // the position in the table and 1; 0: the table lacks it
	isAdult   []bool
	cards     []atomic.Pointer[card] // each is made at its first use

	families sync.Map // traitID -> *family; likewise
}

// A family has the works with one trait.
type family struct {
	rarity float64
	slots  []int32 // the newest first
}

var nothingLearned = &neighbours.Table{}

// kinshipOf returns the present table, and its kinship with an index.
func (s *Server) kinshipOf(ctx context.Context, x *index) (*neighbours.Table, *kinship, error) {
	table := nothingLearned
	if s.opts.Neighbours != nil {
		table = cmp.Or(s.opts.Neighbours(ctx), table)
	}
	k, err := loadcache.Compute(ctx, s.kinship, fmt.Sprintln(x.serial, table.Version, len(table.Titles)), func() (*kinship, int64, error) {
		return newKinship(x, table), 0, nil
	})
	return table, k, err
}

func newKinship(x *index, table *neighbours.Table) *kinship {
	k := &kinship{in: x, slotOf: make(map[id]int32, len(x.items)), learned: make([]int32, len(table.Titles)), workOf: make([]int32, len(x.slots)),
		learnedAt: make([]int32, len(x.slots)), isAdult: make([]bool, len(x.slots)), cards: make([]atomic.Pointer[card], len(x.slots))}
	for _, it := range x.items {
		k.slotOf[it.id] = int32(it.slot)
		k.workOf[it.slot], k.isAdult[it.slot] = int32(cmp.Or(it.series, it).slot), it.entry.Adult
	}
	for position, text := range table.Titles {
		slot, exists := k.slotOf[parseID(text)]
		if !exists || isChannel(x.slots[slot]) {
			k.learned[position] = noSlot
			continue
		}
		slot = k.workOf[slot]
		k.learned[position] = slot
		k.learnedAt[slot] = cmp.Or(k.learnedAt[slot], int32(position+1))
	}
	return k
}

func (k *kinship) familyOf(t traitID) *family {
	if f, ok := k.families.Load(t); ok {
		return f.(*family)
	}
	f := &family{rarity: k.in.rarity(t)}
	for _, w := range slices.SortedFunc(slices.Values(k.in.worksWith[t]), k.in.strictly(newestFirst)) {
		f.slots = append(f.slots, int32(w.slot))
	}
	k.families.Store(t, f)
	return f
}

// scores are those of a few among many slots.
type scores struct {
	bySlot []float32
	used   []int32 // in the order of their first score
}

// spareScores are reused, since clearing a slot for each title would cost more than a ranking.
var spareScores = sync.Pool{New: func() any { return new(scores) }}

func newScores(slots int) *scores {
	s := spareScores.Get().(*scores)
	if len(s.bySlot) < slots {
		s.bySlot = make([]float32, slots)
	}
	return s
}

func (s *scores) add(slot int32, score float32) {
	if s.bySlot[slot] == 0 && score > 0 {
		s.used = append(s.used, slot)
	}
	s.bySlot[slot] += score
}

func (s *scores) addAll(other *scores, weight float32) {
	for _, slot := range other.used {
		s.add(slot, weight*other.bySlot[slot])
	}
}

// best returns the n slots with the highest scores.
func (s *scores) best(n int) []int32 {
	best := top[int32]{limit: n, values: make([]int32, 0, n+1), scores: make([]float64, 0, n+1)}
	for _, slot := range s.used {
		if score := float64(s.bySlot[slot]); best.takes(score) {
			best.add(slot, score)
		}
	}
	return best.values
}

func (s *scores) clear() {
	for _, slot := range s.used {
		s.bySlot[slot] = 0
	}
	s.used = s.used[:0]
}

func (s *scores) release() {
	s.clear()
	spareScores.Put(s)
}
