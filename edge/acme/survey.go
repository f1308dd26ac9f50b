package acme

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/edge/cluster"
)

const (
	// settleFor is how long the members must have been the same before an edge orders: edges that start together
	// find each other one by one.
	settleFor = 2 * time.Second
	// patience is how long an edge waits for a cluster that does not settle, does not answer or is not there.
	patience = 15 * time.Second
)

// A survey is what the other edges said at one time.
type survey struct {
	members   []string             // the other edges, sorted
	responses map[string]*response // by edge, without those that failed to answer or have no tls.acme
	rejected  []uint64             // the accounts that the CA no longer accepts, as far as any edge knows
}

// complete reports whether there are other edges, and all of them would respond to a challenge.
func (v *survey) complete() bool { return len(v.members) > 0 && len(v.responses) == len(v.members) }

// usable reports whether an order can use a, which may be nil.
func (v *survey) usable(a *account, s *Settings) bool {
	return a.fits(s) && !slices.Contains(v.rejected, a.id())
}

// broadcast sends l to all other edges at once. The cluster bounds how many there are.
func (m *Manager) broadcast(ctx context.Context, l *request) *survey {
	s := m.current()
	if !m.inCluster(s) {
		return &survey{}
	}
	return m.sendAll(ctx, s, m.o.Peers(), l)
}

func (m *Manager) sendAll(ctx context.Context, s *Settings, peers []cluster.Peer, l *request) *survey {
	v := &survey{responses: map[string]*response{}}
	secret := s.Secrets[0]
	var mu sync.Mutex // guards v.answers
	var wg sync.WaitGroup
	for _, p := range peers {
		v.members = append(v.members, p.Name())
		wg.Go(func() {
			if a := m.sendTo(ctx, p, secret, l); a != nil {
				mu.Lock()
				defer mu.Unlock()
				v.responses[p.Name()] = a
			}
		})
	}
	wg.Wait()
	slices.Sort(v.members)
	return v
}

func (m *Manager) sendTo(ctx context.Context, p cluster.Peer, secret string, l *request) *response {
	a, err := send(ctx, p, secret, l)
	if err != nil && !errors.Is(err, ErrOff) && ctx.Err() == nil {
		m.faults.Any("peer").Among(p.Name()).Warn(m.o.Log, "another edge does not respond about certificates", "peer", p.Name(), "error", err)
	}
	return a
}

// survey queries the other edges about names, and takes the certificates, challenges and account that this one lacks.
func (m *Manager) survey(ctx context.Context, s *Settings, names ...string) *survey {
	l := &request{CA: s.CA, Ask: map[string]version{}}
	var rejected []uint64
	for _, name := range names {
		m.with(name, func(e *entry) { l.Ask[name], rejected = e.held.version(s.CA), append(rejected, e.rejected) })
	}
	v := m.broadcast(ctx, l)
	for edge, a := range v.responses {
		for name, r := range a.Reports {
			rejected = append(rejected, r.Rejected)
			if err := m.takeFrom(name, &r); err != nil {
				m.faults.Any("report").Among(edge).Warn(m.o.Log, "what another edge says about a certificate cannot be used", "peer", edge, "error", err)
			}
		}
	}
	v.rejected = slices.DeleteFunc(rejected, func(id uint64) bool { return id == 0 })
	for _, a := range v.responses {
		if v.usable(a.Account, s) && !v.usable(m.nextAccount(), s) {
			m.keepAccount(a.Account)
		}
	}
	return v
}

func (m *Manager) takeFrom(name string, r *report) error {
	if r.Certificate != nil {
		c, err := parseReceived(name, r.Certificate)
		if err != nil {
			return err
		}
		if !r.Spare || c.reusable(m.current()) {
			m.receive(name, c)
		}
	}
	for _, c := range r.Challenges { // this edge may have joined after they were sent
		if err := m.learn(c, false); err != nil {
			return err
		}
	}
	return nil
}

// A standing is what a survey means for one name.
type standing struct {
	first   bool          // of the edges that would order, this one comes first
	claimed bool          // by another edge
	failed  tally         // of all edges
	backoff time.Duration // the longest of any edge
	problem string        // why another edge backs off
}

// standing ranks the edges by rendezvous hashing, as the cluster ranks the owners of a key, but only those that need
// the name. Edges with fewer failures come first, so that one which cannot reach the CA does not block the rest.
func (v *survey) standing(name, self string, own report) standing {
	st := standing{first: own.Due, failed: own.tally, backoff: own.Backoff}
	score := func(edge string) uint64 { return xxhash.Sum64String(name + "\x00" + edge) }
	for edge, a := range v.responses {
		r := a.Reports[name]
		st.claimed = st.claimed || r.Claimed
		st.failed = st.failed.plus(r.tally)
		if r.Backoff > st.backoff {
			st.backoff, st.problem = r.Backoff, "on edge "+edge+": "+r.Problem
		}
		if r.Due && cmp.Or(cmp.Compare(r.Failures, own.Failures), cmp.Compare(score(self), score(edge))) < 0 {
			st.first = false
		}
	}
	return st
}

// doubt tracks whether surveys reach the whole cluster. An edge that is not reached may have the certificate, or
// order it right now. One without tls.acme may be about to get it, and until then fails the CA's challenge.
type doubt struct {
	members []string
	changed time.Time // when members did
	since   time.Time // zero: the last survey left no doubt
}

// lasts notes v, and reports whether the edge should wait for a better survey.
func (d *doubt) lasts(v *survey) bool {
	now := time.Now()
	if !slices.Equal(d.members, v.members) {
		d.members, d.changed = v.members, now
	}
	if v.complete() && now.Sub(d.changed) >= settleFor {
		d.since = time.Time{}
		return false
	}
	if d.since.IsZero() {
		d.since = now
	}
	return now.Sub(d.since) < patience
}
