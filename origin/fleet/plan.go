package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"weir/internal/base/cowmap"
)

// A Placement says where a channel runs. A node group is a node, or a pair of origins.
type Placement struct {
	Origin     string `json:"origin"`           // the node group that publishes it; "": the record only keeps the generation
	Encoder    string `json:"encoder"`          // the node group that encodes it: the same, or an encoder machine
	Former     string `json:"former,omitempty"` // the origin of the generation before
	Generation uint64 `json:"generation"`
	Want       Want   `json:"want,omitzero"`
	Home       Site   `json:"home,omitzero"` // where it was until that stopped, died or was drained
}

// equal ignores Ladder, which stored records may lack: their migration moves no channel.
func (w Want) equal(x Want) bool {
	return w.Cost == x.Cost && slices.Equal(w.Needs, x.Needs) && w.Pair == x.Pair && w.Local == x.Local &&
		w.Pushed == x.Pushed && w.By == x.By && w.Digest == x.Digest
}

// A nodeGroup is a node, or the two origins of a pair, each of which has all of the pair's channels.
type nodeGroup struct {
	Node
	name     string
	nodes    []string // those that are alive come first
	open     bool     // one of them is alive and not draining
	load     float64
	channels int
}

// costOf returns what encoding a channel costs at the node group, which may be nil.
func (at *nodeGroup) costOf(w *Want) float64 {
	if at != nil && w.Ladder {
		return w.Cost * max(1, at.Slowness)
	}
	return w.Cost
}

func groupOf(name string, n *Node) string { return cmp.Or(n.Pair, name) }

// state returns the state of a node. One that has never reached the database takes all for alive.
func (k *facts) state(name string) State {
	switch s := k.pulse.states[name]; {
	case k.pulse.states == nil:
		return Alive
	case s == "" || s == gone:
		return Dead
	case s == Alive && k.drained[name].value:
		return Draining
	default:
		return s
	}
}

// A plan is where the channels should be.
type plan struct {
	groups   map[string]*nodeGroup
	order    []*nodeGroup
	moves    map[string]Placement // what differs from the records
	problems map[string]string    // why a channel is not where it should be, or may be the wrong one
	requires func(channel, ability string) bool

	// These follow from the config files.
	files     map[string]Want     // the channels of config files
	only      map[string][]string // the node groups whose config files define a channel
	conflicts map[string]string   // the problems of the channels that files define differently

	// These follow from the records, before any move.
	wants     cowmap.Map[Want]
	undefined cowmap.Map[bool] // the placed channels that neither the API nor a config file defines
	displaced cowmap.Map[bool] // the channels that have a home elsewhere
	unsettled map[string]bool  // the channels that cannot stay as they are
	usage     map[string]usage // by node group
}

// A usage is what the records give a node group to do.
type usage struct {
	load      float64 // of encoding, in percent of a core, by the estimates
	ladders   float64 // the share of that which a slow node group takes more for
	published int     // channels
	hosted    int     // channels that it publishes, encodes, or both
}

// loadOf returns what the records give a node group to encode, in percent of its cores.
func (p *plan) loadOf(name string) float64 {
	u := p.usage[name]
	return u.load + (p.groups[name].costOf(&Want{Cost: u.ladders, Ladder: true}) - u.ladders)
}

func newPlan(k *facts) *plan {
	p := &plan{unsettled: map[string]bool{}, usage: map[string]usage{}, requires: k.requires}
	p.findGroups(k)
	p.readFiles(k)
	return p.after(&facts{}, k, distinct(k.placed.Keys(), k.added.Keys(), slices.Collect(maps.Keys(p.files))))
}

// after returns the plan for k, given that p is the one for old. The two may differ only in some channels that no
// config file defines. changed has each of those once.
func (p *plan) after(old, k *facts, changed []string) *plan {
	next := new(*p)
	next.findGroups(k)
	next.usage = maps.Clone(p.usage)
	next.unsettled = maps.Clone(p.unsettled)
	wants := make(map[string]*Want, len(changed))
	undefined := make(map[string]*bool, len(changed))
	displaced := make(map[string]*bool, len(changed))
	for _, name := range changed {
		next.addUsage(old, name, -1)
		next.addUsage(k, name, 1)
		wants[name] = next.want(k, name)
		undefined[name] = nil
		if k.placed.Has(name) && !next.defines(k, name) {
			undefined[name] = new(true)
		}
		displaced[name] = nil
		if k.placed.Get(name).value.Home != (Site{}) {
			displaced[name] = new(true)
		}
	}
	next.wants = p.wants.With(wants)
	next.undefined = p.undefined.With(undefined)
	next.displaced = p.displaced.With(displaced)
	for _, name := range changed {
		delete(next.unsettled, name)
		if !next.isSettled(k, name) {
			next.unsettled[name] = true
		}
	}
	next.findMoves(k)
	return next
}

// isInFile reports whether a config file defines a channel. Which file counts depends on the channel's placement.
func (p *plan) isInFile(name string) bool { return p.only[name] != nil }

// defines reports whether the API or a config file has a channel.
func (p *plan) defines(k *facts, name string) bool { return k.added.Has(name) || p.isInFile(name) }

// isRemoved reports whether a channel has a node group only until its media expire.
func (p *plan) isRemoved(k *facts, name string) bool {
	s, placed := k.placed.Lookup(name)
	return placed && !s.value.Want.Pushed && !p.defines(k, name)
}

// want returns what a channel needs, or nil if the fleet has no such channel.
func (p *plan) want(k *facts, name string) *Want {
	if w, ok := p.files[name]; ok {
		return &w
	}
	if w, ok := k.added.Lookup(name); ok {
		return &w
	}
	if p.isRemoved(k, name) {
		return &Want{}
	}
	if s, ok := k.placed.Lookup(name); ok {
		return &s.value.Want
	}
	return nil
}

// addUsage adds the placement that a channel has in k to the usage of its node groups, or takes it away.
func (p *plan) addUsage(k *facts, name string, sign int) {
	s, placed := k.placed.Lookup(name)
	if !placed {
		return
	}
	encoder := p.usage[s.value.Encoder]
	encoder.hosted += sign
	if !p.isRemoved(k, name) {
		encoder.load = addCost(encoder.load, float64(sign)*s.value.Want.Cost)
		if p.want(k, name).Ladder {
			encoder.ladders = addCost(encoder.ladders, float64(sign)*s.value.Want.Cost)
		}
	}
	p.usage[s.value.Encoder] = encoder
	origin := p.usage[s.value.Origin]
	origin.published += sign
	if s.value.Origin != s.value.Encoder {
		origin.hosted += sign
	}
	p.usage[s.value.Origin] = origin
}

// addCost adds to a load so that errors of rounding do not add up.
func addCost(load, cost float64) float64 {
	const steps = 1e9 // in a percent
	return max(0, math.Round((load+cost)*steps)/steps)
}

// isSettled reports whether the record of a channel can stay as it is.
func (p *plan) isSettled(k *facts, name string) bool {
	w, wanted := p.wants.Lookup(name)
	s, placed := k.placed.Lookup(name)
	switch {
	case !placed:
		return !wanted
	case p.isRemoved(k, name):
		return !p.isDead(k, s.value.Origin) && !p.isDead(k, s.value.Encoder)
	}
	return p.suits(name, s.value) && w.equal(s.value.Want)
}

// findMoves gives each unsettled channel a move or a problem.
func (p *plan) findMoves(k *facts) {
	p.moves = map[string]Placement{}
	p.problems = maps.Clone(p.conflicts)
	for _, at := range p.order {
		at.load = p.loadOf(at.name)
		at.channels = p.usage[at.name].published
	}
	// Channels that were on air come before new ones, those that need a pair before those that could fill it, and big
	// ones before those that fit into what is left.
	pending := slices.SortedFunc(maps.Keys(p.unsettled), func(a, b string) int {
		return cmp.Or(
			cmp.Compare(min(k.placed.Get(b).version, 1), min(k.placed.Get(a).version, 1)),
			cmp.Compare(oneIf(p.wants.Get(b).Pair), oneIf(p.wants.Get(a).Pair)),
			cmp.Compare(p.wants.Get(b).Cost, p.wants.Get(a).Cost),
			cmp.Compare(a, b))
	})
	for _, name := range pending {
		if p.isRemoved(k, name) { // it never moves, or the next origin would bring it back
			p.moves[name] = Placement{}
			continue
		}
		old := k.placed.Get(name).value
		p.count(name, old, -1)
		next, why := p.choose(name, p.wants.Get(name), old)
		if why != "" {
			next, p.problems[name] = old, why
		} else {
			next.Home = p.homeAfter(old, next)
			p.moves[name] = next
		}
		p.count(name, next, 1)
	}
}

// isDead reports whether all nodes of a node group are dead.
func (p *plan) isDead(k *facts, group string) bool {
	at := p.groups[group]
	return at == nil || !slices.ContainsFunc(at.nodes, func(node string) bool { return k.state(node) != Dead })
}

func (p *plan) findGroups(k *facts) {
	p.groups, p.order = map[string]*nodeGroup{}, nil
	for _, name := range slices.Sorted(maps.Keys(k.nodes)) {
		n, state := k.nodes[name].value, k.state(name)
		at := p.groups[groupOf(name, &n)]
		if at == nil {
			at = &nodeGroup{name: groupOf(name, &n), Node: n}
			p.groups[at.name], p.order = at, append(p.order, at)
		}
		if state == Alive && at.open {
			at.addAbilities(&n)
		}
		if state == Alive && !at.open {
			at.Node, at.open, at.nodes = n, true, slices.Insert(at.nodes, 0, name)
		} else {
			at.nodes = append(at.nodes, name)
		}
	}
}

// readFiles finds the channels of config files, which win over those of the API. Where files differ, the one counts whose
// node group has the channel, and else the first.
func (p *plan) readFiles(k *facts) {
	p.files = map[string]Want{}
	p.only = map[string][]string{}
	p.conflicts = map[string]string{}
	claims := map[string][]*nodeGroup{}
	for _, at := range p.order {
		for name, w := range at.File {
			if w.Digest != StoredSchedule || !p.isDead(k, at.name) { // a dead origin does not learn of a removal
				claims[name] = append(claims[name], at)
			}
		}
	}
	for name, all := range claims {
		first := all[max(0, slices.IndexFunc(all, func(at *nodeGroup) bool { return at.name == k.placed.Get(name).value.Encoder }))]
		p.files[name] = first.File[name]
		for _, at := range all {
			if at.File[name].Digest == first.File[name].Digest {
				p.only[name] = append(p.only[name], at.name)
			} else {
				p.conflicts[name] = fmt.Sprintf("the config files of %s and %s both define it, and differ: that of %[1]s counts; rename one, or make channels.%[3]s the same", first.name, at.name, name)
			}
		}
	}
}

// count adds a placement of a channel to the load of its node groups, or takes it away.
func (p *plan) count(name string, x Placement, sign int) {
	x.Want.Ladder = p.wants.Get(name).Ladder
	if at := p.groups[x.Encoder]; at != nil {
		at.load += float64(sign) * at.costOf(&x.Want)
	}
	if at := p.groups[x.Origin]; at != nil {
		at.channels += sign
	}
}

// suits reports whether a channel can stay where it is.
func (p *plan) suits(name string, x Placement) bool {
	o, e, w := p.groups[x.Origin], p.groups[x.Encoder], p.wants.Get(name)
	return o != nil && e != nil && o.open && e.open && o.Origin && (!w.Pair || o.Pair != "") && (o == e || !e.Origin) &&
		p.lacks(e, name, w) == "" && p.inability(o.Unable, name) == ""
}

// lacks returns why a node group cannot encode a channel, however much room it has.
func (p *plan) lacks(at *nodeGroup, name string, w Want) string {
	only, inFile := p.only[name]
	missing := slices.IndexFunc(w.Needs, func(label string) bool { return !slices.Contains(at.Labels, label) })
	switch {
	case inFile && !slices.Contains(only, at.name):
		return "does not have it in its config file"
	case missing >= 0:
		return "lacks the label " + w.Needs[missing] + " (fleet.labels)"
	case !at.Origin && (w.Local || w.Cost == 0):
		return "is no origin"
	case w.Cost > 0 && at.Capacity == 0:
		return "does not encode (fleet.encode, encoder.ffmpeg)"
	case w.Cost > 0:
		return p.inability(at.UnableToEncode, name)
	}
	return ""
}

// refusesToPublish returns why a node group cannot be the origin of one more channel.
func (p *plan) refusesToPublish(at *nodeGroup, name string, w Want) string {
	switch {
	case !at.open:
		return "is dead or draining"
	case !at.Origin:
		return "is no origin"
	case w.Pair && at.Pair == "":
		return "is no pair (peer.origins, fleet.pair)"
	case at.channels >= at.Channels:
		return "is full (ingest.max_channels)"
	}
	return p.inability(at.Unable, name)
}

// tolerance is the difference of two loads that rounding may cause.
const tolerance = 1e-9

// refusesToEncode returns why a node group cannot encode one more channel.
func (p *plan) refusesToEncode(at *nodeGroup, name string, w Want) string {
	switch lack := p.lacks(at, name, w); {
	case lack != "":
		return lack
	case !at.open:
		return "is dead or draining"
	case w.Ladder && at.Measuring:
		return "is measuring what a ladder costs"
	case w.Cost > 0 && (at.load+at.costOf(&w))/at.Capacity > 1+tolerance:
		return fmt.Sprintf("has %.1f left (fleet.capacity), and the channel costs %.1f", max(0, at.Capacity-at.load), at.costOf(&w))
	}
	return ""
}

// refuses returns which node group cannot take its part of a placement, and why. The channel's load must not be counted.
func (p *plan) refuses(name string, x Placement) string {
	origin, encoder := p.groups[x.Origin], p.groups[x.Encoder]
	if origin == nil || encoder == nil {
		return "its node has left the fleet"
	}
	if encoder.Origin && encoder != origin {
		return encoder.name + " encodes only what it publishes"
	}
	if why := p.refusesToEncode(encoder, name, x.Want); why != "" {
		return encoder.name + " " + why
	}
	if why := p.refusesToPublish(origin, name, x.Want); why != "" {
		return origin.name + " " + why
	}
	return ""
}

// chooseOrigin returns the best origin for a channel of an encoder machine, or nil.
func (p *plan) chooseOrigin(name string, w Want, old Placement) (best *nodeGroup) {
	var bestRank []int
	for _, at := range p.order {
		rank := at.rank(w, at.name != old.Origin, false, 0)
		if p.refusesToPublish(at, name, w) == "" && (best == nil || slices.Compare(rank, bestRank) < 0) {
			best, bestRank = at, rank
		}
	}
	return best
}

// choose returns the best placement of a channel, or why there is none. A channel that loses its node goes home if it can.
// Any other keeps what it can of old, and else takes the encoder that has the largest share of its capacity left and the
// origin with the fewest channels.
func (p *plan) choose(name string, w Want, old Placement) (best Placement, why string) {
	home := Placement{Origin: old.Home.Origin, Encoder: old.Home.Encoder, Want: w}
	if !p.isOpen(old.Origin, old.Encoder) && p.refuses(name, home) == "" {
		return home, ""
	}
	origin := p.chooseOrigin(name, w, old)
	var refusals []string
	var bestRank []int
	for _, at := range p.order {
		to, refusal := at, p.refusesToEncode(at, name, w)
		switch {
		case refusal != "":
		case at.Origin:
			refusal = p.refusesToPublish(at, name, w)
		case origin == nil:
			refusal = "has no origin to push to"
		default:
			to = origin
		}
		if refusal != "" {
			refusals = append(refusals, at.name+" "+refusal)
			continue
		}
		share := 0
		if w.Cost > 0 {
			share = int(1e6 * (at.load + at.costOf(&w)) / at.Capacity)
		}
		if rank := to.rank(w, to.name != old.Origin, at.name != old.Encoder, share); best.Origin == "" || slices.Compare(rank, bestRank) < 0 {
			best, bestRank = Placement{Origin: to.name, Encoder: at.name, Want: w}, rank
		}
	}
	if best.Origin != "" {
		return best, ""
	}
	return best, "it fits nowhere: " + cmp.Or(joinRefusals(refusals), "the fleet has no nodes yet")
}

// rank orders the origins of possible placements, the best one first. A pair does all work twice, so it comes last among
// equals.
func (at *nodeGroup) rank(w Want, newOrigin, newEncoder bool, share int) []int {
	return []int{oneIf(newOrigin), oneIf(newEncoder), share, at.channels, oneIf(at.Pair != "" && !w.Pair)}
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}
