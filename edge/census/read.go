package census

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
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

// A remoteQuery is a query for another edge. Since its Choose cannot travel, it is sent first for the result and the
// watched titles, and then for the sums of those that were chosen.
type remoteQuery struct {
	history.Query
	Zone   string            // of which JSON keeps only an offset
	Chosen map[string]string // by title: the name of its sum
}

type remoteResult struct {
	Whole  *history.Result
	Titles history.Tally // those that were watched, or the sums of the chosen ones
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
		if r, err := c.readFrom(ctx, s.peer, q); err == nil { // else that edge may have stopped
			return r, nil
		}
	}
	s := c.bestSource(ctx)
	c.source.Store(s)
	if s.peer == nil {
		return c.store.read(ctx, q)
	}
	return c.readFrom(ctx, s.peer, q)
}

func (c *Census) readFrom(ctx context.Context, p cluster.Peer, q history.Query) (*history.Result, error) {
	ask := func(titles []string, chosen map[string]string) (*remoteResult, error) {
		q := q
		q.Titles = titles
		a, err := c.client.queryWithin(ctx, readTimeout, p, &request{Query: &remoteQuery{q, q.From.Location().String(), chosen}})
		if err == nil && (a.Result == nil || a.Result.Whole == nil) {
			err = errors.New("it has sent no result")
		}
		if err != nil {
			return nil, fmt.Errorf("ask the edge %s: %w", p.Name(), err)
		}
		return a.Result, nil
	}
	r := &remoteResult{new(history.Result), history.Tally{}}
	for _, titles := range divide(q.Titles) {
		some, err := ask(titles, nil)
		if err != nil {
			return nil, err
		}
		r.add(some)
	}
	for i := range r.Whole.Curve {
		point := &r.Whole.Curve[i]
		point.Start = point.Start.In(q.From.Location())
	}
	if q.Choose == nil {
		return r.Whole, nil
	}
	sums, batches := nameSums(q.Choose(r.Titles))
	for _, chosen := range batches {
		counted, err := ask(q.Titles[:min(len(q.Titles), 1)], chosen) // the sums do not depend on the titles, and one is the least work
		if err != nil {
			return nil, err
		}
		sums.Add(counted.Titles)
	}
	return r.Whole, nil
}

// divide returns the titles for each of as many requests as they need, which is at least one.
func divide(titles []string) [][]string {
	batches, load := [][]string{nil}, 0
	for _, title := range slices.Compact(slices.Sorted(slices.Values(titles))) {
		if load >= maxLoad {
			batches, load = append(batches, nil), 0
		}
		batches[len(batches)-1] = append(batches[len(batches)-1], title)
		load += loadOf(title)
	}
	return batches
}

// loadOf returns how many bytes a text and its separator take in a request.
func loadOf(text string) int {
	quoted, _ := json.Marshal(text) // a string does not fail
	return len(quoted) + 1
}

// add takes in the result for other titles of the same time.
func (r *remoteResult) add(other *remoteResult) {
	r.Titles.Add(other.Titles)
	sum, more := r.Whole, other.Whole
	history.Tally{"": &sum.Title}.Add(history.Tally{"": &more.Title})
	sum.Since, sum.Rounded = more.Since, more.Rounded
	sum.Undated, sum.Missing = sum.Undated || more.Undated, max(sum.Missing, more.Missing)
	for _, p := range more.Curve {
		i, found := slices.BinarySearchFunc(sum.Curve, p.Start, func(p history.Point, start time.Time) int { return p.Start.Compare(start) })
		if found {
			sum.Curve[i].Add(&p.Figures)
		} else {
			sum.Curve = slices.Insert(sum.Curve, i, p)
		}
	}
}

// nameSums gives each sum of some chosen titles a name, and divides the titles among as many requests as they need.
func nameSums(chosen history.Tally) (sums history.Tally, batches []map[string]string) {
	sums, names, load := history.Tally{}, map[*history.Title]string{}, maxLoad
	for title, sum := range chosen {
		if names[sum] == "" {
			names[sum] = strconv.Itoa(len(names))
			sums[names[sum]] = sum
		}
		if load >= maxLoad {
			batches, load = append(batches, map[string]string{}), 0
		}
		batches[len(batches)-1][title] = names[sum]
		load += loadOf(title) + loadOf(names[sum])
	}
	return sums, batches
}

// readFor responds to another edge's query.
func (c *Census) readFor(ctx context.Context, remote *remoteQuery) (*remoteResult, error) {
	q, titles := remote.query(), history.Tally{}
	q.Choose = func(watched history.Tally) history.Tally {
		if remote.Chosen == nil {
			titles = watched
		}
		chosen := history.Tally{}
		for title, sum := range remote.Chosen {
			chosen[title] = titles.Title(sum)
		}
		return chosen
	}
	whole, err := c.store.read(ctx, q)
	if err != nil {
		return nil, err
	}
	if remote.Chosen != nil {
		whole = new(history.Result)
	}
	return &remoteResult{whole, titles}, nil
}

// bestSource returns the edge with the best copy.
func (c *Census) bestSource(ctx context.Context) *source {
	peers := c.lasting(c.o.Peers())
	responses := make([]*response, len(peers))
	each(peers, func(i int, p cluster.Peer) { responses[i], _ = c.client.query(ctx, p, &request{Notice: &notice{}}) }) // any may be missing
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
