package origins

import (
	"errors"
	"net/http"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/transport/hostaddr"
	"weir/internal/transport/web"
)

// refusalFor is how long it is a warning that an origin has refused the edge itself.
const refusalFor = time.Minute

// noteRefusal remembers a response by which an origin's access.mode refuses this edge.
func (o *Stage) noteRefusal(name string, resp *web.Response) {
	if resp.Status != http.StatusForbidden || resp.Get(directory.NoAccessField) == "" {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stateOf(name).refused = time.Now()
}

// noteExposure remembers whether an origin has failed because the edge refuses plain HTTP to it.
func (o *Stage) noteExposure(name string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stateOf(name).exposed = errors.Is(err, hostaddr.ErrExposed)
}

// refusals returns a warning for each origin that has just refused this edge, or that the edge refuses.
func (o *Stage) refusals() (all problem.List) {
	list := o.opts.List()
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, origin := range list {
		switch s := o.states[origin.Name]; {
		case s == nil:
		case s.exposed && s.backoff != nil:
			all = append(all, problem.Newf(problem.OriginExposed, origin.Name,
				"the origin %s is on the internet, where this edge sends it no keys by plain HTTP: "+
					"use https or a private network, or set fetch.trust_network: true", origin.Name))
		case time.Since(s.refused) < refusalFor:
			all = append(all, problem.Newf(problem.OriginRefusesEdge, origin.Name,
				"the origin %s refuses this edge, so viewers receive 403: compare origin_key_file with the origin's access", origin.Name))
		}
	}
	return all
}

// Withholding returns a warning if an origin keeps its directory from this edge.
func (o *Stage) Withholding() problem.List {
	d := &o.directories
	list := d.list()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, origin := range list {
		if r := d.reports[origin.Name]; r != nil && r.withheld {
			return problem.List{problem.Newf(problem.RightsStale, "",
				"the origin %s sends this edge no rights and no settings, since it cannot prove that it is an edge: "+
					"give both the same subscribers.secret_file, or a pull key for edges", origin.Name)}
		}
	}
	return nil
}
