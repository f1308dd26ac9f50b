package fleet

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// Status returns the nodes, and the channels that have a problem. It checks that this node reaches the others.
func (f *Fleet) Status(ctx context.Context) api.Fleet {
	v := f.view.Load()
	out := api.Fleet{Node: f.o.Name, Nodes: []api.FleetNode{}, Problems: v.problems().Texts()}
	if f.o.ReturnAfter > 0 {
		out.Moves = describe(v.movesHome())
	}
	for _, name := range slices.Sorted(maps.Keys(v.nodes)) {
		n := v.nodes[name].value
		at := v.plan.groups[groupOf(name, &n)]
		x := api.FleetNode{Name: name, State: string(v.state(name)), Origin: n.Origin, Pair: n.Pair, Address: n.Address, Version: n.Version,
			Labels: n.Labels, Capacity: n.Capacity}
		x.Channels, x.Load = v.usage(at.name)
		out.Nodes = append(out.Nodes, x)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	var pings sync.WaitGroup
	for i, n := range out.Nodes {
		if n.Name != f.o.Name && n.State != string(Dead) {
			pings.Go(func() {
				name, _, err := web.Fetch(ctx, f.o.Dial(n.Address), &web.Request{Method: http.MethodGet, Path: "/" + string(ping)}, 1<<10)
				if err != nil {
					out.Nodes[i].Trouble = fmt.Sprintf("%s cannot reach it (fleet.advertise): %v", f.o.Name, err)
				} else if other := strings.TrimSpace(string(name)); other != n.Name {
					out.Nodes[i].Trouble = fmt.Sprintf("%s responds at its address (fleet.advertise)", other)
				}
			})
		}
	}
	pings.Wait()
	return out
}

// usage returns how many channels a node group publishes or encodes, and what encoding them costs.
func (v *view) usage(group string) (channels int, load float64) {
	return v.plan.usage[group].hosted, v.plan.loadOf(group)
}

func (v *view) problems() (all problem.List) {
	if v.pulse.takenBy != "" {
		all = append(all, problem.New(problem.FleetNameTaken, "",
			"this node runs no channels: the one on "+v.pulse.takenBy+" has its name (fleet.name)"))
	}
	for _, name := range slices.Sorted(maps.Keys(v.plan.problems)) {
		all = append(all, problem.New(problem.ChannelMisplaced, name, "channel "+name+": "+v.plan.problems[name]))
	}
	return all
}

// lonePair returns a warning if a node is the only one of its pair, and channels rely on that pair.
func (v *view) lonePair(node string) problem.List {
	pair := v.nodes[node].value.Pair
	if pair == "" {
		return nil
	}
	for name, other := range v.nodes {
		if name != node && other.value.Pair == pair {
			return nil
		}
	}
	for channel, w := range v.plan.wants.All() {
		if w.Pair && v.placed.Get(channel).value.Origin == pair {
			return problem.List{problem.New(problem.FleetPairIncomplete, "",
				"this is the only origin of its pair, so channels with pair: true have no backup: add another, as by weir invite origin")}
		}
	}
	return nil
}

// maxWarnings is how many problems a readiness check shows.
const maxWarnings = 5

// Warnings returns what operators have to fix.
func (f *Fleet) Warnings() problem.List {
	v := f.view.Load()
	all := append(v.lonePair(f.o.Name), v.problems()...)
	if len(all) > maxWarnings {
		return append(all[:maxWarnings], problem.Newf(problem.MoreChannelsMisplaced, "",
			"%d more channels are not placed as they should be (weir fleet status)", len(all)-maxWarnings))
	}
	return all
}

// Channels returns the names of the fleet's channels, in order.
func (f *Fleet) Channels() []string { return distinct(f.view.Load().plan.wants.Keys()) }

// An Entry is a channel in [Fleet.Roster].
type Entry struct {
	Name  string
	Group string // the node group that both encodes and publishes it; "": there is none, or its placement has a problem
}

// Roster returns the fleet's channels in order. Callers share the result until the fleet changes, and must not change it.
func (f *Fleet) Roster() []Entry { return f.view.Load().roster() }

func (v *view) newRoster() []Entry {
	all := make([]Entry, 0, v.plan.wants.Len())
	for name, w := range v.plan.wants.All() {
		e := Entry{Name: name}
		if p := v.placed.Get(name).value; w.Cost > 0 && p.Encoder == p.Origin && v.plan.problems[name] == "" {
			e.Group = p.Origin
		}
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Placement returns where a channel is; nil: the fleet has no such channel.
func (f *Fleet) Placement(channel string) *api.Placement {
	v := f.view.Load()
	w, known := v.plan.wants.Lookup(channel)
	if !known {
		return nil
	}
	p := v.placed.Get(channel).value
	out := &api.Placement{Origin: p.Origin, Generation: p.Generation, Cost: v.plan.groups[p.Encoder].costOf(&w), Problem: v.plan.problems[channel]}
	if w.Cost > 0 {
		out.Encoder = p.Encoder
	}
	return out
}

// OtherNames returns the names of all other nodes, also of the dead ones.
func (f *Fleet) OtherNames() []string {
	return slices.DeleteFunc(slices.Collect(maps.Keys(f.view.Load().nodes)), func(name string) bool { return name == f.o.Name })
}

// NodeGroups returns a node that is not dead for each node group but this node's.
func (f *Fleet) NodeGroups() map[string]string {
	v, nodes := f.view.Load(), map[string]string{}
	for name, at := range v.plan.groups {
		if name != v.here && v.state(at.nodes[0]) != Dead {
			nodes[name] = at.nodes[0]
		}
	}
	return nodes
}

// Published returns how many channels this node's node group publishes.
func (f *Fleet) Published() int {
	v := f.view.Load()
	return v.plan.usage[v.here].published
}

// Here returns the name of this node's node group.
func (f *Fleet) Here() string { return f.view.Load().here }

// Writable returns an error with status 503 while the node does not reach the database.
func (f *Fleet) Writable() error {
	if f.pulse.Load().err != nil {
		f.beat(context.Background()) // it may be back since the last one
	}
	if p := f.pulse.Load(); p.err != nil {
		return api.Errorf(http.StatusServiceUnavailable, cmp.Or(web.ReasonOf(p.err), "database"), "nothing is changed: %w", p.err)
	}
	return nil
}

// Drain moves a node's channels to others that have room and keeps new ones away, also after a restart, or undoes that.
// It changes nothing if a channel's next node cannot read its input.
func (f *Fleet) Drain(ctx context.Context, node string, drained bool) error {
	if !drained {
		return f.setDrained(ctx, node, false)
	}
	v, err := f.latest(ctx)
	if err != nil {
		return err
	}
	moves, _ := v.movesOff(node) // the others stay on air where they are
	f.preload(ctx, moves)
	if why := refusalsOf(moves); why != "" {
		return cannotMove("node %s is not drained, because channels would go off the air: %s", node, why+forceHint)
	}
	return f.ForceDrain(ctx, node)
}

// ForceDrain drains a node without opening its channels' inputs on their next nodes first.
func (f *Fleet) ForceDrain(ctx context.Context, node string) error {
	return f.setDrained(ctx, node, true)
}

func (f *Fleet) setDrained(ctx context.Context, node string, drained bool) error {
	var value any
	if drained {
		value = true
	}
	err := f.change(node, func() error { return f.put(ctx, kindDrained, node, value) })
	if err != nil {
		return err
	}
	return f.evacuate(ctx, node)
}

// evacuate writes the moves that the plan has for a node's channels.
func (f *Fleet) evacuate(ctx context.Context, node string) error {
	all := func(v *view) map[string]Placement {
		group, moves := groupOf(node, new(v.nodes[node].value)), maps.Clone(v.plan.moves)
		maps.DeleteFunc(moves, func(name string, _ Placement) bool {
			return v.placed.Get(name).value.Origin != group && v.placed.Get(name).value.Encoder != group
		})
		return moves
	}
	if err := f.place(ctx, func(v *view) map[string]Placement { return f.urgent(ctx, all(v)) }); err != nil {
		return err
	}
	return f.place(ctx, all)
}

// Remove forgets a dead node, and the channels that only its config file has.
func (f *Fleet) Remove(ctx context.Context, node string) error {
	return f.change(node, func() error {
		if f.known.state(node) != Dead {
			return api.Errorf(http.StatusConflict, "node_alive", "node %s is alive: stop it first", node)
		}
		if _, drained := f.known.drained[node]; drained {
			if err := f.put(ctx, kindDrained, node, nil); err != nil {
				return err
			}
		}
		return f.put(ctx, kindNode, node, nil)
	})
}

func (f *Fleet) change(node string, write func() error) error {
	f.turn.Lock()
	defer f.turn.Unlock()
	if _, known := f.known.nodes[node]; !known {
		return errNoNode(node)
	}
	if err := f.Writable(); err != nil {
		return err
	}
	return write()
}

func errNoNode(node string) error {
	return api.Errorf(http.StatusNotFound, "no_such_node", "the fleet has no node %.64q (weir fleet status)", node)
}
