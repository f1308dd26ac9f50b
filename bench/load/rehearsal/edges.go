package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"sync"
	"time"

	"weir/bench/load/swarm"
	"weir/internal/base/backoff"
)

// spreadTime is how long a change of subscribers takes to reach all edges.
const spreadTime = 2 * time.Second

// awaitEdges returns when the edges admit a subscriber: those at which viewers start, and those to which they may be
// redirected.
func (r *Rehearsal) awaitEdges(ctx context.Context, last swarm.Subscriber) error {
	r.o.Say("waiting until the edges have the test subscribers")
	members, isAlone := r.clusterEdges(ctx)
	edges := append(members, r.o.Edges...)
	errs := make([]error, len(edges))
	var probes sync.WaitGroup
	for i, edge := range edges {
		probes.Go(func() { _, errs[i] = r.prober.logIn(ctx, edge, last) })
	}
	probes.Wait()
	for i := range members {
		if _, ok := errors.AsType[*unreachableError](errs[i]); ok && ctx.Err() == nil {
			r.o.Say(fmt.Sprintf("warning: this machine cannot reach %s, to which viewers may be redirected", edges[i]))
			errs[i] = nil
		}
	}
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	if !isAlone { // a load balancer may hide further edges
		backoff.Sleep(ctx, spreadTime)
	}
	link, err := r.prober.logIn(ctx, r.o.Edges[0], last)
	if err != nil {
		return err
	}
	return r.prober.checkPlays(ctx, r.o.Edges[0], link, r.channel.Name)
}

// clusterEdges returns a URL of each edge that takes the viewers of others, and whether the cluster is known to have only one.
func (r *Rehearsal) clusterEdges(ctx context.Context) (all []*url.URL, isAlone bool) {
	cluster, err := r.o.Admin.Cluster(ctx)
	if err != nil { // the listener is that of an origin, which knows no cluster
		return nil, false
	}
	for _, m := range cluster.Members {
		if m.Self || m.Intake == nil || !m.Intake.Open || len(m.Intake.URLs) == 0 {
			continue
		}
		if edge, err := url.Parse(m.Intake.URLs[0]); err == nil {
			all = append(all, edge)
		}
	}
	return all, len(cluster.Members) <= 1
}
