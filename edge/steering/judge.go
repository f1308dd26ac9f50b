package steering

import (
	"cmp"
	"maps"
	"math"
	"net/netip"
	"slices"
	"time"

	"weir/edge/audience"
)

// ReviewInterval is how often [Judge.Review] is to be called.
const ReviewInterval = 3 * time.Second

// maxTrials limits the paths that a Judge remembers.
const maxTrials = 4096

// A Judge compares how the viewers of each network fare on each edge. Every edge has its own, and since
// they exchange their numbers they come to the same verdicts within seconds. Its zero value knows nothing.
//
// An edge sends numbers only of networks that are suspect: where many of its viewers stall, where it
// has a verdict, and where another edge has asked for these reasons. Without stalls it sends nothing.
type Judge struct {
	// Edges returns the edges with their load. While none has room for those who would leave, no more viewers are
	// told to: they would all move at once when one has. nil: there is room.
	Edges func() []Edge

	trials map[path]*trial
}

// roomBeside reports whether another edge than the one named can take viewers.
func (j *Judge) roomBeside(name string) bool {
	return j.Edges == nil || slices.ContainsFunc(j.Edges(), func(e Edge) bool {
		return e.Name != name && !e.Closed && !e.Silent && e.Used < ample
	})
}

type path struct {
	network netip.Prefix
	edge    string
}

// evidence is what the edges report of one network.
type evidence struct {
	tallies  map[string]Tally // by edge
	urgency  int              // which networks get into a note that is full; 0: it is not suspect
	suspects bool             // this edge reports it as suspect

	avoided []string // the edges that its viewers avoid: they are no measure for the others
	sum     Tally    // of all other edges
}

// Review takes the tallies of this edge, whose name is self, and the latest notes of the others by their
// names. It returns the verdicts, and the note to send to the others: 1,024 bytes at most, nil for none.
func (j *Judge) Review(now time.Time, self string, own []Tally, notes map[string][]byte) (Verdicts, []byte) {
	byNetwork := map[netip.Prefix]*evidence{}
	of := func(network netip.Prefix) *evidence {
		if byNetwork[network] == nil {
			byNetwork[network] = &evidence{tallies: map[string]Tally{}}
		}
		return byNetwork[network]
	}
	for edge, note := range notes {
		for _, e := range parseNote(note) {
			of(e.Network).record(edge, e)
		}
	}
	for _, t := range own {
		if t.valid() {
			h := of(t.Network)
			h.suspects = t.suspicious()
			h.record(self, entry{t, h.suspects})
		}
	}
	for p, t := range j.trials {
		h := of(p.network)
		if t.Back > -returning {
			h.suspects, h.urgency = true, math.MaxInt
		}
		if t.Avoid > 0 {
			h.avoided = append(h.avoided, p.edge)
		}
	}
	j.open(byNetwork)
	return j.weigh(now, byNetwork), encodeNote(entriesOf(self, byNetwork))
}

func (h *evidence) record(edge string, e entry) {
	h.tallies[edge] = e.Tally
	if e.asks {
		h.urgency = max(h.urgency, 1+e.Stalling)
	}
}

// open opens a trial for each path that is worse for the first time.
func (j *Judge) open(byNetwork map[netip.Prefix]*evidence) {
	if j.trials == nil {
		j.trials = map[path]*trial{}
	}
	for network, h := range byNetwork {
		h.add()
		for edge, t := range h.tallies {
			if p := (path{network, edge}); t.worseThan(h.without(edge)) && j.trials[p] == nil && len(j.trials) < maxTrials {
				j.trials[p] = &trial{patience: firstPatience}
			}
		}
	}
}

// weigh brings all trials up to date.
func (j *Judge) weigh(now time.Time, byNetwork map[netip.Prefix]*evidence) (verdicts Verdicts) {
	for p, t := range j.trials {
		h := byNetwork[p.network]
		t.weigh(now, h.tallies[p.edge], h.without(p.edge), j.roomBeside(p.edge))
		if t.over(now) {
			delete(j.trials, p)
			continue
		}
		if verdicts == nil {
			verdicts = Verdicts{}
		}
		if verdicts[p.network] == nil {
			verdicts[p.network] = map[string]Verdict{}
		}
		verdicts[p.network][p.edge] = t.Verdict
	}
	return verdicts
}

// add adds up the tallies of the edges that are not avoided.
func (h *evidence) add() {
	for edge, t := range h.tallies {
		if !slices.Contains(h.avoided, edge) {
			h.sum.Addresses, h.sum.Stalling = h.sum.Addresses+t.Addresses, h.sum.Stalling+t.Stalling
		}
	}
}

// without returns the tally that an edge is compared with.
func (h *evidence) without(edge string) Tally {
	if slices.Contains(h.avoided, edge) {
		return h.sum
	}
	own := h.tallies[edge]
	return Tally{Addresses: h.sum.Addresses - own.Addresses, Stalling: h.sum.Stalling - own.Stalling}
}

// entriesOf returns what self has to say of the suspect networks, the most urgent first.
func entriesOf(self string, byNetwork map[netip.Prefix]*evidence) (entries []entry) {
	for _, network := range slices.SortedFunc(maps.Keys(byNetwork), func(a, b netip.Prefix) int {
		return cmp.Or(cmp.Compare(byNetwork[b].urgency, byNetwork[a].urgency), a.Compare(b))
	}) {
		h := byNetwork[network]
		if t := h.tallies[self]; h.suspects || h.urgency > 0 && t.Addresses > 0 {
			t.Network = network
			entries = append(entries, entry{t, h.suspects})
		}
	}
	return entries
}

// Tallies returns what a [Judge] needs to know of an edge's audience.
func Tallies(s *audience.Snapshot) []Tally {
	tallies := make([]Tally, len(s.Networks))
	for i, n := range s.Networks {
		tallies[i] = Tally{Network: n.Prefix, Addresses: n.Addresses, Stalling: n.StallingAddresses}
	}
	return tallies
}
