package census

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weir/edge/cluster"
	"weir/edge/history"
)

const (
	readTimeout = 20 * time.Second // for a response that waits for a disk
	// sourceMemory is for how long an edge without a copy of the history reads that of the same edge.
	sourceMemory = time.Minute
)

// A source is the edge whose history this one reads.
type source struct {
	peer   cluster.Peer // nil: no other edge has more than this one
	notice *notice
	chosen time.Time
}

// A remoteQuery has the time zone of a query, of which JSON keeps only an offset.
type remoteQuery struct {
	history.Query
	Zone string
}

func (r *remoteQuery) query() history.Query {
	q := r.Query
	_, offset := q.From.Zone()
	if zone, err := time.LoadLocation(r.Zone); err == nil {
		if _, own := q.From.In(zone).Zone(); own == offset { // "Local" is another on each machine
			q.From = q.From.In(zone)
		}
	}
	return q
}

// Read returns the history of a time. An edge without a copy of it reads another edge's, or else the pages that it has.
func (c *Census) Read(ctx context.Context, q history.Query) (*history.Result, error) {
	if c.role() == keepsAll {
		return c.store.read(ctx, q)
	}
	if s := c.source.Load(); s != nil && s.peer != nil && time.Since(s.chosen) < sourceMemory {
		if r, err := readFrom(ctx, s.peer, q); err == nil { // else that edge may have stopped
			return r, nil
		}
	}
	s := c.bestSource(ctx)
	c.source.Store(s)
	if s.peer == nil {
		return c.store.read(ctx, q)
	}
	return readFrom(ctx, s.peer, q)
}

func readFrom(ctx context.Context, p cluster.Peer, q history.Query) (*history.Result, error) {
	a, err := queryWithin(ctx, readTimeout, p, &request{Query: &remoteQuery{q, q.From.Location().String()}})
	if err == nil && a.Result == nil {
		err = errors.New("it has sent no result")
	}
	if err != nil {
		return nil, fmt.Errorf("read the history on the edge %s: %w", p.Name(), err)
	}
	for i := range a.Result.Curve {
		point := &a.Result.Curve[i]
		point.Start = point.Start.In(q.From.Location())
	}
	return a.Result, nil
}

// bestSource returns the edge with the best copy.
func (c *Census) bestSource(ctx context.Context) *source {
	peers := c.lasting(c.o.Peers())
	responses := make([]*response, len(peers))
	each(peers, func(i int, p cluster.Peer) { responses[i], _ = query(ctx, p, &request{Notice: &notice{}}) }) // any may be missing
	best := &source{notice: c.notice(), chosen: time.Now()}
	for i, a := range responses {
		if a != nil && a.Notice != nil && cmp.Or(cmp.Compare(a.Notice.Role, best.notice.Role), cmp.Compare(a.Notice.Bytes, best.notice.Bytes)) > 0 {
			best.peer, best.notice = peers[i], a.Notice
		}
	}
	return best
}

// HistoryWarnings returns why some of what [Census.Read] has just returned may be missing, or may be lost at a restart.
func (c *Census) HistoryWarnings() []string {
	if c.role() != keepsAll {
		if s := c.source.Load(); s != nil && s.notice.Role == keepsAll {
			return nil
		}
		return []string{"no edge that keeps the history has responded, so only the latest figures are known: set viewers.dir on an edge that is not autoscaled"}
	}
	out := c.store.historyWarnings()
	if c.copier.isBehind() {
		out = append(out, "this edge is still copying the history from another: earlier figures may be missing")
	}
	return out
}
