package headroom

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"weir/internal/protocol/api"
)

// checkCertificates compares the expiry of the edges' certificates with the end of the event.
func (j *judgement) checkCertificates() (all []finding) {
	type key struct {
		name    string
		expires int64 // a time.Time that was decoded is no key
	}
	var (
		certificates = map[key]api.EdgeCertificate{}
		holders      = map[key][]string{}
		failing      = map[key]string{}
		troubled     = map[string][]string{} // edges, by what is wrong
		lacking      []string
	)
	for _, e := range j.edges.reporting {
		for _, c := range e.Certificates {
			k := key{c.Name, c.Expires.Unix()}
			certificates[k] = c
			holders[k] = append(holders[k], e.Name)
			if c.Ordered {
				failing[k] = cmp.Or(failing[k], e.TLSProblem)
			}
		}
		if e.TLSProblem != "" {
			troubled[e.TLSProblem] = append(troubled[e.TLSProblem], e.Name)
		}
		if e.NoCertificate {
			lacking = append(lacking, e.Name)
		}
	}
	all = checkOrders(lacking, troubled)
	keys := slices.SortedFunc(maps.Keys(certificates), func(a, b key) int { return cmp.Or(cmp.Compare(a.expires, b.expires), cmp.Compare(a.name, b.name)) })
	renewing := false
	for _, k := range keys {
		f := j.checkCertificate(certificates[k], holders[k], failing[k] != "")
		isRenewal := f.Status == api.FindingNote && certificates[k].Ordered // each edge may have one for its own address
		if f.Status != api.FindingOK && !(isRenewal && renewing) {
			all = append(all, f)
		}
		renewing = renewing || isRenewal
	}
	switch {
	case len(all) > 0:
		return all
	case len(keys) == 0:
		return []finding{{Check: "certificates", Status: api.FindingUnknown, Found: "no edge reports a certificate",
			Advice: "If a proxy, a balancer or a CDN serves your HTTPS, check that its certificate lasts beyond " + date(j.end) + "."}}
	}
	first := certificates[keys[0]]
	return []finding{{Check: "certificates", Status: api.FindingOK,
		Found: fmt.Sprintf("all last beyond %s, and that of %s is the first to expire, on %s", date(j.end), first.Name, date(first.Expires))}}
}

// checkOrders reports why edges get no certificate. That stops viewers at once only if a name lacks one.
func checkOrders(lacking []string, troubled map[string][]string) []finding {
	if len(lacking)+len(troubled) == 0 {
		return nil
	}
	f := finding{Check: "certificates", Status: api.FindingProblem, Found: "a name has no valid certificate on " + list(lacking),
		Why:    cmp.Or(slices.Sorted(maps.Keys(troubled))...), // all edges have the same trouble as a rule, in their own words
		Advice: "Check that the name leads to your edges, and that ports 80 and 443 are open.", Fix: []string{"weir status"}}
	if len(lacking) == 0 {
		f.Status = api.FindingNote
		f.Found = "weir has trouble with ordering a certificate on " + list(slices.Concat(slices.Collect(maps.Values(troubled))...))
	}
	return []finding{f}
}

func (j *judgement) checkCertificate(c api.EdgeCertificate, edges []string, ordersFail bool) finding {
	f := finding{Check: "certificates", Status: api.FindingProblem, Found: fmt.Sprintf("the certificate of %s expires on %s", c.Name, date(c.Expires)),
		Why:    fmt.Sprintf("Viewers are expected until %s, and their players then refuse %s.", date(j.end), list(edges)),
		Advice: "Renew it now. weir reads the files of tls.cert_file and tls.certificates again within 30 s."}
	hasExpired := !c.Expires.After(j.facts.Now)
	if hasExpired {
		f.Found = fmt.Sprintf("the certificate of %s expired on %s", c.Name, date(c.Expires))
	}
	switch {
	case c.Expires.After(j.end.Add(api.MaxExtraTime)):
		f.Status = api.FindingOK
	case c.Ordered && (hasExpired || ordersFail && !c.Expires.After(j.end)):
		f.Advice, f.Fix = "weir cannot renew it, and this command says why.", []string{"weir status"}
	case c.Ordered:
		f.Status, f.Why = api.FindingNote, "weir renews it by itself, as all that it has ordered."
		f.Advice = "Check again on the day of the event."
	case c.Expires.After(j.end):
		f.Status, f.Why = api.FindingNote, "That is less than a day after "+date(j.end)+", which leaves little for extra time and the replay."
	}
	return f
}
