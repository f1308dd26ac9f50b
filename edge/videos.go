package edge

import (
	"context"
	"strconv"
	"sync"

	"weir/edge/internal/holding"
	"weir/internal/transport/web"
)

// unknownSize is the bytes that an object counts for if its length is not known.
const unknownSize = 8 << 20

// item returns what an object of this route counts for in the budget of videos.
func (e *Edge) item(key string, size int64) holding.Item {
	if size < 0 {
		size = unknownSize
	}
	return holding.Whole(key+e.route.suffix, size)
}

// recipient tells new viewers from those who watch. An edge that sheds no load keeps no sessions, so no viewer is new.
func (e *Edge) recipient(req *web.Request, q *parsedRequest) recipient {
	return recipient{newcomer: e.shedder.Enabled() && !e.access.Continues(req, &q.Request)}
}

// A chunkClaim counts the chunk that the MPEG-TS of a recording is at.
type chunkClaim struct {
	edge *Edge

	mu    sync.Mutex // guards what follows
	rank  holding.Rank
	claim *holding.Claim
	ended bool
}

// fetch is the [progressive.Fetch] of the stream. It can refuse only the first chunk.
func (c *chunkClaim) fetch(ctx context.Context, path string) (*web.Response, error) {
	resp, err := c.edge.fetchShared(ctx, path)
	if err != nil || resp.Body == nil {
		return resp, err
	}
	if _, passed := resp.Body.(web.Drainer); passed { // the stream has a copy of its own
		path += " " + strconv.FormatUint(c.edge.copies.Add(1), 10)
	}
	if !c.move(c.edge.item(path, resp.Body.Len())) {
		resp.Close()
		return nil, holding.ErrFull
	}
	return resp, nil
}

func (c *chunkClaim) move(to holding.Item) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return true
	}
	before := c.claim
	c.claim = c.edge.videos.Claim(to, c.rank)
	c.rank = holding.Begun
	before.Release()
	return c.claim != nil
}

// mayPause is the MayPause of the stream. Viewers who shared their first chunk can outgrow the budget later.
func (c *chunkClaim) mayPause() bool { return c.edge.mayPause(!c.edge.videos.Exceeds(holding.Paused)) }

func (c *chunkClaim) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	c.claim.Release()
}
