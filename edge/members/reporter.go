// Package members shows operators the edges of a cluster: which are alive and how
// they are, who owns what, who watches, and which secrets they have.
//
// It promises that an edge which does not respond delays a response by a second at
// most, and that concurrent requests cost no more than one.
package members

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/edge"
	"weir/edge/cluster"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// drainTimeout limits how long SetDrained waits until another edge knows.
const drainTimeout = time.Second

// maxClockSkew is how much clocks may differ without a warning, here as in the log.
const maxClockSkew = 2 * time.Second

// Readiness is whether the edge gets traffic.
type Readiness interface {
	Ready() bool
	Draining() bool // signalled to stop, or drained by an operator
	Stopping() bool // signalled to stop
	SetDrained(on bool)
}

// Options configures a reporter. All but Expendable must be given.
type Options struct {
	Name, Zone, Version string
	Weight              int

	Cluster  func() *cluster.Cluster // returns nil until the edge is in a cluster
	Edge     *edge.Edge
	State    Readiness
	Requests func() int64                  // in flight at this edge
	Intake   func(edge string) *api.Intake // called only in a cluster

	Remaining func() api.Remaining  // counts who depends on this edge now
	Counted   func() *api.Remaining // returns a recent count; nil: the edge does not drain

	// Expendable reports whether the service does without an edge, as without one of an autoscaler.
	Expendable func(edge string) bool

	MissingKeys func() []string // URLs of key sets of which no keys are known
	Log         *slog.Logger
}

// A Reporter shows operators the edges of a cluster: which are alive, who owns what, which secrets
// they have. It requests the state of the others.
type Reporter struct {
	o       Options
	survey  *survey
	excuses excuses

	draining sync.Mutex // held while this edge is drained or undrained
}

func NewReporter(o Options) *Reporter {
	return &Reporter{o: o, survey: newSurvey(), excuses: excuses{expendable: o.Expendable}}
}

// Cluster returns what this edge knows of the cluster, and what the others say of themselves.
func (r *Reporter) Cluster(ctx context.Context) api.Cluster {
	out := r.Snapshot()
	vitals := r.survey.query(ctx, r.Peers(), fetchVitals)
	for i := range out.Members {
		m := &out.Members[i]
		m.Vitals, m.Trouble = vitals[m.Name].vitals, vitals[m.Name].problem
		if out.On {
			m.Intake = r.o.Intake(m.Name)
		}
		if m.Self {
			own := r.ownVitals()
			m.Vitals = &own
		}
	}
	out.Agree = agreement(&out, r.excuses.covers)
	return out
}

// Snapshot returns what this edge knows of its cluster without requests to the others.
func (r *Reporter) Snapshot() api.Cluster {
	problems := r.warnings()
	out := api.Cluster{
		Node: r.o.Name, Zone: r.o.Zone, Shield: r.shield(), On: r.o.Cluster() != nil, Ready: r.o.State.Ready(), Draining: r.o.State.Draining(),
		Requests: r.o.Requests(), Hash: r.hash(), Members: []api.Member{},
		Problems: problems, Warnings: append([]string{}, problems.Texts()...),
	}
	for _, m := range r.members() {
		out.Members = append(out.Members, api.Member{
			Name: m.Name, Self: m.Self, State: string(m.State), Why: m.Why, Zone: m.Zone, Weight: m.Weight, Share: m.Share,
			Protocol: m.Protocol, Gossip: m.Gossip, Peer: m.Peer, Gone: api.Seconds(m.Gone),
		})
	}
	r.excuses.grant(out.Members)
	return out
}

// warnings returns what is wrong with this edge though it serves viewers. What is wrong with single
// members is beside them.
func (r *Reporter) warnings() problem.List {
	var out problem.List
	if up, _ := r.o.Edge.OriginsUp(); up == 0 {
		out = append(out, problem.New(problem.NoOrigin, "", "no origin responds"))
	}
	out = append(out, r.o.Edge.Warnings()...)
	for _, url := range r.o.MissingKeys() {
		out = append(out, problem.New(problem.TokenKeysMissing, url, "no keys from "+url+": viewers whose tokens are signed with them are refused"))
	}
	if r.o.Cluster() != nil {
		out = append(out, clusterWarnings(r.o.Cluster())...)
	}
	return out
}

// clusterWarnings returns what keeps an edge that serves viewers from working with the others.
func clusterWarnings(c *cluster.Cluster) (out problem.List) {
	if why := c.Alone(); why != "" {
		out = append(out, problem.New(problem.ClusterAlone, "", "alone in the cluster: "+why))
	}
	if at := c.Twin(); at != "" {
		out = append(out, problem.New(problem.ClusterNameTaken, "",
			"not admitted to the cluster: the edge at "+at+" has the same name: give each its own (name); after a restart at another address this resolves itself within a minute"))
	}
	if why := c.Unreachable(); why != "" {
		out = append(out, problem.New(problem.ClusterUnreachable, "", why))
	}
	if off := c.ClockSkew(); off >= maxClockSkew {
		out = append(out, problem.Newf(problem.ClusterClocksDiffer, "",
			"clocks in the cluster differ by %v: at 30s edges refuse each other's requests", off.Round(100*time.Millisecond)))
	}
	if s := c.Shield(); s != nil && s.Alive() == 0 {
		out = append(out, problem.Newf(problem.ShieldDown, s.Zone(),
			"no edge of zone %q is alive, which should be tried before the origins (cluster.shield): each zone fetches from the origins itself", s.Zone()))
	}
	return out
}

// agreement says whether the living members of the zone see the same owners.
func agreement(c *api.Cluster, expendable func(*api.Member) bool) string {
	agree := api.Agreed
	for _, m := range c.Members {
		switch {
		case m.Self: // an edge alone has no hash
		case m.Zone != c.Zone || m.State == string(cluster.Lost) || m.State == string(cluster.Unroutable):
		case m.Vitals == nil && expendable(&m): // it may have vanished, and else it is soon failing
		case m.Vitals == nil || m.Vitals.Hash == "":
			agree = api.Unknown
		case m.Vitals.Hash != c.Hash:
			return api.Disagreed
		}
	}
	return agree
}

// members returns the cluster's, or this edge alone.
func (r *Reporter) members() []cluster.Member {
	if r.o.Cluster() != nil {
		return r.o.Cluster().Members()
	}
	m := cluster.Member{Name: r.o.Name, Self: true, State: cluster.Alive, Zone: r.o.Zone, Weight: r.o.Weight, Share: 1}
	if r.o.State.Draining() && !r.o.State.Stopping() {
		m.State, m.Why = cluster.Draining, "drained by an operator; there is no other edge to own its keys"
	}
	return []cluster.Member{m}
}

// Members returns what /debug/cluster shows.
func (r *Reporter) Members() any {
	if r.o.Cluster() == nil {
		return map[string]any{"node": r.o.Name, "cluster": "off"}
	}
	return map[string]any{"node": r.o.Name, "hash": r.o.Cluster().Hash(), "members": r.o.Cluster().Members()}
}

// Peers returns the other edges that can be queried.
func (r *Reporter) Peers() (peers []cluster.Peer) {
	if r.o.Cluster() == nil {
		return nil
	}
	for _, m := range r.o.Cluster().Members() {
		if p := r.o.Cluster().Peer(m.Name); p != nil {
			peers = append(peers, p)
		}
	}
	return peers
}

// hash returns what names the set of owners, in 16 hexadecimal digits as requests between edges carry
// it; "": the edge is alone.
func (r *Reporter) hash() string {
	if r.o.Cluster() == nil {
		return ""
	}
	return fmt.Sprintf("%016x", r.o.Cluster().Hash())
}

// shield returns the zone that is queried before the origins; "": none.
func (r *Reporter) shield() string {
	if r.o.Cluster() == nil || r.o.Cluster().Shield() == nil {
		return ""
	}
	return r.o.Cluster().Shield().Zone()
}

// Owner returns which edge owns the object of a URL, and why.
func (r *Reporter) Owner(url string) (api.Ownership, error) {
	location, err := r.o.Edge.Locate(url)
	if err != nil {
		return api.Ownership{}, err
	}
	if location.Route == "" {
		return api.Ownership{}, api.BadRequest("url: no route has this host and path: give the whole URL, as viewers request it")
	}
	out := api.Ownership{
		Node: r.o.Name, Zone: r.o.Zone, Path: location.Path, Query: location.Query, Kind: location.Kind,
		Key: api.FormatKey(location.Key), Hashed: api.FormatKey(location.Owner), Why: "the object itself", Owners: []api.Claim{}, Shield: r.shield(),
	}
	if location.Route != edge.DefaultRoute {
		out.Route = location.Route
	}
	if location.Owner != location.Key {
		out.Why = "a playlist and its variants for delivery directives have one owner"
	}
	for _, c := range r.rankings(location.Owner) {
		out.Owners = append(out.Owners, api.Claim{
			Name: c.Member.Name, Self: c.Member.Self, Rank: c.Rank, Shield: c.Shield, Score: c.Score, Weight: c.Member.Weight,
			Zone: c.Member.Zone, State: string(c.Member.State), Why: c.Member.Why,
		})
	}
	explainRanks(out.Owners)
	out.Way = []string{r.o.Name}
	for _, c := range out.Owners {
		if (c.Rank == 1 || c.Shield == 1) && c.Name != r.o.Name {
			out.Way = append(out.Way, c.Name)
		}
	}
	return out, nil
}

func (r *Reporter) rankings(key string) []cluster.Ranking {
	if r.o.Cluster() != nil {
		return r.o.Cluster().Rankings(key)
	}
	return []cluster.Ranking{{Member: r.members()[0], Rank: 1}}
}

// explainRanks says of each edge that may own the object why it has its rank, before what else there
// is to say of the edge.
func explainRanks(rankings []api.Claim) {
	for i := range rankings {
		c, why := &rankings[i], ""
		switch {
		case c.Rank == 1 && (len(rankings) == 1 || rankings[1].Rank == 0):
			why = "no other edge may own it"
		case c.Rank == 1:
			why = "highest score"
		case c.Shield == 1:
			why = "asked before the origins"
		case c.Rank > 1 || c.Shield > 1:
			why = "next if " + rankings[i-1].Name + " fails"
		}
		if why != "" && c.Why != "" {
			why += "; "
		}
		c.Why = why + c.Why
	}
}

// Keys returns which members have which of the cluster's secrets.
func (r *Reporter) Keys() api.Keys {
	if r.o.Cluster() == nil {
		return keysOf(r.o.Name, map[string][]string{r.o.Name: nil})
	}
	return keysOf(r.o.Name, r.o.Cluster().KeyMarks())
}

// keysOf compares the marks of each member's secrets, the one it uses first.
func keysOf(self string, marks map[string][]string) api.Keys {
	out := api.Keys{Node: self, Keys: []api.Key{}, Members: []api.MemberKeys{}}
	var all []string
	for _, name := range slices.Sorted(maps.Keys(marks)) {
		if len(marks[name]) == 0 {
			out.Silent = append(out.Silent, name)
			continue
		}
		out.Members = append(out.Members, api.MemberKeys{Name: name, Marks: marks[name]})
		all = append(all, marks[name]...)
	}
	slices.Sort(all)
	for _, mark := range append(slices.Clone(marks[self]), slices.Compact(all)...) {
		if slices.ContainsFunc(out.Keys, func(k api.Key) bool { return k.Mark == mark }) {
			continue
		}
		k := api.Key{Mark: mark, Own: slices.Contains(marks[self], mark), Used: []string{}, Known: []string{}, Missing: []string{}}
		for _, m := range out.Members {
			if m.Marks[0] == mark {
				k.Used = append(k.Used, m.Name)
			}
			if slices.Contains(m.Marks, mark) {
				k.Known = append(k.Known, m.Name)
			} else {
				k.Missing = append(k.Missing, m.Name)
			}
		}
		out.Keys = append(out.Keys, k)
	}
	return out
}

// SetDrained makes the edge unready and gives its keys to others while it still serves, or undoes that. It is
// unready first and until last: an edge gets no traffic that it cannot serve as well as others.
func (r *Reporter) SetDrained(on bool) (api.Drained, error) {
	r.draining.Lock()
	defer r.draining.Unlock()
	if r.o.State.Stopping() {
		return api.Drained{}, api.Errorf(http.StatusConflict, "stopping", "edge %s is stopping: it drains by itself, and cannot be undrained", strconv.Quote(r.o.Name))
	}
	if on {
		r.o.State.SetDrained(true)
	}
	var untold error
	if c := r.o.Cluster(); c != nil {
		tell := c.Undrain
		if on {
			tell = c.Drain
		}
		untold = tell(drainTimeout)
	}
	message := "drained by an operator: not ready, owns no keys, still serves"
	if !on {
		r.o.State.SetDrained(false)
		message = "undrained by an operator: ready, owns keys again"
	}
	out := api.Drained{Node: r.o.Name, Draining: on, Ready: r.o.State.Ready(), Told: untold == nil}
	if untold != nil {
		out.Warning = untold.Error()
	}
	if on {
		out.Remaining, out.Needed = new(r.o.Remaining()), r.whyNeeded()
	}
	r.o.Log.Info(message, "edge", r.o.Name)
	return out, nil
}

// IsNeeded reports whether load balancers should use this edge although an operator has drained it. An edge outside a
// cluster cannot tell, since its balancer may have others.
func (r *Reporter) IsNeeded() bool {
	return r.o.State.Draining() && !r.o.State.Stopping() && r.o.Cluster() != nil && r.whyNeeded() != ""
}

// whyNeeded says why the other edges cannot replace this one; "": they can.
func (r *Reporter) whyNeeded() string {
	others := slices.DeleteFunc(r.members(), func(m cluster.Member) bool {
		return m.Self || m.State != cluster.Alive && m.State != cluster.OtherZone
	})
	isLasting := func(name string) bool { return r.o.Expendable == nil || !r.o.Expendable(name) }
	switch {
	case r.o.Cluster() == nil:
		return r.o.Name + " knows of no other edge, so it also serves new viewers, and a stop ends all playback. " +
			"A load balancer that checks /-/ready now sends it none"
	case len(others) == 0:
		return "no other edge is in service, so " + r.o.Name + " still takes new viewers, also from load balancers, and a stop ends all playback"
	case isLasting(r.o.Name) && !slices.ContainsFunc(others, func(m cluster.Member) bool { return isLasting(m.Name) }):
		return "only autoscaled edges are left in service, so " + r.o.Name + " still takes new viewers: put a lasting one in service before you stop it"
	}
	return ""
}

// vitals is what an edge says of itself to another.
type vitals struct {
	Version string  `json:"version"`
	Ready   bool    `json:"ready"`
	Load    float64 `json:"load"`
	Level   int     `json:"level"`
	Hash    string  `json:"hash"`
	Time    int64   `json:"time"` // Unix, in microseconds

	Remaining *api.Remaining `json:"remaining,omitempty"`
}

// Vitals returns how this edge is, for another.
func (r *Reporter) Vitals() string {
	v := r.ownVitals()
	text, err := json.Marshal(vitals{v.Version, v.Ready, v.Load, v.Level, v.Hash, time.Now().UnixMicro(), v.Remaining})
	if err != nil {
		return "" // the load is always a finite number
	}
	return string(text)
}

func (r *Reporter) ownVitals() api.Vitals {
	o := r.o.Edge.Overload()
	return api.Vitals{Version: r.o.Version, Ready: r.o.State.Ready(), Load: o.Load, Level: o.Level, Hash: r.hash(), Remaining: r.o.Counted()}
}
