package keys

import (
	"context"
	"testing"
	"time"

	"weir/edge/cluster"
	"weir/internal/synctest"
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
