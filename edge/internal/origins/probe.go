package origins

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/transport/web"
)

// A Probe configures active health checks of the origins. They run in addition to what viewers' requests
// reveal, and find out about origins without any traffic.
type Probe struct {
	Path    string        // "": no health checks
	Every   time.Duration // 0: 5 s
	Timeout time.Duration // for the head of the response; 0: 2 s. At most Every
	Status  int           // expected of a healthy origin. 0: 200
	Down    int           // failed checks in a row until an origin counts as unhealthy. 0: 3
	Up      int           // successful checks in a row until it counts as healthy again. 0: 2
}

func (p *Probe) complete() {
	p.Every = or(p.Every, 5*time.Second)
	p.Timeout = min(or(p.Timeout, 2*time.Second), p.Every)
	p.Status = or(p.Status, http.StatusOK)
	p.Down, p.Up = or(p.Down, 3), or(p.Up, 2)
}

func or[T comparable](v, def T) T {
	var none T
	if v == none {
		return def
	}
	return v
}

// health is the result of the health checks of one origin. It changes only after several equal results
// in a row.
type health struct {
	down bool
	row  int // results in a row that contradict down
}

// record adds the result of a health check, and reports whether the health has changed.
func (h *health) record(ok bool, p *Probe) (changed bool) {
	if ok != h.down { // no change
		h.row = 0
		return false
	}
	h.row++
	if h.down && h.row < p.Up || !h.down && h.row < p.Down {
		return false
	}
	h.down, h.row = !h.down, 0
	return true
}

// Run reads the origins' directories, and sends health checks if there is a path to check, until ctx is done.
func (o *Stage) Run(ctx context.Context) error {
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() { o.directories.run(ctx) })
	p := o.opts.Probe
	if p.Path == "" {
		return nil
	}
	for {
		var all sync.WaitGroup
		for _, one := range o.opts.List() {
			all.Go(func() { o.probe(ctx, one, &p) })
		}
		all.Wait()
		if !backoff.Sleep(ctx, p.Every-rand.N(p.Every/10+1)) { // jitter, so that edges that started together do not stay in step
			return nil
		}
	}
}

// probe sends one health check.
func (o *Stage) probe(ctx context.Context, one request.Origin, p *Probe) {
	pctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	resp, err := one.Handler.Serve(pctx, &web.Request{Method: http.MethodGet, Path: p.Path,
		Header: web.NewHeader("Accept-Encoding", "identity", "CDN-Loop", o.opts.Loop.Add(""))})
	// A Handler in this process returns an error where one across the network responds with a status.
	status := web.StatusOf(err)
	if err == nil {
		status = resp.Status
		resp.Close()
	}
	switch {
	case ctx.Err() != nil, err != nil && web.ReasonOf(err) == request.ReasonPool:
		return // says nothing about the origin
	case (err == nil && status >= 500 || pctx.Err() != nil) && o.directories.view.Load().relays(one.Name, p.Path):
		return // nor does the failure of another one in its fleet
	}
	ok := status == p.Status
	result := "ok"
	if !ok {
		result = "failed"
	}
	o.metrics.probes.WithLabelValues(result).Inc()
	switch changed := o.recordProbe(one.Name, ok, p); {
	case changed && ok:
		o.opts.Log.Info("origin passes its health checks again", "origin", one.Name)
	case changed:
		if err == nil {
			err = fmt.Errorf("it answered %d, and %d is healthy (fetch.probe.status)", status, p.Status)
		}
		o.opts.Log.Warn("origin fails its health checks, asking others first", "origin", one.Name, "status", status, "error", err)
	}
}

// recordProbe adds the result of a health check, and reports whether the health has changed.
func (o *Stage) recordProbe(name string, ok bool, p *Probe) (changed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.stateOf(name)
	if ok {
		s.liveness.lastResponse, s.liveness.silent = time.Now(), false
	}
	return s.probe.record(ok, p)
}
