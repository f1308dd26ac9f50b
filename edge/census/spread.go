package census

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	"weir/edge/cluster"
	"weir/edge/internal/fanout"
)

const (
	maxLoad = 56 << 10 // bytes of pages and counts in a request
	maxWant = 256      // pages that one request may want
)

// batch puts counts and pages into as many requests as they need, and at least one.
func batch(slot int64, counts []count, pages []*page) []request {
	all, load := []request{{}}, 0
	room := func(size int) *request {
		load += size
		if load > maxLoad {
			all, load = append(all, request{}), size
		}
		return &all[len(all)-1]
	}
	for _, c := range counts {
		text, _ := json.Marshal(c) // it has only a string and finite numbers
		q := room(len(text) + 1)
		q.Slot, q.Counts = slot, append(q.Counts, c)
	}
	for _, p := range pages {
		q := room(base64.StdEncoding.EncodedLen(len(p.data)) + 3)
		q.Pages = append(q.Pages, p.data)
	}
	return all
}

// spread sends news to peers, and makes their books and this edge's the same. What fails or does not fit into the
// time is done by a later call.
func (c *Census) spread(ctx context.Context, peers []cluster.Peer, news []request) {
	fanout.Each(ctx, c.withLastingRelays(peers), func(ctx context.Context, group []cluster.Peer) []cluster.Peer {
		left, err := c.reconcile(ctx, group[0], news, slices.Clone(group[1:])...)
		if err != nil {
			return group
		}
		return left
	}, func(p cluster.Peer) {
		if _, err := c.reconcile(ctx, p, news); err != nil {
			c.o.Log.Debug("an edge did not take the totals of viewers", "peer", p.Name(), "error", err)
		}
	})
}

// reconcile does that for one peer, which relays the news to the edges in rest. It returns those of them that
// have not received all.
func (c *Census) reconcile(ctx context.Context, p cluster.Peer, news []request, rest ...cluster.Peer) (left []cluster.Peer, err error) {
	own := c.book.digest()
	news = slices.Clone(news)
	last := &news[len(news)-1]
	last.Digests, last.Notice = own, cmp.Or(last.Notice, c.notice())
	var a *response
	for _, q := range news {
		for _, edge := range rest {
			q.Relay = append(q.Relay, relayed{Edge: edge.Name()})
		}
		if a, err = c.send(ctx, p, []request{q}); err != nil {
			return nil, err
		}
		failed := unreached(rest, a)
		left = append(left, failed...)
		rest = slices.DeleteFunc(rest, func(p cluster.Peer) bool { return slices.Contains(failed, p) })
	}
	c.heed(a.Notice)
	if a.Digests == nil || *a.Digests == *own {
		return left, nil
	}
	theirs := make(map[uint64]uint64, len(a.Refs))
	var want []uint64
	for _, r := range a.Refs {
		theirs[r.ID] = r.Version
		if c.book.lacks(r) {
			want = append(want, r.ID)
		}
	}
	var requests []request
	for some := range slices.Chunk(want, maxWant) {
		requests = append(requests, request{Want: some})
	}
	give := slices.DeleteFunc(c.book.all(), func(p *page) bool { return !own.differ(a.Digests, p.ref) || theirs[p.ID] >= p.Version })
	if len(give) > 0 {
		requests = append(requests, batch(0, nil, give)...)
	}
	_, err = c.send(ctx, p, requests)
	return left, err
}

// send makes requests in turn, takes the pages in the responses, and returns the last response.
func (c *Census) send(ctx context.Context, p cluster.Peer, requests []request) (a *response, err error) {
	for i := range requests {
		if a, err = c.client.query(ctx, p, &requests[i]); err != nil {
			return nil, err
		}
		if err := c.take(a.Pages); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// take puts another edge's pages into the book.
func (c *Census) take(pages [][]byte) error {
	for _, data := range pages {
		p, err := parsePage(data)
		if err != nil {
			return fmt.Errorf("a page of totals: %w", err)
		}
		c.book.put(p)
	}
	return nil
}

// compare responds to the part of a request that is about the book.
func (c *Census) compare(q *request, a *response) {
	for _, id := range q.Want[:min(len(q.Want), maxWant)] {
		if p := c.book.get(id); p != nil {
			a.Pages = append(a.Pages, p.data)
		}
	}
	if q.Digests == nil {
		return
	}
	a.Digests = c.book.digest()
	if *a.Digests == *q.Digests {
		return
	}
	for _, p := range c.book.all() {
		if a.Digests.differ(q.Digests, p.ref) {
			a.Refs = append(a.Refs, p.ref)
		}
	}
}
