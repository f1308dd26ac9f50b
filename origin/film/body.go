package film

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"weir/internal/blob"
	"weir/internal/web"
	"weir/origin/film/internal/manifest"
)

const (
	maxStreams = 512 // each has one block in memory
	streamWait = time.Second
)

// A body is a range of a stored file. It is read block by block while it is sent, and no byte is sent before its block
// was verified: damage cuts the response short. It is a [web.Sectioner].
type body struct {
	l      *Library
	id     versionID
	path   string
	size   int64 // of the file
	off, n int64

	// Of the one goroutine that reads.
	life   context.Context // ends at Close; nil: reading has not begun
	cancel context.CancelFunc
	from   io.ReadCloser // at the next block; nil: it has to be opened
	row    *manifest.Row
	next   int64 // block
	buf    []byte
	ready  []byte // verified, and not sent yet

	// Of readers that use View instead of Drain.
	load   sync.Once
	loaded context.Context // ends when whole and err are set
	stop   context.CancelFunc
	whole  []byte
	err    error
}

// Len implements [web.Body].
func (b *body) Len() int64 { return b.n }

// File implements [web.Body].
func (b *body) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Section implements [web.Sectioner].
func (b *body) Section(off, n int64) web.Body {
	return &body{l: b.l, id: b.id, path: b.path, size: b.size, off: b.off + off, n: n}
}

// begin reads the first block, unless that is done. Until then an error can still become the status of the response.
func (b *body) begin(ctx context.Context) error {
	if b.life != nil || b.n == 0 {
		return nil
	}
	wait := time.NewTimer(streamWait)
	defer wait.Stop()
	select {
	case b.l.streams <- struct{}{}:
	case <-wait.C:
		return errBusy
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	b.life, b.cancel = context.WithCancel(context.WithoutCancel(ctx)) // it is read on after the handler has returned
	defer context.AfterFunc(ctx, b.cancel)()
	b.next, b.buf = b.off/manifest.BlockBytes, make([]byte, min(b.size, manifest.BlockBytes))
	return b.readBlock()
}

// readBlock reads the next block into ready. If the open source fails, each is asked anew: a store closes a connection
// that a slow viewer leaves idle, and the other origin may have a sound copy.
func (b *body) readBlock() (err error) {
	if _, ok := b.sum(); !ok {
		if b.row, err = b.l.row(b.life, b.id, b.path, b.next); err != nil {
			return err
		}
	}
	want, _ := b.sum()
	at := b.next * manifest.BlockBytes
	block := b.buf[:min(manifest.BlockBytes, b.size-at)]
	if b.from == nil || manifest.ReadBlock(b.from, block, want) != nil {
		if err := b.reopen(at, block, want); err != nil {
			return err
		}
	}
	b.ready = block[max(0, b.off-at):min(int64(len(block)), b.off+b.n-at)]
	b.next++
	return nil
}

func (b *body) sum() (uint32, bool) {
	if b.row == nil {
		return 0, false
	}
	return b.row.Sum(b.next)
}

func (b *body) reopen(at int64, block []byte, want uint32) (failed error) {
	end := min(b.size, (b.off+b.n+manifest.BlockBytes-1)/manifest.BlockBytes*manifest.BlockBytes)
	var damage error
	for _, from := range b.l.sources() {
		b.closeSource()
		expected := b.l.shouldHave(from, b.id) // before the read: a copy into that store may finish meanwhile
		in, err := b.l.open(b.life, from, b.id.key(b.path), at, end-at)
		if err == nil {
			b.from, err = in, manifest.ReadBlock(in, block, want)
		}
		if err == nil {
			if damage != nil {
				b.l.noteDamage(b.id, b.path, damage)
			}
			return nil
		}
		if expected && errors.Is(err, blob.ErrNotFound) {
			err = fmt.Errorf("%w: %w", manifest.ErrDamaged, err)
		}
		if errors.Is(err, manifest.ErrDamaged) {
			damage = err
		}
		failed = b.l.worse(failed, from, err)
	}
	return failed
}

func (b *body) closeSource() {
	if b.from != nil {
		_ = b.from.Close() // it was only read
		b.from = nil
	}
}

// Drain implements [web.Drainer].
func (b *body) Drain(ctx context.Context, w io.Writer) (int64, error) {
	done, readErr, writeErr := b.copyTo(ctx, w)
	if readErr != nil && ctx.Err() == nil {
		b.l.failure(b.id, b.path, readErr)
	}
	if readErr != nil {
		return done, fmt.Errorf("%w: %w", web.ErrAborted, readErr)
	}
	return done, writeErr
}

func (b *body) copyTo(ctx context.Context, w io.Writer) (done int64, readErr, writeErr error) {
	if err := b.begin(ctx); err != nil || b.n == 0 {
		return 0, err, nil
	}
	defer context.AfterFunc(ctx, b.cancel)()
	for {
		n, err := w.Write(b.ready)
		if done += int64(n); err != nil || done == b.n {
			return done, nil, err
		}
		if err := b.readBlock(); err != nil {
			return done, err, nil
		}
	}
}

func (b *body) readAll(ctx context.Context) ([]byte, error) {
	all := bytes.NewBuffer(make([]byte, 0, b.n))
	_, err, _ := b.copyTo(ctx, all)
	return all.Bytes(), err
}

// loading starts to read all into memory, once, and returns what ends when that is done.
func (b *body) loading() context.Context {
	b.load.Do(func() {
		var done context.CancelFunc
		b.loaded, done = context.WithCancel(context.Background())
		ctx, stop := context.WithCancel(context.Background())
		b.stop = stop
		go func() {
			defer done()
			all := bytes.NewBuffer(make([]byte, 0, b.n))
			_, b.err = b.Drain(ctx, all)
			b.whole = all.Bytes()
		}()
	})
	return b.loaded
}

// View implements [web.Body].
func (b *body) View(off int64) ([]byte, web.State) {
	switch {
	case b.loading().Err() == nil:
		return nil, web.Open
	case b.err != nil:
		return nil, web.Aborted
	}
	return b.whole[min(off, b.n):], web.Complete
}

// Watch implements [web.Body].
func (b *body) Watch(_ int64, wake func()) (stop func()) {
	if b.loading().Err() != nil {
		wake()
		return func() {}
	}
	cancel := context.AfterFunc(b.loaded, wake)
	return func() { cancel() }
}

// Close implements [web.Body].
func (b *body) Close() {
	if b.stop != nil {
		b.stop()
		context.AfterFunc(b.loaded, b.release)
		return
	}
	b.release()
}

func (b *body) release() {
	if b.life != nil {
		b.closeSource()
		b.cancel()
		<-b.l.streams
	}
}
