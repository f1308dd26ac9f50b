package status

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// What a [Finding] may be about.
const (
	Machine   = "machine" // that has joined, and is missing
	Edge      = "edge"    // that does not respond to its cluster, and that no origin misses
	FleetNode = "fleet node"
	Channel   = "channel"
	Video     = "video"
	Node      = "node" // that has a warning
)

// A Finding is one problem.
type Finding struct {
	Key   string   `json:"-"`              // stays the same while the problem lasts
	Kind  string   `json:"kind,omitempty"` // of what Names are; "": it is about the whole service
	Names []string `json:"names,omitempty"`
	Text  string   `json:"text,omitempty"`
	// Cause is what findings with the same code and subject share. It is "" if 1.1 has stored the finding.
	Cause string `json:"cause,omitempty"`
}

// MachineKey returns the key of the finding that a machine is missing.
func MachineKey(name string) string { return Machine + " " + name }

// named returns the finding of something that has one at most, whatever is wrong with it.
func named(kind, name, cause, text string) Finding {
	return Finding{Key: kind + " " + name, Kind: kind, Names: []string{name}, Text: text, Cause: cause}
}

const (
	// lookTimeout bounds the summary, so that parts which hang do not delay the news of a missing machine.
	lookTimeout = 15 * time.Second
	// Machines that fail together become missing within together of each other. That is so until they have been silent for settled.
	together, settled = 3 * time.Second, 28 * time.Second
)

// Find returns the problems that one node knows. Unless complete is true, there may be others.
func Find(ctx context.Context, c *api.Client) (all []Finding, complete bool) {
	bounded, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	s, err := Summarize(bounded, []*api.Client{c})
	s.has("the problems", err)
	joined, err := c.Membership(ctx)
	isRecent := func(m api.JoinedMachine) bool { return !m.Missing.IsZero() && time.Since(m.Missing) < settled }
	if slices.ContainsFunc(joined.Machines, isRecent) && backoff.Sleep(ctx, together) {
		joined, err = c.Membership(ctx)
	}
	s.has("the joined machines", err)
	return s.find(joined.Machines), !s.incomplete
}

// Fate returns what has become of a channel whose problem is gone, if that is no recovery, and else "".
func Fate(ctx context.Context, c *api.Client, channel string) string {
	switch x, err := c.Channel(ctx, channel); {
	case reasonOf(err) == "no_such_channel", x.Status == api.Removed:
		return "deleted"
	case x.Status == api.Stopped, x.Status == api.Ended:
		return x.Status
	}
	return "" // also if the node cannot tell: the problem has ended all the same
}

// find returns each problem once. A machine's death comes first, and stands for what gossip and the fleet say of it.
func (s *Summary) find(joined []api.JoinedMachine) []Finding {
	f := finder{joined: joined, members: s.members, index: map[string]int{}}
	for _, m := range joined {
		if !m.Missing.IsZero() {
			f.add(named(Machine, m.Name, string(problem.MachineMissing), "missing since "+m.Missing.UTC().Format("2006-01-02 15:04 MST")+" (weir machines)"))
		}
	}
	for _, m := range s.members {
		if m.State == "lost" { // a cluster's warning ends after five minutes, though the edge is not back
			f.addGone(m.Name, problem.MemberLost, lostText)
		}
	}
	for _, m := range s.Machines {
		if m.Edge != nil && s.members == nil { // a separate origin is in no cluster
			for _, name := range m.Edge.Lost {
				f.addGone(name, problem.MemberLost, lostText)
			}
		}
		for _, p := range m.Problems {
			f.addWarning(m.Name, p)
		}
	}
	for _, p := range s.notes {
		f.addWarning("", p)
	}
	for _, x := range s.findings {
		if x.Kind != FleetNode || !f.has(MachineKey(x.Names[0])) {
			f.add(x)
		}
	}
	return f.all
}

// A finder merges what several nodes say.
type finder struct {
	joined  []api.JoinedMachine
	members []api.Member
	all     []Finding
	index   map[string]int // in all, by key
}

func (f *finder) has(key string) bool {
	_, known := f.index[key]
	return known
}

func (f *finder) add(x Finding) {
	i, known := f.index[x.Key]
	if !known {
		f.index[x.Key] = len(f.all)
		f.all = append(f.all, x)
	} else if len(x.Names) > 0 && !slices.Contains(f.all[i].Names, x.Names[0]) {
		f.all[i].Names = append(f.all[i].Names, x.Names[0])
	}
}

// addWarning adds a warning of a node; "": of none in particular.
func (f *finder) addWarning(node string, p problem.Problem) {
	x := Finding{Key: "warning " + p.ID(), Text: p.Text, Cause: p.ID()}
	switch {
	case p.Code == problem.MachinesMissing && len(f.joined) > 0: // each has a finding of its own
	case p.Code == problem.MemberLost:
		f.addGone(p.Subject, p.Code, lostText)
	case p.Code == problem.MemberFailing:
		f.addGone(p.Subject, p.Code, "failing the requests of other edges (weir cluster status)")
	case node == "" || p.Code == problem.NodesDiffer: // that names the nodes
		f.add(x)
	default:
		x.Kind, x.Names = Node, []string{node}
		f.add(x)
	}
}

const lostText = "lost by the other edges (weir cluster status)"

// addGone adds an edge that does not respond to its cluster, unless it is autoscaled or has left.
func (f *finder) addGone(edge string, code problem.Code, text string) {
	if slices.ContainsFunc(f.members, func(m api.Member) bool { return m.Name == edge && m.Excused }) {
		return
	}
	gone := named(Edge, edge, string(code), text)
	if machine := f.machineOf(edge); machine != "" { // gossip is the first to notice a death, which is one problem
		gone.Key = MachineKey(machine)
	}
	if !f.has(gone.Key) {
		f.add(gone)
	}
}

// machineOf returns the name of the joined machine with an edge; "": there is none. Only the first machine's edge has another name.
func (f *finder) machineOf(edge string) (name string) {
	var host string
	if i := slices.IndexFunc(f.members, func(m api.Member) bool { return m.Name == edge }); i >= 0 {
		host, _, _ = net.SplitHostPort(f.members[i].Gossip) // without an address it is known by its name alone
	}
	for _, m := range f.joined {
		if m.Name == edge {
			return edge
		}
		if m.Role == api.PartOrigin && m.Address == host {
			name = cmp.Or(name, m.Name)
		}
	}
	return name
}
