package edge

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"

	"weir/edge/internal/access"
	"weir/edge/internal/holding"
	"weir/edge/internal/overload"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// unknownSize is the bytes that an object counts for if its length is not known.
const unknownSize = 8 << 20

// A videoBudget reserves what a route's viewers of files and recordings hold of the cache.
type videoBudget struct {
	held    *holding.Budget // of all routes
	suffix  string          // tells the route's objects from those of another host
	access  *access.Control
	shedder *overload.Shedder
	metrics *metrics

	copies atomic.Uint64 // numbers the chunks that the cache passed through
}

// reserve counts an object of this route. It returns nil if the budget has no room at that rank.
func (b *videoBudget) reserve(key string, size int64, rank holding.Rank) *holding.Reservation {
	if size < 0 {
		size = unknownSize
	}
	return b.held.Reserve(holding.Whole(key+b.suffix, size), rank)
}

// recipient tells new viewers from those who watch. An edge that sheds no load keeps no sessions, so no viewer is new.
func (b *videoBudget) recipient(req *web.Request, q *parsedRequest) recipient {
	return recipient{newcomer: b.shedder.Enabled() && !b.access.Continues(req, &q.Request)}
}

// A chunkReservation counts the chunk that the MPEG-TS of a recording is at.
type chunkReservation struct {
	videos *videoBudget
	next   progressive.Fetch

	mu          sync.Mutex // guards what follows
	rank        holding.Rank
	reservation *holding.Reservation
	ended       bool
}

// fetch is the [progressive.Fetch] of the stream. It can refuse only the first chunk.
func (c *chunkReservation) fetch(ctx context.Context, path string) (*web.Response, error) {
	resp, err := c.next(ctx, path)
	if err != nil || resp.Body == nil {
		return resp, err
	}
	if _, passed := resp.Body.(web.Drainer); passed { // the stream has a copy of its own
		path += " " + strconv.FormatUint(c.videos.copies.Add(1), 10)
	}
	if !c.move(path+resp.Get("ETag"), resp.Body.Len()) { // the tag tells the variants of a watermark apart
		resp.Close()
		return nil, holding.ErrFull
	}
	return resp, nil
}

func (c *chunkReservation) move(key string, size int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return true
	}
	before := c.reservation
	c.reservation = c.videos.reserve(key, size, c.rank)
	c.rank = holding.Begun
	before.Release()
	return c.reservation != nil
}

// mayPause is the MayPause of the stream. Viewers who shared their first chunk can outgrow the budget later.
func (c *chunkReservation) mayPause() bool {
	return c.videos.mayPause(!c.videos.held.Exceeds(holding.Paused))
}

func (c *chunkReservation) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	c.reservation.Release()
}

// mayPause reports whether the edge can go on waiting for a paused viewer, and counts a refusal. Fits says that the
// budget has room for what they hold.
func (b *videoBudget) mayPause(fits bool) bool {
	if fits && !b.shedder.EndsPauses() {
		return true
	}
	b.metrics.refused.WithLabelValues(reasonPaused).Inc()
	return false
}
