package members

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"weir/edge/cluster"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/protocol/api"
)

// This file finds the edges that viewers can be redirected to. Each edge announces its sites, such as https://edge2.example.com.
// This edge checks them, and redirects only to those that it has reached.

// Intake tells operators whether this edge redirects viewers to the named one, and if not, why.
func (t *SteeringTable) Intake(edge string) *api.Intake {
	view := t.current.Load()
	status, ok := view.statuses[edge]
	if !ok {
		status.Why = cmp.Or(view.off, "it announces no URL for viewers: it is down, stands behind a balancer, or has steering.redirect off")
	}
	return &status
}

// announcedSites returns the sites that an edge has announced.
func announcedSites(d cluster.Frontend) (all []reach.EdgeSite) {
	add := func(site string) {
		all = append(all, reach.EdgeSite{Edge: d.Name, Site: site})
	}
	if d.Public != "" {
		add(d.Public)
		return all
	}
	if d.Address.HTTPS != 0 {
		add(reach.Site("https", d.Address.Host, d.Address.HTTPS))
	}
	if d.Address.HTTP != 0 {
		add(reach.Site("http", d.Address.Host, d.Address.HTTP))
	}
	return all
}

// sitesToCheck returns the sites that this edge may send viewers to, and its own.
func sitesToCheck(frontends []cluster.Frontend, own *Own) (all []reach.EdgeSite) {
	for _, d := range frontends {
		if own.Off == "" || own.Entrance.Public != "" && d.Public != "" {
			all = append(all, announcedSites(d)...)
		}
	}
	return all
}

// targets returns the other edges that have been reached, and the status of every edge by its name.
func (t *SteeringTable) targets(frontends []cluster.Frontend) (others []reach.Target, statuses map[string]api.Intake) {
	statuses = make(map[string]api.Intake, len(frontends))
	hasLasting := hasLastingEdge(frontends)
	for _, d := range frontends {
		to, faults := t.targetOf(d)
		to.Pulse = t.pulseOf(d, to.Sites)
		if !d.Self && len(to.Sites) > 0 {
			others = append(others, to)
		}
		status := redirectStatusOf(&to, faults)
		status.CutOff = len(to.Sites) == 0 && t.isCutOff(d)
		status.Unchecked = slices.ContainsFunc(announcedSites(d), func(s reach.EdgeSite) bool { return t.checker.Of(s).Err == reach.ErrUnchecked })
		status.SegmentsOnly = d.Autoscaled && hasLasting
		statuses[d.Name] = status
	}
	return others, statuses
}

// targetOf returns an edge with the sites at which it has been reached, and why it has not at the others.
func (t *SteeringTable) targetOf(d cluster.Frontend) (to reach.Target, faults []string) {
	to.Edge = edgeOf(d, "")
	if d.Public == "" && !d.Address.Named {
		to.Guess, _ = netip.ParseAddr(d.Address.Host) // a name is always the operator's
	} else {
		to.Given, _ = netip.ParseAddr(cmp.Or(d.Address.Host, reach.HostOf(d.Public)))
	}
	for _, announced := range announcedSites(d) {
		r := t.checker.Of(announced)
		if r.Err != nil {
			faults = append(faults, fmt.Sprintf("%s is not reached: %.300v", announced.Site, r.Err))
			continue
		}
		to.Sites = append(to.Sites, announced.Site)
		to.Silent = to.Silent || r.Slow
	}
	return to, faults
}

// redirectStatusOf says whether an edge takes redirected viewers. faults are those of its sites.
func redirectStatusOf(to *reach.Target, faults []string) api.Intake {
	status := api.Intake{URLs: to.Sites}
	switch {
	case len(to.Sites) == 0:
	case to.Closed:
		faults = append(faults, "it is drained, or not ready")
	case to.Used >= steering.Refusing:
		faults = append(faults, "it is full")
	case to.Silent:
		faults = append(faults, "it does not respond in time")
	default:
		status.Open = true
	}
	if status.Open && to.Guess.IsValid() && !reach.IsPublic(to.Guess) {
		faults = append(faults, "only viewers in its own network reach this address (steering.host)")
	}
	status.Why = strings.Join(faults, "; ")
	return status
}
