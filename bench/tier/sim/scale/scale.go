// Package scale simulates a deployment of any size under a fake clock, and writes the report of make scale.
//
// Edges with their caches, gossip and subscribers, and the fleet of origins with its pair, are weir's own code, and decide
// all that they decide in production. Links, processors, the database, the CDN and players are models. The report lists both, and
// docs/internals/performance/scale.md has the results and the error of the models.
//
// One goroutine owns the models and advances them in ticks. The goroutines of weir's code reach them by [clock.post].
package scale

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/subscribers"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/spool"
)

// A Deployment is the machines, the channels and the viewers' lines.
type Deployment struct {
	Edges, Zones, Origins, Channels int

	Autoscaled int // further edges, which DNS does not name, and which run only as [Scenario.Scaling] says

	Cores    int     // of each machine
	Link     float64 // bit/s of each machine
	Bitrate  float64 // bit/s of each channel's highest variant
	Ladder   bool    // below that, channels have the variants of weir's named ladders
	Line     float64 // bit/s of each viewer
	Steering bool    // players follow Content Steering; otherwise they play where DNS sends them
	Player   Player  // of all viewers but those of IPTV apps

	Redirects  bool // edges redirect starting players also without Steering
	Entrances  int  // how many of the edges DNS names; 0: all
	Lowering   bool // edges lower the quality, as by quality.auto
	WatchesCPU bool // edges shed load also for a full processor, as by overload.processor_percent
	CDN        bool // one takes the overflow
	Pair       bool // the first two origins are a pair, which has the most popular channel

	Subscribers bool    // viewers log in and browse before they play; otherwise they need no credential
	IPTV        float64 // the share of the subscribers who use IPTV apps
	ListBytes   float64 // the size of such an app's list of channels; 0: that of the real, small one
	EPGBytes    float64 // likewise of its EPG; 0: it loads none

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

	Scaling Scaling

	Mishap   Mishap // "": there is none
	MishapAt time.Duration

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

// peak returns the largest size of the audience.
func (s *Scenario) peak() (most int) {
	for _, l := range s.Audience {
		most = max(most, l.Viewers)
	}
	return most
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
	padding  []int // by variant: how many bytes follow the frames of each segment

	database    database
	keys        *subscriber.Keys
	subscribers *subscribers.Copy // nil: there are none
	cdn         *contentNetwork   // nil: there is none

	machines []*machine
	edges    []*edgeNode                 // the lasting ones
	scaled   []*edgeNode                 // the autoscaled ones
	hosts    map[string]*edgeNode        // by public name
	listed   atomic.Pointer[[]*edgeNode] // in DNS under the common name
	origins  []*originNode
	players  []*player
	arrived  int                 // players so far
	online   time.Duration       // when the viewers' outage ends
	parsed   map[uint64]*listing // recent playlists by the hash of their text
}

// birth is when every world starts: the fake clock starts in 2000, before anything that weir counts from.
var birth = time.Date(2026, 3, 1, 20, 0, 0, 0, time.UTC)

// warmUp is how long edges and channels run before the first viewer, at least.
const warmUp = 20 * time.Second

// Run plays a scenario, and calls progress after each simulated minute. It must be called in a synctest bubble.
func Run(ctx context.Context, d Deployment, s Scenario, progress func(*Result)) (*Result, error) {
	if err := d.check(); err != nil {
		return nil, fmt.Errorf("scale: %w", err)
	}
	if len(s.Audience) == 0 {
		return nil, errors.New("scale: the scenario has no audience")
	}
	time.Sleep(time.Until(birth))
	ctx, cancel := context.WithCancel(ctx)
	w := &world{Deployment: d, scenario: s, ctx: ctx, slab: spool.NewSlab(spool.SlabOptions{}), dice: rand.New(rand.NewPCG(1, 1)),
		record: newResult(d, s), ladder: d.variants(), hosts: map[string]*edgeNode{}, parsed: map[uint64]*listing{},
		keys: subscriber.NewKeys(subscribersSecret)}
	defer func() {
		cancel()
		w.tasks.Wait()
		time.Sleep(time.Minute) // until the last timers of gossip and of fetches have fired
	}()
	if err := w.start(); err != nil {
		return nil, fmt.Errorf("scale: %w", err)
	}
	w.record.start(w.now)
	for _, m := range w.machines {
		m.use = Use{}
	}
	for _, l := range s.Losses {
		w.after(l.At, func() { w.lose(l.What) })
	}
	w.autoscale(s.Scaling)
	w.after(s.MishapAt, func() { w.suffer(s.Mishap) })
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
	for _, e := range w.edges {
		w.record.EdgeUse = append(w.record.EdgeUse, e.use)
	}
	for _, n := range w.origins {
		w.record.OriginUse = append(w.record.OriginUse, n.use)
	}
	return w.record, w.record.err
}

func (d *Deployment) check() error {
	switch {
	case min(d.Zones, d.Origins, d.Channels, d.Cores, d.Party) < 1 || d.Edges < d.Zones || min(d.Link, d.Bitrate, d.Line) <= 0:
		return errors.New("each number of the deployment must be positive, and each zone needs an edge")
	case d.Player != Stock && d.Player != Weir:
		return fmt.Errorf("the player is %q, and must be %s or %s", d.Player, Stock, Weir)
	case d.IPTV < 0 || d.IPTV > 1:
		return fmt.Errorf("the share of IPTV apps is %g, and must be from 0 to 1", d.IPTV)
	case d.Autoscaled < 0 || d.Autoscaled > 0 && !d.Steering && !d.Redirects:
		return fmt.Errorf("there cannot be %d autoscaled edges, and any need steering or redirects", d.Autoscaled)
	case d.Pair && d.Origins < 2:
		return errors.New("a pair needs two origins")
	case d.Entrances > d.Edges:
		return fmt.Errorf("DNS cannot name %d of %d edges", d.Entrances, d.Edges)
	}
	return nil
}

// start starts all machines, and returns when they are ready for viewers.
func (w *world) start() error {
	if err := w.startOrigins(); err != nil {
		return err
	}
	if w.Subscribers {
		w.startSubscribers()
	}
	if w.CDN {
		if err := w.startCDN(); err != nil {
			return err
		}
	}
	if err := w.startEdges(); err != nil {
		return err
	}
	for w.now < warmUp || w.now%segmentDuration != 0 || w.missing() != "" {
		w.advance()
		if w.now > 5*time.Minute {
			return fmt.Errorf("after five minutes, %s: %q", w.missing(), w.record.causes(w.record.current))
		}
	}
	return nil
}

// missing returns why the deployment is not ready, or "".
func (w *world) missing() string {
	switch {
	case !w.joined():
		return "the edges have not found each other"
	case w.Pair && !w.isPaired():
		return fmt.Sprintf("the match has no leader, or its pair is not in sync (%s, %s)", w.origins[0].origin.PeerStatus().State, w.origins[1].origin.PeerStatus().State)
	case w.Subscribers && w.subscribers.Len() == 0:
		return "the edges have no subscribers"
	case w.Subscribers && slices.ContainsFunc(w.edges, func(e *edgeNode) bool { return e.edge.Lineup() == nil }):
		return "an edge has no lineup"
	case w.CDN && slices.ContainsFunc(w.edges, func(e *edgeNode) bool { return !e.cdns.HasRoom(time.Now()) }):
		return "the CDN has not passed the check of each edge"
	}
	return ""
}

// within returns a random time below d.
func (w *world) within(d time.Duration) time.Duration { return time.Duration(w.dice.Int64N(int64(d))) }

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
// that channel for the zone. If DNS names only some edges, it takes the last edge, whose viewers were redirected there.
func (w *world) lose(what Part) {
	origin := w.originOf(0)
	switch {
	case what == Origin:
		origin.stop()
	case what == Zone:
		w.loseZone(origin.zone)
	case w.Entrances > 0:
		w.edges[w.Edges-1].stop()
	default:
		w.playlistOwner(origin.zone).stop()
	}
	left := slices.DeleteFunc(slices.Clone(*w.listed.Load()), func(e *edgeNode) bool { return e.lost() })
	if len(left) > 0 {
		w.after(dnsLag, func() { w.listed.Store(&left) })
	}
}

// loseZone takes away a zone. If the pair has lost an origin before, it takes that one's zone, since no pair outlives both.
func (w *world) loseZone(zone int) {
	for _, n := range w.origins {
		if n.peer != nil && n.lost() {
			zone = n.zone
		}
	}
	w.record.divide(w.players, zone)
	for _, m := range w.machines {
		if m.zone == zone {
			m.stop()
		}
	}
}
