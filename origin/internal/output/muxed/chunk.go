package muxed

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"path"
	"strconv"
	"sync"
	"time"

	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/output/frames"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
)

const (
	// A chunk is kept for the edges and viewers that request it at about the same time.
	keepFor   = 10 * time.Second
	keptBytes = 64 << 20
	// makeWithin bounds the reading of a chunk's segments, which no single request may cancel.
	makeWithin = 20 * time.Second
)

// Chunks makes the chunks of all titles. The zero value is ready for use.
type Chunks struct {
	scratch spool.Slab // for the segments that are being read

	mu    sync.Mutex // guards what follows
	kept  map[string]*making
	bytes int
}

type making struct {
	done chan struct{} // closed when the rest is set
	chunk
	err error
}

type chunk struct {
	packets []byte
	header  *web.Header
	left    time.Duration
	fields  []string
}

func newChunk(packets []byte, key int, next frames.Position) chunk {
	h := response.MediaHeader("video/mp2t", fmt.Sprintf("%x-%x", len(packets), crc32.ChecksumIEEE(packets)))
	h.Add(progressive.NextField, progressive.ChunkName(next.Number, next.Time))
	if key >= 0 {
		h.Add(progressive.KeyField, strconv.Itoa(key))
	}
	return chunk{packets: packets, header: h}
}

// Serve responds with a chunk, and waits for it at the live edge. If no segment starts at that position, the chunk is
// the pause until the next one that does. So each segment has one chunk, wherever its viewers come from.
func (c *Chunks) Serve(ctx context.Context, req *web.Request, sel media.Selection, renderings response.Counter) (*web.Response, media.Caching, error) {
	var at frames.Position
	at.Number, at.Time, _ = progressive.ParseChunk(path.Base(req.Path))
	since := time.Now()
	f, err := frames.Find(ctx, sel.Whole, sel.Track, at)
	if errors.Is(err, frames.ErrEnded) {
		err = response.Gone("ended", "the stream has ended", response.Soon)
	}
	if err != nil {
		return nil, media.Caching{}, err
	}
	key := fmt.Sprint(sel.Title, twins.Mark(sel.Whole), "/", sel.Track, at, f.At(), f.Name())
	made, err := c.get(ctx, key, func(ctx context.Context) (chunk, error) {
		renderings.Inc()
		scratch := c.scratch.NewArena()
		defer scratch.Free()
		return render(ctx, f, at, scratch)
	})
	if err != nil {
		return nil, media.Caching{}, err
	}
	resp := response.Media(req, web.Bytes(made.packets), made.header, made.left)
	return resp, media.Caching{Held: time.Since(since), Fields: made.fields}, nil
}

func render(ctx context.Context, f *frames.Found, at frames.Position, scratch *spool.Arena) (c chunk, _ error) {
	x, err := f.Read(ctx, scratch)
	if web.StatusOf(err) == http.StatusNotFound {
		next := f.Next()
		return c, &response.Refusal{Status: http.StatusNotFound, Reason: web.ReasonOf(err), Text: err.Error(), Keep: response.Soon,
			Fields: []string{progressive.NextField, progressive.ChunkName(next.Number, next.Time)}}
	} else if err != nil {
		return c, err
	}
	if m := mpegts.NewMuxer(x.Streams); at == x.At {
		packets, key := m.Chunk(x.Frames, at.Time, x.Next.Time)
		c = newChunk(packets, key, x.Next)
	} else {
		c = newChunk(m.Pause(at.Time, x.At.Time), -1, x.At)
	}
	if x.At.Number > at.Number {
		c.header.Add(progressive.SkipsField, strconv.FormatUint(x.At.Number-at.Number, 10))
	}
	c.header.Add(progressive.FormatField, string(formatOf(x)))
	c.left, c.fields = x.Left, x.Fields
	return c, nil
}

// get returns a chunk that is made once for all requests of that time.
func (c *Chunks) get(ctx context.Context, key string, build func(context.Context) (chunk, error)) (chunk, error) {
	c.mu.Lock()
	m := c.kept[key]
	if m == nil {
		m = &making{done: make(chan struct{})}
		if c.kept == nil {
			c.kept = map[string]*making{}
		}
		c.kept[key] = m
		go func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), makeWithin)
			defer cancel()
			defer c.finish(key, m)
			m.chunk, m.err = build(ctx)
		}()
	}
	c.mu.Unlock()
	select {
	case <-m.done:
		return m.chunk, m.err
	case <-ctx.Done():
		return chunk{}, context.Cause(ctx)
	}
}

// finish hands a chunk to its requests, and keeps it if there is room. It is deferred, and no server would catch a panic.
func (c *Chunks) finish(key string, m *making) {
	if v := recover(); v != nil {
		m.err = fmt.Errorf("BUG: the remuxer panicked: %v", v)
	}
	defer close(m.done)
	c.mu.Lock()
	defer c.mu.Unlock()
	size := cap(m.packets) + 1<<10
	if m.err != nil || c.bytes+size > keptBytes {
		delete(c.kept, key)
		return
	}
	c.bytes += size
	time.AfterFunc(keepFor, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.kept, key)
		c.bytes -= size
	})
}
