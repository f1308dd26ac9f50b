package keyring

import (
	"sync"
	"sync/atomic"
)

// A Follower has the Ring of a list that is replaced as a whole now and then, and whose elements
// never change. The zero Follower is ready for use. It is safe for concurrent use.
type Follower[T any] struct {
	last atomic.Pointer[followed[T]]
	mu   sync.Mutex // held while a Ring is made, so that it is made once
}

type followed[T any] struct {
	list []T // keeps its memory from being reused for another list
	ring *Ring
}

// Ring returns the Ring of list, a new one only if the list has changed.
func (f *Follower[T]) Ring(list []T, secret func(*T) string) *Ring {
	if l := f.last.Load(); l != nil && same(l.list, list) {
		return l.ring
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if l := f.last.Load(); l != nil && same(l.list, list) {
		return l.ring
	}
	l := &followed[T]{list, New(len(list), func(i int) string { return secret(&list[i]) })}
	f.last.Store(l)
	return l.ring
}

func same[T any](a, b []T) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}
