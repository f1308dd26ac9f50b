package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"
)

// uploadStall is how long an origin may take no byte of an upload, or take to answer it.
const uploadStall = time.Minute

// Upload sends rest, which is the job's source from j.Received on. It may take any time while it advances. After an
// error the caller asks the job what has arrived, and calls again: the client then sends smaller pieces, since a proxy
// may limit bodies. An error with [ReasonProxyLimit] says that no piece is small enough.
func (c *Client) Upload(ctx context.Context, j Job, rest io.Reader) (a Job, err error) {
	for at := j.Received; ; {
		size := min(j.Size-at, c.pieces.next())
		query := url.Values{"id": {j.ID}, "offset": {strconv.FormatInt(at, 10)}}
		err = c.put(ctx, jobPath(j.Film)+"/source?"+query.Encode(), "application/octet-stream", io.LimitReader(rest, size), size, &a)
		if err != nil {
			return a, c.pieces.failed(size, err)
		}
		c.pieces.arrived(size)
		at += size
		if at >= j.Size || a.State != JobUploading || a.Received != at {
			return a, nil
		}
	}
}

const (
	firstPiece    = 1 << 20 // nginx takes this much unless it is told otherwise
	smallestPiece = 16 << 10
)

// pieces says how many bytes each request of an upload has. That is all of them until a request fails. Then the pieces
// start small and double.
type pieces struct {
	mu   sync.Mutex // guards what follows
	size int64      // 0: all
	most int64      // half of the last that a proxy has refused; 0: it has refused none
}

func (p *pieces) next() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.size == 0 {
		return math.MaxInt64
	}
	return p.size
}

func (p *pieces) arrived(size int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if size == p.size && (p.most == 0 || 2*size <= p.most) {
		p.size *= 2
	}
}

// failed notes that a piece did not arrive, and returns the error for the caller. Some proxies close the connection
// rather than refuse a body, so every failure counts.
func (p *pieces) failed(size int64, err error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	half := max(smallestPiece, size/2)
	p.size = min(half, firstPiece)
	if e, ok := errors.AsType[*Error](err); ok && e.Reason == ReasonProxyLimit && size > smallestPiece {
		p.most = half
		return fmt.Errorf("a proxy refuses requests of %d bytes", size)
	}
	return err
}

// put sends a body that may take any time while it advances.
func (c *Client) put(ctx context.Context, target, contentType string, body io.Reader, size int64, response any) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(uploadStall, func() { cancel(fmt.Errorf("the upload has stalled for %v", uploadStall)) })
	defer stall.Stop()
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, c.base+target, &advancing{body, stall})
	if err != nil {
		return err
	}
	req.ContentLength = size
	req.Header.Set("Content-Type", contentType)
	_, err = c.send(req, response)
	return err
}

// advancing puts off a timer at each read.
type advancing struct {
	from  io.Reader
	stall *time.Timer
}

// Read implements [io.Reader].
func (a *advancing) Read(p []byte) (int, error) {
	defer a.stall.Reset(uploadStall)
	return a.from.Read(p)
}
