package fleet

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// A Taker encodes the MPEG-TS of a publisher. When it returns, a read of stream may still be under way.
type Taker func(ctx context.Context, channel, publisher string, stream io.Reader) error

// Streams returns a Taker that has the channel's node encode a stream, and places a channel that has none with the needs
// that want returns. The publisher keeps its connection when the channel moves. rewrap gives a reader of a stream what
// else the stream can do. Streams is called once.
func (f Router) Streams(local Taker, want func(channel string) *Want, rewrap func(r, stream io.Reader) io.Reader) Taker {
	f.Offer(streams, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		channel, s := strings.TrimPrefix(req.Path, "/"), &sharedStream{mu: newGate(), stream: req.Body}
		if req.Body == nil || !f.await(ctx, func(v *view) bool { return v.encodes(channel) }) {
			return nil, unavailable(errMoved)
		}
		publisher, _ := url.QueryUnescape(req.Query) // it is only shown
		ctx, cancel := f.whileEncoded(ctx, f.view.Load(), channel)
		err := local(ctx, channel, publisher, turn{ctx, s, func() {}})
		moved := ctx.Err() != nil
		cancel()
		s.mu.Lock() // the server must not find the body in use
		defer s.mu.Unlock()
		if moved {
			return nil, unavailable(errMoved)
		} else if err != nil {
			return nil, web.Errorf(http.StatusConflict, "%w", err)
		}
		return web.NewResponse(http.StatusOK, nil), nil
	}))
	return func(ctx context.Context, channel, publisher string, stream io.Reader) error {
		if err := f.Place(ctx, channel, want(channel)); err != nil {
			return err
		}
		replay := &replayer{stream: stream}
		s := &sharedStream{mu: newGate(), stream: replay}
		for giveUp := time.Now().Add(3 * f.o.Lease); ; {
			v, began := f.view.Load(), time.Now()
			attempt, cancel := f.whileEncoded(ctx, v, channel)
			next := turn{attempt, s, sync.OnceFunc(replay.rewind)}
			var err error
			if v.encodes(channel) {
				err = local(attempt, channel, publisher, rewrap(next, stream))
			} else {
				err = f.sendStream(attempt, v, channel, publisher, next)
			}
			again := attempt.Err() != nil || web.ReasonOf(err) == reasonNoOrigin
			cancel()
			if time.Since(began) > f.o.Lease {
				giveUp = time.Now().Add(3 * f.o.Lease)
			}
			if s.ended.Load() || ctx.Err() != nil {
				return nil // the caller knows why
			} else if !again || time.Now().After(giveUp) {
				return err
			}
			failed := v.placed.Get(channel).value.Encoder
			f.awaitFor(ctx, f.o.Lease/beatsInLease, func(v *view) bool { return v.placed.Get(channel).value.Encoder != failed })
		}
	}
}

func (f Router) sendStream(ctx context.Context, v *view, channel, publisher string, stream io.Reader) error {
	req := &web.Request{Method: http.MethodPut, Path: "/" + channel, Query: url.QueryEscape(publisher), Body: stream}
	resp, err := f.sendTo(ctx, v, v.placed.Get(channel).value.Encoder, channel, streams, req)
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status == http.StatusOK {
		return nil
	}
	if resp.Status != http.StatusConflict || resp.Body == nil {
		return unavailable(errMoved)
	}
	text, err := web.ReadAll(ctx, resp.Body, 4<<10)
	if err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(string(text)))
}

// A sharedStream is read by one receiver after another.
type sharedStream struct {
	mu     gate // held during a Read
	stream io.Reader
	ended  atomic.Bool
}

// A turn reads a sharedStream until its context is done.
type turn struct {
	ctx context.Context
	*sharedStream
	prepare func() // is called before each read, when none of an earlier turn is under way
}

// Read implements [io.Reader].
func (t turn) Read(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return 0, context.Cause(t.ctx)
	}
	t.prepare()
	n, err := t.stream.Read(p)
	if err != nil {
		t.ended.Store(true)
	}
	return n, err
}
