package encoder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/hlsinput"
	"weir/encoder/internal/transmux"
)

// openTimeout is how long an input may take to deliver its first frames, unless it listens for its source.
const openTimeout = 15 * time.Second

// fragmentTimeout is how long endless MP4 may pause. It sends a GOP at a time, and x264's last ten seconds by default.
const fragmentTimeout = 13 * time.Second

// The reasons for which weir ends a reading although the source may continue.
var (
	errStreamsChanged = errors.New("the source's streams have changed")
	errRecode         = errors.New("the source has a track that FFmpeg has to convert")
	errStalled        = errors.New("timed out waiting for a frame")
	errAudioReturned  = errors.New("an audio track of the source has started")
	// The source may have changed in a way that only a decoder notices.
	errUndecodable = errors.New("the encoder failed on the source's media")
)

// isSourceChange reports whether the source continues, but needs a new reading.
func isSourceChange(err error) bool {
	return errors.Is(err, errAudioReturned) || errors.Is(err, errUndecodable)
}

// A reading is one connection to the input of a feed. One goroutine fetches the source's chunks into a queue, and
// another passes them to the feed when they are due.
type reading struct {
	feed   *feed
	in     input.Input // the feed's, as it is opened this time
	rules  input.Rules // of the list that names it
	opened time.Time
	cancel context.CancelCauseFunc
	queue  *readAhead
	grace  atomic.Int64 // how long after opened the source is known not to have stalled, although no chunk comes
	clip   atomic.Int32 // a [clipKind]

	// The fetching goroutine sets these before its first chunk.
	pace       pace
	segmented  bool             // the source is fetched in files, whose arrival says nothing about its clocks
	fragmented bool             // it is endless MP4
	measured   bool             // its health is measured before FFmpeg gets it
	file       bool             // its server has responded with a file
	hls        *hlsinput.Source // nil: it is no playlist that weir follows
	start      time.Duration    // media time at which the source starts; 0: with its first chunk
}

// read runs one reading of the input. from is the publisher, or nil for other inputs. It returns nil if the source ended.
func (f *feed) read(ctx context.Context, from *session) (failure error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &reading{feed: f, in: f.input(), opened: time.Now(), cancel: cancel, queue: newReadAhead()}
	if err := r.applyRules(ctx); err != nil {
		return err
	}
	defer func() { r.noteRefusal(failure) }()
	f.begin(cancel)
	fetched := make(chan error, 1)
	go func() {
		defer r.queue.close()
		fetched <- r.fetch(ctx, from)
	}()
	if err := r.forward(ctx); !errors.Is(err, io.EOF) {
		cancel(err)
	}
	cause, err := context.Cause(ctx), <-fetched
	switch _, explains := errors.AsType[problem](err); {
	case errors.Is(cmp.Or(cause, err), transmux.ErrConvert) && !f.memory.needsRecode():
		f.memory.noteListing(input.Listing{Recode: true})
		return errRecode
	case errors.Is(err, errStreamsChanged), explains && errors.Is(cause, errStalled):
		return err
	}
	return cmp.Or(cause, err)
}

// fetch queues the source's chunks until it ends or fails, or ctx is done.
func (r *reading) fetch(ctx context.Context, from *session) (err error) {
	defer recoverTo(&err)
	switch {
	case from != nil:
		_, broadcast := from.stream.(datagramCounter) // or else weir has made the transport stream itself, of RTMP
		return r.readTransport(ctx, broadcast, func(to *receiver) error { return from.copyTo(ctx, to, r.cancel) })
	case r.in.Address() != nil:
		return r.readHTTP(ctx)
	case r.in.Multiplex() != "":
		return r.readMultiplex(ctx)
	}
	return r.readByFFmpeg(ctx, nil)
}

// recoverTo turns a panic into an error, so that a source which a parser fails on ends no other channel.
func recoverTo(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("BUG: reading the source panicked: %v", p)
	}
}

// forward passes the queued chunks to the feed. It returns [io.EOF] after the last.
func (r *reading) forward(ctx context.Context) error {
	f := r.feed
	timeout := openTimeout
	if f.in.Listens() {
		timeout = time.Hour
	}
	stalled := r.watchdog(timeout)
	defer stalled.Stop()
	var p *pacer
	detecting := false
	for {
		x, err := r.queue.next(ctx)
		if errors.Is(err, io.EOF) && p != nil && p.pace == paused { // a short file reaches its end before it goes on air
			stalled.Stop()
			f.pause(ctx)
		}
		if err != nil {
			return err
		}
		if f.in.IsLoopedSlate() {
			stalled.Stop()
			return r.repeat(ctx, x)
		}
		if x.Track == max(0, x.header.Video()) { // audio may go on without the video
			stalled.Reset(f.stall)
		}
		if p == nil {
			p = &pacer{pace: r.pace, began: time.Now(), start: cmp.Or(r.start, x.Start)}
			if f.in.Kind == input.Test {
				p.began = r.opened // matches the time drawn into the video
			}
			r.giveHeadStart(ctx, p, &x)
		}
		if err := p.wait(ctx, f, &x, stalled); err != nil {
			return err
		}
		f.judge(x.header, r.clipKind())
		f.add(x.header, x.Chunk)
		if x.Track == max(0, x.header.Video()) {
			p.allowPause(f, stalled)
		}
		if !detecting && x.Key {
			detecting = true
			f.monitor.start(ctx, f.detect)
		}
	}
}

// watchdog returns a timer that ends the reading as stalled, but not before its grace is over.
func (r *reading) watchdog(timeout time.Duration) *time.Timer {
	var t *time.Timer
	t = time.AfterFunc(time.Hour, func() {
		left := time.Duration(r.grace.Load()) - time.Since(r.opened)
		if left > 0 {
			t.Reset(left)
			return
		}
		r.cancel(errStalled)
	})
	t.Reset(timeout) // only now, since the function reads t
	return t
}

// noteFrame records that a frame has arrived, which the feed may get only later. Only the fetching goroutine calls it.
func (r *reading) noteFrame() {
	timeout := r.feed.stall
	if r.fragmented {
		timeout = max(timeout, fragmentTimeout)
	}
	r.grace.Store(int64(time.Since(r.opened) + timeout))
}
