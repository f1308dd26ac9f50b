package fleet

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
)

// A move is a planned change of a channel's node group.
type move struct {
	channel  string
	from, to Placement
	refusal  string // why the channel stays
}

// describe returns moves as the API has them.
func describe(moves []move) []api.Move {
	all := make([]api.Move, len(moves))
	for i, m := range moves {
		all[i] = api.Move{Channel: m.channel, From: m.from.Origin, To: m.to.Origin, Problem: m.refusal}
		if m.from.Origin == m.to.Origin {
			all[i].From, all[i].To = m.from.Encoder, m.to.Encoder
		}
	}
	slices.SortFunc(all, func(a, b api.Move) int { return cmp.Compare(a.Channel, b.Channel) })
	return all
}

const forceHint = " (--force skips this check)"

func cannotMove(format string, args ...any) error {
	return api.Errorf(http.StatusConflict, "cannot_move", format, args...)
}

// Move moves a channel to a node or a pair, where it then stays. Unless force is set, that node has to read the
// channel's input first.
func (f *Fleet) Move(ctx context.Context, channel, to string, force bool) (api.Moves, error) {
	v, err := f.latest(ctx)
	if err != nil {
		return api.Moves{}, err
	}
	p := newPlan(&v.facts)
	at := p.groups[to]
	if n, known := v.nodes[to]; known {
		at = p.groups[groupOf(to, &n.value)]
	}
	if at == nil {
		return api.Moves{}, api.About("to", errNoNode(to))
	}
	if !p.wants.Has(channel) || p.isRemoved(&v.facts, channel) {
		return api.Moves{}, api.Errorf(http.StatusNotFound, "no_such_channel", "the fleet has no channel %.64q (weir channel list)", channel)
	}
	moves := []move{{channel: channel, from: v.placed.Get(channel).value}}
	m := &moves[0]
	p.count(channel, p.counted(&v.facts, channel), -1)
	m.to, m.refusal = p.chooseAt(at, channel, m.from)
	if m.to.site() == m.from.site() && p.isOpen(m.from.Origin, m.from.Encoder) {
		return api.Moves{Moves: []api.Move{}}, f.forgetHomes(ctx, func(*view) []string { return []string{channel} })
	}
	if m.refusal == "" && !force {
		f.preload(ctx, moves)
		if m.refusal != "" {
			m.refusal += forceHint
		}
	}
	if err := f.commit(ctx, moves); err != nil {
		return api.Moves{}, err
	}
	if m.refusal != "" {
		return api.Moves{}, cannotMove("channel %s stays where it is: %s", channel, m.refusal)
	}
	return api.Moves{Moves: describe(moves)}, nil
}

// chooseAt returns a placement that gives a channel to a node group, and why that is refused. An encoder machine keeps a
// channel whose origin changes, and takes one that its new origin cannot encode.
func (p *plan) chooseAt(at *nodeGroup, name string, old Placement) (_ Placement, refusal string) {
	x := Placement{Origin: at.name, Encoder: at.name, Want: p.wants.Get(name)}
	if !at.Origin {
		x.Origin = cmp.Or(p.chooseOrigin(name, x.Want, old), at).name
		return x, p.refuses(name, x)
	}
	encoders := []string{old.Encoder, at.name}
	if old.Origin == at.name { // only its encoding can still move there
		slices.Reverse(encoders)
	}
	for _, other := range p.order {
		encoders = append(encoders, other.name)
	}
	for _, encoder := range encoders {
		y := Placement{Origin: at.name, Encoder: encoder, Want: x.Want}
		if p.refuses(name, y) == "" {
			return y, ""
		}
	}
	return x, p.refuses(name, x)
}

// latest returns the view that an operator's change starts from.
func (f *Fleet) latest(ctx context.Context) (*view, error) {
	f.beat(context.WithoutCancel(ctx)) // the operator may have started or stopped a node a moment ago
	if err := f.Writable(); err != nil {
		return nil, err
	}
	f.turn.Lock()
	defer f.turn.Unlock()
	err := f.catchUp(ctx)
	return f.view.Load(), err
}

// commit writes the moves that are not refused. The fleet may have changed while their inputs were preloaded, so commit
// checks each again, and notes why it refuses one.
func (f *Fleet) commit(ctx context.Context, moves []move) error {
	return f.place(ctx, func(v *view) map[string]Placement {
		p, next := newPlan(&v.facts), map[string]Placement{}
		var pending []*move
		for i := range moves {
			m := &moves[i]
			now := v.placed.Get(m.channel).value.site()
			switch {
			case m.refusal != "", now == m.to.site():
			case now != m.from.site() || p.isRemoved(&v.facts, m.channel):
				m.refusal = "it was moved or removed meanwhile"
			default:
				m.to.Want = p.wants.Get(m.channel)
				pending = append(pending, m)
			}
		}
		for before := -1; len(next) > before; { // one move may make room for another
			before = len(next)
			for _, m := range pending {
				m.refusal = p.shiftLoad(m.channel, p.counted(&v.facts, m.channel), m.to)
				if m.refusal == "" {
					next[m.channel] = m.to
				}
			}
			pending = slices.DeleteFunc(pending, func(m *move) bool { return m.refusal == "" })
		}
		return next
	})
}

// counted returns the placement with which a channel counts in the load of the node groups.
func (p *plan) counted(k *facts, name string) Placement {
	if x, moves := p.moves[name]; moves {
		return x
	}
	return k.placed.Get(name).value
}

// shiftLoad moves the load of a channel to another placement, or returns why that is refused.
func (p *plan) shiftLoad(name string, from, to Placement) (refusal string) {
	p.count(name, from, -1)
	refusal = p.refuses(name, to)
	if refusal != "" {
		to = from
	}
	p.count(name, to, 1)
	return refusal
}

// movesOff returns the moves that draining a node would cause, and those that it would need but the plan refuses.
func (v *view) movesOff(node string) (possible, refused []move) {
	k := v.facts
	k.drained = maps.Clone(k.drained)
	k.drained[node] = stored[bool]{value: true}
	p, group := newPlan(&k), groupOf(node, new(k.nodes[node].value))
	for _, name := range slices.Sorted(maps.Keys(p.unsettled)) {
		from := k.placed.Get(name).value
		to, moves := p.moves[name]
		switch {
		case from.Origin != group && from.Encoder != group, p.isOpen(group):
		case moves:
			possible = append(possible, move{channel: name, from: from, to: to})
		default:
			refused = append(refused, move{channel: name, from: from, refusal: p.problems[name]})
		}
	}
	return possible, refused
}

// CanSpare returns an error with status 409 if some of a node's channels fit on no other node.
func (f *Fleet) CanSpare(node string) error {
	_, refused := f.view.Load().movesOff(node)
	if len(refused) > 0 {
		return cannotMove("without node %s, channels would go off the air: %s", node, refusalsOf(refused))
	}
	return nil
}

// refusalsOf says why moves are refused; "": none is.
func refusalsOf(moves []move) string {
	var all []string
	for _, m := range moves {
		if m.refusal != "" {
			all = append(all, fmt.Sprintf("channel %s: %s", m.channel, m.refusal))
		}
	}
	return joinRefusals(all)
}

// maxRefusals is how many refusals a message names.
const maxRefusals = 8

func joinRefusals(all []string) string {
	return abridge.AndMore(strings.Join(all[:min(len(all), maxRefusals)], "; "), len(all)-maxRefusals)
}
