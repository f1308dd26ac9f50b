// Package cowmap is a copy-on-write map with string keys, for shared data of which a change touches only a few entries.
//
// It promises that a Map never changes, and that making the next version or comparing two costs about a 256th of a
// pass over all entries.
package cowmap

import (
	"encoding/json"
	"hash/maphash"
	"iter"
	"maps"
)

const shardCount = 256

// A Map is one version of a map. The zero Map is empty. Two Maps are equal if no change lies between them.
type Map[V any] struct {
	shards *[shardCount]*shard[V] // versions share those that no change has touched
}

type shard[V any] map[string]*V

// seed is the same for all Maps, so that a key has the same shard in any two.
var seed = maphash.MakeSeed()

func shardOf(key string) uint64 { return maphash.String(seed, key) % shardCount }

// Of returns a Map with the entries of a plain one.
func Of[V any](entries map[string]V) Map[V] {
	changes := make(map[string]*V, len(entries))
	for key, value := range entries {
		changes[key] = &value
	}
	return Map[V]{}.With(changes)
}

// With returns a version with other values for some keys. A nil value removes its key, and the pointer that a key
// has already is no change. The caller must not change the values afterwards.
func (m Map[V]) With(changes map[string]*V) Map[V] {
	next := m
	for key, value := range changes {
		i := shardOf(key)
		if m.entries(i)[key] == value {
			continue
		}
		if next == m {
			next.shards = new([shardCount]*shard[V])
			if m.shards != nil {
				*next.shards = *m.shards
			}
		}
		if next.shard(i) == m.shard(i) {
			own := make(shard[V], len(m.entries(i))+1)
			maps.Copy(own, m.entries(i))
			next.shards[i] = &own
		}
		if value == nil {
			delete(next.entries(i), key)
		} else {
			next.entries(i)[key] = value
		}
	}
	return next
}

func (m Map[V]) shard(i uint64) *shard[V] {
	if m.shards == nil {
		return nil
	}
	return m.shards[i]
}

func (m Map[V]) entries(i uint64) shard[V] {
	if s := m.shard(i); s != nil {
		return *s
	}
	return nil
}

// Lookup returns the value of a key, and whether there is one.
func (m Map[V]) Lookup(key string) (value V, ok bool) {
	if p := m.entries(shardOf(key))[key]; p != nil {
		return *p, true
	}
	return value, false
}

// Get returns the value of a key, or the zero value.
func (m Map[V]) Get(key string) V {
	value, _ := m.Lookup(key)
	return value
}

// Has reports whether a key has a value.
func (m Map[V]) Has(key string) bool { return m.entries(shardOf(key))[key] != nil }

// Len returns the number of entries.
func (m Map[V]) Len() (n int) {
	for i := range uint64(shardCount) {
		n += len(m.entries(i))
	}
	return n
}

// All yields the entries in no order.
func (m Map[V]) All() iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		for i := range uint64(shardCount) {
			for key, value := range m.entries(i) {
				if !yield(key, *value) {
					return
				}
			}
		}
	}
}

// Keys returns the keys in no order.
func (m Map[V]) Keys() []string { return m.Differences(Map[V]{}) }

// Differences returns, in no order, the keys that only one of two versions has, and those that were set in between.
func (m Map[V]) Differences(other Map[V]) (keys []string) {
	for i := range uint64(shardCount) {
		if m.shard(i) == other.shard(i) {
			continue
		}
		ours, theirs := m.entries(i), other.entries(i)
		for key, value := range ours {
			if theirs[key] != value {
				keys = append(keys, key)
			}
		}
		for key := range theirs {
			if ours[key] == nil {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// MarshalJSON implements [json.Marshaler]. The text is that of a plain map.
func (m Map[V]) MarshalJSON() ([]byte, error) { return json.Marshal(maps.Collect(m.All())) }

// UnmarshalJSON implements [json.Unmarshaler].
func (m *Map[V]) UnmarshalJSON(text []byte) error {
	var entries map[string]V
	err := json.Unmarshal(text, &entries)
	*m = Of(entries)
	return err
}
