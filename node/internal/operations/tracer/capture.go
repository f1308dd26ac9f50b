package tracer

import (
	"context"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"weir/internal/base/lru"
	"weir/internal/protocol/api"
)

// keptPieces is how much of a file is in memory. It covers what FFmpeg reads again after it has looked at the end.
const keptPieces = 32

// A capture is a file that stays with the operator, whose client sends each piece that FFmpeg is about to read. So FFmpeg
// can seek in it, and a long one costs no more than what is read of it.
type capture struct {
	size int64

	mu       sync.Mutex // guards what follows
	pieces   *lru.List[int64, []byte]
	wanted   []int64       // the offset of each reader that waits, the latest last
	changed  chan struct{} // is closed and replaced at each change
	received int64
	lastSent time.Time
	closed   bool
}

func newCapture(size int64) *capture {
	return &capture{size: size, pieces: lru.New[int64, []byte](), changed: make(chan struct{})}
}

// wake tells all who wait of a change. The caller holds c.mu.
func (c *capture) wake() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// await waits until holds does, the capture is closed or ctx is done. The caller holds c.mu.
func (c *capture) await(ctx context.Context, holds func() bool) {
	for !holds() && !c.closed && ctx.Err() == nil {
		changed := c.changed
		c.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
}

func (c *capture) sizeAt(offset int64) int64 { return min(api.TracePiece, c.size-offset) }

// wish returns the piece to send next, or nil. A reader that FFmpeg has left by a seek may still wait, so the latest
// comes first. The caller holds c.mu.
func (c *capture) wish() *api.TraceWanted {
	for _, offset := range slices.Backward(c.wanted) {
		if !c.pieces.Contains(offset) {
			return &api.TraceWanted{Offset: offset, Size: c.sizeAt(offset)}
		}
	}
	return nil
}

func (c *capture) status() (_ *api.TraceWanted, received int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.wish(), c.received
}

// silence returns for how long no piece has arrived.
func (c *capture) silence() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.lastSent)
}

func (c *capture) awaitWish(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.await(ctx, func() bool { return c.wish() != nil })
}

func (c *capture) put(offset int64, piece []byte) error {
	if offset < 0 || offset >= c.size || offset%api.TracePiece != 0 {
		return api.Invalid("offset", "must be the offset of wanted")
	}
	if want := c.sizeAt(offset); int64(len(piece)) != want {
		return api.BadRequest("the piece at %d has %d bytes, and not %d", offset, want, len(piece))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil
	}
	c.pieces.Add(offset, piece)
	if c.pieces.Len() > keptPieces {
		c.pieces.RemoveOldest()
	}
	c.received += int64(len(piece))
	c.lastSent = time.Now()
	c.wake()
	return nil
}

// piece returns the one at an offset, once the client has sent it.
func (c *capture) piece(ctx context.Context, offset int64) ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wanted = append(c.wanted, offset)
	c.wake()
	c.await(ctx, func() bool { return c.pieces.Contains(offset) })
	own := slices.Index(c.wanted, offset)
	c.wanted = slices.Delete(c.wanted, own, own+1)
	piece, ok := c.pieces.Get(offset)
	if !ok {
		return nil, io.ErrClosedPipe
	}
	return piece, nil
}

// close frees the pieces.
func (c *capture) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.pieces.Purge()
	c.wake()
}

// ServeHTTP gives FFmpeg the file, or a range of it.
func (c *capture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Time{}, io.NewSectionReader(captureReader{r.Context(), c}, 0, c.size))
}

// A captureReader reads a capture for one request.
type captureReader struct {
	ctx  context.Context
	from *capture
}

// ReadAt implements [io.ReaderAt], for a caller that stays within the file.
func (r captureReader) ReadAt(p []byte, offset int64) (n int, _ error) {
	for n < len(p) {
		at := offset + int64(n)
		piece, err := r.from.piece(r.ctx, at-at%api.TracePiece)
		if err != nil {
			return n, err
		}
		n += copy(p[n:], piece[at%api.TracePiece:])
	}
	return n, nil
}
