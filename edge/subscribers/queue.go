package subscribers

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/limit"
)

const (
	// maxQueueing is how long a login waits for its turn: well below the 20 s after which the viewers' app gives up.
	maxQueueing = 8 * time.Second
	// How many logins may wait, at one address and in all. A further one is refused if its address is slowed.
	maxInQueue, maxQueued = 1024, 4096
	// lookEvery is how soon the first in a queue notices that a neighbour has corrected a typo.
	lookEvery = 100 * time.Millisecond
)

// loginQueues have the logins at a slowed address take turns. Only a wrong password uses up a guess, so all the right ones
// before the next wrong one pass as soon as the address has one guess left.
type loginQueues struct {
	queued atomic.Int32 // in all queues; it changes under mu

	mu  sync.Mutex // guards all, and the lengths
	all map[queueKey]*loginQueue
}

// A queueKey gives corrections a queue of their own, since they return the guesses for which the others wait.
type queueKey struct {
	address  netip.Addr
	corrects bool
}

type loginQueue struct {
	turn   chan struct{} // is full while a login has its turn
	length int
}

// LoginInTurn is [Copy.Login], but waits for some seconds while the typos of neighbours slow the client's address.
func (c *Copy) LoginInTurn(ctx context.Context, name, password string, client netip.Addr, player string) (*Account, error) {
	guess := guessOf(name, password, client, player)
	now := time.Now()
	isSlowed := c.guesses.Wait(guess, now) > 0
	if !isSlowed && c.queues.queued.Load() == 0 || !c.guesses.MayQueue(guess, now) {
		return c.login(name, guess, now)
	}
	key := queueKey{limit.Of(client), c.guesses.Corrects(guess, now)}
	q := c.queues.join(key, isSlowed)
	if q == nil {
		return c.login(name, guess, now)
	}
	defer c.queues.leave(key, q)
	c.metrics.queued.Inc()
	ctx, cancel := context.WithTimeout(ctx, maxQueueing)
	defer cancel()
	select {
	case q.turn <- struct{}{}:
		defer func() { <-q.turn }()
		c.awaitGuess(ctx, guess)
	case <-ctx.Done():
	}
	return c.login(name, guess, time.Now())
}

// awaitGuess returns when a guess may be checked, or is not worth waiting for any longer.
func (c *Copy) awaitGuess(ctx context.Context, guess limit.Guess) {
	for {
		now := time.Now()
		wait := c.guesses.Wait(guess, now)
		if wait == 0 || !c.guesses.MayQueue(guess, now) || !backoff.Sleep(ctx, min(wait, lookEvery)) {
			return
		}
	}
}

// join returns the queue that a login has entered, or nil. One that is not slowed only joins those who wait already.
func (l *loginQueues) join(key queueKey, isSlowed bool) *loginQueue {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.all[key]
	switch {
	case l.queued.Load() >= maxQueued, q == nil && !isSlowed, q != nil && q.length >= maxInQueue:
		return nil
	case q == nil:
		q = &loginQueue{turn: make(chan struct{}, 1)}
		l.all[key] = q
	}
	q.length++
	l.queued.Add(1)
	return q
}

func (l *loginQueues) leave(key queueKey, q *loginQueue) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q.length--
	l.queued.Add(-1)
	if q.length == 0 {
		delete(l.all, key)
	}
}
