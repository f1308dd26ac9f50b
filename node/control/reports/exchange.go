// Package reports lets the nodes of a service see each other's warnings, and compare the secrets and settings that must agree.
//
// A node polls the others of its pair or fleet, and its two neighbours in a cluster. Edges and lone encoders also post their
// reports to their origins, which cannot reach them. So an edge's work does not grow with its cluster.
//
// It promises that a difference is reported within about 20 seconds, that a change which reaches all nodes within 5 seconds
// is not, and that fingerprints appear in no warning, log, metric or response of the API.
package reports

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// PeerPath is where a node serves its report to the others of its cluster, its pair or its fleet.
const PeerPath = "/-/machine"

const (
	firstRound = 2 * time.Second // after the start
	interval   = 5 * time.Second // between rounds
	timeout    = 2 * time.Second // of a request
	// A report is current until the next one is overdue. It is kept for longer, so that one lost request ends no warning.
	currentFor = interval + timeout + time.Second
	keepFor    = 3 * interval
	// describeEvery is how often a node that reports only to neighbours reads its load and its warnings.
	describeEvery = time.Minute

	maxResponse = 16 << 20 // bytes
	// queryAll requests also the machines that a node has heard from.
	queryAll = "all"
	// queryRound requests the report of the node's last round, which costs it nothing.
	queryRound = "round"
	// queryAlerts requests also what an origin has announced.
	queryAlerts = "alerts"
)

// A report is what a node says of itself.
type report struct {
	api.Machine
	Traits Traits          `json:"traits,omitempty"`
	Marks  bool            `json:"marks,omitempty"` // COMPAT(1.2): always true, since such an origin refuses new watermarks while a machine omits it
	Others []api.Machine   `json:"others,omitempty"`
	Alerts json.RawMessage `json:"alerts,omitempty"` // only within a pair or a fleet
	Past   json.RawMessage `json:"past,omitempty"`   // only for an edge that asks for it

	received   time.Time
	postedFrom string // an address; "": it was polled
	doubtful   bool   // it is compared, but not listed
	renewed    bool   // it has counted for a round without a request
	superseded bool   // its sender seems to have restarted
}

func (r *report) isCurrent() bool { return !r.superseded && time.Since(r.received) < currentFor }
func (r *report) isListed() bool  { return r.isCurrent() && !r.doubtful }

// Options configures an [Exchange]. Machine, Traits and Log are required.
type Options struct {
	Machine func() api.Machine // this node
	// Traits returns those of the config in force. Calls do not overlap.
	Traits func(*Fingerprints) Traits
	// Nodes returns the others of the pair or the fleet, and Neighbours some edges of the cluster, by their names.
	Nodes, Neighbours func() map[string]web.Handler
	// Origins returns the origins that have said that they take reports, and the secrets that the node shares with them.
	Origins func() (byName map[string]web.Handler, secrets []string)
	Alerts  Alerts // nil: the node takes no part in them
	// Logouts takes those of another node, and returns this one's. They travel on the same paths.
	Logouts    func(api.Logouts) (api.Logouts, error)
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// Alerts is what the origins of a pair or a fleet tell each other, so that only one of them announces a problem, and
// all know those of the past.
type Alerts interface {
	Tell() json.RawMessage // nil: nothing
	Hear(json.RawMessage) error
	Past(from, to time.Time) json.RawMessage
}

// An Exchange is one node's part in the exchange of reports.
type Exchange struct {
	o       Options
	traits  atomic.Pointer[Traits]      // of the last round
	machine atomic.Pointer[api.Machine] // of the last round

	// Only Run uses these.
	fingerprints Fingerprints
	described    time.Time // when Options.Machine was last called
	judge        *judge
	origins      map[string]*originState

	mu       sync.Mutex         // guards the rest
	heard    map[string]*report // by the sender's name, with its ID if it has posted
	warnings problem.List
}

// New returns an Exchange that has heard from no node yet.
func New(o Options) *Exchange {
	none := func() map[string]web.Handler { return nil }
	if o.Nodes == nil {
		o.Nodes = none
	}
	if o.Neighbours == nil {
		o.Neighbours = none
	}
	if o.Origins == nil {
		o.Origins = func() (map[string]web.Handler, []string) { return nil, nil }
	}
	x := &Exchange{o: o, judge: newJudge(o.Log, o.Registerer), heard: map[string]*report{}}
	x.traits.Store(&Traits{})
	return x
}

// Run exchanges and compares reports until ctx is done.
func (x *Exchange) Run(ctx context.Context) error {
	for wait := firstRound; backoff.Sleep(ctx, loop.ToBeat(wait)); wait = interval {
		x.round(ctx)
	}
	return nil
}

func (x *Exchange) round(ctx context.Context) {
	nodes, peers := x.o.Nodes(), map[string]web.Handler{}
	maps.Copy(peers, x.o.Neighbours())
	maps.Copy(peers, nodes)
	origins, secrets := x.o.Origins()
	own := &report{Marks: true}
	if len(peers)+len(origins)+len(x.reports()) > 0 { // a node that is alone spends nothing on fingerprints
		own.Traits, own.Machine = x.o.Traits(&x.fingerprints), x.describe(len(nodes)+len(origins) > 0)
		x.fingerprints.sweep()
	}
	before := x.traits.Swap(&own.Traits)
	agreed := len(x.judge.since) == 0 && reflect.DeepEqual(*before, own.Traits)
	x.machine.Store(new(own.Machine))

	var calls sync.WaitGroup
	for name, peer := range peers {
		query := queryRound // of a neighbour only the traits are needed
		if nodes[name] != nil {
			query = queryAlerts
		} else if agreed && x.renew(name) {
			continue
		}
		calls.Go(func() { x.poll(ctx, name, peer, query) })
	}
	x.postToAll(ctx, own, origins, secrets)
	calls.Wait()

	own.received = time.Now()
	warnings := x.judge.review(append([]*report{own}, x.reports()...))
	x.mu.Lock()
	defer x.mu.Unlock()
	x.warnings = warnings
}

// describe returns this machine. Neighbours need little more than its name, so for them an older description will do.
func (x *Exchange) describe(current bool) api.Machine {
	if last := x.machine.Load(); !current && last != nil && last.ID != "" && time.Since(x.described) < describeEvery {
		return *last
	}
	x.described = time.Now()
	return x.o.Machine()
}

// renew lets the report that a neighbour has sent in the last round count for this one too, if there is one. That halves
// the requests of a cluster that agrees. An edge whose traits change polls at once, so it is the first to warn.
func (x *Exchange) renew(name string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	last := x.heard[name]
	if last == nil || last.renewed || !last.isCurrent() || len(last.Traits) == 0 { // one that has just started has none yet
		return false
	}
	renewed := *last
	renewed.received, renewed.renewed = time.Now(), true
	x.heard[name] = &renewed
	return true
}

func (x *Exchange) poll(ctx context.Context, name string, peer web.Handler, query string) {
	r, _, err := fetch(ctx, peer, &web.Request{Method: http.MethodGet, Path: PeerPath, Query: query})
	if err != nil {
		x.o.Log.Debug("another node has sent no report", "node", name, "error", err) // others warn that it is away
		return
	}
	if query == queryAlerts && r.Alerts != nil && x.o.Alerts != nil {
		if err := x.o.Alerts.Hear(r.Alerts); err != nil {
			x.o.Log.Debug("another origin's alerts cannot be read: both may send them", "node", name, "error", err)
		}
	}
	r.Name, r.received, r.Alerts = name, time.Now(), nil
	x.mu.Lock()
	defer x.mu.Unlock()
	x.heard[name] = r
}

// fetch returns the report that a node responds with. The status is 0 if there is no response.
func fetch(ctx context.Context, node web.Handler, req *web.Request) (_ *report, status int, _ error) {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), timeout)
	defer cancel()
	text, status, err := web.Fetch(ctx, node, req, maxResponse)
	if err != nil {
		return nil, status, err
	}
	r := new(report)
	return r, status, json.Unmarshal(text, r)
}

// reports drops the reports that have expired, and returns the others in the order of their senders.
func (x *Exchange) reports() (all []*report) {
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(x.heard, func(_ string, r *report) bool { return time.Since(r.received) > keepFor })
	for _, sender := range slices.Sorted(maps.Keys(x.heard)) {
		all = append(all, x.heard[sender])
	}
	return all
}

// Warnings returns a line for each key in which nodes differ.
func (x *Exchange) Warnings() problem.List {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.warnings
}

// Serve responds to another node at [PeerPath]. The caller verifies that node.
func (x *Exchange) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	if AsksLogouts(req) {
		return x.ServeLogouts(req)
	}
	if req.Query == queryAll {
		return respond(x.overview())
	}
	if last := x.machine.Load(); req.Query == queryRound && last != nil && last.ID != "" {
		return respond(&report{Machine: *last, Traits: *x.traits.Load(), Marks: true})
	}
	own := &report{Machine: x.o.Machine(), Traits: *x.traits.Load(), Marks: true}
	if req.Query == queryAlerts && x.o.Alerts != nil {
		own.Alerts = x.o.Alerts.Tell()
	}
	return respond(own)
}

// overview returns this machine and those whose reports it has, without traits.
func (x *Exchange) overview() *report {
	out := &report{Machine: x.o.Machine()}
	for _, r := range x.reports() {
		if r.isListed() {
			out.Others = append(out.Others, r.Machine)
		}
	}
	return out
}

func respond(r any) (*web.Response, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

// Survey returns the machines beyond this node's cluster, pair and fleet: its origins, those that post to it, and those
// that the origins hear from. One may come more than once, and then its first entry is the best.
func (x *Exchange) Survey(ctx context.Context) (all []api.Machine) {
	var ofNodes []*report
	var asking sync.WaitGroup
	asking.Go(func() { ofNodes = x.overviews(ctx, x.o.Nodes(), PeerPath, nil) })
	origins, secrets := x.o.Origins()
	ofOrigins := x.overviews(ctx, origins, OriginPath, secrets)
	asking.Wait()
	for _, r := range ofOrigins {
		all = append(all, r.Machine)
	}
	for _, r := range x.reports() {
		if r.postedFrom != "" && r.isListed() {
			all = append(all, r.Machine)
		}
	}
	for _, r := range slices.Concat(ofOrigins, ofNodes) {
		all = append(all, r.Others...)
	}
	return all
}

// overviews returns those of the nodes that respond, in the order of their names.
func (x *Exchange) overviews(ctx context.Context, nodes map[string]web.Handler, path string, secrets []string) []*report {
	all := make([]*report, len(nodes))
	var calls sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(nodes)) {
		calls.Go(func() {
			r, _, err := fetch(ctx, nodes[name], &web.Request{Method: http.MethodGet, Path: path, Query: queryAll, Header: credentials(secrets)})
			if err != nil || r.ID == "" {
				x.o.Log.Debug("another node has sent no report", "node", name, "error", err) // it may have another secret
				return
			}
			if r.Name == api.PartOrigin {
				r.Name = name
			}
			all[i] = r
		})
	}
	calls.Wait()
	return slices.DeleteFunc(all, func(r *report) bool { return r == nil })
}

// Ring returns the names before and after self in a circle of sorted names, which may include it. If all nodes agree with
// those two, all agree.
func Ring(self string, sorted []string) []string {
	others := slices.DeleteFunc(slices.Clone(sorted), func(name string) bool { return name == self })
	n := len(others)
	if n <= 2 {
		return others
	}
	i, _ := slices.BinarySearch(others, self)
	return []string{others[(i+n-1)%n], others[i%n]}
}
