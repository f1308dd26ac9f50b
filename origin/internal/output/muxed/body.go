package muxed

import (
	"context"
	"net/http"
	"sort"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// maxHeld bounds the bytes of the segments that responses hold. Paused players make way at half of that.
const maxHeld = 256 << 20

// Files serves titles and spans as files. The zero value is ready for use.
type Files struct {
	held  atomic.Int64
	spans spans
	slots Chunks // that ranges of spans share
}

func (f *Files) hasRoom() bool { return f.held.Load() < maxHeld/2 }

// busy refuses a further response while the others hold all memory.
func (f *Files) busy() error {
	if f.held.Load() < maxHeld {
		return nil
	}
	e := response.Errorf(http.StatusServiceUnavailable, "busy", "too many viewers are reading videos as files from this origin: put an edge before it")
	e.RetryAfter = time.Second
	return e
}

// The pieces of a file follow each other, and are made one at a time.
type pieces struct {
	ends []int64 // the offset after each
	// read returns all bytes of a piece. some says that the response needs only some of them.
	read func(ctx context.Context, index int, some bool) ([]byte, error)
}

func (p *pieces) start(index int) int64 {
	if index == 0 {
		return 0
	}
	return p.ends[index-1]
}

// respond returns the response with a file, or with the ranges that the request has.
func (f *Files) respond(req *web.Request, of *pieces, header *web.Header, cacheControl string) *web.Response {
	resp := &web.Response{Status: http.StatusOK, Base: header, Header: web.NewHeader("Cache-Control", cacheControl)}
	resp.Body, resp.MayPause = f.body(of, 0, of.start(len(of.ends))), f.hasRoom
	return web.Select(req, resp)
}

// A body is a range of a file for one response, which holds one piece at a time.
type body struct {
	*response.Piecewise
	files *Files
	of    *pieces
	from  int64 // in the file
	index int   // of the piece that it holds; -1: none
	data  []byte
}

func (f *Files) body(of *pieces, from, n int64) *body {
	b := &body{files: f, of: of, from: from, index: -1}
	b.Piecewise = &response.Piecewise{Size: n, ReadAt: b.readAt, HasRoom: f.hasRoom, Done: func() { b.hold(-1, nil) }}
	return b
}

// Section implements [web.Sectioner]. Each section has its own memory.
func (b *body) Section(off, n int64) web.Body { return b.files.body(b.of, b.from+off, n) }

// start reads the first piece before the status is sent, so that a failure is an error response.
func (b *body) start(ctx context.Context) error {
	_, err := b.readAt(ctx, nil, 0)
	return err
}

func (b *body) readAt(ctx context.Context, into []byte, off int64) (int, error) {
	off += b.from
	ends := b.of.ends
	i := sort.Search(len(ends), func(i int) bool { return off < ends[i] })
	if i != b.index {
		data, err := b.of.read(ctx, i, b.of.start(i) < b.from || ends[i] > b.from+b.Size)
		if err != nil {
			return 0, err
		}
		b.hold(i, data)
	}
	return copy(into, b.data[off-b.of.start(i):]), nil
}

func (b *body) hold(index int, data []byte) {
	b.files.held.Add(int64(len(data) - len(b.data)))
	b.index, b.data = index, data
}
