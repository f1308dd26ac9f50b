// Package logqueue writes log lines in the background, so that logging never blocks.
//
// It promises that [Writer.Write] returns at once, whatever happens to the output: a pipe that is
// full or closed, a disk that is full or hangs, a terminal that was stopped. Lines are written whole
// and in order. When the queue is full lines are dropped and counted, and a line in their place says
// how many they were.
package logqueue

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	defaultBytes = 1 << 20
	defaultFlush = 2 * time.Second
)

// Options configures a Writer.
type Options struct {
	To    io.Writer     // required: the output. It may block for ever
	Bytes int           // size of the queue; 0: 1 MiB
	Flush time.Duration // how long Close waits for the output; 0: 2 s

	// Lost writes the line that stands for n dropped ones; nil: a plain sentence.
	Lost       func(to io.Writer, n int64)
	Registerer prometheus.Registerer // nil: no metrics
}

// A Writer queues whole lines and writes them in the background. While there are any it has one
// goroutine, which may hang in a write that nothing can interrupt; otherwise it has none.
type Writer struct {
	o       Options
	closing chan struct{} // closed by Close
	born    time.Time
	moved   atomic.Int64 // when something was last written or began to wait, in ns since born, and 1; 0: nothing waits

	mu         sync.Mutex    // guards what follows
	queue      []byte        // lines that wait
	busy       []byte        // lines that are being written
	missed     int64         // lines that found no room behind those of queue
	lost       int64         // lines, in all
	writingOut chan struct{} // closed when the goroutine ends; nil: there is none
	trouble    error         // why nothing is written; nil: the write takes long
	closed     bool

	torn bool // of the goroutine alone: what was written last ended within a line
}

// New returns a Writer.
func New(o Options) (*Writer, error) {
	if o.To == nil {
		return nil, errors.New("logqueue: Options.To must be given")
	}
	o.Bytes, o.Flush = cmp.Or(o.Bytes, defaultBytes), cmp.Or(o.Flush, defaultFlush)
	if o.Lost == nil {
		o.Lost = func(to io.Writer, n int64) {
			fmt.Fprintf(to, "%d lines are missing here: they were not read in time\n", n)
		}
	}
	w := &Writer{o: o, closing: make(chan struct{}), born: time.Now()}
	register(o.Registerer, w)
	return w, nil
}

// Write implements [io.Writer]. It keeps nothing of p, never waits and never fails.
func (w *Writer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.closed:
		w.lost++
		return len(p), nil
	case w.missed > 0 || len(w.queue)+len(w.busy)+len(p) > w.o.Bytes:
		// After a dropped line all are dropped until the queue is written: one line then stands for
		// all of them, in their place.
		w.missed++
		w.lost++
	default:
		w.queue = append(w.queue, p...)
	}
	if w.writingOut == nil {
		w.writingOut = make(chan struct{})
		w.move()
		go w.writeOut(w.writingOut)
	}
	return len(p), nil
}

// Lost returns how many lines were lost.
func (w *Writer) Lost() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost
}

// Behind returns how long lines have waited without any being written, and why if that is known.
func (w *Writer) Behind() (time.Duration, error) {
	moved := w.moved.Load()
	if moved == 0 {
		return 0, nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.born) - time.Duration(moved-1), w.trouble
}

// Close writes what is queued, unless the output fails or takes too long. Lines that come later are
// dropped.
func (w *Writer) Close() error {
	w.mu.Lock()
	writingOut := w.writingOut
	if !w.closed {
		w.closed = true
		close(w.closing)
	}
	w.mu.Unlock()
	if writingOut == nil {
		return nil
	}
	bound := time.NewTimer(w.o.Flush)
	defer bound.Stop()
	select {
	case <-writingOut:
		return nil
	case <-bound.C:
		return errors.New("logqueue: the output hangs: queued lines are lost")
	}
}
