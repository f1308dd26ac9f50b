package census

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
	"weir/token"
)

// A fleet is edges in a bubble of synctest, whose clock starts at midnight.
type fleet struct {
	t     *testing.T
	disks map[string]*disktest.Fake
	sent  int64 // bytes to viewers

	configure func(*Options) // of each edge; nil: nothing

	mu       sync.Mutex // guards what follows
	edges    map[string]*testEdge
	silent   []string                    // members that never answer
	fault    func(from, to string) fault // nil: none
	requests map[string]int              // by the edge that is asked
}

type fault int

const (
	none fault = iota
	unreachable
	responseLost
	hangs
	responseHangs
)

type testEdge struct {
	*Census
	counter  *audience.Counter
	stop     func()
	diskDone chan struct{}
}

const (
	dir         = "/viewers"
	segmentSize = 1000
)

func inFleet(t *testing.T, names []string, test func(f *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fleet{t: t, edges: map[string]*testEdge{}, disks: map[string]*disktest.Fake{}, requests: map[string]int{}}
		time.Sleep(500 * time.Millisecond) // so that edges never count in the same instant as the keeper collects
		for _, name := range names {
			f.start(name)
		}
		defer func() {
			for _, name := range f.names() {
				f.kill(name)
			}
		}()
		test(f)
	})
}

func (f *fleet) names() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(maps.Keys(f.edges))
}

func (f *fleet) edge(name string) *testEdge {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.edges[name]
}

func (f *fleet) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fleet) start(name string) {
	if f.disks[name] == nil {
		f.disks[name] = disktest.NewFake()
	}
	e := &testEdge{counter: audience.New(audience.Options{Edge: name, Country: countryOf}), diskDone: make(chan struct{})}
	o := Options{Edge: name, Own: e.counter, Dir: dir, KeysDir: "/keys", FS: f.disks[name].FS(), Log: slog.New(slog.DiscardHandler),
		Peers: func() (peers []cluster.Peer) {
			f.mu.Lock()
			defer f.mu.Unlock()
			for _, to := range slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Keys(f.edges)), f.silent))) {
				if to != name && f.edges[name] == e {
					peers = append(peers, &link{f, name, to})
				}
			}
			return peers
		}}
	if f.configure != nil {
		f.configure(&o)
	}
	e.Census = New(o)
	f.change(func() { f.edges[name] = e })
	ctx, cancel := context.WithCancel(context.Background())
	diskCtx, cancelDisk := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = e.counter.Run(ctx) })
	running.Go(func() { _ = e.Run(ctx) })
	go func() { _ = e.RunDisk(diskCtx); close(e.diskDone) }()
	e.stop = func() { cancel(); running.Wait(); cancelDisk() }
	synctest.Wait()
}

// stop stops an edge as a node does.
func (f *fleet) stop(name string) {
	e := f.edge(name)
	e.stop()
	<-e.diskDone
	f.change(func() { delete(f.edges, name) })
}

// kill cuts an edge's power.
func (f *fleet) kill(name string) {
	e := f.edge(name)
	f.change(func() { delete(f.edges, name) })
	f.disks[name].PowerCut(rand.New(rand.NewPCG(1, uint64(time.Now().Unix()))))
	e.stop()
	<-e.diskDone
}

// fetch has a viewer fetch a segment.
func (f *fleet) fetch(edge, channel string, viewer int) {
	f.edge(edge).counter.Record(&audience.Request{Now: time.Now(), Path: "/live/" + channel + "/720p/1.m4s", Kind: audience.Segment,
		Header: new(web.Header), Claims: &token.Claims{Session: strconv.Itoa(viewer)}, Client: netip.MustParseAddr("192.0.2.1")}).Add(segmentSize)
	f.sent += segmentSize
}

// The ways in which viewers are spread over the edges.
func staying(viewer, _ int) int       { return viewer }
func roundRobin(viewer, turn int) int { return viewer + turn }

// watch has viewers fetch a segment of news every 2 s.
func (f *fleet) watch(viewers int, d time.Duration, edgeOf func(viewer, turn int) int) {
	names := f.names()
	for turn := range int(d / (2 * time.Second)) {
		time.Sleep(time.Second)
		for v := range viewers {
			f.fetch(names[edgeOf(v, turn)%len(names)], "news", v)
		}
		time.Sleep(time.Second)
	}
}

func (f *fleet) days(edge string) api.ViewerDays {
	f.t.Helper()
	all, err := f.edge(edge).Days(f.t.Context(), "", "1990-01-01", "2090-01-01")
	if err != nil {
		f.t.Fatal(err)
	}
	return all
}

// bill checks the totals on every edge: the peak, the time within bounds, and the bytes of which lost may be missing.
func (f *fleet) bill(peak int, least, most time.Duration, lost int64) {
	f.t.Helper()
	for _, name := range f.names() {
		var sum api.ViewerDay
		for _, d := range f.days(name).Days {
			sum.Peak, sum.Hours, sum.Bytes = max(sum.Peak, d.Peak), sum.Hours+d.Hours, sum.Bytes+d.Bytes
		}
		watched := time.Duration(sum.Hours * float64(time.Hour)).Round(time.Second)
		if sum.Peak != peak || watched < least || watched > most || sum.Bytes > f.sent || sum.Bytes < f.sent-lost {
			f.t.Errorf("%s: peak %d, %v, %d bytes; want %d, %v to %v, %d less at most %d", name, sum.Peak, watched, sum.Bytes, peak, least, most, f.sent, lost)
		}
	}
}

// A link is how one edge sees another.
type link struct {
	f        *fleet
	from, to string
}

func (l *link) Name() string { return l.to }

func (l *link) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	var e *testEdge
	var how fault
	l.f.change(func() {
		l.f.requests[l.to]++
		e = l.f.edges[l.to]
		if l.f.fault != nil {
			how = l.f.fault(l.from, l.to)
		}
		if slices.Contains(l.f.silent, l.to) {
			how = hangs
		}
	})
	switch {
	case how == hangs:
		<-ctx.Done()
		return nil, ctx.Err()
	case e == nil || how == unreachable:
		return nil, errors.New("connection refused")
	}
	resp, err := e.Serve(ctx, req)
	if how == responseHangs {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if how == responseLost {
		return nil, io.ErrUnexpectedEOF
	}
	return resp, err
}

func edgeNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("e%02d", i+1))
	}
	return names
}
