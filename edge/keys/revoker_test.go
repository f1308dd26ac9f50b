package keys

import (
	"context"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster"
	"weir/internal/transport/web"
)

// lateMember is a cluster whose only other edge appears at a time.
type lateMember struct {
	peer cluster.Peer
	from time.Time
}

func (m lateMember) Members() []cluster.Member { return []cluster.Member{{Name: m.peer.Name()}} }

func (m lateMember) Named(string) cluster.Peer {
	if time.Now().Before(m.from) {
		return nil
	}
	return m.peer
}

// A balancer sends no viewer to a restarted edge before that knows who is cut off, unless no other edge answers.
func TestAStartingEdgeWaitsForRevocations(t *testing.T) {
	for _, c := range []struct {
		appears, waits time.Duration
		known          int
	}{{250 * time.Millisecond, 300 * time.Millisecond, 1}, {time.Hour, startWait, 0}} {
		synctest.Test(t, func(t *testing.T) {
			other, r := NewRevoker(RevokerOptions{Revocations: openRevocations(t, "")}), NewRevoker(RevokerOptions{Revocations: openRevocations(t, "")})
			other.add(revocation("ann"))
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			began := time.Now()
			go func() { _ = r.Pull(ctx, lateMember{namedRevoker{other}, began.Add(c.appears)}) }()
			for synctest.Wait(); r.Starting(); synctest.Wait() {
				time.Sleep(10 * time.Millisecond)
			}
			if waited := time.Since(began); waited != c.waits || len(r.All()) != c.known {
				t.Errorf("%+v: it knows %d after %v", c, len(r.All()), waited)
			}
		})
	}
}

// Only an edge's first start keeps viewers waiting, also if nothing is revoked and no other edge responds.
func TestOnlyAnEdgeWithoutAFileAwaitsRevocations(t *testing.T) {
	f := func(file string, appears, want time.Duration, known int) {
		synctest.Test(t, func(t *testing.T) {
			other := NewRevoker(RevokerOptions{Revocations: openRevocations(t, "")})
			other.add(revocation("ann"))
			r, began := NewRevoker(RevokerOptions{Revocations: openRevocations(t, file)}), time.Now()
			go func() { _ = r.Pull(t.Context(), lateMember{namedRevoker{other}, began.Add(appears)}) }()
			r.AwaitFirst()
			if waited := time.Since(began); len(r.All()) != known || waited < want || waited > want+want/5 {
				t.Errorf("it knows %d after %v, want %d after %v", len(r.All()), waited, known, want)
			}
			r.close()
		})
	}
	f("", time.Second, time.Second, 1)
	file := filepath.Join(t.TempDir(), "revoked.json")
	f(file, time.Hour, startWait, 0)
	f(file, time.Hour, 0, 0)
}

// ring is a cluster as one of its edges sees it.
type ring struct {
	self  int
	edges []*Revoker
	pulls *atomic.Int32
}

func (r ring) Members() (all []cluster.Member) {
	for i := range r.edges {
		all = append(all, cluster.Member{Name: strconv.Itoa(i), Self: i == r.self})
	}
	return all
}

func (r ring) Named(name string) cluster.Peer {
	if i, _ := strconv.Atoi(name); i != r.self {
		return ringPeer{r, i}
	}
	return nil
}

type ringPeer struct {
	ring
	to int
}

func (p ringPeer) Name() string { return strconv.Itoa(p.to) }

func (p ringPeer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	p.pulls.Add(1)
	return p.edges[p.to].Serve(ctx, req)
}

// All edges have lost power, and the only one with a file starts last. Though each pulls from few, none
// serves the revoked viewer for long, and then they are silent.
func TestWhatOneEdgeKnowsReachesAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		edges, pulls := make([]*Revoker, 70), new(atomic.Int32)
		for i := range edges {
			edges[i] = NewRevoker(RevokerOptions{Revocations: openRevocations(t, "")})
		}
		for i, r := range edges[1:] {
			go func() { _ = r.Pull(ctx, ring{i + 1, edges, pulls}) }()
		}
		time.Sleep(5 * time.Second)
		edges[0].add(revocation("ann"))
		go func() { _ = edges[0].Pull(ctx, ring{0, edges, pulls}) }()
		time.Sleep(15 * time.Second)
		before := pulls.Load()
		time.Sleep(10 * time.Second)
		for i, r := range edges {
			if len(r.All()) != 1 {
				t.Errorf("edge %d does not know", i)
			}
		}
		if now := pulls.Load(); now != before || int(now) > 3*maxSources*len(edges) {
			t.Errorf("%d pulls, and %d later", before, now)
		}
	})
}
