// Package scale simulates a deployment of any size under a fake clock, and writes the report of make scale.
//
// Edges, their caches and gossip, and the fleet of origins are weir's own code, and decide all that they decide in
// production. Links, processors and players are models. The report lists both, and docs/internals/performance/scale.md has the
// results and the error of the models.
//
// One goroutine owns the models and advances them in ticks. The goroutines of weir's code reach them by [clock.post].
package scale

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"weir/internal/transport/spool"
)

// A Deployment is the machines, the channels and the viewers' lines.
type Deployment struct {
	Edges, Zones, Origins, Channels int

	Cores    int     // of each machine
	Link     float64 // bit/s of each machine
	Bitrate  float64 // bit/s of each channel's highest variant
	Ladder   bool    // below that, channels have the variants of weir's named ladders
	Line     float64 // bit/s of each viewer
	Steering bool    // players follow Content Steering; otherwise they play where DNS sends them
	Player   Player  // of all viewers

	// Party is how many viewers one modelled player stands for. The larger it is, the faster the run, and the less
	// evenly chance spreads viewers over the edges.
	Party int

	ViewerTrip, ZoneTrip, LocalTrip time.Duration // round trips: from a viewer, between zones, within a zone
}

// A Player is a kind of player. Both kinds choose variants alike.
type Player string

// The players.
const (
	Stock Player = "stock" // waits for a time-out, as hls.js does without settings
	Weir  Player = "weir"  // leaves a silent edge while it still has a buffer
)

// A Scenario is what happens to a deployment. Its times count from the first viewer.
type Scenario struct {
	Audience []Level       // the audience grows evenly from each level to the next
	Stay     time.Duration // how long a viewer watches on average before a new one replaces them; 0: to the end
	Losses   []Loss
	Silent   bool // lost machines drop all packets; otherwise they refuse connections, as when a process dies
	Length   time.Duration

	Thresholds map[Part]Threshold // the stalls after a loss that has none are only reported
}

// A Level is the size of the audience at one time.
type Level struct {
	At      time.Duration
	Viewers int
}

// A Loss takes machines away for good. It takes those that matter most: see [world.lose].
type Loss struct {
	At   time.Duration
	What Part
}

// A Part of a deployment can be lost.
type Part string

// The parts.
const (
	Edge   Part = "edge"
	Origin Part = "origin"
	Zone   Part = "zone"
)

// viewers returns the size of the audience at a time.
func (s *Scenario) viewers(at time.Duration) int {
	before := s.Audience[0]
	for _, l := range s.Audience[1:] {
		if at < l.At {
			return before.Viewers + int(float64(l.Viewers-before.Viewers)*float64(at-before.At)/float64(l.At-before.At))
		}
		before = l
	}
	return before.Viewers
}

// A world is a deployment while it runs.
type world struct {
	Deployment
	clock
	scenario Scenario
	ctx      context.Context
	tasks    sync.WaitGroup
	slab     *spool.Slab
	dice     *rand.Rand
	record   *Result
	ladder   []variant

	machines []*machine
	edges    []*edgeNode
	hosts    map[string]*edgeNode // by public name
	listed   []*edgeNode          // in DNS under the common name
	origins  []*originNode
	players  []*player
	arrived  int                 // players so far
	parsed   map[uint64]*listing // media playlists by the hash of their text
}

// birth is when every world starts: the fake clock starts in 2000, before anything that weir counts from.
var birth = time.Date(2026, 3, 1, 20, 0, 0, 0, time.UTC)

// warmUp is how long edges and channels run before the first viewer, at least.
const warmUp = 20 * time.Second

// Run plays a scenario, and calls progress after each simulated minute. It must be called in a synctest bubble.
func Run(ctx context.Context, d Deployment, s Scenario, progress func(*Result)) (*Result, error) {
	if min(d.Zones, d.Origins, d.Channels, d.Cores, d.Party, len(s.Audience)) < 1 || d.Edges < d.Zones || min(d.Link, d.Bitrate, d.Line) <= 0 {
		return nil, errors.New("scale: each number of the deployment must be positive, and each zone needs an edge")
	}
	if d.Player != Stock && d.Player != Weir {
		return nil, fmt.Errorf("scale: the player is %q, and must be %s or %s", d.Player, Stock, Weir)
	}
	time.Sleep(time.Until(birth))
	ctx, cancel := context.WithCancel(ctx)
	w := &world{Deployment: d, scenario: s, ctx: ctx, slab: spool.NewSlab(spool.SlabOptions{}), dice: rand.New(rand.NewPCG(1, 1)),
		record: newResult(d, s), ladder: d.variants(), hosts: map[string]*edgeNode{}, parsed: map[uint64]*listing{}}
	defer func() {
		cancel()
		w.tasks.Wait()
		time.Sleep(time.Minute) // until the last timers of gossip and of fetches have fired
	}()
	if err := w.startOrigins(); err != nil {
		return nil, err
	}
	if err := w.startEdges(); err != nil {
		return nil, err
	}
	for w.now < warmUp || w.now%segmentDuration != 0 || !w.joined() {
		w.advance()
		if w.now > 5*time.Minute {
			return nil, errors.New("scale: the edges have not found each other in five minutes")
		}
	}
	w.record.start(w.now)
	for _, l := range s.Losses {
		w.after(l.At, func() { w.lose(l.What) })
	}
	for began := w.now; w.now < began+s.Length; {
		for len(w.players)*d.Party < s.viewers(w.now-began) {
			w.players = append(w.players, nil)
			w.seat(len(w.players) - 1)
		}
		w.advance()
		if (w.now-began)%time.Second == 0 {
			w.sample()
		}
		if (w.now-began)%time.Minute == 0 {
			progress(w.record)
		}
	}
	for _, p := range w.players {
		p.end()
	}
	return w.record, w.record.err
}

// advance lets one tick go by.
func (w *world) advance() {
	w.clock.step()
	for _, m := range w.machines {
		m.step()
	}
}

// run calls f in the background until ctx is done. An error before that fails the run.
func (w *world) run(ctx context.Context, f func(context.Context) error) {
	w.tasks.Go(func() {
		if err := f(ctx); err != nil && ctx.Err() == nil {
			w.post(func() { w.record.err = errors.Join(w.record.err, err) })
		}
	})
}

// dnsLag is how long the common name still leads to a lost edge: health checks and the TTL of the record.
const dnsLag = 30 * time.Second

// lose takes away the origin of the most popular channel, or its whole zone, or the edge that fetches the playlist of
// that channel for the zone.
func (w *world) lose(what Part) {
	origin := w.originOf(0)
	for _, m := range w.machines {
		if what == Origin && m == origin || what == Zone && m.zone == origin.zone {
			m.stop()
		}
	}
	if what == Edge {
		w.playlistOwner(origin.zone).stop()
	}
	var left []*edgeNode
	for _, e := range w.edges {
		if !e.lost() {
			left = append(left, e)
		}
	}
	if len(left) > 0 {
		w.after(dnsLag, func() { w.listed = left })
	}
}
