package cache

import (
	"slices"
	"time"

	"weir/cache/internal/shelf"
)

// Load is what the cache uses that cannot be evicted. It is cheaper than [Stats], for load
// shedding, which looks many times a second.
type Load struct {
	Held, Limit int64 // bytes that cannot be evicted, and the budget
	InAir       int64 // running fills, without those that upstream holds

	Waiters, MaxWaiters int64 // requests that wait for a response header, without those that upstream holds, and their limit
	Blocked             int64 // requests that upstream holds
}

// Load returns the current load.
func (c *Cache) Load() Load {
	held := c.held() + c.tiers.beingRead()
	return Load{Held: held, Limit: c.budget.limit, InAir: c.inFlight.Load() - c.blocking.Load(),
		Waiters: c.waiters.Load(), MaxWaiters: int64(c.opts.MaxWaiters), Blocked: c.blocked.Load()}
}

// Stats is what a Cache is doing, for people to look at.
type Stats struct {
	Limit   int64        `json:"limit"` // the budget in bytes
	Bytes   int64        `json:"bytes"` // bytes charged now
	Held    int64        `json:"held"`  // of these: in flight, or evicted and still being read
	Young   Tier         `json:"young"`
	Memory  Tier         `json:"memory"`
	Groups  []Group      `json:"groups"`         // of the young tier
	Disk    *shelf.Usage `json:"disk,omitempty"` // nil: there is no disk tier
	Waiters int64        `json:"waiters"`        // requests that wait for a response header
	Blocked int64        `json:"blocked"`        // of these, requests that upstream holds (blocking playlist reload)
	Parked  int64        `json:"parked"`         // bytes that waiting requests take
	InAir   int64        `json:"in_air"`         // running fills
	Flights []Flight     `json:"flights"`        // at most maxFlights of them, the longest running first
}

// Tier is what a tier holds.
type Tier struct {
	Bytes   int64 `json:"bytes"`
	Share   int64 `json:"share"` // bytes it may hold
	Objects int64 `json:"objects"`
}

// Group is what a group has in the young tier.
type Group struct {
	Name string `json:"name"`
	Tier
}

// Flight is one running fill.
type Flight struct {
	Key        string        `json:"key"`
	Class      string        `json:"class"`
	Age        time.Duration `json:"age_ns"`
	Idle       time.Duration `json:"idle_ns"`   // since the last progress
	Waiters    int           `json:"waiters"`   // for the response header
	Followers  int64         `json:"followers"` // readers of the body
	Bytes      int64         `json:"bytes"`     // arrived
	Length     int64         `json:"length"`    // of the whole body; -1: not known
	NoPeer     bool          `json:"no_peer"`
	Bypass     bool          `json:"pass"`       // for one request only
	Revalidate bool          `json:"revalidate"` // a stale response is stored
}

const maxFlights = 1000

// Stats returns what the cache is doing.
func (c *Cache) Stats() Stats {
	s := Stats{Limit: c.budget.limit, Held: c.held(), Bytes: c.budget.used.Load(),
		Waiters: c.waiters.Load() + c.blocked.Load(), Blocked: c.blocked.Load(), Parked: c.parked.Load(), InAir: c.inFlight.Load()}
	for t, to := range map[tier]*Tier{young: &s.Young, memory: &s.Memory} {
		to.Bytes, to.Objects = c.tiers.usage(t)
		to.Share = c.tiers.max[t]
	}
	s.Groups = c.tiers.groups()
	if c.shelf != nil {
		u := c.shelf.Usage()
		s.Disk = &u
	}
	flights := c.flights.list()
	slices.SortFunc(flights, func(a, b *flight) int { return a.started.Compare(b.started) })
	for _, f := range flights[:min(len(flights), maxFlights)] {
		s.Flights = append(s.Flights, f.stats())
	}
	return s
}

func (f *flight) stats() Flight {
	age := time.Since(f.started)
	s := Flight{Key: f.fk.key, Age: age, Idle: age - time.Duration(f.progress.Load()),
		Length: -1, NoPeer: f.fk.noPeer, Bypass: f.private, Revalidate: f.stale != nil}
	f.s.mu.RLock()
	s.Class = min(f.q.Class, classes-1).String()
	s.Waiters = len(f.waiters)
	f.s.mu.RUnlock()
	if in := f.body.Load(); in != nil {
		s.Bytes, s.Length = in.blob.Size(), in.blob.Len()
		s.Followers = max(0, in.blob.refs.Count()-2) // less the flight's own and the store's
	}
	return s
}

// held returns the bytes charged that are in no tier.
func (c *Cache) held() int64 {
	n := c.budget.used.Load()
	for t := young; t < tierCount; t++ {
		bytes, _ := c.tiers.usage(t)
		n -= bytes
	}
	return max(0, n)
}
