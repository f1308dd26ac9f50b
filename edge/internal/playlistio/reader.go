// Package playlistio reads the text of playlists from HTTP responses.
//
// It bounds the memory that all playlists being read take together. A playlist that is too long is
// not lost: its response can still be passed on whole.
package playlistio

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"weir/internal/transport/web"
)

// Reader reads playlists from responses, within bounds for all of them together.
type Reader struct {
	Taken atomic.Int64 // bytes reserved for playlists that are being read
}

// Reading returns how many bytes are reserved for playlists that are being read.
func (b *Reader) Reading() int64 { return b.Taken.Load() }

// MaxReading bounds the bytes of all playlists that are being read at once. Playlists beyond that
// are passed on unread.
const MaxReading = 64 << 20

// Whole reads the body of a response of at most most bytes, and closes it. If the body is longer,
// Whole returns nil and a response that still has the whole body.
func (b *Reader) Whole(ctx context.Context, resp *web.Response, most int) ([]byte, *web.Response, error) {
	if resp.Body.Len() > int64(most) {
		return nil, resp, nil
	}
	buf := &boundedBuffer{reading: &b.Taken, most: most, p: []byte{}} // not nil: an empty body counts as read
	if d, ok := resp.Body.(web.Drainer); ok {
		return readStream(ctx, resp, d, buf)
	}
	defer buf.release()
	_, err := web.Copy(ctx, buf, resp.Body, 0)
	if errors.Is(err, errTooLong) {
		return nil, resp, nil // the body can be read again
	}
	resp.Body.Close()
	if err != nil {
		return nil, nil, err
	}
	return buf.p, resp, nil
}

var errTooLong = errors.New("playlist too long")

// boundedBuffer collects a body within the limits of its Reader.
type boundedBuffer struct {
	reading *atomic.Int64 // bytes that all buffers have reserved
	most    int
	p       []byte
	taken   int64 // bytes that this one has reserved
}

func (g *boundedBuffer) Write(p []byte) (int, error) {
	if len(g.p)+len(p) > g.most {
		return 0, errTooLong
	}
	if more := int64(len(g.p)+len(p)) - g.taken; more > 0 {
		more = max(more, min(g.taken, 256<<10))
		if g.reading.Add(more) > MaxReading {
			g.reading.Add(-more)
			return 0, errTooLong
		}
		g.taken += more
	}
	g.p = append(g.p, p...)
	return len(p), nil
}

// release returns the reserved bytes.
func (g *boundedBuffer) release() {
	g.reading.Add(-g.taken)
	g.taken = 0
}

// readStream reads a body that can only be read once into buf. If the body is too long, the read
// pauses until the rest is wanted.
func readStream(ctx context.Context, resp *web.Response, d web.Drainer, buf *boundedBuffer) ([]byte, *web.Response, error) {
	t := &PartialBody{Drainer: d, buf: buf, full: make(chan struct{}), sink: make(chan sink, 1), done: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	go func() {
		defer close(t.done)
		_, t.err = d.Drain(t.ctx, t)
	}()
	select {
	case <-t.full:
		resp.Body = t
		return nil, resp, nil
	case <-t.done:
	}
	select {
	case <-t.full: // the body ended while the buffer was full: it is truncated
		resp.Body = t
		return nil, resp, nil
	default:
	}
	t.Close()
	if t.err != nil {
		return nil, nil, t.err
	}
	return buf.p, resp, nil
}

// PartialBody is a body whose beginning is in memory and whose rest is still to be read.
type PartialBody struct {
	web.Drainer
	ctx    context.Context // of the goroutine that reads
	cancel context.CancelCauseFunc
	buf    *boundedBuffer
	once   sync.Once
	full   chan struct{} // closed when buf is full
	sink   chan sink     // where the rest is written to
	done   chan struct{} // closed when the goroutine has ended
	err    error         // of the goroutine; read after done

	to *sink // used only by the goroutine
}

type sink struct {
	w io.Writer
	n int64
}

// Write implements [io.Writer] for the goroutine that reads: into the buffer first, and then to the
// sink.
func (t *PartialBody) Write(p []byte) (int, error) {
	if t.to == nil {
		if n, err := t.buf.Write(p); err == nil {
			return n, nil
		}
		close(t.full)
		select {
		case s := <-t.sink:
			t.to = &s
		case <-t.ctx.Done():
			return 0, context.Cause(t.ctx)
		}
		if err := t.to.write(t.buf.p); err != nil {
			return 0, err
		}
		t.buf.release()
		t.buf.p = nil
	}
	if err := t.to.write(p); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (s *sink) write(p []byte) error {
	n, err := s.w.Write(p)
	s.n += int64(n)
	return err
}

// Drain implements [web.Drainer]: it writes the buffer and then the rest to w.
func (t *PartialBody) Drain(ctx context.Context, w io.Writer) (int64, error) {
	if ctx.Err() != nil { // AfterFunc may run only when all is written
		return 0, context.Cause(ctx)
	}
	t.sink <- sink{w: w}
	stop := context.AfterFunc(ctx, func() { t.cancel(context.Cause(ctx)) })
	defer stop()
	<-t.done
	if t.to == nil {
		return 0, t.err
	}
	return t.to.n, t.err
}

// Err returns why the body was aborted, if known.
func (t *PartialBody) Err() error { return web.AbortReason(t.Drainer) }

// Close implements [web.Body] and stops the read.
func (t *PartialBody) Close() {
	t.once.Do(func() {
		t.cancel(web.ErrAborted)
		<-t.done
		t.buf.release()
		t.Drainer.Close()
	})
}

// Gunzip decompresses p, up to most bytes.
func Gunzip(p []byte, most int64) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(p))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(r, most+1))
	if err == nil && int64(len(text)) > most {
		err = web.ErrTooLarge
	}
	return text, err
}

// TextOf reads the text of a response that is a playlist. It does not close the body.
func TextOf(ctx context.Context, resp *web.Response, most int64) ([]byte, error) {
	p, err := web.ReadAll(ctx, resp.Body, most)
	if err == nil && strings.EqualFold(resp.Get("Content-Encoding"), "gzip") {
		return Gunzip(p, most)
	}
	return p, err
}
