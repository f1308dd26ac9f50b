package streamlimit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster"
	"weir/internal/protocol/streams"
	"weir/internal/transport/web"
)

// A member is an edge of a cluster in memory.
type member struct {
	*Limiter
	name     string
	registry *prometheus.Registry
	refuses  []string // paths

	mu       sync.Mutex
	received map[string]int // guarded by mu: messages, by path
}

func (m *member) Name() string { return m.name }

func (m *member) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	m.mu.Lock()
	m.received[req.Path]++
	m.mu.Unlock()
	if slices.Contains(m.refuses, req.Path) {
		return nil, errors.New("refused")
	}
	return m.Limiter.Serve(ctx, req)
}

// ended returns weir_streams_ended_total.
func (m *member) ended(t *testing.T) float64 {
	t.Helper()
	families, err := m.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "weir_streams_ended_total" {
			return f.GetMetric()[0].GetCounter().GetValue()
		}
	}
	t.Fatal("ended streams are not counted")
	return 0
}

// newCluster returns n edges, of which edge i counts for customer i first, and edge i+1 next.
func newCluster(n int) []*member {
	all := make([]*member, n)
	for i := range all {
		m := &member{name: fmt.Sprint("edge", i), registry: prometheus.NewRegistry(), received: map[string]int{}}
		m.Limiter = New(Options{
			Keeper: func(key string) (cluster.Peer, bool) {
				id, _ := strconv.ParseUint(key[strings.LastIndexByte(key, '/')+1:], 16, 64)
				keeper := all[id%uint64(n)]
				return keeper, keeper == m
			},
			Edges:        func() int { return n },
			RefuseNewest: func() bool { return true },
			Log:          slog.New(slog.DiscardHandler),
			Registerer:   m.registry,
		})
		all[i] = m
	}
	return all
}

// request notes a request of a customer who may have one stream, by the protocol of a path. It reports whether it is served.
func (m *member) request(path string, customer, device streams.ID) bool {
	if path == ByAddressPath {
		return !m.ByAddress.Seen(streams.Report{Customer: customer, Stream: customer<<16 + device, Player: 2 * device, Limit: 1}, time.Now())
	}
	play := &streams.Play{Customer: customer, Title: device, Address: 2 * device, Player: device, Limit: 1}
	return !m.Plays.Seen(play, streams.Continued|streams.Media, time.Now())
}

// share lets customer 0 watch at one edge, and from a second later at another too. It reports which of the two
// streams is served after 20 s.
func share(t *testing.T, path string, a, b *member) (first, second bool) {
	for round := range 20 {
		first = a.request(path, 0, 1)
		if round > 0 {
			second = b.request(path, 0, 2)
		}
		a.Report(t.Context())
		b.Report(t.Context())
		time.Sleep(reportInterval)
	}
	return first, second
}

func forEachProtocol(t *testing.T, test func(t *testing.T, path string)) {
	for name, path := range map[string]string{"by address": ByAddressPath, "plays": PlaysPath} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, path) }) })
	}
}

// A customer shares a link. One stream ends, whether the edge that counts serves one of them or not.
func TestASurplusStreamEndsAtAnyEdge(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, path string) {
		for _, at := range [][2]int{{1, 2}, {0, 1}, {1, 0}} {
			edges := newCluster(3)
			a, b := edges[at[0]], edges[at[1]]
			if first, second := share(t, path, a, b); !first || second || a.ended(t) != 0 || b.ended(t) != 1 {
				t.Errorf("at edges %v, served: %v and %v; ended: %v and %v", at, first, second, a.ended(t), b.ended(t))
			}
		}
	})
}

// In a large cluster an edge sends about a hundred messages a second, and still reaches every edge that counts.
func TestEdgesOfALargeClusterTakeTurns(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, path string) {
		edges := newCluster(3 * reportsAtOnce)
		for customer := range edges {
			edges[0].request(path, streams.ID(customer), 1)
		}
		messages := 0
		for round := range 3 {
			edges[0].Report(t.Context())
			before := messages
			messages = 0
			for _, m := range edges {
				messages += m.received[path]
			}
			if messages-before > 2*reportsAtOnce {
				t.Errorf("%d messages in round %d", messages-before, round)
			}
		}
		if messages != len(edges)-1 {
			t.Errorf("%d of %d edges have their report", messages, len(edges)-1)
		}
	})
}

// The edge that counts for a customer is down. The next one takes over, and the first is tried only twice a minute.
func TestTheNextEdgeCountsWhileOneFails(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, path string) {
		edges := newCluster(4)
		edges[0].refuses = []string{path}
		if first, second := share(t, path, edges[2], edges[3]); !first || second {
			t.Errorf("served: %v and %v", first, second)
		}
		if n := edges[0].received[path]; n != 2 {
			t.Errorf("the edge that fails got %d reports from two others", n)
		}
		edges[0].refuses = nil
		time.Sleep(skipFor)
		before := edges[1].received[path]
		share(t, path, edges[2], edges[3])
		if edges[0].received[path] == 2 || edges[1].received[path] != before {
			t.Error("the first edge does not count again")
		}
	})
}
