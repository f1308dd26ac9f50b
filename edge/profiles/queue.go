package profiles

import (
	"bytes"
	"encoding/json"
	"hash/maphash"
	"sync"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

const (
	maxQueue = 32 << 20              // bytes: a position of each of about 150,000 subscribers
	maxBatch = profile.MaxCall - 100 // bytes
)

// A queue has the changes that no origin has stored yet, merged into one for each subscriber.
type queue struct {
	wake   chan struct{} // signalled at each change
	full   chan struct{} // signalled at those that leave a full batch
	seed   maphash.Seed
	adding [64]sync.Mutex // one of them is held while the changes of a subscriber are merged

	mu      sync.Mutex
	changes map[subscriber.ID]queued
	order   []subscriber.ID // the one who has waited longest first
	size    int
	version int // counts the changes to the queue
}

type queued struct {
	household []byte // JSON
	size      int    // in a batch
}

func newQueue() *queue {
	return &queue{wake: make(chan struct{}, 1), full: make(chan struct{}, 1), seed: maphash.MakeSeed(), changes: map[subscriber.ID]queued{}}
}

func (q *queue) bytes() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.size
}

// of returns the changes of one subscriber.
func (q *queue) of(owner subscriber.ID) profile.Household {
	q.mu.Lock()
	waiting := q.changes[owner]
	q.mu.Unlock()
	return waiting.decode()
}

func (c queued) decode() (h profile.Household) {
	if c.household != nil {
		_ = json.Unmarshal(c.household, &h) // add has encoded it
	}
	return h
}

// add takes a change, or returns the refusal that has the device keep it.
func (q *queue) add(owner subscriber.ID, change profile.Household) error {
	frame, _ := json.Marshal(profile.Change{Owner: owner}) // a string cannot fail
	adding := &q.adding[maphash.Comparable(q.seed, owner)%uint64(len(q.adding))]
	adding.Lock()
	defer adding.Unlock()
	h := q.of(owner)
	h.Merge(change)
	text := h.Encode()
	return q.set(owner, queued{text, len(frame) + len(text)})
}

func (q *queue) set(owner subscriber.ID, next queued) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	old, waits := q.changes[owner]
	switch {
	case next.size > maxBatch:
		return profile.TooMany(reasonRate, "changes of this subscription wait to be stored", 10*time.Second)
	case q.size+next.size-old.size > maxQueue:
		return ErrUnavailable
	case !waits:
		q.order = append(q.order, owner)
	}
	q.changes[owner] = next
	q.size += next.size - old.size
	q.version++
	loop.Wake(q.wake)
	if q.size >= maxBatch {
		loop.Wake(q.full)
	}
	return nil
}

// first returns the oldest changes that fit into room bytes, and the version of the queue. They stay in it.
func (q *queue) first(room int) (batch []profile.Change, version int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, owner := range q.order {
		c := q.changes[owner]
		room -= c.size
		if room < 0 {
			break
		}
		batch = append(batch, profile.Change{Owner: owner, Household: c.household})
	}
	return batch, q.version
}

// stored removes the batch that first has returned. A change that has grown since goes to the end.
func (q *queue) stored(batch []profile.Change) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.order = q.order[len(batch):]
	q.version++
	for _, sent := range batch {
		if c := q.changes[sent.Owner]; bytes.Equal(c.household, sent.Household) {
			q.size -= c.size
			delete(q.changes, sent.Owner)
		} else {
			q.order = append(q.order, sent.Owner)
		}
	}
}
