package playout

import (
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
)

const (
	watchFleetEvery = 2 * time.Second // for new origins and channels
	pullFleetEvery  = time.Minute     // without those
)

// followFleet reads since when the other origins of a fleet have aired each channel, until ctx is done. It sends no
// request once all channels are older than their DVR.
func (p *Playout) followFleet(ctx context.Context) {
	var faults faultlog.Log
	var pulled []string // the origins and channels at the last pull that was complete
	var at time.Time
	for now := range loop.Every(ctx, watchFleetEvery) {
		others := p.opts.Others()
		origins, young := slices.Sorted(maps.Keys(others)), p.young()
		names := slices.Concat(origins, young)
		if len(young) == 0 || slices.Equal(names, pulled) && now.Sub(at) < pullFleetEvery {
			continue
		}
		pulled, at = names, now
		var all []*peerState
		for _, origin := range origins {
			h, err := readStates(ctx, others[origin])
			switch {
			case err == nil:
				all = append(all, h)
				if slices.ContainsFunc(young, func(name string) bool { return h.states[name].Unread }) {
					pulled = nil
				}
			case ctx.Err() == nil:
				pulled = nil
				faults.Of("states", origin).Warn(p.opts.Log, "cannot read what the schedules of another origin have aired, retrying", "origin", origin, "error", err)
			}
		}
		p.fleet.Store(&all)
		for _, c := range *p.channels.Load() {
			c.wake()
		}
	}
}

// young returns the channels whose DVR reaches further back than this origin has aired them.
func (p *Playout) young() (names []string) {
	for name, c := range *p.channels.Load() {
		if h := c.history.Load(); c.dvr > 0 && h != nil && h.firstListed > c.last()-c.depth {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// elder returns the origin from which the channel takes the past that it lacks: the other one of its pair, or else the one
// of its fleet that has aired it longest. It returns nil if none has more.
func (c *channel) elder() (elder *peerState) {
	if peer := c.peer.Load(); c.lacksPast(peer) {
		return peer
	}
	for _, other := range *c.fleet.Load() {
		if c.dvr > 0 && c.lacksPast(other) && (elder == nil || other.states[c.name].Born < elder.states[c.name].Born) {
			elder = other
		}
	}
	return elder
}
