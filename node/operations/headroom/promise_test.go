package headroom

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/cache"
	weir "weir/edge"
	"weir/edge/cluster"
	"weir/edge/members"
	"weir/edge/reach"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// An audience that the doctor has accepted comes to the first of some real edges. Nobody is refused or gets less than the
// best rendition, however fast it arrives.
func TestAnAcceptedAudienceGetsThePromisedQuality(t *testing.T) {
	tier.Long(t)
	for _, edges := range []int{1, 2, 3, 5} {
		for _, segment := range []time.Duration{2 * time.Second, 4 * time.Second, 6 * time.Second} {
			for _, arrival := range []time.Duration{5 * time.Second, 30 * time.Second, time.Minute, 2 * time.Minute, 90 * segment} {
				bubble(t, fmt.Sprint(edges, " in ", arrival, " by ", segment), func(t *testing.T) {
					m := newMatch(t, edges, segment, uint64(edges)*uint64(arrival))
					promised := m.promise(arrival)
					m.run(arrival, promised)
					m.run(time.Minute, 0)
					if m.refusals > 0 || m.hadCeiling {
						t.Errorf("of %d viewers, %d were refused and %d started lower; ceiling: %t, %v", promised, m.refusals, m.lowered, m.hadCeiling, m.edges)
					}
				})
			}
		}
	}
}

// Half as many viewers again as edges are planned for play too, and nobody is refused.
func TestATooLargeAudienceGetsALowerQuality(t *testing.T) {
	for _, arrival := range []time.Duration{time.Minute, 5 * time.Minute} {
		bubble(t, arrival.String(), func(t *testing.T) {
			m := newMatch(t, 3, 2*time.Second, 1)
			m.run(arrival, m.promise(time.Hour)*3/2)
			if m.refusals > 0 || m.lowered == 0 {
				t.Errorf("in %v: %d refusals, %d at a lower quality, %v", arrival, m.refusals, m.lowered, m.edges)
			}
		})
	}
}

func bubble(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

const (
	matchTick      = 250 * time.Millisecond
	matchBandwidth = 460e6 // of each edge, in bits a second
)

var matchLadder = []api.Rendition{{Name: "1080p", Height: 1080, Average: 5e6}, {Name: "720p", Height: 720, Average: 2.5e6}, {Name: "360p", Height: 360, Average: 1e6}}

// A match has real edges, whose gossip takes no time. Its players are like mpv: they follow redirects, take the best
// rendition that is listed and keep it, load three segments at first, and try again after a refusal.
type match struct {
	t     *testing.T
	rand  *rand.Rand
	edges []*matchEdge

	segment time.Duration

	viewers           []matchViewer
	waiting, ticks    int
	lowered, refusals int
	hadCeiling        bool

	mu     sync.Mutex // guards gossip
	gossip []cluster.Frontend
}

type matchViewer struct {
	at      *matchEdge
	segment int64 // bytes
	phase   int
}

type matchEdge struct {
	*weir.Edge
	m     *match
	index int
	owed  int64 // bytes that wait for the link
	sent  atomic.Int64
}

func (e *matchEdge) String() string { return fmt.Sprintf("%.0f %%", 100*e.Overload().Load) }

func (e *matchEdge) SetAddress(cluster.Address) {}

func (*matchEdge) SetAutoscaled(bool) {}

func (e *matchEdge) SetUsed(percent uint8) {
	e.m.mu.Lock()
	defer e.m.mu.Unlock()
	e.m.gossip[e.index].Used = int(percent)
}

func (e *matchEdge) AppendFrontends(to []cluster.Frontend) []cluster.Frontend {
	e.m.mu.Lock()
	defer e.m.mu.Unlock()
	to = append(to, e.m.gossip...)
	to[len(to)-len(e.m.gossip)+e.index].Self = true
	return to
}

func newMatch(t *testing.T, edges int, segment time.Duration, seed uint64) *match {
	m := &match{t: t, segment: segment, rand: rand.New(rand.NewPCG(seed, 0))}
	for i := range edges {
		name := fmt.Sprint("e", i+1)
		m.gossip = append(m.gossip, cluster.Frontend{Name: name, Weight: 10, Address: cluster.Address{Host: name, HTTP: 80, Named: true}})
	}
	for i, d := range slices.Clone(m.gossip) {
		m.edges = append(m.edges, m.startEdge(i, d.Name))
	}
	time.Sleep(5*time.Second + matchTick/2) // they check each other, and measure between the players' ticks
	return m
}

func (m *match) startEdge(index int, name string) *matchEdge {
	e := &matchEdge{m: m, index: index}
	entrance := reach.Entrance{Host: name, Ports: []string{"80"},
		Names: reach.NewNames(func(context.Context, string) ([]netip.Addr, error) { return nil, nil })}
	table := members.NewSteeringTable(members.SteeringOptions{Name: name, Cluster: e, Log: slog.New(slog.DiscardHandler),
		Probe: func(context.Context, reach.EdgeSite) (bool, error) { return false, nil },
		Own: func() members.Own {
			load := e.Overload()
			return members.Own{Load: load.Ahead, Link: load.Usage.MaxRate, Refuses: slices.Contains(load.Refused, "joining"), Ready: true, Entrance: entrance}
		}})
	aware := weir.NewAware(weir.AwareOptions{})
	store, err := cache.New(cache.Options{Bytes: 16 << 20, Judge: aware.Judge})
	if err != nil {
		m.t.Fatal(err)
	}
	origins := []weir.Origin{{Name: "origin", Handler: web.HandlerFunc(serveLadder)}}
	e.Edge, err = weir.New(weir.Options{Node: name, Cache: store, Aware: aware, Redirects: table.Redirects,
		Origins: func() []weir.Origin { return origins },
		Usage:   func() weir.Usage { return weir.Usage{Sent: e.sent.Load(), MaxRate: matchBandwidth / 8} },
		Quality: func() weir.QualityPolicy { return weir.QualityPolicy{Auto: true} }})
	if err != nil {
		m.t.Fatal(err)
	}
	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{e.Run, table.Run} {
		running.Go(func() { _ = run(m.t.Context()) }) // until the test ends
	}
	m.t.Cleanup(func() {
		running.Wait()
		store.Close()
	})
	return e
}

func serveLadder(_ context.Context, req *web.Request) (*web.Response, error) {
	if req.Path != "/live/final/index.m3u8" {
		return web.NewResponse(http.StatusNotFound, nil), nil
	}
	text := "#EXTM3U\n"
	for _, r := range matchLadder {
		text += fmt.Sprintf("#EXT-X-STREAM-INF:BANDWIDTH=%d,RESOLUTION=%dx%d\n%s/index.m3u8\n", r.Average, r.Height*16/9, r.Height, r.Name)
	}
	return web.NewResponse(http.StatusOK, web.String(text), "Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "max-age=600"), nil
}

// promise returns the largest audience that the doctor accepts.
func (m *match) promise(ramp time.Duration) int {
	s := newService(m.t, make([]string, len(m.edges))...)
	s.q.Ramp = ramp
	s.Channel.Renditions, s.Channel.TargetDuration = matchLadder, api.Seconds(m.segment)
	for i := range m.edges {
		s.edge(i + 1).Bandwidth = matchBandwidth
	}
	most := s.judge(1).Capacity
	s.carries(most)
	return int(most)
}

// run lets viewers arrive at times that the seed decides. Edges draw their redirects without it.
func (m *match) run(d time.Duration, arrivals int) {
	segmentTicks := int(m.segment / matchTick)
	due := make([]int, d/matchTick)
	for range arrivals {
		due[m.rand.IntN(len(due))]++
	}
	for _, starting := range due {
		m.ticks++
		if m.ticks%segmentTicks == 0 {
			starting, m.waiting = starting+m.waiting, 0
		}
		for range starting {
			m.start()
		}
		for _, v := range m.viewers {
			if m.ticks%segmentTicks == v.phase {
				v.at.owed += v.segment
			}
		}
		for _, e := range m.edges {
			bytes := min(e.owed, int64(matchBandwidth/usableShare/8*matchTick.Seconds()))
			e.owed -= bytes
			e.sent.Add(bytes)
			m.hadCeiling = m.hadCeiling || len(e.QualityWarnings()) > 0
		}
		time.Sleep(matchTick)
	}
}

func (m *match) start() {
	client := netip.AddrFrom4([4]byte{203, 0, byte(m.rand.Uint32()), byte(m.rand.Uint32())})
	target := "http://e1/live/final/index.m3u8"
	for {
		u, err := url.Parse(target)
		if err != nil {
			m.t.Fatal(err)
		}
		at := m.edges[u.Host[1]-'1']
		req := &web.Request{Method: http.MethodGet, Host: u.Host, Path: u.Path, Query: u.RawQuery, Remote: netip.AddrPortFrom(client, 1)}
		resp, err := at.Serve(m.t.Context(), req)
		if err != nil {
			m.t.Fatal(err)
		}
		target = resp.Get("Location")
		switch resp.Status {
		case http.StatusFound:
			resp.Close()
			continue
		case http.StatusOK:
			m.play(at, resp)
		default:
			m.waiting++
			m.refusals++
		}
		resp.Close()
		return
	}
}

func (m *match) play(at *matchEdge, playlist *web.Response) {
	text, err := io.ReadAll(web.NewReader(m.t.Context(), playlist.Body, 0))
	if err != nil {
		m.t.Fatal(err)
	}
	best := slices.IndexFunc(matchLadder, func(r api.Rendition) bool { return strings.Contains(string(text), r.Name+"/") })
	m.lowered += min(best, 1)
	v := matchViewer{at: at, segment: int64(float64(matchLadder[best].Average) / 8 * m.segment.Seconds()), phase: m.rand.IntN(int(m.segment / matchTick))}
	at.owed += 3 * v.segment
	m.viewers = append(m.viewers, v)
}
