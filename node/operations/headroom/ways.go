package headroom

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/hostaddr"
)

// A way is how viewers come to an edge.
type way int

const (
	noWay      way = iota
	byLink         // their links lead there
	byBalancer     // as the operator has stated
	byRedirect
)

// ways say where viewers arrive, and whether they can be sent on from there.
type ways struct {
	links     api.EdgeEntry // as the edge reports them that an operator gets links from
	first     *edge         // that edge
	direct    bool          // they lead to some edge's own listener
	redirects bool          // and such an edge hands viewers on
	checked   bool          // the edge that was asked checks the URLs of the others
}

// findWays looks at all edges that respond, since a drained one still redirects.
func findWays(all []*edge) (w ways) {
	if len(all) == 0 {
		return w
	}
	rank := func(e *edge) int {
		return slices.Index([]bool{e.hasOrigin && e.member.Self, e.hasOrigin, e.member.Self, true}, true)
	}
	w.first = slices.MinFunc(all, func(a, b *edge) int { return cmp.Compare(rank(a), rank(b)) })
	w.links = w.first.entry
	for _, e := range all {
		if w.leads(e) == api.LeadsHere {
			w.direct, w.redirects = true, w.redirects || e.entry.Redirects
		}
		w.checked = w.checked || e.member.Self && e.entry.Redirects
	}
	return w
}

// leads returns what the service's links lead to on an edge's machine; "": they do not lead there.
func (w *ways) leads(e *edge) string {
	if e.entry.Name != w.links.Name || w.links.Name == "" && e != w.first {
		return ""
	}
	return e.entry.Leads
}

func (w *ways) scheme() string {
	if w.links.HTTPS {
		return "https"
	}
	return "http"
}

// to returns how viewers come to an edge, or else why they do not.
func (w *ways) to(e *edge) (way, flaw) {
	switch leads := w.leads(e); {
	case leads == api.LeadsToNoCertificate:
		return noWay, uncertified
	case e.entry.Balanced:
		return byBalancer, noFlaw
	case leads == api.LeadsHere && e.member.Intake != nil && e.member.Intake.CutOff:
		return noWay, unreached
	case leads == api.LeadsHere, leads == api.LeadsToProxy && !w.direct:
		return byLink, noFlaw
	case !w.direct:
		return noWay, behindUnknown
	case !w.redirects, e.Entry != nil && !e.entry.Redirects:
		return noWay, noRedirects
	case !w.checked:
		return noWay, unchecked
	}
	site := w.siteOf(e)
	if site == nil && (e.member.Intake == nil || e.member.Intake.Unchecked) { // it has left, or one of the two has just started
		return noWay, unchecked
	}
	if site == nil {
		return noWay, unreached
	}
	if a, err := netip.ParseAddr(site.Hostname()); err == nil && w.links.Public && (a.IsLoopback() || hostaddr.IsPrivate(a)) {
		return noWay, privateHost
	}
	return byRedirect, noFlaw
}

// siteOf returns where an edge has been reached by the scheme of viewers' links; nil: nowhere.
func (w *ways) siteOf(e *edge) *url.URL {
	for _, site := range cmp.Or(e.member.Intake, &api.Intake{}).URLs {
		if u, err := url.Parse(site); err == nil && u.Scheme == w.scheme() {
			return u
		}
	}
	return nil
}

// Unused returns a problem for each cause by which edges can get no viewer. It leaves out those that are closed on
// purpose, and those of which weir cannot know, as behind a balancer.
func Unused(machines []api.Machine, members []api.Member) (all problem.List) {
	edges := sortEdges(&Facts{Machines: machines, Members: members})
	w := &edges.ways
	if w.first == nil || w.links.Name == "" && !w.first.hasOrigin { // nothing says where viewers arrive
		return nil
	}
	for _, why := range []flaw{unreached, privateHost, noRedirects} {
		var names []string
		for _, e := range edges.reporting {
			if e.flaw == why && e.entry.Redirects && !e.mayBeBehindNAT() {
				names = append(names, e.Name)
			}
		}
		if len(names) == 0 {
			continue
		}
		f := w.finding(why)
		all = append(all, problem.Newf(problem.EdgesUnused, f.subject, "no viewer can be sent to %s, since %s. %s If an edge is closed on purpose, "+
			"set edge.steering.redirect to false there.", list(names), f.cause, f.advice))
	}
	return all
}

// mayBeBehindNAT reports whether an edge has only failed to reach itself, as happens behind some kinds of NAT.
func (e *edge) mayBeBehindNAT() bool {
	return e.member.Self && e.flaw == unreached && len(e.member.Intake.URLs) == 0
}

// A wayFinding says why viewers do not come to some edges.
type wayFinding struct{ subject, cause, advice string }

const stateBalancer = "If a balancer, a proxy or DNS by location brings viewers there, set steering.balanced to true."

// finding returns the zero value for a flaw of another kind.
func (w *ways) finding(why flaw) wayFinding {
	name := cmp.Or(w.links.Name, "the address in viewers' links")
	switch why {
	case uncertified:
		return wayFinding{"certificate", "there is no certificate for " + name + " there", "Give each a certificate for that name."}
	case unreached:
		advice := "Open the ports for viewers there."
		if w.links.HTTPS {
			advice = "Give each a name (steering.host_pattern) with a valid certificate and an open port, or add it to the DNS records of " + name + "."
		}
		return wayFinding{"unreached", "redirects by " + w.scheme() + " do not work there", advice + " weir cluster status says what fails. " + stateBalancer}
	case privateHost:
		return wayFinding{"private", "redirects lead to a private address there",
			"Give each its public name or address by edge.steering.host. " + stateBalancer}
	case noRedirects:
		return wayFinding{"redirects", fmt.Sprintf("%s does not lead there, and redirects are off", name),
			"Add each to DNS, or turn steering.redirect on, also where viewers arrive. " + stateBalancer}
	case behindUnknown:
		return wayFinding{"unknown", fmt.Sprintf("%s leads to no edge's own port, and weir cannot see where viewers go from there", name),
			stateBalancer + " Behind NAT, give each edge its public address by edge.steering.host."}
	case unchecked:
		return wayFinding{"unchecked", "the node that was asked has not checked whether redirects work there",
			"Ask again in a minute, at an edge that redirects viewers. " + stateBalancer}
	}
	return wayFinding{}
}
