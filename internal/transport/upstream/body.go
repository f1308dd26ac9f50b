package upstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// A body is the body of a response that is still arriving. Drain passes it on and keeps nothing of it; the
// first View or Watch starts a goroutine that stores it in memory for any number of readers.
type body struct {
	client *Client
	pool   *pool
	in     *http.Response
	start  time.Time
	cancel context.CancelCauseFunc
	length int64 // announced; -1: none

	mu      sync.Mutex
	buf     *spool.Buffer // guarded by mu until set; nil: it is not stored
	used    bool          // guarded by mu; Drain or store reads it
	closed  bool          // guarded by mu
	closer  sync.Once
	outcome string // why the transfer failed, "": it did not; written by the goroutine that reads
}

// Len implements [web.Body].
func (b *body) Len() int64 {
	if buf := b.buffered(); buf != nil {
		return buf.Len()
	}
	return b.length
}

func (b *body) buffered() *spool.Buffer {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf
}

// View implements [web.Body].
func (b *body) View(off int64) ([]byte, web.State) { return b.buffer().View(off) }

// Watch implements [web.Body].
func (b *body) Watch(off int64, wake func()) (stop func()) { return b.buffer().Watch(off, wake) }

// File implements [web.Body].
func (b *body) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Err returns why the body was aborted.
func (b *body) Err() error {
	if buf := b.buffered(); buf != nil {
		return buf.Err()
	}
	return nil
}

// buffer returns the buffer in which the body is stored, and starts to store it if need be.
func (b *body) buffer() *spool.Buffer {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.buf != nil {
		return b.buf
	}
	if b.used || b.closed {
		panic("BUG: upstream: View or Watch of a body after Drain or Close")
	}
	b.used = true
	var w *spool.Writer
	w, b.buf = b.client.opts.Slab.New(max(b.length, 0))
	if b.length >= 0 {
		w.SetLen(b.length)
	}
	go b.store(w)
	return b.buf
}

// store reads the body into w. Close ends it.
func (b *body) store(w *spool.Writer) {
	r := b.reader()
	_, err := w.ReadFrom(r)
	r.stop()
	if err != nil {
		w.Abort(err)
	} else if err := w.Complete(); err != nil {
		b.client.log.Debug("response body of upstream is not complete", "error", err)
	}
	b.finish()
}

// drainSize is how much Drain reads at a time. Each piece is handed to an event loop and back, which costs as much
// as to copy several KiB.
const drainSize = 128 << 10

var drainBuffers = sync.Pool{New: func() any { return new([drainSize]byte) }}

// Drain implements [web.Drainer]. It also works after View or Watch, so that a handler can wait for a body before it
// returns it to a listener.
func (b *body) Drain(ctx context.Context, w io.Writer) (int64, error) {
	if buf := b.buffered(); buf != nil {
		return web.Copy(ctx, w, buf, 0)
	}
	b.mu.Lock()
	if b.used || b.closed {
		b.mu.Unlock()
		panic("BUG: upstream: Drain of a body in use")
	}
	b.used = true
	b.mu.Unlock()
	stop := context.AfterFunc(ctx, func() { b.cancel(context.Cause(ctx)) })
	defer stop()
	r := b.reader()
	defer r.stop()
	buf := drainBuffers.Get().(*[drainSize]byte)
	defer drainBuffers.Put(buf)
	n, err := io.CopyBuffer(w, r, buf[:])
	if err == nil && b.length >= 0 && n != b.length {
		err = errors.Join(web.ErrAborted, fmt.Errorf("got %d bytes of %d", n, b.length))
	}
	return n, err
}

// Close implements [web.Body]. It ends the transfer, and closes the connection unless all of the body has
// arrived.
func (b *body) Close() {
	b.closer.Do(func() {
		b.mu.Lock()
		b.closed = true
		buf, used := b.buf, b.used
		if !used && b.length != 0 {
			b.outcome = "cancelled"
		}
		b.mu.Unlock()
		if !used && b.worthReading() {
			go b.readRest() // ends within restTimeout
			return
		}
		if buf != nil { // store calls finish, now at the latest
			b.cancel(errClosed)
			buf.Close()
			return
		}
		b.finish()
	})
}

// discard closes a body that no caller has got. The request is counted by outcome.
func (b *body) discard(outcome string) {
	b.used, b.outcome = true, outcome
	b.Close()
}

// The rest of a short body, as those of errors are, is read if it comes at once: then its connection can be
// used again.
const (
	maxRest     = 16 << 10
	restTimeout = 200 * time.Millisecond
)

func (b *body) worthReading() bool {
	return b.length > 0 && b.length <= maxRest || b.length < 0 && b.in.StatusCode >= 300
}

func (b *body) readRest() {
	timeout := time.AfterFunc(restTimeout, func() { b.cancel(errClosed) })
	_, _ = io.CopyN(io.Discard, b.in.Body, maxRest+1) // finish keeps the connection only after io.EOF
	timeout.Stop()
	b.finish()
}

// finish returns the connection to the pool, or closes it, and counts the request.
func (b *body) finish() {
	_ = b.in.Body.Close() // before cancel: a body read to its end leaves its connection usable
	b.cancel(errClosed)
	b.client.metrics.count(b.outcome, b.start) // before release: once nothing is in flight all is counted
	b.client.release(b.in.Request.Context(), b.pool)
}

// headBody is the body of a response to HEAD: a length and no bytes.
type headBody int64

func (b headBody) Len() int64                                   { return int64(b) }
func (headBody) View(int64) ([]byte, web.State)                 { return nil, web.Aborted }
func (headBody) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }
func (headBody) Watch(_ int64, wake func()) (stop func())       { wake(); return func() {} }
func (headBody) Close()                                         {}
