// Package holding bounds the memory that viewers of videos hold in the cache, which cannot free what is being read.
//
// It promises that what several viewers share counts once, and that new viewers are refused while there is still room
// for the others to seek and to pause.
package holding

import (
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// ErrFull refuses a viewer for whom the budget has no room.
var ErrFull = &web.Error{Status: http.StatusServiceUnavailable, Reason: "overload_videos", RetryAfter: 5 * time.Second,
	Err: errors.New("viewers of videos hold their whole share of cache.memory: try again, or another edge")}

// A Rank is how much of the budget a reservation may fill, in percent.
type Rank int64

// The ranks.
const (
	ReadAhead Rank = 40
	Newcomer  Rank = 80
	Watching  Rank = 90 // a further request of a running session
	Paused    Rank = 100
	Begun     Rank = 1 << 16 // a response that cannot be refused any more
)

// An Item is an object in the cache, or a slice of one.
type Item struct {
	Key   string // of the object
	Total int64  // bytes of the object, which is the most that all reservations on it count for
	At    int64  // the offset of the slice, or Anywhere
	Size  int64  // bytes of the slice
}

// Anywhere stands for one slice after the other. Such reservations are not shared, because viewers drift apart.
const Anywhere = -1

// Whole returns the Item of an object that is not in slices.
func Whole(key string, size int64) Item { return Item{Key: key, Total: size, Size: size} }

// A Budget counts the reservations of an edge's viewers.
type Budget struct {
	limit int64        // bytes
	used  atomic.Int64 // changes under mu

	mu           sync.Mutex     // guards the maps
	reservations map[Item]int   // how many there are of each item
	reserved     map[Item]int64 // bytes, by whole object
}

// New returns a Budget that admits new viewers up to so many bytes.
func New(bytes int64) *Budget {
	bytes = min(bytes, 1<<44) // so that no product with a rank overflows
	return &Budget{limit: max(1, bytes*100/int64(Newcomer)), reservations: map[Item]int{}, reserved: map[Item]int64{}}
}

// Used returns the bytes that are reserved.
func (b *Budget) Used() int64 { return b.used.Load() }

// Share returns how much of the budget is reserved; 1 is all.
func (b *Budget) Share() float64 { return float64(b.Used()) / float64(b.limit) }

// Exceeds reports whether more is reserved than a rank may fill.
func (b *Budget) Exceeds(r Rank) bool { return b.Used()*100 > b.limit*int64(r) }

// A Reservation is an item that counts until it is released.
type Reservation struct {
	budget   *Budget
	item     Item
	released bool // guarded by budget.mu
}

// Reserve counts an item. It returns nil if that would fill more than the rank may. The first reservation always fits, and so
// does one that adds nothing.
func (b *Budget) Reserve(item Item, r Rank) *Reservation {
	b.mu.Lock()
	defer b.mu.Unlock()
	used := b.Used()
	more := b.count(item, 1)
	if used > 0 && more > 0 && (used+more)*100 > b.limit*int64(r) {
		b.count(item, -1)
		return nil
	}
	b.used.Add(more)
	return &Reservation{budget: b, item: item}
}

// Release ends a reservation. It may be called twice, and for nil.
func (r *Reservation) Release() {
	if r == nil {
		return
	}
	b := r.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if !r.released {
		r.released = true
		b.used.Add(b.count(r.item, -1))
	}
}

// count adds 1 or -1 reservations of an item, and returns by how many bytes that changes the use.
func (b *Budget) count(item Item, n int) int64 {
	others := min(b.reservations[item], b.reservations[item]+n)
	add(b.reservations, item, n)
	if others > 0 && item.At != Anywhere {
		return 0
	}
	object := Whole(item.Key, item.Total)
	before := b.reserved[object]
	add(b.reserved, object, int64(n)*item.Size)
	return min(b.reserved[object], item.Total) - min(before, item.Total)
}

func add[N int | int64](m map[Item]N, key Item, n N) {
	m[key] += n
	if m[key] == 0 {
		delete(m, key)
	}
}
