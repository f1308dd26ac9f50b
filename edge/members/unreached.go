package members

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/edge/cluster"
	"weir/edge/reach"
	"weir/internal/base/problem"
	"weir/internal/protocol/threshold"
)

const (
	outageGrace = 2 * time.Minute // in which a new edge gets its DNS record and its certificate
	missLasts   = time.Hour       // for so long a viewer shows that a site is needed
)

// An outage is the time in which a site fails its checks.
type outage struct {
	began  time.Time
	missed time.Time // when a viewer last came who could have gone there
}

// Warnings says if an edge should take viewers, and is not reached, or has vanished.
func (t *SteeringTable) Warnings() problem.List {
	view := t.current.Load()
	return slices.Concat(view.warnings, view.losses)
}

// reviewOutages returns one warning for all edges that are needed and not reached. A host that the operator has given for
// redirects is always needed. Any other may be closed on purpose, as behind a balancer, so only viewers show the need.
func (t *SteeringTable) reviewOutages(frontends []cluster.Frontend, own *Own) problem.List {
	now, former, couldGo := time.Now(), t.outages, t.arrivals.Take()
	t.outages = map[reach.EdgeSite]outage{}
	var faults []string
	for _, d := range frontends {
		if own.Off != "" || d.Self || d.Closed || d.Failing { // other warnings name an edge that is down
			continue
		}
		to, _ := t.targetOf(d)
		fault := ""
		for i, announced := range announcedSites(d) {
			err := t.checker.Of(announced).Err
			if err == nil || err == reach.ErrUnchecked {
				continue
			}
			o, known := former[announced]
			if !known {
				o.began = now
			}
			// An edge in DNS or with content steering has its viewers, although its address lacks a certificate or NAT hides it.
			_, isForAnotherHost := errors.AsType[x509.HostnameError](err)
			isCutOff := len(to.Sites) == 0 && d.Public == "" && !isForAnotherHost
			if (isCutOff || own.Load >= threshold.SitesNeeded) && couldGo(announced.Site, to.Guess) {
				o.missed = now
			}
			t.outages[announced] = o
			isNeeded := d.Address.Named && i == 0 || now.Sub(o.missed) < missLasts // port 80 may be closed beside 443
			if fault == "" && isNeeded && now.Sub(o.began) >= outageGrace {
				fault = fmt.Sprintf("edge %s is not reached at %s, so no viewers are redirected there", d.Name, announced.Site)
			}
		}
		if fault != "" {
			faults = append(faults, fault)
		}
	}
	return summarize(faults)
}

// isCutOff reports whether another edge has responded at none of its sites. One that shows the certificate of another host
// may get its viewers by DNS.
func (t *SteeringTable) isCutOff(d cluster.Frontend) bool {
	mayWork := func(announced reach.EdgeSite) bool {
		err := t.checker.Of(announced).Err
		_, isForAnotherHost := errors.AsType[x509.HostnameError](err)
		return err == nil || err == reach.ErrUnchecked || isForAnotherHost
	}
	sites := announcedSites(d)
	return !d.Self && len(sites) > 0 && !slices.ContainsFunc(sites, mayWork)
}

// summarize leaves the errors out, since those differ from node to node, and equal warnings share a line.
func summarize(faults []string) problem.List {
	if len(faults) == 0 {
		return nil
	}
	text := faults[0]
	if len(faults) > 1 {
		text += fmt.Sprintf(", nor to %d more", len(faults)-1)
	}
	return problem.List{problem.New(problem.EdgesUnreached, "",
		text+": check its firewall, DNS record and certificate (weir cluster status says why)")}
}
