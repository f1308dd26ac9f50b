package census

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
)

// surveyInterval is the least time between two surveys of a small cluster.
const surveyInterval = time.Second

// A survey requests the snapshots of all edges, once for all concurrent requests.
type survey struct {
	mu     sync.Mutex
	latest *result // guarded by mu
}

// A result is the responses of all edges. Its fields are set when done is closed.
type result struct {
	done      chan struct{}
	at        time.Time
	lasts     time.Duration        // until the next survey
	snapshots []*audience.Snapshot // by edge
	channels  []audience.Merged
	silent    map[string]error // by edge
}

// query returns the result of a moment ago, or of the survey that is under way, or of a new one. The caller that
// begins a survey completes it even if its request ends, since others wait for it.
func (s *survey) query(ctx context.Context, o *Options) (*result, error) {
	r, begins := s.join()
	if begins {
		r.fill(context.WithoutCancel(ctx), o)
		return r, nil
	}
	select {
	case <-r.done:
		return r, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *survey) join() (r *result, begins bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest == nil || s.latest.stale() {
		s.latest, begins = &result{done: make(chan struct{})}, true
	}
	return s.latest, begins
}

func (r *result) stale() bool {
	select {
	case <-r.done:
		return time.Since(r.at) >= r.lasts
	default:
		return false
	}
}

func (r *result) fill(ctx context.Context, o *Options) {
	defer close(r.done)
	peers := o.Peers()
	responses, errs := make([]*response, len(peers)), make([]error, len(peers))
	q := &request{Snapshot: true, Samples: samplesOfEach(len(peers))}
	each(peers, func(i int, p cluster.Peer) { responses[i], errs[i] = o.client().query(ctx, p, q) })
	r.lasts = surveyIntervalOf(len(peers))
	r.snapshots, r.silent = []*audience.Snapshot{o.Own.Snapshot()}, make(map[string]error)
	for i, p := range peers {
		if errs[i] != nil {
			r.silent[p.Name()] = errs[i]
		} else {
			r.snapshots = append(r.snapshots, responses[i].snapshot)
		}
	}
	slices.SortFunc(r.snapshots, func(a, b *audience.Snapshot) int { return cmp.Compare(a.Edge, b.Edge) })
	r.channels, r.at = audience.Merge(r.snapshots), time.Now()
}
