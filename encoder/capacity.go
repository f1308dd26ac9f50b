package encoder

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/encoder/input"
)

// ErrNoCapacity is the error for a channel that cannot be copied while the machine has no room to encode it.
var ErrNoCapacity = errors.New("its source has to be encoded, and the server has no capacity left for that (encoder.capacity)")

// capacity keeps the encoding that no operator has asked for from slowing down the channels that are on air.
type capacity struct {
	limit func() int // in percent of a core; nil: there is none

	mu           sync.Mutex
	reservations map[*run]reservation
	extras       map[*run]reservation // what runs take beyond their reservations
}

// A reservation is the processor time of a run.
type reservation struct {
	channel  *channel
	cost     float64 // as in [ladder.Plan]
	optional bool    // it is refused if there is no room
	video    bool    // it encodes more than audio
}

// reservationFor returns the reservation of a run. A channel that is always open is refused only for the video of its plan: audio
// costs little, and its reading would go on anyway.
func (c *channel) reservationFor(r *run) reservation {
	cost, asRead := r.plan.Cost, r.feed.launcher.isConverting()
	if asRead {
		cost += r.plan.ReadingCost()
	}
	converts := r.plan.Encoder != "" || c.demand != nil && (asRead || !r.plan.Silent)
	return reservation{c, cost, c.Ladder.Copies() && converts && r.feed.in.Kind != input.Slate, asRead || r.plan.Encoder != ""}
}

// acquire puts a reservation in force until release. Channels that only linger give way to one that is watched. A channel that
// is encoded alone always has room, and so has one that needs no more than it has.
func (k *capacity) acquire(r *run, want reservation, now time.Time) error {
	if k.limit == nil || want.cost == 0 {
		return nil
	}
	limit := float64(k.limit())
	k.mu.Lock()
	defer k.mu.Unlock()
	costs := map[*channel]float64{}
	for _, x := range k.reservations {
		if want.video || x.optional { // audio is too cheap to be refused because of the operator's ladders
			costs[x.channel] = max(costs[x.channel], x.cost) // it has two runs for a moment at a failover
		}
	}
	if want.optional && want.cost > costs[want.channel] {
		delete(costs, want.channel)
		if err := k.makeRoom(want, costs, limit, now); err != nil {
			return err
		}
	}
	if k.reservations == nil {
		k.reservations = map[*run]reservation{}
	}
	k.reservations[r] = want
	if d := want.channel.demand; d != nil && want.optional {
		d.contested.Store(true)
	}
	k.shedExtras(limit)
	return nil
}

// extend lets a run of a channel take more for its extras until release, if that much is free. Channels that only linger
// give their extras up for one that is watched.
func (k *capacity) extend(r *run, c *channel, cost float64, now time.Time) bool {
	if k.limit == nil {
		return true
	}
	limit := float64(k.limit())
	k.mu.Lock()
	defer k.mu.Unlock()
	kept := map[*run]reservation{r: {channel: c, cost: cost}}
	maps.Copy(kept, k.extras)
	if k.used(kept) > limit && c.isWatched(now) {
		maps.DeleteFunc(kept, func(_ *run, x reservation) bool { return !x.channel.isWatched(now) })
	}
	if k.used(kept) > limit {
		return false
	}
	for other := range k.extras {
		if _, stays := kept[other]; !stays {
			other.yields.Store(true)
		}
	}
	k.extras = kept
	return true
}

// used returns what all channels take with these extras. Of a channel's two runs only one stays. The caller holds k.mu.
func (k *capacity) used(extras map[*run]reservation) (sum float64) {
	costs := map[*channel]float64{}
	for _, all := range []map[*run]reservation{k.reservations, extras} {
		for r, x := range all {
			costs[x.channel] = max(costs[x.channel], k.reservations[r].cost+extras[r].cost)
		}
	}
	for _, cost := range costs {
		sum += cost
	}
	return sum
}

// shedExtras has runs give up their extras, the dearest first, until the rest fits. The caller holds k.mu.
func (k *capacity) shedExtras(limit float64) {
	dearestFirst := func(a, b *run) int { return cmp.Compare(k.extras[b].cost, k.extras[a].cost) }
	for _, r := range slices.SortedFunc(maps.Keys(k.extras), dearestFirst) {
		if k.used(k.extras) <= limit {
			return
		}
		r.yields.Store(true)
		delete(k.extras, r)
	}
}

// makeRoom closes as many of the other channels as a reservation needs, or none if too few only linger. The caller holds k.mu.
func (k *capacity) makeRoom(want reservation, others map[*channel]float64, limit float64, now time.Time) error {
	used := 0.0
	for _, cost := range others {
		used += cost
	}
	evicted := map[*channel]bool{}
	dearestFirst := func(a, b *channel) int { return cmp.Compare(others[b], others[a]) }
	for _, c := range slices.SortedFunc(maps.Keys(others), dearestFirst) {
		if used+want.cost > limit && want.channel.isWatched(now) && !c.isWatched(now) {
			evicted[c] = true
			used -= others[c]
		}
	}
	if used+want.cost > limit && len(evicted) < len(others) {
		return fmt.Errorf("%w: it needs about %.0f%% of a core, and other channels take %.0f of %.0f%%", ErrNoCapacity, want.cost, used, limit)
	}
	for c := range evicted {
		c.demand.evicted.Store(true)
	}
	maps.DeleteFunc(k.reservations, func(_ *run, x reservation) bool { return evicted[x.channel] })
	return nil
}

// release ends the reservation of a run, if it has one.
func (k *capacity) release(r *run) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.reservations, r)
	delete(k.extras, r)
}

// isBusy is [hosts.isBusy] for the channels that are encoded.
func (k *capacity) isBusy(since time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, x := range k.reservations {
		if d := x.channel.demand; d != nil && !d.hadViewerSince(since) {
			return false
		}
	}
	return len(k.reservations) > 0
}
