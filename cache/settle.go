package cache

import (
	"iter"
	"time"

	"weir/cache/internal/header"
)

// A result says what the waiters of a flight get and what is stored.
type result struct {
	object *Object // for all waiters that may have it
	lead   *Object // for the leader, instead of object; nil: the same
	err    error   // for waiters that get no object

	how    Outcome // of the leader
	joined Outcome // of the others

	keep       *kept                    // stored at the same moment
	renews     *head                    // the head that keep renews; nil: it is a new response
	also       []renewal                // stored with it
	vary       []string                 // request fields that the response depends on
	shared     bool                     // it also serves the waiters of the twin flight
	remember   error                    // error for requests that come right after
	bypass     bool                     // responses for this key are private: remember that
	deliveryOf func(w *waiter) delivery // for waiters other than the leader; nil: all get the object
}

// A delivery is what a waiter gets.
type delivery uint8

const (
	deliver  delivery = iota // the response
	askAgain                 // another flight, together with waiters that have the same request
	askAlone                 // a flight for it alone
)

// settle answers the waiters. In one step under the shard's lock the flight stops being joinable,
// its response is stored, and the waiters that get it are chosen. Then all waiters are woken. False means
// that the flight was settled before, and that o was not used.
func (f *flight) settle(o result) bool {
	c, s := f.c, f.s
	s.mu.Lock()
	if f.settled {
		s.mu.Unlock()
		return false
	}
	f.unlink()
	since := f.purgedSince(o)
	displaced := f.publish(o)
	leader := f.leader
	told, released := assign(f, o, f.waiters, since)
	f.waiters, f.leader = nil, nil
	if o.shared && !f.outdated && since == 0 { // otherwise they may have been started after the purge
		more, again := f.settleTwin(o)
		told, released = append(told, more...), append(released, again...)
	}
	if o.lead == nil {
		o.lead = o.object
	}
	// Still under the lock: another goroutine that finds the flight settled may release what it
	// holds at once.
	addRefs(o.lead, 1)
	addRefs(o.object, len(told))
	s.mu.Unlock()

	for _, k := range displaced {
		c.discard(k)
	}
	f.notify(o, leader, told)
	for _, w := range released {
		c.start(w)
	}
	return true
}

// unlink makes new requests start another flight. The caller holds s.mu.
func (f *flight) unlink() {
	f.settled = true
	if f.waitTimer != nil {
		f.waitTimer.Stop()
	}
	if f.s.flights[f.fk] == f {
		delete(f.s.flights, f.fk)
	}
}

// publish stores what o keeps, and remembers failures. It returns what is displaced. The caller
// holds s.mu.
func (f *flight) publish(o result) (displaced []*kept) {
	now := time.Now()
	if o.remember != nil && !f.private && !f.outdated && !f.q.AsSaid {
		until := now.Add(f.c.failureTTL(f.q.Class, o.remember))
		f.s.remember(f.c.flightHash(f.fk), failure{err: o.remember, until: until, hidden: o.how == Stale}, now)
	}
	if o.bypass && !f.private && !f.outdated {
		f.s.markUnshareable(f.c.hash(f.q.Key), now)
	}
	if f.outdated {
		f.refund(o.keep)
		for _, r := range o.also {
			f.refund(r.by)
		}
		return nil
	}
	displaced, _ = f.c.renewAll(f.s, o.also) // first: storing a response may displace all variants
	k := o.keep
	if k != nil && f.onDisk != nil {
		newer := f.s.find(k.key(), f.q.Header)
		if newer != nil && newer.stored.born.After(k.stored.born) || !f.onDisk.Current() {
			f.refund(k) // upstream answered while the disk was read
			k = nil
		}
	}
	if k != nil {
		k.stored.body.ref() // the store's
		displaced = append(displaced, f.s.put(k, o.vary, f.q.Header)...)
		k.bodyArrived()
		f.c.forgetReplaced(f.s, k, o.renews)
		f.c.tiers.add(k)
	}
	return displaced
}

// assign decides what each waiter of f gets. Those that were started after the purge with the
// number since, if it is not 0, start again. The caller holds s.mu.
func assign(f *flight, o result, waiting []*waiter, since uint64) (told, released []*waiter) {
	told = make([]*waiter, 0, len(waiting))
	for _, w := range waiting {
		what := deliver
		switch {
		case since > 0 && w.era >= since:
			what = askAgain
		case w != f.leader && o.deliveryOf != nil:
			what = o.deliveryOf(w)
		}
		w.f = nil
		if what == deliver {
			w.settled = true
			told = append(told, w)
			continue
		}
		w.restarts++
		w.vary = header.Union(w.vary, o.vary)
		w.alone = what == askAlone || w.restarts > maxRestarts
		released = append(released, w)
	}
	f.c.release(waiting...)
	return told, released
}

// settleTwin also answers the waiters of the flight that differs only in NoPeer: the first response
// serves both. A twin without waiters ends. The caller holds s.mu.
func (f *flight) settleTwin(o result) (told, released []*waiter) {
	fk := f.fk
	fk.noPeer = !fk.noPeer
	twin := f.s.flights[fk]
	if twin == nil {
		return nil, nil
	}
	twin.leader = nil // its leader's own fill did not bring this response
	told, released = assign(twin, o, twin.waiters, 0)
	twin.waiters = nil
	twin.unlink()
	twin.cancel(errTwinSettled)
	return told, released
}

// notify calls the waiters back. There is a reference on o.object for each of them, and one on
// o.lead.
func (f *flight) notify(o result, leader *waiter, told []*waiter) {
	spare := o.lead
	for _, w := range told {
		got, how, err := o.object, o.joined, o.err
		if w == leader {
			how = o.how
			got, spare = o.lead, o.object
		}
		if got != nil {
			err = nil
		}
		f.c.metrics.count(w.q.Class, how)
		w.done(got, how, err)
	}
	if spare != nil {
		spare.Release()
	}
}

// addRefs adds references for n waiters that are about to get o.
func addRefs(o *Object, n int) {
	if o != nil && o.body != nil {
		o.body.refN(n)
	}
}

// purgedSince returns the last purge that has reached the response since it was requested, 0
// if there is none. It is called when the response is there, and its tags with it. Such
// a response is not kept, and not given to requests that came after the purge. The
// caller holds s.mu.
func (f *flight) purgedSince(o result) (last uint64) {
	if f.s.purges.Count() == f.began {
		return 0
	}
	var values func(string) iter.Seq[string]
	for _, of := range [...]*Object{o.object, o.lead} {
		if of != nil {
			values = of.head.header.Values
		}
	}
	if o.keep != nil {
		values = o.keep.stored.head.header.Values
	}
	r := f.s.purges.Reach(f.q.Key, values)
	if r.Last() <= f.began {
		return 0
	}
	f.outdated = f.outdated || r.Hard > f.began
	return r.Last()
}
