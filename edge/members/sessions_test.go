package members

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/edge/cluster"
	"weir/edge/internal/visits"
	"weir/edge/subscribers"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A madeUpBook has an edge's sessions, of which the first is the newest. The oldest watches a video.
type madeUpBook struct{ edge, sessions int }

func (b madeUpBook) List(match func(*visits.Visit) bool, most int) (some []visits.Over, all int) {
	player := strings.Repeat("x", 120)
	prefix := fmt.Sprintf("viewer-%d-", b.edge)
	for i := range b.sessions {
		v := visits.Visit{Issuer: subscribers.Issuer, Subject: prefix + "any", Channel: "/live/match", Player: player,
			Client: netip.AddrFrom4([4]byte{10, byte(b.edge), byte(i >> 8), byte(i)})}
		if i == b.sessions-1 {
			v.Subject, v.Session, v.Channel = prefix+"oldest", prefix+"tv", "/vod/"+prefix+"film"
		}
		if !match(&v) {
			continue
		}
		all++
		if len(some) < most {
			some = append(some, visits.Over{Visit: v, Began: time.Unix(1_800_000_000-int64(i), 0)})
		}
	}
	return some, all
}

// sessionTraffic is what has passed between edges.
type sessionTraffic struct{ requests, bytes atomic.Int64 }

// A sessionPeer is another edge.
type sessionPeer struct {
	list    *SessionList
	traffic *sessionTraffic
}

func (p *sessionPeer) Name() string { return p.list.Edge }

func (p *sessionPeer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	resp, err := p.list.Serve(ctx, &web.Request{Query: req.Query})
	if err == nil {
		p.traffic.requests.Add(1)
		p.traffic.bytes.Add(resp.Body.Len())
	}
	return resp, err
}

// sessionCluster returns the list of the first of some edges, which have so many sessions each.
func sessionCluster(sessions ...int) (*SessionList, []cluster.Peer, *sessionTraffic) {
	traffic := new(sessionTraffic)
	var peers []cluster.Peer
	for i, n := range sessions[1:] {
		list := &SessionList{Edge: fmt.Sprint("edge", i+1), Own: madeUpBook{i + 1, n}}
		peers = append(peers, &sessionPeer{list: list, traffic: traffic})
	}
	first := &SessionList{Edge: "edge0", Own: madeUpBook{0, sessions[0]}, Peers: func() []cluster.Peer { return peers }, Log: slog.New(slog.DiscardHandler)}
	return first, peers, traffic
}

func listed(t *testing.T, l *SessionList, query string) api.Sessions {
	t.Helper()
	values, err := url.ParseQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	all, err := l.Sessions(t.Context(), values)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.IsSortedFunc(all.Sessions, func(a, b api.Session) int { return b.Began.Compare(a.Began) }) {
		t.Error("the newest session is not the first")
	}
	return all
}

// With 1,000 sessions of each edge, the operator's page would load 64 MB every five seconds during a match.
func TestTheListOfSessionsHasOneLimitForAllEdges(t *testing.T) {
	for _, edges := range []int{2, 156, 311} {
		l, _, traffic := sessionCluster(slices.Repeat([]int{1100}, edges)...)
		all := listed(t, l, "")
		if len(all.Sessions) != api.MaxSessions || all.All != 1100*edges {
			t.Errorf("%d edges: %d of %d sessions", edges, len(all.Sessions), all.All)
		}
		if traffic.bytes.Load() > 700_000 || traffic.requests.Load() > int64(2*edges) {
			t.Errorf("%d edges: %d bytes in %d responses", edges, traffic.bytes.Load(), traffic.requests.Load())
		}
	}
}

func TestIdleEdgesLeaveTheirShareOfTheListToOthers(t *testing.T) {
	f := func(want int, busy ...int) {
		t.Helper()
		l, _, traffic := sessionCluster(append(make([]int, 150), busy...)...)
		all := listed(t, l, "")
		if len(all.Sessions) != want || traffic.requests.Load() != int64(149+2*len(busy)) {
			t.Errorf("%v: %d sessions in %d responses, want %d", busy, len(all.Sessions), traffic.requests.Load(), want)
		}
	}
	f(1000, 900, 70, 30)
	f(1000, 3000, 3000, 30)
	f(40, 20, 20)
}

// A customer calls, whose session is the oldest of its edge.
func TestAFilterFindsItsSessionAtAnyEdge(t *testing.T) {
	l, _, _ := sessionCluster(slices.Repeat([]int{1100}, 20)...)
	for _, query := range []string{"subject=Viewer-17-OLDEST", "session=viewer-17-tv", "channel=/vod/viewer-17-film", "q=EDGE17+10.17.4.75"} {
		if all := listed(t, l, query); all.All != 1 || len(all.Sessions) != 1 || all.Sessions[0].Subject != "viewer-17-oldest" {
			t.Errorf("%s: %+v", query, all)
		}
	}
	if all := listed(t, l, "channel=match"); all.All != 20*1099 || len(all.Sessions) != api.MaxSessions {
		t.Errorf("%d of %d sessions of the match", len(all.Sessions), all.All)
	}
	if _, err := l.Sessions(t.Context(), url.Values{"q": {strings.Repeat("x", maxSearch+1)}}); web.StatusOf(err) != 400 {
		t.Error("a long search:", err)
	}
}

func TestASilentEdgeLeavesItsShareToOthers(t *testing.T) {
	l, peers, _ := sessionCluster(600, 600, 600, 600)
	peers[2] = named("silent")
	all := listed(t, l, "")
	ofOne := slices.DeleteFunc(slices.Clone(all.Sessions), func(s api.Session) bool { return s.Edge != "edge1" })
	if len(all.Sessions) != api.MaxSessions || all.All != 1800 || len(ofOne) != 333 || !slices.Equal(all.Silent, []string{"silent"}) {
		t.Errorf("%d of %d sessions, %d of one edge, silent: %v", len(all.Sessions), all.All, len(ofOne), all.Silent)
	}
	if found := listed(t, l, "q=viewer-1-oldest"); found.All != 1 || len(found.Sessions) != 1 {
		t.Errorf("a search finds %d of %d sessions", len(found.Sessions), found.All)
	}
}
