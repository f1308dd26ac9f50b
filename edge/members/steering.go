package members

import (
	"context"
	"log/slog"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weir/edge/cluster"
	"weir/edge/steering"
)

// steeringInterval is how often the load of the edges is put together for players.
const steeringInterval = 250 * time.Millisecond

// A SteeringTable lists the edges that players can be sent to (HLS content steering).
type SteeringTable struct {
	edges atomic.Pointer[[]steering.Edge] // as of a moment ago
	log   *slog.Logger

	gauge  steering.Gauge
	roll   steering.Roll
	warned string // the edges that the log last named as unusable
}

// NewSteeringTable returns an empty table, which Run fills.
func NewSteeringTable(log *slog.Logger) *SteeringTable {
	t := &SteeringTable{log: log}
	t.edges.Store(new([]steering.Edge))
	return t
}

// Edges returns the table.
func (t *SteeringTable) Edges() []steering.Edge { return *t.edges.Load() }

// steeringCluster tells the members of a cluster each other's load.
type steeringCluster interface {
	SetUsed(percent uint8)
	Doors() []cluster.Door
}

// Run tells the other edges the load of this one, and updates the table, until ctx is done. public
// returns steering.public; load is a share of this edge's capacity. An edge that is not ready takes no
// players, though it serves those it has.
func (t *SteeringTable) Run(ctx context.Context, c steeringCluster, public func() string, load func() float64, isReady func() bool) error {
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
			t.warned = names
			if names != "" {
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

// steerableFrom returns the edges whose public address differs from own by the host alone, which is
// all that a player can replace in a URL (HLSbis 7.3, HOST), and the names of the others.
func steerableFrom(own string, all []cluster.Door) (usable []steering.Edge, others []string) {
	scheme, _, port := SplitPublic(own)
	for _, d := range all {
		s, host, p := SplitPublic(d.Public)
		if s != scheme || p != port {
			others = append(others, d.Name)
			continue
		}
		usable = append(usable, steering.Edge{Name: d.Name, Run: strconv.FormatInt(d.Started.Unix(), 36), Host: host, Zone: d.Zone, Weight: d.Weight, Lacks: d.Lacks, Used: d.Used, Closed: d.Closed, Silent: d.Failing})
	}
	return usable, others
}

// SplitPublic splits a public address. A port that is not written is the default one of the scheme.
func SplitPublic(public string) (scheme, host, port string) {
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
