// Package swarm is `weir bench viewers`: simulated viewers who arrive by a plan, and the report of what they saw.
//
// Machines that share a plan need no connection to each other, and their results add up to that of one run. A
// result names the first limit that viewers met, which may be that of the load generator itself.
package swarm

import (
	"cmp"
	"context"
	"crypto/tls"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"sync"
	"time"

	"weir/bench"
	"weir/internal/base/backoff"
	"weir/internal/base/redact"
)

// Options configures [Run].
type Options struct {
	URLs   []*url.URL // viewers take them in turns, and fail over to those with the same path and query
	Plan   Plan       // it has passed Check
	Share  Share
	Lines  []Line              // viewers beyond their shares have no limit
	Player bench.ViewerOptions // how they play; Run sets what differs between viewers

	// Audience has viewers log in and browse before they play. URLs then have no title in their paths. nil: they only play.
	Audience *Audience

	TLS *tls.Config // nil: the system's roots
	// Token returns the token of the viewer who takes seat n to watch the playlist at path. nil: none are added.
	Token func(n int, path string) (string, error)
	// Show is called each second with the result so far, which it must not keep.
	Show func(*Result)
}

// A group is the viewers who start at one edge and have one speed of line.
type group struct {
	edge  string
	speed int64
}

// A run is a swarm while it watches.
type run struct {
	Options
	start    time.Time
	channels map[string][]*url.URL // by path and query, each edge once
	gauge    gauge

	mu     sync.Mutex
	stats  map[group]*bench.Stats // guarded by mu
	result *Result                // guarded by mu
}

// Run plays this machine's share of the plan. It returns early when ctx is done or all viewers have given up.
func Run(ctx context.Context, o Options) *Result {
	r := &run{Options: o, channels: map[string][]*url.URL{}, stats: map[group]*bench.Stats{}}
	for _, u := range o.URLs {
		if same := r.channels[u.RequestURI()]; !slices.ContainsFunc(same, func(v *url.URL) bool { return *v == *u }) {
			r.channels[u.RequestURI()] = append(same, u)
		}
	}
	r.Player.Playlists = &bench.Playlists{}
	seats := o.Plan.seats()
	r.start = time.Now()
	r.result = newResult(o, r.start, len(r.channels))
	var planned time.Duration // until this machine's last viewer leaves
	for n, s := range seats {
		if o.Share.has(n) {
			r.result.Viewers++
			planned = max(planned, s.until)
		}
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r.gauge.start(ctx, r.start.Add(o.Plan.Length()))
	over := make(chan struct{})
	go func() {
		defer close(over)
		var viewers sync.WaitGroup
		for n, s := range seats {
			if !o.Share.has(n) {
				continue
			}
			backoff.Sleep(ctx, time.Until(r.start.Add(s.from)))
			if ctx.Err() != nil {
				break
			}
			viewers.Go(func() { r.occupy(ctx, n, s) })
		}
		viewers.Wait()
	}()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for end := r.start.Add(o.Plan.Length()); ; {
		select {
		case now := <-tick.C:
			if now.Before(end) { // the last second is taken when all have left
				r.sample(false)
			}
		case <-over:
			r.sample(true)
			r.result.Machines[0].Early = max(0, planned-r.result.Took)
			return r.result
		}
	}
}

// occupy plays the viewers of seat n, one after another.
func (r *run) occupy(ctx context.Context, n int, s seat) {
	dice := rand.New(rand.NewPCG(2, uint64(n)))
	for from := s.from; ; {
		r.gauge.waited(time.Since(r.start.Add(from)))
		from = r.Plan.leaves(s, from, dice)
		stay, leave := context.WithDeadline(ctx, r.start.Add(from))
		err := r.play(stay, n)
		r.mu.Lock()
		if err != nil {
			r.result.GaveUp = count(r.result.GaveUp, redact.TextWithPaths(err.Error()), 1)
		} else if stay.Err() == nil {
			r.result.Ended++
		}
		r.mu.Unlock()
		if from < s.until {
			<-stay.Done()
		}
		leave()
		if from == s.until || ctx.Err() != nil {
			return
		}
		r.mu.Lock()
		r.result.Viewers++
		r.mu.Unlock()
	}
}

// play is one viewer.
func (r *run) play(ctx context.Context, n int) error {
	u, o := r.URLs[n%len(r.URLs)], r.Player
	o.Path, o.Rung, o.Line = u.RequestURI(), n/len(r.URLs)%3, speedOf(r.Lines, n)
	o.Stats = r.statsOf(group{u.Host, o.Line})
	// The viewers of an edge that fails spread over all the others.
	others := slices.DeleteFunc(slices.Clone(r.channels[o.Path]), func(v *url.URL) bool { return *v == *u })
	order := []*url.URL{u}
	for i := range min(len(others), maxEdges-1) {
		order = append(order, others[(n/len(r.URLs)+i)%len(others)])
	}
	for _, u := range order {
		c := &bench.Client{Edge: u, TLS: r.TLS, NoSocket: r.noSocket}
		defer c.Close()
		o.Clients = append(o.Clients, c)
	}
	if r.Audience != nil {
		return r.Audience.play(ctx, n, r.Share, u, o)
	}
	if r.Token != nil {
		token, err := r.Token(n, u.Path)
		if err != nil {
			return err
		}
		o.Path = "/t/" + token + o.Path
	}
	v, err := bench.NewViewer(o)
	if err != nil {
		return err
	}
	return v.Play(ctx)
}

// maxEdges is how many edges one viewer knows: as many as they try for one request.
const maxEdges = 8

// noSocket notes why a connection could not be opened, which a status of 502 does not say.
func (r *run) noSocket(err error) {
	r.gauge.failed(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Unreachable = count(r.result.Unreachable, err.Error(), 1)
}

func (r *run) statsOf(g group) *bench.Stats {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stats[g] = cmp.Or(r.stats[g], &bench.Stats{})
	return r.stats[g]
}

// sample moves what viewers have seen since the last sample into the result.
func (r *run) sample(last bool) {
	r.gauge.readLink()
	r.mu.Lock()
	res := r.result
	res.Took = time.Since(r.start)
	var second Tally
	for g, stats := range r.stats {
		t := take(stats)
		second.add(t)
		t.Playing = 0 // a level, which does not add up over time
		res.Tally.add(t)
		addTo(res.ByEdge, g.edge, t)
		addTo(res.ByLine, g.speed, t)
		for step, log := range stats.TakeSteps() {
			res.addStep(step, tallyOf(log))
		}
	}
	// A tick that a busy machine has missed leaves an empty second, with the viewers of the one before.
	for len(res.Timeline) < int(res.Took.Round(time.Second)/time.Second)-1 {
		res.Timeline = append(res.Timeline, Tally{Report: bench.Report{Playing: res.last().Playing}})
	}
	if last {
		second.Playing = res.last().Playing // they have left because the run is over
	}
	res.Timeline = append(res.Timeline, second)
	r.gauge.read(&res.Machines[0], len(res.Timeline), second.Bytes)
	shown := *res // only this goroutine changes its other maps
	shown.GaveUp, shown.Unreachable = maps.Clone(res.GaveUp), maps.Clone(res.Unreachable)
	r.mu.Unlock()
	if r.Show != nil && !last {
		r.Show(&shown)
	}
}
