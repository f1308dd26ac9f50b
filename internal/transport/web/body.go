package web

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
)

// A State says whether more of a [Body] may come.
type State uint8

// The states of a Body. Complete and Aborted are final.
const (
	Open     State = iota // more may come
	Complete              // all of it is there
	Aborted               // it was cut short, and must never look complete
)

func (s State) String() string { return [...]string{"open", "complete", "aborted"}[s] }

// ErrAborted says that a body was cut short.
var ErrAborted = errors.New("body aborted before its end")

// A Body is a payload that may still be growing. Many readers may share one;
// all methods are safe for concurrent use.
type Body interface {
	// Len returns the length in bytes of the whole payload, or -1 while it is
	// not known. It may be known before all the bytes are there.
	Len() int64

	// View returns bytes from offset off on, without a copy: as many as are contiguous in memory, and at least one
	// if there is any at off. They are valid until Close and must not be changed. Without bytes the state says why:
	// Open means that they may still come, Complete that off is the end, Aborted that they never come. With bytes it
	// is the state of the whole Body.
	View(off int64) ([]byte, State)

	// File returns the open file that holds the bytes from off on: n of them at
	// position pos, for sendfile. ok is false where there is no such file. Where there is one, View
	// returns its mapped pages from then on, and they are never written again: sockets may keep them beyond Close.
	File(off int64) (fd uintptr, pos, n int64, ok bool)

	// Watch calls wake once, as soon as View(off) returns bytes or a final state: from within Watch if it does so
	// already. Wake must not block nor call methods of the Body. After stop a wake that has begun may still arrive.
	Watch(off int64, wake func()) (stop func())

	// Close releases the bytes. The receiver of a Body calls it exactly once, when it needs no more of them.
	Close()
}

// A Drainer is a Body that is not in memory yet, but arrives from the network or lies on a disk. Drain writes all of
// it to w and keeps nothing, where View and Watch would first store it in memory. It returns how many bytes w got;
// the error is nil only if that was the whole payload. After Drain only Close may be called, and before it neither
// View nor Watch.
type Drainer interface {
	Body
	Drain(ctx context.Context, w io.Writer) (n int64, err error)
}

// A Sectioner is a Drainer with random access: Section returns a Body of the n bytes from off on, which reads nothing
// else. Both must be closed.
type Sectioner interface {
	Drainer
	Section(off, n int64) Body
}

// Bytes returns a complete Body of b, which must not change any more.
func Bytes(b []byte) Body { return bytesBody(b) }

// String returns a complete Body of s.
func String(s string) Body { return bytesBody(s) }

type bytesBody []byte

func (b bytesBody) Len() int64 { return int64(len(b)) }
func (b bytesBody) View(off int64) ([]byte, State) {
	if off >= int64(len(b)) {
		return nil, Complete
	}
	return b[off:], Complete
}
func (b bytesBody) File(int64) (uintptr, int64, int64, bool) { return 0, 0, 0, false }
func (b bytesBody) Watch(_ int64, wake func()) (stop func()) { wake(); return func() {} }
func (b bytesBody) Close()                                   {}
func (b bytesBody) WriteTo(w io.Writer) (int64, error)       { n, err := w.Write(b); return int64(n), err }

// Await is View that waits: it returns once there are bytes at off, or a final
// state, or ctx is done.
func Await(ctx context.Context, b Body, off int64) ([]byte, State, error) {
	for {
		p, st := b.View(off)
		if len(p) > 0 || st != Open {
			return p, st, nil
		}
		ready := make(chan struct{})
		stop := b.Watch(off, func() { close(ready) })
		select {
		case <-ready:
		case <-ctx.Done():
			stop()
			return nil, Open, context.Cause(ctx)
		}
	}
}

// Copy writes b from off on to w as the bytes arrive, and returns how many it
// wrote. The error is nil only if all of it was written: an aborted body is [ErrAborted], joined with the reason if the
// body knows one, and so is one that ends before off. It does not close b.
func Copy(ctx context.Context, w io.Writer, b Body, off int64) (int64, error) {
	if d, ok := b.(Drainer); ok {
		if off == 0 {
			return d.Drain(ctx, w)
		}
		if s, ok := b.(Sectioner); ok && off <= b.Len() {
			rest := s.Section(off, b.Len()-off)
			defer rest.Close()
			return Copy(ctx, w, rest, 0)
		}
		cut := &cutter{w: w, skip: off, left: math.MaxInt64}
		_, err := d.Drain(ctx, cut)
		if err == nil && cut.skip > 0 {
			err = ErrAborted
		}
		return cut.done, err
	}
	start := off
	for {
		p, st, err := Await(ctx, b, off)
		if err != nil {
			return off - start, err
		}
		if len(p) == 0 {
			if st == Complete && off == start && off > 0 {
				if p, _ := b.View(off - 1); len(p) == 0 {
					st = Aborted // it ended before off
				}
			}
			if st == Aborted {
				return off - start, AbortReason(b)
			}
			return off - start, nil
		}
		n, err := w.Write(p)
		off += int64(n)
		if err != nil {
			return off - start, err
		}
	}
}

// AbortReason returns why b was aborted, as an error that is [ErrAborted].
func AbortReason(b Body) error {
	if e, ok := b.(interface{ Err() error }); ok {
		if err := e.Err(); err != nil {
			return errors.Join(ErrAborted, err)
		}
	}
	return ErrAborted
}

// ErrTooLarge says that a payload has more bytes than its reader allows.
var ErrTooLarge = errors.New("payload too large")

// ReadAll waits for the end of b and returns a copy of all its bytes, at most
// limit; more is [ErrTooLarge], with the first limit bytes. It does not close b.
func ReadAll(ctx context.Context, b Body, limit int64) ([]byte, error) {
	return AppendAll(ctx, nil, b, limit)
}

// AppendAll is [ReadAll] that appends the bytes to dst.
func AppendAll(ctx context.Context, dst []byte, b Body, limit int64) ([]byte, error) {
	buf := bytes.NewBuffer(dst)
	_, err := Copy(ctx, &limitWriter{buf, limit}, b, 0)
	return buf.Bytes(), err
}

// Fetch sends req to h and reads a response of at most limit bytes. Any status but 200 is an error. The status is
// returned too, and is 0 without a response.
func Fetch(ctx context.Context, h Handler, req *Request, limit int64) (body []byte, status int, err error) {
	resp, err := h.Serve(ctx, req)
	if err != nil {
		return nil, 0, err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return nil, resp.Status, fmt.Errorf("answered %d", resp.Status)
	}
	body, err = ReadAll(ctx, resp.Body, limit)
	return body, resp.Status, err
}

type limitWriter struct {
	w    io.Writer
	left int64
}

func (l *limitWriter) Write(p []byte) (int, error) {
	if int64(len(p)) > l.left {
		n, _ := l.w.Write(p[:l.left])
		l.left = 0
		return n, ErrTooLarge
	}
	l.left -= int64(len(p))
	return l.w.Write(p)
}

// NewReader returns an io.Reader that follows b from off on until its end; an
// aborted body reads as [ErrAborted], never as io.EOF. It does not close b.
func NewReader(ctx context.Context, b Body, off int64) io.Reader {
	return &reader{ctx: ctx, b: b, off: off}
}

type reader struct {
	ctx context.Context
	b   Body
	off int64
}

// Read implements [io.Reader].
func (r *reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	v, st, err := Await(r.ctx, r.b, r.off)
	switch {
	case err != nil:
		return 0, err
	case len(v) > 0:
		n := copy(p, v)
		r.off += int64(n)
		return n, nil
	case st == Aborted:
		return 0, AbortReason(r.b)
	}
	return 0, io.EOF
}
