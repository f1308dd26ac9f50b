package scale

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"weir/edge/audience"
	"weir/edge/census"
	"weir/edge/cluster"
	"weir/edge/history"
	"weir/internal/base/backoff"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
	"weir/token"
)

// A HistoryCost is the seconds of a core that the viewers' history takes in a minute, on the machine that runs the simulation.
// Those of edges include the rest of the census, and all counting of requests and viewers.
type HistoryCost struct {
	Edges      []float64 // the lasting ones, of which the first is the keeper
	Autoscaled []float64
	Shelf      float64 // to check, save and join an hour's pages, as a sixtieth. A backup does less than that at an origin
}

const (
	viewersOfNetwork = 16
	countInterval    = 2 * time.Second // as in [audience.Counter.Run]

	// censusPhase is when in a minute the measured one starts. It ends after the two rounds that take a page to all edges.
	censusPhase = 11 * time.Second
)

// MeasureHistory runs the real counters and the real census of all edges for a minute, with a session for each viewer. The
// edges of a match cannot do that, since they see only the real requests. It must be called in a synctest bubble, while the
// process does nothing else, and before any other run in that bubble.
func MeasureHistory(ctx context.Context, d Deployment, viewers int) (cost HistoryCost, err error) {
	time.Sleep(time.Until(birth))
	time.Sleep(censusPhase)
	turns := new(turns)
	running, stop := context.WithCancel(ctx)
	edges := newCensusEdges(running, d, turns)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer stop()
	for i, e := range edges {
		tasks.Go(func() { _ = e.census.Run(running) })     // it has no errors
		tasks.Go(func() { _ = e.census.RunDisk(running) }) // likewise
		tasks.Go(func() {
			for starts := true; backoff.Sleep(running, countInterval); starts = false {
				turns.take(&e.used)
				for n := i; n < viewers && i < d.Edges; n += d.Edges {
					e.fetchSegment(d, n, starts)
				}
				e.counter.Count()
			}
		})
	}
	time.Sleep(time.Minute + tick)
	turns.take(&cost.Shelf)
	page, err := edges[0].latestPage()
	if err == nil {
		err = shelveAnHour(ctx, page)
	}
	turns.take(new(float64))
	cost.Shelf /= time.Hour.Minutes()
	for _, e := range edges[:d.Edges] {
		cost.Edges = append(cost.Edges, e.used)
		if err == nil && e.census.Shelf().Lacks(page.Ref) {
			err = fmt.Errorf("%s has no copy of the minute's page", e.name)
		}
	}
	for _, e := range edges[d.Edges:] {
		cost.Autoscaled = append(cost.Autoscaled, e.used)
	}
	if err == nil {
		err = checkStarts(page, viewers)
	}
	return cost, err
}

// turns book the CPU time of the process to one edge at a time. The fake clock moves only when all goroutines wait, so all
// that happens in an edge's own instant is its work.
type turns struct {
	mu      sync.Mutex // guards what follows, and the accounts
	last    time.Time  // the latest instant that was given out
	account *float64
	since   float64
}

// take waits for an instant of its own, and books the time from then on to an account.
func (t *turns) take(account *float64) {
	t.mu.Lock()
	wait := max(time.Until(t.last), 0) + time.Nanosecond
	t.last = time.Now().Add(wait)
	t.mu.Unlock()
	time.Sleep(wait)
	t.mu.Lock()
	defer t.mu.Unlock()
	now := processSeconds()
	if t.account != nil {
		*t.account += now - t.since
	}
	t.account, t.since = account, now
}

// charge adds the model's time for one end of a request between machines.
func (t *turns) charge(account *float64, bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*account += cpuPerPeerRequest + cpuPerByte*float64(bytes)
}

func processSeconds() float64 {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &used) // it fails only for wrong arguments
	return time.Duration(used.Utime.Nano() + used.Stime.Nano()).Seconds()
}

// A censusEdge is the part of an edge that counts viewers.
type censusEdge struct {
	name    string
	counter *audience.Counter
	census  *census.Census
	used    float64 // seconds of a core

	request audience.Request // these two are used again for each viewer
	claims  token.Claims
}

func newCensusEdges(running context.Context, d Deployment, turns *turns) (all []*censusEdge) {
	autoscaled := map[string]bool{}
	for i := range d.Edges + d.Autoscaled {
		all = append(all, &censusEdge{name: edgeName(i)})
		autoscaled[edgeName(i)] = i >= d.Edges
	}
	for _, e := range all {
		var peers []cluster.Peer
		for _, to := range all {
			if to != e {
				peers = append(peers, &censusLink{turns, e, to})
			}
		}
		e.counter = audience.New(audience.Options{Edge: e.name, Country: countryOf, Edges: func() int { return len(all) }})
		e.census = census.New(census.Options{Edge: e.name, Own: e.counter, Dir: "/viewers", FS: disktest.NewFake().FS(),
			Log: slog.New(slog.DiscardHandler), Autoscaled: func(name string) bool { return autoscaled[name] },
			Peers: func() []cluster.Peer {
				if running.Err() != nil { // else each edge would hand its last count to all others
					return nil
				}
				turns.take(&e.used) // each round begins with this
				return slices.Clone(peers)
			}})
	}
	return all
}

// countryOf spreads the networks over 26 countries.
func countryOf(a netip.Addr) string { return "A" + string('A'+a.As4()[2]%26) }

func (e *censusEdge) fetchSegment(d Deployment, n int, starts bool) {
	e.claims = token.Claims{Subject: nameOf(n)}
	header := web.NewHeader("User-Agent", []string{browserAgent, browserAgent, iptvAgent}[n%3])
	e.request = audience.Request{Now: time.Now(), Path: "/live/" + channelName(n%d.Channels) + "/" + topName + "/1.m4s", Kind: audience.Segment,
		Claims: &e.claims, Client: addressOf(n * (256 / viewersOfNetwork)).Addr(), Header: &header, Subscriber: true, Entry: starts}
	e.counter.Record(&e.request).Add(int64(d.Bitrate / 8 * segmentDuration.Seconds()))
}

func (e *censusEdge) latestPage() (history.Page, error) {
	refs := e.census.Shelf().Refs()
	if len(refs) != 1 {
		return history.Page{}, fmt.Errorf("the keeper has %d pages of one minute", len(refs))
	}
	return e.census.Shelf().Page(refs[0])
}

// checkStarts returns an error unless a page has the work that was to be measured.
func checkStarts(p history.Page, viewers int) error {
	tally, err := history.Parse(p.Form)
	if err != nil {
		return err
	}
	if starts := tally.Title(history.AllTitles).Figures[history.Starts]; starts != int64(viewers) {
		return fmt.Errorf("the minute's page has %d starts of %d viewers", starts, viewers)
	}
	return nil
}

// shelveAnHour has a shelf take a page for each minute of a past hour, and join them.
func shelveAnHour(ctx context.Context, p history.Page) (err error) {
	shelf := history.NewShelf(history.Options{Dir: "/history", FS: disktest.NewFake().FS()})
	hour := time.Now().Truncate(time.Hour).Add(-2 * time.Hour)
	for at := hour; at.Sub(hour) < time.Hour; at = at.Add(time.Minute) {
		p.Start = at.Unix()
		shelf.Put(p)
		err = errors.Join(err, p.Check(), shelf.Save())
	}
	return errors.Join(err, shelf.Tidy(ctx))
}

// A censusLink is how one edge reaches another.
type censusLink struct {
	turns    *turns
	from, to *censusEdge
}

// Name implements [cluster.Peer].
func (l *censusLink) Name() string { return l.to.name }

// Serve implements [web.Handler].
func (l *censusLink) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	l.turns.take(&l.to.used)
	resp, err := l.to.census.Serve(ctx, req)
	l.turns.take(&l.from.used)
	if err == nil {
		l.turns.charge(&l.to.used, resp.Body.Len())
		l.turns.charge(&l.from.used, resp.Body.Len())
	}
	return resp, err
}
