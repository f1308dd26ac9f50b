package fleet

import (
	"cmp"
	"context"
	"slices"

	"weir/internal/protocol/api"
)

// Rebalance moves channels until the nodes' load is even, or with dryRun only returns those moves. A channel stays if its
// next node cannot read its input.
func (f *Fleet) Rebalance(ctx context.Context, dryRun bool) (api.Moves, error) {
	v, err := f.latest(ctx)
	if err != nil {
		return api.Moves{}, err
	}
	moves := balance(&v.facts)
	if dryRun {
		return api.Moves{Moves: describe(moves)}, nil
	}
	f.preload(ctx, moves)
	err = f.commit(ctx, moves)
	if err == nil && refusalsOf(moves) == "" { // the load is even, and returns would undo that
		err = f.forgetHomes(ctx, (*view).awayFromHome)
	}
	return api.Moves{Moves: describe(moves)}, err
}

// A measure is one kind of load that a balancer evens out.
type measure struct {
	bearer func(Placement) string                // the node group that has this load of a channel; "": none has
	of     func(*nodeGroup, *Want) float64       // the load of a node group, with one more channel unless that is nil
	moved  func(Placement, *nodeGroup) Placement // the placement that gives the load to another node group
}

// encodingLoad is the share of its capacity that a node group uses.
func encodingLoad() measure {
	return measure{
		bearer: func(x Placement) string {
			if x.Want.Cost == 0 {
				return ""
			}
			return x.Encoder
		},
		of: func(at *nodeGroup, w *Want) float64 {
			return (at.load + at.costOf(cmp.Or(w, &Want{}))) / max(at.Capacity, tolerance)
		},
		moved: func(x Placement, to *nodeGroup) Placement {
			x.Encoder = to.name
			if to.Origin {
				x.Origin = to.name
			}
			return x
		},
	}
}

// publishingLoad is the number of an origin's channels. Only those move for it that the origin does not encode.
func publishingLoad() measure {
	return measure{
		bearer: func(x Placement) string {
			if x.Want.Cost > 0 && x.Encoder == x.Origin {
				return ""
			}
			return x.Origin
		},
		of: func(at *nodeGroup, w *Want) float64 {
			if w != nil {
				return float64(at.channels + 1)
			}
			return float64(at.channels)
		},
		moved: func(x Placement, to *nodeGroup) Placement {
			x.Origin = to.name
			if x.Want.Cost == 0 {
				x.Encoder = to.name
			}
			return x
		},
	}
}

// A balancer moves channels in a plan of its own.
type balancer struct {
	plan     *plan
	channels []*move // all that may move, the most costly first
}

// balance returns the moves after which no further one would lower the load of the busier of its two node groups.
func balance(k *facts) []move {
	b := balancer{plan: newPlan(k)}
	for name, s := range k.placed.All() {
		if !b.plan.unsettled[name] && !b.plan.isRemoved(k, name) {
			s.value.Want = b.plan.wants.Get(name)
			b.channels = append(b.channels, &move{channel: name, from: s.value, to: s.value})
		}
	}
	slices.SortFunc(b.channels, func(x, y *move) int {
		return cmp.Or(cmp.Compare(y.from.Want.Cost, x.from.Want.Cost), cmp.Compare(x.channel, y.channel))
	})
	for _, load := range []measure{encodingLoad(), publishingLoad()} {
		for again := true; again; {
			again = b.sweep(load)
		}
	}
	var moves []move
	for _, m := range b.channels {
		if b.plan.isOpen(m.to.Home.Origin, m.to.Home.Encoder) {
			m.to.Home = Site{}
		}
		if m.to.site() != m.from.site() {
			moves = append(moves, *m)
		}
	}
	return moves
}

// sweep tries each channel once, always one of the busiest node group next. It reports whether it has moved any.
func (b *balancer) sweep(load measure) (moved bool) {
	untried := map[string][]*move{}
	for _, m := range b.channels {
		untried[load.bearer(m.to)] = append(untried[load.bearer(m.to)], m)
	}
	for {
		var busiest *nodeGroup
		for _, at := range b.plan.order {
			if len(untried[at.name]) > 0 && (busiest == nil || load.of(at, nil) > load.of(busiest, nil)) {
				busiest = at
			}
		}
		if busiest == nil {
			return moved
		}
		moved = b.relieve(busiest, untried[busiest.name][0], load) || moved
		untried[busiest.name] = untried[busiest.name][1:]
	}
}

// relieve gives a channel to the node group that then has the least load, if that is less than its present node group has.
func (b *balancer) relieve(from *nodeGroup, m *move, load measure) (moved bool) {
	least, was := load.of(from, nil), m.to
	b.plan.count(m.channel, was, -1)
	for _, at := range b.plan.order {
		x, then := load.moved(was, at), load.of(at, &was.Want)
		if then < least-tolerance && b.plan.refuses(m.channel, x) == "" {
			m.to, least, moved = x, then, true
		}
	}
	b.plan.count(m.channel, m.to, 1)
	return moved
}
