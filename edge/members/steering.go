package members

import (
	"context"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// steeringInterval is how often the load of the edges is put together for players.
const steeringInterval = 250 * time.Millisecond

// A SteeringTable lists the edges that players can be sent to, by content steering and by redirects.
type SteeringTable struct {
	o        SteeringOptions
	current  atomic.Pointer[steeringView] // as of a moment ago
	rush     reach.Rush
	arrivals reach.Arrivals

	// Of Run alone.
	frontends []cluster.Frontend // reused by each update
	checker   *reach.Checker
	gauge     steering.Gauge
	roll      steering.Roll
	outages   map[reach.EdgeSite]outage
	warned    string // the edges that the log last named as unusable
	watched   map[string]*watchedEdge
	lost      map[string]time.Time // when each autoscaled edge was lost
	losses    prometheus.Counter
}

// SteeringOptions configures a [SteeringTable]. All but Registerer must be given.
type SteeringOptions struct {
	Name, Zone string
	Cluster    steeringCluster
	Own        func() Own
	Probe      func(context.Context, reach.EdgeSite) (private bool, _ error)
	Ping       func(context.Context, reach.EdgeSite) error
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// steeringCluster tells the members of a cluster each other's addresses and load.
type steeringCluster interface {
	SetUsed(percent uint8)
	SetAddress(cluster.Address)
	SetAutoscaled(bool)
	AppendFrontends([]cluster.Frontend) []cluster.Frontend
}

// Own is the state of this edge.
type Own struct {
	Load    float64 // a share of its capacity
	Link    int64   // its uplink in bytes a second; 0: not known
	Refuses bool    // new viewers of channels
	Ready   bool    // if not, it takes no players, though it serves those it has

	Autoscaled bool // it may vanish

	Address     cluster.Address
	Entrance    reach.Entrance
	Uncertified bool   // it serves HTTPS itself, and has no certificate for Entrance.Public
	Off         string // why it takes no part in redirects; "": it does

	Zones    *steering.Zones
	Verdicts steering.Verdicts
	Secrets  reach.Secrets
}

type steeringView struct {
	frontends []cluster.Frontend
	steered   []steering.Edge
	redirects *reach.Table
	statuses  map[string]api.Intake // by edge
	off       string
	warnings  problem.List
	losses    problem.List
}

// NewSteeringTable returns an empty table, which Run fills.
func NewSteeringTable(o SteeringOptions) *SteeringTable {
	t := &SteeringTable{o: o, checker: reach.NewChecker(o.Probe, o.Log), watched: map[string]*watchedEdge{}, lost: map[string]time.Time{}}
	t.losses = newLossCounter(o.Registerer)
	t.current.Store(new(steeringView))
	return t
}

// Edges returns the edges for content steering.
func (t *SteeringTable) Edges() []steering.Edge { return t.current.Load().steered }

// Redirects returns the edges for redirects; nil before Run.
func (t *SteeringTable) Redirects() *reach.Table { return t.current.Load().redirects }

// Run tells the other edges the address and the load of this one, and updates the table, until ctx is done.
func (t *SteeringTable) Run(ctx context.Context) error {
	defer t.checker.Wait()
	t.update(ctx)
	for range loop.OnBeat(ctx, steeringInterval) {
		t.update(ctx)
	}
	return nil
}

func (t *SteeringTable) update(ctx context.Context) {
	own := t.o.Own()
	own.Autoscaled = own.Autoscaled && own.hasSecret() // without one it could verify no signature
	t.rush.Advance(steeringInterval, own.Link)
	table := &reach.Table{Zones: own.Zones, Verdicts: own.Verdicts, Entrance: own.Entrance, Secrets: own.Secrets, Rush: &t.rush,
		Self: steering.Edge{Name: t.o.Name, Zone: t.o.Zone, Used: int(100 * own.Load), Closed: !own.Ready, Autoscaled: own.Autoscaled}}
	t.frontends = t.o.Cluster.AppendFrontends(t.frontends[:0])
	frontends := t.frontends
	if i := slices.IndexFunc(frontends, func(d cluster.Frontend) bool { return d.Self }); i >= 0 {
		table.Self.Weight = frontends[i].Weight
	}
	need := needOf(table.Now(), &own)
	t.watchAutoscaled(frontends)
	view := &steeringView{redirects: table, off: own.Off, losses: t.lossWarnings()}
	if last := t.current.Load(); need == reach.Resting && t.checker.IsResting() && last.isOf(frontends, &own) {
		table.Others, view.statuses, view.frontends = last.redirects.Others, last.statuses, last.frontends
	} else {
		t.checker.Round(ctx, sitesToCheck(frontends, &own), need)
		t.describe(view, frontends, &own)
	}
	t.current.Store(view)
	t.announce(&own) // only now can the edge respond to the probes of the others
}

func (o *Own) hasSecret() bool { return len(o.Secrets) > 0 && o.Secrets[0] != "" }

func needOf(self steering.Edge, own *Own) reach.Need {
	switch {
	case own.Zones != nil || !self.Keeps(self.Zone):
		return reach.Redirecting
	case own.Entrance.Public != "":
		return reach.Steering
	}
	return reach.Resting
}

// isOf reports whether a view has what an edge without content steering would make of these frontends.
func (v *steeringView) isOf(frontends []cluster.Frontend, own *Own) bool {
	return v.redirects != nil && v.steered == nil && v.off == own.Off && slices.Equal(v.frontends, frontends)
}

// describe adds the other edges to a view.
func (t *SteeringTable) describe(view *steeringView, frontends []cluster.Frontend, own *Own) {
	table := view.redirects
	view.frontends, view.steered = slices.Clone(frontends), t.steered(frontends, own.Entrance.Public)
	if own.Off == "" {
		table.Others, view.statuses = t.targets(frontends)
	}
	view.warnings = t.reviewOutages(frontends, own)
	if len(t.outages) > 0 {
		table.Arrivals = &t.arrivals
	}
}

func (t *SteeringTable) announce(own *Own) {
	used := uint8(steering.Announced(t.gauge.Tell(time.Now(), own.Load), own.Refuses))
	if !own.Ready || own.Uncertified && t.ownResult(own.Entrance.Public).Err != nil {
		used = cluster.Closed
	}
	t.o.Cluster.SetAutoscaled(own.Autoscaled) // before the address, or the others might send it playlists
	t.o.Cluster.SetAddress(own.Address)
	t.o.Cluster.SetUsed(used)
}

func (t *SteeringTable) ownResult(public string) reach.Result {
	return t.checker.Of(reach.EdgeSite{Edge: t.o.Name, Site: public})
}

// steered returns the edges for content steering.
func (t *SteeringTable) steered(frontends []cluster.Frontend, public string) []steering.Edge {
	if public == "" {
		return nil
	}
	frontends = slices.DeleteFunc(slices.Clone(frontends), func(d cluster.Frontend) bool { return d.Public == "" })
	usable, others := steerableFrom(public, frontends)
	if names := strings.Join(others, ", "); names != t.warned {
		t.warned = names
		if names != "" {
			t.o.Log.Warn("players are not sent to some edges: their steering.public has another scheme or port than this edge's", "edges", names)
		}
	}
	usable = t.roll.Call(time.Now(), usable)

	// An edge that does not reach its own URL does not see the network as viewers do, so the operator's word counts.
	own := t.ownResult(public)
	if own.Err != nil {
		return usable
	}
	unreached := map[string]bool{}
	for _, d := range frontends {
		err := t.checker.Of(announcedSites(d)[0]).Err
		unreached[d.Name] = err != nil && !(own.Private && reach.HasUnknownSigner(err))
	}
	// The viewers of a missing edge stay if they can, and those of a closed one have to be told to leave.
	return slices.DeleteFunc(usable, func(e steering.Edge) bool { return unreached[e.Name] && !e.Closed })
}

// steerableFrom returns the edges whose public address differs from own by the host alone, which is
// all that a player can replace in a URL (HLSbis 7.3, HOST), and the names of the others.
func steerableFrom(own string, all []cluster.Frontend) (usable []steering.Edge, others []string) {
	scheme, _, port := SplitPublic(own)
	for _, d := range all {
		s, host, p := SplitPublic(d.Public)
		if s != scheme || p != port {
			others = append(others, d.Name)
			continue
		}
		usable = append(usable, edgeOf(d, host))
	}
	return usable, others
}

func edgeOf(d cluster.Frontend, host string) steering.Edge {
	return steering.Edge{Name: d.Name, Run: strconv.FormatInt(d.Started.Unix(), 36), Host: host, Zone: d.Zone,
		Weight: d.Weight, Lacks: d.Lacks, Used: d.Used, Closed: d.Closed, Silent: d.Failing, Autoscaled: d.Autoscaled}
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
