package sim

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge"
	"weir/edge/audience"
	"weir/edge/steering"
)

const steeringTTL = 10 * time.Second

// A steeredWorld is what a world has in which edges steer players.
type steeredWorld struct {
	loadAlone atomic.Bool // steering.by_quality is false

	mu      sync.Mutex    // guards all below, and what players say of themselves
	loss    map[route]int // percent of the responses
	players []*steeredPlayer
}

// A route is the path from an edge to a network.
type route struct {
	edge    string
	network netip.Prefix
}

// steer has an edge count its audience and steer players, as a node does.
func (w *world) steer(n *edgeNode, o *edge.Options) {
	var verdicts atomic.Pointer[steering.Verdicts]
	verdicts.Store(new(steering.Verdicts))
	counter := audience.New(audience.Options{Edge: n.name, Registerer: n.counts})
	o.Audience = counter
	o.Steering = &edge.Steering{TTL: steeringTTL, Scheme: "http", Verdicts: func() steering.Verdicts { return *verdicts.Load() },
		Edges: func() (edges []steering.Edge) {
			for _, d := range n.cluster.Frontends() {
				edges = append(edges, steering.Edge{Name: d.Name, Run: "1", Host: d.Name, Zone: d.Zone, Weight: d.Weight, Used: d.Used, Closed: d.Closed})
			}
			return edges
		}}
	w.run(counter.Run)
	phase := time.Duration(1+len(w.edges)) * time.Millisecond // no two clocks strike at once, so every run is the same
	w.run(func(ctx context.Context) error {
		var judge steering.Judge
		for pause := phase; travel(ctx, pause) == nil; pause = steering.ReviewInterval {
			var v steering.Verdicts
			if w.steered.loadAlone.Load() {
				judge = steering.Judge{}
			} else {
				var note []byte
				v, note = judge.Review(time.Now(), n.name, steering.Tallies(counter.Snapshot()), n.cluster.Notes())
				if v.Concern(n.name) {
					n.cluster.PostToAll(note)
				} else {
					n.cluster.Post(note)
				}
			}
			verdicts.Store(&v)
		}
		return nil
	})
}

var errUnsteered = errors.New("the world needs steering=yes")

// byQuality true|false: steering.by_quality of all edges.
func (w *world) byQuality(l line) (string, error) {
	if w.steered == nil {
		return "", errUnsteered
	}
	on, err := strconv.ParseBool(l.word(1))
	w.steered.loadAlone.Store(!on)
	return "", err
}

// lossy NETWORK loss=PERCENT [at=e1,e2]: from now on so many responses of those edges to that network
// get lost, and are sent again: see [steeredPlayer.get].
func (w *world) lossy(l line) (string, error) {
	if w.steered == nil {
		return "", errUnsteered
	}
	network, bad := netip.ParsePrefix(l.word(1))
	loss, worse := l.number("loss", 0)
	edges, err := w.edgesOf(l)
	if err := errors.Join(bad, worse, err); err != nil {
		return "", err
	}
	w.steered.mu.Lock()
	defer w.steered.mu.Unlock()
	for _, e := range edges {
		w.steered.loss[route{e.name, network}] = loss
	}
	return "", nil
}

// where NETWORK: how many of its steered players play from each edge and have stalled in the last
// minute, and how often they have moved and failed since they began.
func (w *world) where(l line) (string, error) {
	if w.steered == nil {
		return "", errUnsteered
	}
	network, err := netip.ParsePrefix(l.word(1))
	if err != nil {
		return "", err
	}
	w.steered.mu.Lock()
	defer w.steered.mu.Unlock()
	var at []string
	stalling, moves, most, failures := 0, 0, 0, 0
	for _, e := range w.edges {
		n := 0
		for _, p := range w.steered.players {
			if p.network != network || p.edge != e.name {
				continue
			}
			n, moves, most, failures = n+1, moves+p.moves, max(most, p.moves), failures+p.failures
			if time.Since(p.stalled) < time.Minute {
				stalling++
			}
		}
		at = append(at, fmt.Sprintf("%s %d", e.name, n))
	}
	return fmt.Sprintf("%s: %s; stalling %d; moves %d, of one player %d at most; failures %d",
		network, strings.Join(at, ", "), stalling, moves, most, failures), nil
}

// reasons: weir_edge_steered_total of all edges, without those who stay.
func (w *world) reasons(line) (string, error) {
	sum, err := w.countedBy("weir_edge_steered_total")
	if err != nil {
		return "", err
	}
	var out []string
	for _, why := range steering.Reasons() {
		if n := sum[why.String()]; n > 0 && why != steering.Stays {
			out = append(out, fmt.Sprintf("%s ×%.0f", why, n))
		}
	}
	return "steered: " + strings.Join(out, " "), nil
}
