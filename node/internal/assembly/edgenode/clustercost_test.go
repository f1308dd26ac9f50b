package edgenode

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/audience"
	"weir/edge/census"
	"weir/edge/cluster"
	"weir/edge/cluster/memnet"
	"weir/edge/keys"
	"weir/edge/members"
	"weir/edge/purge"
	"weir/edge/steering"
	"weir/edge/streamlimit"
	"weir/internal/protocol/streams"
	"weir/internal/transport/web"
	"weir/token"
)

var largeCluster = flag.Int("edges", 130, "the size of the cluster whose cost is compared with that of 40 edges")

// An edge of a large cluster has its network and its processors for viewers, as one of forty has.
// docs/internals/performance/clusters.md has the table that this logs with -edges 400.
func TestALargeClusterCostsAnEdgeAtMostThreeTimesAsMuch(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	defer debug.SetGCPercent(debug.SetGCPercent(40_000 / *largeCluster)) // each packet leaves 80 kB of garbage, and few edges leave room for it
	small, large := measureCluster(t, 40), measureCluster(t, *largeCluster)
	for i, row := range small {
		line := "| " + row.name
		for j, what := range []string{"messages, mean", "messages, busiest edge", "kB, mean", "kB, busiest edge"} {
			few, many := row.figures[j], large[i].figures[j]
			line += fmt.Sprintf(" | %.0f / %.0f", few, many)
			if many > 3*few || few == 0 {
				t.Errorf("%s: %s: %.1f among 40, %.1f among %d", row.name, what, few, many, *largeCluster)
			}
		}
		t.Log(line + " |")
	}
}

// A costRow has the mean and the maximum of the messages, and of the kilobytes, that edges send and receive.
type costRow struct {
	name    string
	figures [4]float64
}

// The kinds of traffic that are not requests; those are counted by their paths.
const (
	gossipPackets = "packets"
	gossipStreams = "streams"
	ledgerPath    = "/-/ledger"
)

func measureCluster(t *testing.T, n int) (rows []costRow) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c := &meteredCluster{t: t, ctx: ctx}
		c.network.Observe = c.observe
		defer func() { cancel(); c.running.Wait(); time.Sleep(time.Minute) }()
		measure := func(name string, d time.Duration, do func(), kinds ...string) {
			c.take()
			over := time.After(d)
			do()
			<-over
			rows = append(rows, costRow{name, c.take(kinds...)})
		}
		for range n {
			c.start()
		}
		t.Logf("%d edges that start together agree after %v", n, c.agree())
		time.Sleep(time.Minute)
		rest := *largeCluster / 2 // seconds, in which each edge exchanges its whole state twice
		measure(fmt.Sprintf("gossip at rest, %d s", rest), time.Duration(rest)*time.Second, func() {}, gossipPackets, gossipStreams, keys.RevocationsPath)
		measure("a purge, 5 s", 5*time.Second, c.purge, gossipPackets, ledgerPath)
		measure("a revocation, 5 s", 5*time.Second, c.revoke, gossipPackets, ledgerPath, keys.RevocationsPath)
		measure("a network stalls on one edge, 12 s", 12*time.Second, func() { c.stall(1) }, gossipPackets)
		time.Sleep(cluster.NoteLife)
		measure("a network stalls on all edges, 12 s", 12*time.Second, func() { c.stall(n) }, gossipPackets)
		measure("concurrent streams, 4 s", 4*time.Second, c.claim, streamlimit.ByAddressPath)
		measure("a join, 20 s", 20*time.Second, func() { c.start(); c.agree() }, gossipPackets, keys.RevocationsPath)
		c.watch()
		measure("a round of viewer counts", 10*time.Second, func() {}, census.Path)
		c.checkTotals()
	})
	return rows
}

// A meteredCluster is the parts of edges that talk to each other, on a network that counts their traffic.
type meteredCluster struct {
	t       *testing.T
	ctx     context.Context
	network memnet.Network
	running sync.WaitGroup
	edges   []*meteredEdge
	byName  sync.Map // *meteredEdge
}

type meteredEdge struct {
	name     string
	cluster  *cluster.Cluster
	handler  *peerHandler
	revoker  *keys.Revoker
	streams  *streamlimit.Limiter
	census   *census.Census
	audience *audience.Counter
	purged   atomic.Int32

	mu      sync.Mutex
	traffic map[string][2]int // guarded by mu: messages and bytes, by kind
}

func (c *meteredCluster) start() {
	i, log := len(c.edges)+1, slog.New(slog.DiscardHandler)
	e := &meteredEdge{name: fmt.Sprintf("edge%03d", i), traffic: map[string][2]int{}}
	c.byName.Store(e.name, e) // before the network knows it, since others may be trying its address
	revocations, err := keys.NewRevocations(keys.RevocationsOptions{File: func() string { return "" }})
	if err != nil {
		c.t.Fatal(err)
	}
	e.cluster, err = cluster.New(cluster.Options{Name: e.name, PeerAddr: ":8091", Public: "https://" + e.name + ".example.com",
		Join: []string{"10.0.0.1:7946", "10.0.0.2:7946"}, Secret: []byte("a secret of thirty-two bytes...."),
		Transport: c.network.Transport(e.name),
		Dial:      func(name, _ string) web.Handler { return c.link(e.name, name) },
		ApplyRecord: func(r cluster.Record) {
			if r.Kind == purge.RecordKind {
				e.purged.Add(1)
			} else {
				revocations.Apply(r)
			}
		}})
	if err != nil {
		c.t.Fatal(err)
	}
	peers := func() (all []cluster.Peer) {
		for _, m := range e.cluster.Members() {
			if p := e.cluster.Peer(m.Name); p != nil {
				all = append(all, p)
			}
		}
		return all
	}
	e.revoker = keys.NewRevoker(keys.RevokerOptions{Revocations: revocations, Ledger: e.cluster})
	e.streams = streamlimit.New(streamlimit.Options{Keeper: e.cluster.Keeper, Edges: e.cluster.Alive, RefuseNewest: func() bool { return false }, Log: log})
	e.audience = audience.New(audience.Options{Edge: e.name})
	e.census = census.New(census.Options{Edge: e.name, Own: e.audience, Peers: peers, Log: log})
	e.handler = &peerHandler{verify: e.cluster.Verify, objects: web.HandlerFunc(e.cluster.Exchange), revocations: e.revoker, streams: e.streams, census: e.census}
	c.edges = append(c.edges, e)
	c.run(e.cluster.Run)
	c.run(func(ctx context.Context) error {
		_ = e.revoker.Pull(ctx, e.cluster)
		return e.cluster.Close()
	})
}

func (c *meteredCluster) run(part func(context.Context) error) {
	c.running.Go(func() {
		if err := part(c.ctx); err != nil {
			c.t.Error(err)
		}
	})
}

// agree waits until all edges know each other, and returns how long that took.
func (c *meteredCluster) agree() time.Duration {
	began := time.Now()
	for slices.ContainsFunc(c.edges, func(e *meteredEdge) bool { return e.cluster.Alive() != len(c.edges) }) {
		time.Sleep(100 * time.Millisecond)
		if time.Since(began) > time.Minute {
			c.t.Fatalf("%d edges do not agree after a minute", len(c.edges))
		}
	}
	return time.Since(began)
}

func (c *meteredCluster) confirmed(acks []cluster.Ack, err error) {
	if err != nil || len(acks) != len(c.edges) || slices.ContainsFunc(acks, func(a cluster.Ack) bool { return !a.Done }) {
		c.t.Errorf("not all edges have confirmed: %v, %v", acks, err)
	}
}

func (c *meteredCluster) purge() {
	ctx, cancel := context.WithTimeout(c.ctx, time.Second)
	defer cancel()
	r, err := c.edges[7].cluster.Issue(ctx, purge.RecordKind, []byte("\x00\x02/live/news/"))
	c.confirmed(c.edges[7].cluster.Await(ctx, r), err)
	if slices.ContainsFunc(c.edges, func(e *meteredEdge) bool { return e.purged.Load() != 1 }) {
		c.t.Error("an edge has not applied the purge once")
	}
}

func (c *meteredCluster) revoke() {
	ctx, cancel := context.WithTimeout(c.ctx, time.Second)
	defer cancel()
	_, acks, _, err := c.edges[8].revoker.Revoke(ctx, token.Revocation{By: token.BySubject, Value: "ann", Before: time.Now(), Until: time.Now().Add(time.Hour)})
	c.confirmed(acks, err)
}

// stall lets the viewers of one network stall on the first edges, for four reviews. All edges must agree on who is at fault.
func (c *meteredCluster) stall(edges int) {
	network, judges := netip.MustParsePrefix("192.0.2.0/24"), make([]steering.Judge, len(c.edges))
	for review := range 4 {
		for i, e := range c.edges {
			tally := steering.Tally{Network: network, Addresses: 100}
			if i < edges {
				tally.Stalling = 60
			}
			verdicts, note := judges[i].Review(time.Now(), e.name, []steering.Tally{tally}, e.cluster.Notes())
			members.PostNote(e.cluster, e.name, verdicts, note)
			if worse := verdicts[network][c.edges[0].name].Worse; review == 3 && worse != (edges == 1) {
				c.t.Errorf("%s finds the first edge worse: %v, with stalls on %d", e.name, worse, edges)
			}
		}
		time.Sleep(steering.ReviewInterval)
	}
}

const (
	viewersOfEdge = 3200
	segmentBytes  = 1000
)

// claim has the viewers of each edge request something in the course of four seconds, each of another customer.
func (c *meteredCluster) claim() {
	for second := range 4 {
		for i, e := range c.edges {
			for v := second; v < viewersOfEdge; v += 4 {
				id := streams.ID(i*viewersOfEdge + v)
				e.streams.ByAddress.Seen(streams.Report{Customer: id, Stream: id, Player: 2 * id, Limit: 1}, time.Now())
			}
			e.streams.Report(c.ctx)
		}
		time.Sleep(time.Second)
	}
}

// watch gives each edge viewers of ten channels, and starts to count them.
func (c *meteredCluster) watch() {
	time.Sleep(time.Until(time.Now().Truncate(10 * time.Second).Add(11 * time.Second)))
	for i, e := range c.edges {
		for v := range viewersOfEdge {
			e.audience.Record(&audience.Request{Now: time.Now(), Path: fmt.Sprintf("/live/c%d/720p/1.m4s", v%10), Kind: audience.Segment, Header: new(web.Header),
				Claims: &token.Claims{Session: fmt.Sprint(i*viewersOfEdge + v)}, Client: netip.MustParseAddr("192.0.2.1")}).Add(segmentBytes)
		}
		e.audience.Count()
		c.run(e.census.Run)
	}
}

func (c *meteredCluster) checkTotals() {
	for _, e := range c.edges {
		days, err := e.census.Days(c.ctx, "", "1990-01-01", "2090-01-01")
		viewers, sent := 0, int64(0)
		for _, d := range days.Days {
			viewers, sent = viewers+d.Peak, sent+d.Bytes
		}
		if want := len(c.edges) * viewersOfEdge; err != nil || viewers != want || sent != int64(want)*segmentBytes {
			c.t.Errorf("%s has %d viewers of %d, and %d bytes: %v", e.name, viewers, want, sent, err)
		}
	}
}

// count adds traffic to both of its ends.
func (c *meteredCluster) count(from, to, kind string, messages, size int) {
	for _, e := range []*meteredEdge{c.edge(from), c.edge(to)} {
		e.mu.Lock()
		e.traffic[kind] = [2]int{e.traffic[kind][0] + messages, e.traffic[kind][1] + size}
		e.mu.Unlock()
	}
}

func (c *meteredCluster) edge(name string) *meteredEdge {
	e, _ := c.byName.Load(name)
	return e.(*meteredEdge)
}

// take returns the figures of a [costRow] for some kinds of traffic, and starts to count anew.
func (c *meteredCluster) take(kinds ...string) (f [4]float64) {
	for _, e := range c.edges {
		var messages, kB float64
		e.mu.Lock()
		for _, kind := range kinds {
			messages, kB = messages+float64(e.traffic[kind][0]), kB+float64(e.traffic[kind][1])/1000
		}
		clear(e.traffic)
		e.mu.Unlock()
		n := float64(len(c.edges))
		f = [4]float64{f[0] + messages/n, max(f[1], messages), f[2] + kB/n, max(f[3], kB)}
	}
	return f
}

// link returns how one edge reaches the peer listener of another.
func (c *meteredCluster) link(from, to string) web.Handler {
	const heads = 400 // bytes of the heads of a signed request and its response
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		var body, text []byte
		if req.Body != nil {
			body, _ = io.ReadAll(req.Body)
			req.Body = bytes.NewReader(body)
		}
		resp, err := c.edge(to).handler.Serve(ctx, req)
		if err != nil {
			return nil, err
		}
		if resp.Body != nil {
			text, err = web.ReadAll(ctx, resp.Body, 1<<30)
			resp.Body = web.Bytes(text)
		}
		c.count(from, to, req.Path, 2, heads+len(body)+len(text)+len(req.Header.Get("Weir-Relay"))+len(resp.Get("Weir-Relay")))
		return resp, err
	})
}

// observe counts gossip.
func (c *meteredCluster) observe(from, to string, stream bool, size int) {
	const heads = 28 // of IP and UDP
	if stream {
		c.count(from, to, gossipStreams, 1, size)
	} else {
		c.count(from, to, gossipPackets, 1, heads+size)
	}
}
