// Package lru orders values by their last use, for owners that bound them by bytes or must close what they evict.
//
// It promises that a list evicts nothing by itself. Package loadcache is for values that need neither.
package lru

import (
	"math"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// A List is a map whose Add and Get make a key the newest. It is not safe for concurrent use.
type List[K comparable, V any] = simplelru.LRU[K, V]

// New returns an empty list.
func New[K comparable, V any]() *List[K, V] {
	l, _ := simplelru.NewLRU[K, V](math.MaxInt, nil) // it refuses only a size below 1
	return l
}
