package node

import (
	"context"
	"log/slog"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weir/cmd/weir/config"
	"weir/edge"
	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/steering"
	"weir/internal/loop"
)

// steeringInterval is how often the load of the edges is put together for players.
const steeringInterval = 250 * time.Millisecond

// A steeringTable lists the edges that players can be sent to (HLS content steering).
type steeringTable struct {
	edges atomic.Pointer[[]steering.Edge] // as of a moment ago
	log   *slog.Logger

	gauge  steering.Gauge
	roll   steering.Roll
	warned string // the edges that the log last named as unusable
}

func newSteeringTable(log *slog.Logger) *steeringTable {
	t := &steeringTable{log: log}
	t.edges.Store(new([]steering.Edge))
	return t
}

// openSteering returns how the edge steers players; nil: it does not.
func (e *edgeNode) openSteering(cfg *config.Edge) *edge.Steering {
	if cfg.Steering.Public == "" || e.cluster == nil {
		return nil
	}
	table := newSteeringTable(e.log)
	e.life.background("steering", func(ctx context.Context) error {
		return table.run(ctx, e.cluster, func() string { return e.live.get().Steering.Public }, func() float64 { return e.edge.Overload().Load }, e.Ready)
	})
	quality := &qualitySteering{name: e.name, cluster: e.cluster, log: e.log, on: func() bool { return e.live.get().Steering.ByQuality },
		audience: e.audience, edges: table.Edges}
	e.life.background("steering by quality", quality.run)
	scheme, _, _ := splitPublic(cfg.Steering.Public)
	return &edge.Steering{TTL: cfg.Steering.TTL, Scheme: scheme, Edges: table.Edges, Verdicts: quality.Verdicts}
}

// Edges returns the table.
func (t *steeringTable) Edges() []steering.Edge { return *t.edges.Load() }

// steeringCluster tells the members of a cluster each other's load.
type steeringCluster interface {
	SetUsed(percent uint8)
	Doors() []cluster.Door
}

// run tells the other edges the load of this one, and updates the table, until ctx is done. public
// returns steering.public; load is a share of this edge's capacity. An edge that is not ready takes no
// players, though it serves those it has.
func (t *steeringTable) run(ctx context.Context, c steeringCluster, public func() string, load func() float64, isReady func() bool) error {
	tick := time.NewTicker(steeringInterval)
	defer tick.Stop()
	for {
		used := uint8(t.gauge.Tell(time.Now(), load()))
		if !isReady() {
			used = cluster.Closed
		}
		c.SetUsed(used)
		usable, others := steerableFrom(public(), c.Doors())
		usable = t.roll.Call(time.Now(), usable)
		t.edges.Store(&usable)
		if names := strings.Join(others, ", "); names != t.warned {
			if t.warned = names; names != "" {
				t.log.Warn("players are not sent to some edges: their steering.public has another scheme or port than this edge's", "edges", names)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// qualitySteering exchanges with the other edges how many viewers of which network stall, and keeps the
// verdicts.
type qualitySteering struct {
	name     string
	cluster  *cluster.Cluster
	audience *audience.Counter
	edges    func() []steering.Edge
	on       func() bool // steering.by_quality
	log      *slog.Logger

	verdicts atomic.Pointer[steering.Verdicts]
}

// Verdicts returns the latest verdicts, and none from the moment that steering by quality is switched off.
func (q *qualitySteering) Verdicts() steering.Verdicts {
	if v := q.verdicts.Load(); v != nil && q.on() {
		return *v
	}
	return nil
}

// run reviews the numbers until ctx is done. While it is switched off the edge sends none, and forgets
// its verdicts.
func (q *qualitySteering) run(ctx context.Context) error {
	judge := steering.Judge{Edges: q.edges}
	for range loop.Every(ctx, steering.ReviewInterval) {
		if !q.on() {
			judge = steering.Judge{Edges: q.edges}
			q.verdicts.Store(nil)
			continue
		}
		verdicts, note := judge.Review(time.Now(), q.name, edge.Tallies(q.audience.Snapshot()), q.cluster.Notes())
		postNote(q.cluster, q.name, verdicts, note)
		q.logChanges(q.Verdicts(), verdicts)
		q.verdicts.Store(&verdicts)
	}
	return nil
}

// postNote sends the note of the named edge to the edges that need it.
func postNote(c *cluster.Cluster, name string, verdicts steering.Verdicts, note []byte) {
	if verdicts.Concern(name) {
		c.PostToAll(note)
	} else {
		c.Post(note)
	}
}

// logChanges logs when viewers of a network begin and cease to avoid this edge. The other edges log
// their own.
func (q *qualitySteering) logChanges(old, new steering.Verdicts) {
	for network, edges := range new {
		switch was, is := old[network][q.name].Avoid > 0, edges[q.name].Avoid > 0; {
		case is && !was:
			q.log.Warn("viewers of a network stall more on this edge than on others: they are moved away, check the path between the two", "network", network)
		case was && !is:
			q.log.Info("viewers of a network are sent to this edge again", "network", network)
		}
	}
}

// steerableFrom returns the edges whose public address differs from own by the host alone, which is
// all that a player can replace in a URL (HLSbis 7.3, HOST), and the names of the others.
func steerableFrom(own string, all []cluster.Door) (usable []steering.Edge, others []string) {
	scheme, _, port := splitPublic(own)
	for _, d := range all {
		s, host, p := splitPublic(d.Public)
		if s != scheme || p != port {
			others = append(others, d.Name)
			continue
		}
		usable = append(usable, steering.Edge{Name: d.Name, Run: strconv.FormatInt(d.Started.Unix(), 36), Host: host, Zone: d.Zone, Weight: d.Weight, Lacks: d.Lacks, Used: d.Used, Closed: d.Closed, Silent: d.Failing})
	}
	return usable, others
}

// splitPublic splits a public address. A port that is not written is the default one of the scheme.
func splitPublic(public string) (scheme, host, port string) {
	u, err := url.Parse(public)
	if err != nil {
		return "", "", "" // the config and gossip refuse such addresses
	}
	host, port = u.Host, u.Port()
	if port != "" {
		host = strings.TrimSuffix(host, ":"+port)
	} else {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	return u.Scheme, host, port
}
