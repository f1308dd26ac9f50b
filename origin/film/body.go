package film

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
	"weir/origin/film/internal/manifest"
	"weir/origin/internal/response"
)

// maxStreams responses keep a block and a connection to the store while they wait for their clients.
const maxStreams = 512

// streams bounds the memory and the connections of responses, so that a slow client holds nothing that others need.
// A response that gets no stream is not refused: it copies its pieces out of a cache of blocks, whose loads never wait
// for a client.
type streams struct {
	open   chan struct{} // a slot for each response that has a stream
	loads  chan struct{} // a slot for each response that is reading from blocks
	blocks *loadcache.Cache
}

func newStreams() streams {
	return streams{open: make(chan struct{}, maxStreams), loads: make(chan struct{}, maxLoads), blocks: newCache()}
}

// A body is a range of a stored file. It is read block by block while it is sent, and no byte is sent before its block
// was verified: damage cuts the response short. It is a [web.Sectioner].
type body struct {
	l      *reader
	id     versionID
	path   string
	size   int64 // of the file
	off, n int64

	// Of the one goroutine that reads.
	life   context.Context // ends at Close; nil: reading has not begun
	cancel context.CancelFunc
	from   io.ReadCloser // at the next block; nil: it has to be opened
	row    *manifest.Row
	stream bool  // it has a slot of streams.open
	sent   int64 // bytes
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

// MayPause implements [response.Pausable]: paused players make way before the streams run out.
func (b *body) MayPause() bool { return len(b.l.streams.open) < maxStreams*3/4 }

// Start reads the first block before the status of the response is sent, which an error then becomes.
func (b *body) Start(ctx context.Context) error {
	return b.l.viewerError(ctx, b.id, b.path, b.begin(ctx))
}

// begin reads the first block, unless that is done.
func (b *body) begin(ctx context.Context) error {
	if b.life != nil || b.n == 0 {
		return nil
	}
	b.life, b.cancel = context.WithCancel(context.WithoutCancel(ctx)) // it is read on after the handler has returned
	defer context.AfterFunc(ctx, b.cancel)()
	return b.fill()
}

// fill reads the next bytes into ready.
func (b *body) fill() error {
	if !b.stream {
		select {
		case b.l.streams.open <- struct{}{}:
			b.stream, b.buf = true, nil
		default:
		}
	}
	read, pos := b.sharedBlock, b.off+b.sent
	if b.stream {
		read = b.readBlock
	}
	block, err := read(pos / manifest.BlockBytes)
	if err != nil {
		return err
	}
	rest := block[pos%manifest.BlockBytes:]
	b.ready = rest[:min(int64(len(rest)), b.n-b.sent)]
	if !b.stream {
		b.buf = append(b.buf[:0], b.ready[:min(int64(len(b.ready)), response.PieceSize(b.sent))]...)
		b.ready = b.buf
	}
	return nil
}

// sharedBlock returns a block from the cache. The caller must not keep it while it waits for a client.
func (b *body) sharedBlock(i int64) ([]byte, error) {
	select {
	case b.l.streams.loads <- struct{}{}:
		defer func() { <-b.l.streams.loads }()
	case <-time.After(readTimeout):
		return nil, loadcache.ErrBusy
	case <-b.life.Done():
		return nil, context.Cause(b.life)
	}
	key := b.id.key(b.path) + "#" + strconv.FormatInt(i, 10)
	return loadcache.Load(b.life, b.l.streams.blocks, key, loadcache.Forever, func(ctx context.Context) ([]byte, int64, error) {
		one := &body{l: b.l, id: b.id, path: b.path, size: b.size, off: i * manifest.BlockBytes, n: 1, life: ctx}
		defer one.closeSource()
		block, err := one.readBlock(i)
		return block, int64(len(block)), err
	})
}

// readBlock reads the block that is next in the open source into buf. If that source fails, each is tried anew: a store
// closes a connection that a slow viewer leaves idle, and the other origin may have an intact copy.
func (b *body) readBlock(i int64) (block []byte, err error) {
	if _, ok := b.sum(i); !ok {
		if b.row, err = b.l.row(b.life, b.id, b.path, i); err != nil {
			return nil, err
		}
	}
	if b.buf == nil {
		b.buf = make([]byte, min(b.size, manifest.BlockBytes))
	}
	want, _ := b.sum(i)
	at := i * manifest.BlockBytes
	block = b.buf[:min(manifest.BlockBytes, b.size-at)]
	if b.from == nil || manifest.ReadBlock(b.from, block, want) != nil {
		err = b.reopen(at, block, want)
	}
	return block, err
}

func (b *body) sum(block int64) (uint32, bool) {
	if b.row == nil {
		return 0, false
	}
	return b.row.Sum(block)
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
				b.l.reportDamage(b.id, b.path, damage)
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
		b.sent += int64(n)
		if err != nil || b.sent == b.n {
			return b.sent, nil, err
		}
		if err := b.fill(); err != nil {
			return b.sent, err, nil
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
	}
	if b.stream {
		<-b.l.streams.open
	}
}
