package headroom

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/protocol/threshold"
)

// An edge is one that has reported its limits.
type edge struct {
	*api.MachineEdge
	use       *api.MachineUse // never nil
	entry     api.EdgeEntry   // zero: it has not said
	member    api.Member      // zero: the node that was asked is in no cluster with it
	hasOrigin bool
	flaw      flaw
	way       way
	evened    bool    // it counts only as much as a smaller one
	limits    amounts // of one that counts
}

func (e *edge) isAutoscaled() bool { return e.member.Intake != nil && e.member.Intake.SegmentsOnly }

// A flaw is why an edge is not counted.
type flaw int

const (
	noFlaw flaw = iota
	silent
	draining
	unready
	noOrigin

	// No viewer comes to these, or none is known to. See [ways.finding].
	uncertified
	unreached
	privateHost
	noRedirects
	behindUnknown
	unchecked

	strained // another limit than its bandwidth refuses viewers now
	unreported
	unmeasured
)

// edges are those of a service, sorted by whether they count.
type edges struct {
	reporting []*edge
	counted   []*edge
	ways      ways
	leftOut   map[flaw][]string
	zones     []string // of the edges that take viewers, also if those are not counted
}

func sortEdges(f *Facts) *edges {
	all := &edges{leftOut: map[flaw][]string{}}
	members := map[string]api.Member{}
	for _, m := range f.Members {
		members[m.Name] = m
	}
	failed, seen := map[string]bool{}, map[string]bool{}
	for _, m := range f.Machines {
		if m.Error != "" {
			failed[m.Name] = true
		}
	}
	for _, m := range f.Machines {
		switch {
		case m.Edge == nil && len(f.Members) < 2 && slices.Contains(m.Parts, api.PartEdge): // a cluster lists its edges itself
			all.leaveOut(unreported, m.Name)
		case m.Edge != nil && !seen[m.Edge.Name]: // an origin may still have its report from before a restart
			e := &edge{MachineEdge: m.Edge, use: cmp.Or(m.Use, &api.MachineUse{}), member: members[m.Edge.Name],
				hasOrigin: slices.Contains(m.Parts, api.PartOrigin)}
			e.entry = *cmp.Or(e.Entry, &api.EdgeEntry{})
			e.flaw = e.stateFlaw(failed[e.Name])
			all.reporting = append(all.reporting, e)
			seen[e.Name] = true
		}
	}
	all.followViewers()
	for _, e := range all.reporting {
		all.add(e)
	}
	for _, m := range f.Members {
		if !seen[m.Name] {
			all.addUnreported(m)
		}
	}
	all.zones = slices.Compact(slices.Sorted(slices.Values(all.zones)))
	setLimits(all.counted)
	all.shareByDNS()
	return all
}

// stateFlaw returns why an edge serves no viewer who comes. Its report may be seconds old, so it does not count if a newer
// request has failed.
func (e *edge) stateFlaw(failed bool) flaw {
	switch why := flawOf(e.member); {
	case why != noFlaw:
		return why
	case failed:
		return silent
	case e.Draining:
		return draining
	case !e.Ready:
		return unready
	case e.NoOrigin:
		return noOrigin
	}
	return noFlaw
}

// followViewers finds the way to each edge that would serve them.
func (all *edges) followViewers() {
	all.ways = findWays(slices.DeleteFunc(slices.Clone(all.reporting), func(e *edge) bool { return e.flaw == silent }))
	var unknown []*edge
	for _, e := range all.reporting {
		if e.flaw != noFlaw {
			continue
		}
		e.way, e.flaw = all.ways.to(e)
		if e.flaw == behindUnknown {
			unknown = append(unknown, e)
		}
	}
	// Whatever stands in front brings viewers to some edge, which may be the smallest.
	if len(unknown) > 0 && !slices.ContainsFunc(all.reporting, func(e *edge) bool { return e.way != noWay }) {
		smallest := slices.MinFunc(unknown, func(a, b *edge) int { return cmp.Compare(a.ownBandwidth(), b.ownBandwidth()) })
		smallest.way, smallest.flaw = byBalancer, noFlaw
	}
}

// add sorts an edge with a report.
func (all *edges) add(e *edge) {
	switch {
	case e.flaw != noFlaw:
	case e.ownBandwidth() == 0:
		e.flaw = unmeasured
	case e.Load >= threshold.RefuseNewViewers && float64(e.Sent) < threshold.Planned*e.ownBandwidth():
		e.flaw = strained
	}
	if e.flaw == noFlaw || e.flaw >= strained {
		all.zones = append(all.zones, e.Zone)
	}
	if e.flaw == noFlaw {
		all.counted = append(all.counted, e)
	} else if !e.member.Excused {
		all.leaveOut(e.flaw, e.Name)
	}
}

// shareByDNS limits edges that only DNS fills to the smallest of them, since each gets as many viewers.
func (all *edges) shareByDNS() {
	isTarget := func(e *edge) bool { return all.ways.redirects && all.ways.siteOf(e) != nil }
	if len(all.counted) == 0 || slices.ContainsFunc(all.counted, func(e *edge) bool { return e.way != byLink || isTarget(e) }) {
		return
	}
	least := slices.MinFunc(all.counted, func(a, b *edge) int { return cmp.Compare(a.limits[bandwidth], b.limits[bandwidth]) }).limits[bandwidth]
	for _, e := range all.counted {
		e.evened, e.limits[bandwidth] = least < 0.99*e.limits[bandwidth], least
	}
}

// addUnreported sorts a member of the cluster without a report.
func (all *edges) addUnreported(m api.Member) {
	why := flawOf(m)
	if why == noFlaw && m.Vitals == nil {
		why = silent
	} else if why == noFlaw {
		why = unreported
		all.zones = append(all.zones, m.Zone)
	}
	if !m.Excused {
		all.leaveOut(why, m.Name)
	}
}

func (all *edges) leaveOut(why flaw, name string) { all.leftOut[why] = append(all.leftOut[why], name) }

// flawOf returns what its cluster holds against an edge.
func flawOf(m api.Member) flaw {
	switch m.State {
	case "lost", "failing", "unroutable":
		return silent
	case "draining":
		return draining
	}
	return noFlaw
}

// capOf returns the height in lines that no edge exceeds for a channel; 0: one has no cap.
func (all *edges) capOf(channel string) (highest int) {
	for _, e := range all.counted {
		own := min(cmp.Or(e.Caps[channel], math.MaxInt), cmp.Or(e.MaxHeight, math.MaxInt))
		if own == math.MaxInt {
			return 0
		}
		highest = max(highest, own)
	}
	return highest
}

// names returns those of the counted edges for which something holds.
func (all *edges) names(holds func(*edge) bool) (names []string) {
	for _, e := range all.counted {
		if holds(e) {
			names = append(names, e.Name)
		}
	}
	return names
}

const setBandwidth = "Set overload.bandwidth on each to 92 % of its uplink, and reload. For 10 Gbit/s, weir.yaml needs edge: {overload: {bandwidth: 1150MB}}."

// flawFindings have a place for the names of the edges.
var flawFindings = map[flaw]finding{
	silent: {Status: api.FindingNote, Found: "not counted, for lack of a response: %s",
		Advice: "Start weir there, and check the network between the machines.", Fix: []string{"weir cluster status"}},
	draining: {Status: api.FindingNote, Found: "not counted while draining: %s", Advice: "Run weir cluster undrain on each."},
	unready:  {Status: api.FindingNote, Found: "not counted until ready: %s", Advice: "Run weir status on each to see why."},
	noOrigin: {Status: api.FindingNote, Found: "not counted, since no origin responds there: %s",
		Advice: "Check the network between these edges and the origins.", Fix: []string{"weir status"}},
	strained: {Status: api.FindingNote, Found: "not counted, since another limit than bandwidth refuses viewers there: %s",
		Advice: "Run weir status on each, which names the limit."},
	unreported: {Status: api.FindingUnknown, Found: "not counted, since no report of the limits has arrived: %s", Advice: "Run weir status on each."},
	unmeasured: {Status: api.FindingUnknown, Found: "not counted, since the bandwidth is not known: %s",
		Why: "A virtual network card does not state its speed, so the edge learns it only when viewers fill the link.", Advice: setBandwidth},
}

// checkEdges names the edges that are not counted, and those whose count is doubtful.
func (j *judgement) checkEdges() (all []finding) {
	add := func(f finding, names []string) {
		if len(names) > 0 {
			f.Check, f.Found = "edges", strings.Replace(f.Found, "%s", list(names), 1)
			all = append(all, f)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(j.edges.leftOut)) {
		add(j.findingOf(why), j.edges.leftOut[why])
	}
	add(finding{Status: api.FindingNote, Found: "machines that do not respond: %s",
		Advice: "Start weir there, or remove a machine that is gone for good by weir leave.", Fix: []string{"weir status"}}, j.otherSilentMachines())
	add(finding{Status: api.FindingNote, Found: "counted with a speed that was learned from viewers, and may be wrong: %s", Advice: setBandwidth},
		j.edges.names(func(e *edge) bool { return e.Learned && e.Bandwidth == 0 }))
	add(finding{Status: api.FindingNote, Found: "counted with less than overload.bandwidth, since the uplink is slower or shared: %s",
		Advice: "That key is in bytes a second. /debug/overload on each edge has the speed that it has detected."},
		j.edges.names(func(e *edge) bool { return !e.evened && e.limits[bandwidth] < 0.99*float64(e.Bandwidth) }))
	add(finding{Status: api.FindingNote, Found: "counted like the smallest edge, since DNS brings each as many viewers: %s",
		Advice: "Make redirects work, so that full edges hand viewers on. This command says what fails.", Fix: []string{"weir cluster status"}},
		j.edges.names(func(e *edge) bool { return e.evened }))
	hosts := map[string]int{}
	for _, e := range j.edges.counted {
		hosts[e.Host]++
	}
	add(finding{Status: api.FindingNote, Found: "on one machine with another edge: %s",
		Why:    "They fail together, and the answer is too high if they also share their cores.",
		Advice: "Make sure that their overload.bandwidth adds up to no more than the machine's uplink."},
		j.edges.names(func(e *edge) bool { return e.Host != "" && hosts[e.Host] > 1 }))
	add(finding{Status: api.FindingNote, Found: "counted because of steering.balanced: %s",
		Advice: "weir cannot check that. Make sure that your balancer spreads viewers over these edges by their bandwidth."},
		j.edges.names(func(e *edge) bool { return e.entry.Balanced }))
	add(finding{Status: api.FindingNote, Found: "viewers' links lead only to %s",
		Why: "No player can start while that is down, although other edges have room.", Advice: "Add an edge of another machine or zone to DNS."},
		j.edges.onlyEntrances())
	return all
}

// findingOf returns that for a flaw, with a place for the names of the edges.
func (j *judgement) findingOf(why flaw) finding {
	f := j.edges.ways.finding(why)
	if f.cause == "" {
		return flawFindings[why]
	}
	status := api.FindingNote
	if why >= behindUnknown {
		status = api.FindingUnknown
	}
	return finding{Status: status, Found: "not counted, since " + f.cause + ": %s", Advice: f.advice}
}

// onlyEntrances returns the edges that all viewers start at, if those are one of several, or of one of several zones.
func (all *edges) onlyEntrances() []string {
	entrances := slices.DeleteFunc(slices.Clone(all.counted), func(e *edge) bool { return e.way == byRedirect })
	if len(entrances) == 0 || len(entrances) == len(all.counted) {
		return nil
	}
	inOneZone := !slices.ContainsFunc(entrances, func(e *edge) bool { return e.Zone != entrances[0].Zone })
	if len(entrances) == 1 || inOneZone && len(all.zones) > 1 {
		return all.names(func(e *edge) bool { return e.way != byRedirect })
	}
	return nil
}

// otherSilentMachines returns those that no finding about edges names, and that the cluster does not excuse.
func (j *judgement) otherSilentMachines() (names []string) {
	for _, m := range j.facts.Machines {
		if m.Error != "" {
			names = append(names, m.Name)
		}
	}
	for _, m := range j.facts.Joined {
		if !m.Missing.IsZero() {
			names = append(names, m.Name)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(j.facts.Members, func(m api.Member) bool { return m.Name == name })
	})
}

// checkZones says what the loss of a zone does, where the capacity does not show that.
func (j *judgement) checkZones() []finding {
	f := finding{Check: "zones", Status: api.FindingNote, Advice: "To survive the loss of a site, join edges at another one.",
		Fix: []string{"weir invite edge --zone NAME"}}
	switch counted := j.edges.counted; {
	case len(counted) == 0:
		return nil
	case len(j.edges.zones) > 1:
		return j.checkZoneOfOrigins()
	case len(counted) == 1:
		f.Found, f.Why = "the only edge that counts is "+counted[0].Name, "No other edge is known to have room for its viewers if it fails."
		f.Advice, f.Fix = "Join another machine.", []string{"weir invite edge"}
	default:
		largest := slices.MaxFunc(counted, func(a, b *edge) int { return cmp.Compare(a.limits[bandwidth], b.limits[bandwidth]) })
		rest := j.model.carry(j.fullLoad(), func(e *edge) bool { return e != largest })
		f.Found = "all edges are in one zone, so none is left if that is lost"
		f.Why = fmt.Sprintf("Without %s, the others carry %s.", largest.Name, plural(rest.viewers, "viewer"))
	}
	return []finding{f}
}

// checkZoneOfOrigins notes if one zone has all origins. Only those of weir serve have a zone.
func (j *judgement) checkZoneOfOrigins() []finding {
	var zones []string
	for _, e := range j.edges.reporting {
		if e.hasOrigin {
			zones = append(zones, e.Zone)
		}
	}
	if len(zones) < j.model.origins || len(slices.Compact(zones)) != 1 {
		return nil
	}
	return []finding{{Check: "zones", Status: api.FindingNote, Found: "only " + zoneName(zones[0]) + " has an origin",
		Why:    "If that zone is lost, the other edges have room, and nothing to send.",
		Advice: "Put the origins of a pair into two zones that are near each other."}}
}
