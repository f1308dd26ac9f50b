package members

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"weir/edge/cluster"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/protocol/api"
)

// Intake says whether this edge redirects viewers to the named one.
func (t *SteeringTable) Intake(edge string) *api.Intake {
	view := t.current.Load()
	intake, ok := view.intakes[edge]
	if !ok {
		intake.Why = cmp.Or(view.off, "it announces no URL for viewers: it is down, stands behind a balancer, or has steering.redirect off")
	}
	return &intake
}

// claimsOf returns the sites that an edge has announced.
func claimsOf(d cluster.Door) (all []reach.Claim) {
	add := func(site string) {
		all = append(all, reach.Claim{Edge: d.Name, Site: site})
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

// claimsToCheck returns the sites that this edge may send viewers to, and its own.
func claimsToCheck(doors []cluster.Door, own *Own) (all []reach.Claim) {
	for _, d := range doors {
		if own.Off == "" || own.Entrance.Public != "" && d.Public != "" {
			all = append(all, claimsOf(d)...)
		}
	}
	return all
}

// targets returns the other edges that have been reached, and what operators see of all.
func (t *SteeringTable) targets(doors []cluster.Door) (others []reach.Target, intakes map[string]api.Intake) {
	intakes = make(map[string]api.Intake, len(doors))
	for _, d := range doors {
		to, faults := t.targetOf(d)
		if !d.Self && len(to.Sites) > 0 {
			others = append(others, to)
		}
		intake := intakeOf(&to, faults)
		intake.CutOff = len(to.Sites) == 0 && t.isCutOff(d)
		intakes[d.Name] = intake
	}
	return others, intakes
}

// targetOf returns an edge with the sites at which it has been reached, and why it has not at the others.
func (t *SteeringTable) targetOf(d cluster.Door) (to reach.Target, faults []string) {
	to.Edge = edgeOf(d, "")
	if d.Public == "" && !d.Address.Named {
		to.Guess, _ = netip.ParseAddr(d.Address.Host) // a name is always the operator's
	} else {
		to.Given, _ = netip.ParseAddr(cmp.Or(d.Address.Host, reach.HostOf(d.Public)))
	}
	for _, claim := range claimsOf(d) {
		r := t.checker.Of(claim)
		if r.Err != nil {
			faults = append(faults, fmt.Sprintf("%s is not reached: %.300v", claim.Site, r.Err))
			continue
		}
		to.Sites = append(to.Sites, claim.Site)
		to.Silent = to.Silent || r.Slow
	}
	return to, faults
}

func intakeOf(to *reach.Target, faults []string) api.Intake {
	intake := api.Intake{URLs: to.Sites}
	switch {
	case len(to.Sites) == 0:
	case to.Closed:
		faults = append(faults, "it is drained, or not ready")
	case to.Used >= steering.Refusing:
		faults = append(faults, "it is full")
	case to.Silent:
		faults = append(faults, "it does not respond in time")
	default:
		intake.Open = true
	}
	if intake.Open && to.Guess.IsValid() && !reach.IsPublic(to.Guess) {
		faults = append(faults, "only viewers in its own network reach this address (steering.host)")
	}
	intake.Why = strings.Join(faults, "; ")
	return intake
}
