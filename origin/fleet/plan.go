package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A Placement says where a channel runs. A place is a node, or a pair of origins.
type Placement struct {
	Origin     string `json:"origin"`           // the place that publishes it; "": the record only keeps the generation
	Encoder    string `json:"encoder"`          // the place that encodes it: the same, or an encoder machine
	Former     string `json:"former,omitempty"` // the origin of the generation before
	Generation uint64 `json:"generation"`
	Want       Want   `json:"want,omitzero"`
}

func (w Want) equal(x Want) bool {
	return w.Cost == x.Cost && slices.Equal(w.Needs, x.Needs) && w.Pair == x.Pair && w.Local == x.Local &&
		w.Pushed == x.Pushed && w.By == x.By && w.Digest == x.Digest
}

// A place is a node, or the two origins of a pair, each of which has all of the pair's channels.
type place struct {
	Node
	name     string
	nodes    []string // those that are alive come first
	open     bool     // one of them is alive and not draining
	load     float64
	channels int
}

func placeOf(name string, n *Node) string { return cmp.Or(n.Pair, name) }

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
	places   map[string]*place
	order    []*place
	wants    map[string]Want
	only     map[string][]string  // the places whose config files define a channel
	moves    map[string]Placement // what differs from the records
	problems map[string]string    // why a channel is not where it should be, or may be the wrong one
}

func newPlan(k *facts) *plan {
	p := &plan{places: map[string]*place{}, wants: make(map[string]Want, len(k.added)), only: map[string][]string{},
		moves: map[string]Placement{}, problems: map[string]string{}}
	maps.Copy(p.wants, k.added)
	p.findPlaces(k)
	p.readFiles(k)
	var pending, removed []string
	for name, s := range k.placed {
		if _, defined := p.wants[name]; !defined && s.value.Want.Pushed {
			p.wants[name] = s.value.Want
		} else if !defined { // it was removed, and its media expire
			s.value.Want, removed = Want{}, append(removed, name)
		}
		p.count(s.value, 1)
	}
	for name, w := range p.wants {
		if old, placed := k.placed[name]; !placed || !p.suits(name, old.value) || !w.equal(old.value.Want) {
			pending = append(pending, name)
		}
	}
	for _, name := range removed { // they never move, or the next origin would bring them back
		p.wants[name] = Want{}
		if x := k.placed[name].value; p.isDead(k, x.Origin) || p.isDead(k, x.Encoder) {
			p.moves[name] = Placement{}
		}
	}
	// Channels that were on air come before new ones, and big ones before those that fit into what is left.
	slices.SortFunc(pending, func(a, b string) int {
		return cmp.Or(cmp.Compare(min(k.placed[b].version, 1), min(k.placed[a].version, 1)), cmp.Compare(p.wants[b].Cost, p.wants[a].Cost), cmp.Compare(a, b))
	})
	for _, name := range pending {
		old := k.placed[name].value
		p.count(old, -1)
		next, why := p.choose(name, p.wants[name], old)
		if why != "" {
			next, p.problems[name] = old, why
		} else {
			p.moves[name] = next
		}
		p.count(next, 1)
	}
	return p
}

// isDead reports whether all nodes of a place are dead.
func (p *plan) isDead(k *facts, place string) bool {
	at := p.places[place]
	return at == nil || !slices.ContainsFunc(at.nodes, func(node string) bool { return k.state(node) != Dead })
}

func (p *plan) findPlaces(k *facts) {
	for _, name := range slices.Sorted(maps.Keys(k.nodes)) {
		n, state := k.nodes[name].value, k.state(name)
		at := p.places[placeOf(name, &n)]
		if at == nil {
			at = &place{name: placeOf(name, &n), Node: n}
			p.places[at.name], p.order = at, append(p.order, at)
		}
		if state == Alive && !at.open {
			at.Node, at.open, at.nodes = n, true, slices.Insert(at.nodes, 0, name)
		} else {
			at.nodes = append(at.nodes, name)
		}
	}
}

// readFiles adds the channels of config files, which win over those of the API. Where files differ, the one counts whose
// place has the channel, and else the first.
func (p *plan) readFiles(k *facts) {
	claims := map[string][]*place{}
	for _, at := range p.order {
		for name, w := range at.File {
			if w.Digest != StoredSchedule || !p.isDead(k, at.name) { // a dead origin does not learn of a removal
				claims[name] = append(claims[name], at)
			}
		}
	}
	for name, all := range claims {
		first := all[max(0, slices.IndexFunc(all, func(at *place) bool { return at.name == k.placed[name].value.Encoder }))]
		p.wants[name] = first.File[name]
		for _, at := range all {
			if at.File[name].Digest == first.File[name].Digest {
				p.only[name] = append(p.only[name], at.name)
			} else {
				p.problems[name] = fmt.Sprintf("the config files of %s and %s both define it, and differ: that of %[1]s counts; rename one, or make channels.%[3]s the same", first.name, at.name, name)
			}
		}
	}
}

// count adds a placement to the load of its places, or takes it away.
func (p *plan) count(x Placement, sign int) {
	if at := p.places[x.Encoder]; at != nil {
		at.load += float64(sign) * x.Want.Cost
	}
	if at := p.places[x.Origin]; at != nil {
		at.channels += sign
	}
}

// suits reports whether a channel can stay where it is.
func (p *plan) suits(name string, x Placement) bool {
	o, e, w := p.places[x.Origin], p.places[x.Encoder], p.wants[name]
	return o != nil && e != nil && o.open && e.open && o.Origin && (!w.Pair || o.Pair != "") && (o == e || !e.Origin) && p.lacks(e, name, w) == ""
}

// lacks returns why a place cannot encode a channel, however much room it has.
func (p *plan) lacks(at *place, name string, w Want) string {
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
	}
	return ""
}

// refusesToPublish returns why a place cannot be the origin of one more channel.
func (at *place) refusesToPublish(w Want) string {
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
	return ""
}

// choose returns the best placement of a channel, or why there is none. It keeps what it can of old, and else takes the
// encoder that has the largest share of its capacity left and the origin with the fewest channels.
func (p *plan) choose(name string, w Want, old Placement) (best Placement, why string) {
	var origin *place // for an encoder machine
	var refusals []string
	var bestRank []int
	for _, at := range p.order {
		if rank := at.rank(w, at.name != old.Origin, false, 0); at.refusesToPublish(w) == "" && (origin == nil || slices.Compare(rank, bestRank) < 0) {
			origin, bestRank = at, rank
		}
	}
	for _, at := range p.order {
		to, refusal := at, p.lacks(at, name, w)
		switch {
		case refusal != "":
		case !at.open:
			refusal = "is dead or draining"
		case w.Cost > 0 && at.load+w.Cost > at.Capacity+1e-6:
			refusal = fmt.Sprintf("has %.1f left (fleet.capacity), and the channel costs %.1f", max(0, at.Capacity-at.load), w.Cost)
		case at.Origin:
			refusal = at.refusesToPublish(w)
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
			share = int(1e6 * (at.load + w.Cost) / at.Capacity)
		}
		if rank := to.rank(w, to.name != old.Origin, at.name != old.Encoder, share); best.Origin == "" || slices.Compare(rank, bestRank) < 0 {
			best, bestRank = Placement{Origin: to.name, Encoder: at.name, Want: w}, rank
		}
	}
	if best.Origin != "" {
		return best, ""
	}
	if len(refusals) > maxRefusals {
		refusals = append(refusals[:maxRefusals], fmt.Sprintf("and %d more", len(refusals)-maxRefusals))
	}
	return best, "it fits nowhere: " + cmp.Or(strings.Join(refusals, "; "), "the fleet has no nodes yet")
}

// maxRefusals is how many places a message names.
const maxRefusals = 8

// rank orders the origins of possible placements, the best one first. A pair does all work twice, so it comes last for
// channels that need none.
func (at *place) rank(w Want, newOrigin, newEncoder bool, share int) []int {
	cost := map[bool]int{true: 1}
	return []int{cost[newOrigin], cost[newEncoder], cost[at.Pair != "" && !w.Pair], share, at.channels}
}
