package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/control/reports"
)

// PeerMachinePath is where a node reports its [api.Machine] to the other edges or to the nodes of its fleet or pair.
const PeerMachinePath = reports.PeerPath

// PeerName is what an origin calls the other one of its pair, which has no name outside a fleet.
const PeerName = "peer"

// Limits of a request for it. The timeout is below originTimeout, within which an origin reports its whole fleet.
const (
	machineTimeout = 2 * time.Second
	maxMachineText = 1 << 20
)

// listMachines requests the reports of all other nodes at once.
func (a *Server) listMachines(r *http.Request) (int, any, error) {
	var mu sync.Mutex // guards others and copies
	var others, copies []api.Machine
	add := func(found ...api.Machine) {
		mu.Lock()
		defer mu.Unlock()
		others = append(others, found...)
	}
	var calls sync.WaitGroup
	members := map[string]bool{a.o.Page.Name: true}
	if a.o.Peers != nil {
		for _, p := range a.o.Peers() {
			members[p.Name()] = true
			calls.Go(func() { add(fetchMachine(r.Context(), p.Name(), p)) })
		}
	}
	if a.o.OtherNodes != nil {
		for name, node := range a.o.OtherNodes() {
			calls.Go(func() { add(fetchMachine(r.Context(), name, node)) })
		}
	}
	if a.passesOn(r) {
		o, header := a.origins.config(), a.guard.caller(r).header()
		for _, origin := range o.URLs {
			calls.Go(func() {
				found := o.machines(r.Context(), strings.TrimRight(origin, "/"), header)
				mu.Lock()
				defer mu.Unlock()
				for _, m := range found {
					if members[m.Name] && !slices.Contains(m.Parts, api.PartOrigin) { // the cluster's edges report for themselves
						copies = append(copies, m)
					} else {
						others = append(others, m)
					}
				}
			})
		}
	}
	var further []api.Machine
	if a.o.Survey != nil {
		further = a.o.Survey(r.Context())
	}
	calls.Wait()
	further = append(further, copies...)
	slices.SortFunc(others, compareMachines)
	return http.StatusOK, api.ListMachines(withFurther(append([]api.Machine{a.Machine()}, others...), further)), nil
}

// withFurther adds the machines that a list lacks. Their reports may be seconds old, so none stands in for a listed
// machine that has not responded.
func withFurther(all, further []api.Machine) []api.Machine {
	silent, ids := map[string]bool{}, map[string]bool{}
	for _, m := range all {
		silent[m.Name], ids[m.ID] = m.ID == "", true
	}
	for _, m := range further {
		if !silent[m.Name] && !ids[m.ID] {
			all = append(all, m)
			ids[m.ID] = true
		}
	}
	return all
}

// compareMachines orders by name. Peers come last, so that an origin which is listed twice keeps the name of its host.
func compareMachines(a, b api.Machine) int {
	last := map[string]int{PeerName: 1}
	return cmp.Or(last[a.Name]-last[b.Name], strings.Compare(a.Name, b.Name))
}

// Machine returns this node's report.
func (a *Server) Machine() api.Machine {
	m := api.Machine{Name: a.o.Page.Name}
	if a.o.Machine != nil {
		m = a.o.Machine()
	}
	if a.o.Origin != nil {
		m.Parts = []string{api.PartOrigin}
	}
	m.Parts = append(m.Parts, a.o.Part.Name)
	m.Version = a.o.Page.Version
	m.SetProblems(a.o.Status().Problems)
	if a.o.Edge != nil {
		m.Edge = a.o.Edge()
	}
	return m
}

func fetchMachine(ctx context.Context, name string, node web.Handler) (m api.Machine) {
	ctx, cancel := context.WithTimeout(ctx, machineTimeout)
	defer cancel()
	text, _, err := web.Fetch(ctx, node, &web.Request{Method: http.MethodGet, Path: PeerMachinePath}, maxMachineText)
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err != nil {
		m = api.Machine{Error: fmt.Sprintf("it does not respond: %v", err)}
	}
	isServe := slices.Contains(m.Parts, api.PartOrigin) && slices.Contains(m.Parts, api.PartEdge)
	if !isServe { // weir serve has a name for each part, so the machine's name that it reports stays
		m.Name = name
	}
	return m
}

// machines returns an origin and the nodes that it knows.
func (o Origins) machines(ctx context.Context, origin string, header http.Header) []api.Machine {
	ctx, cancel := context.WithTimeout(ctx, originTimeout)
	defer cancel()
	host := origin
	if u, err := url.Parse(origin); err == nil {
		host = u.Host
	}
	var all api.Machines
	_, err := o.send(ctx, origin, api.Forwarded{Method: http.MethodGet, Target: api.MachinesPath, Header: header}, &all)
	if err == nil && len(all.Machines) > 0 {
		if own := &all.Machines[0]; own.Name == api.PartOrigin {
			own.Name = host
		}
		return all.Machines
	}
	m := api.Machine{Name: host, Parts: []string{api.PartOrigin}}
	status, failure := o.status(ctx, origin) // it needs no token
	if failure == nil {
		m.SetProblems(status.Problems)
	}
	if err != nil {
		m.Error = err.Error()
	}
	return []api.Machine{m}
}
