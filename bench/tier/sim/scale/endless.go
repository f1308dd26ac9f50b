package scale

import (
	"context"
	"io"

	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// All variants have the same frames, so their chunks of MPEG-TS are alike. To tell a player where a chunk ends and of which
// variant it was, the origins overwrite its last bytes by chunkMark and the variant's place in the ladder. Edges do not read those.
const (
	chunkMark  = "variant"
	markSize   = len(chunkMark) + 1
	pauseChunk = 255 // in the place of the variant: the chunk has no media
)

func (w *world) markingChunks(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		resp, err := next.Serve(ctx, req)
		if err != nil || !progressive.IsChunk(req.Path) || resp.Status/100 != 2 || resp.Body == nil {
			return resp, err
		}
		defer resp.Close()
		packets, err := web.ReadAll(ctx, resp.Body, maxBody)
		if err != nil {
			return nil, err
		}
		variant := w.variantOf(req.Path)
		if resp.Get(progressive.KeyField) == "" {
			variant = pauseChunk
		}
		mark := append([]byte(chunkMark), byte(variant))
		n := min(markSize, len(packets))
		copy(packets[len(packets)-n:], mark[markSize-n:])
		return &web.Response{Status: resp.Status, Header: resp.Flatten(), Body: web.Bytes(packets)}, nil
	})
}

// A chunkReader divides an endless stream into its chunks.
type chunkReader struct {
	body   web.Body
	offset int64
}

// next waits for a chunk, and returns its variant. The body never shows bytes of two chunks at once.
func (c *chunkReader) next(ctx context.Context) (variant int, err error) {
	var tail []byte
	for len(tail) < markSize || string(tail[:len(chunkMark)]) != chunkMark {
		p, _, err := web.Await(ctx, c.body, c.offset)
		if err != nil {
			return 0, err
		}
		if len(p) == 0 {
			return 0, io.EOF
		}
		c.offset += int64(len(p))
		tail = append(tail, p[max(0, len(p)-markSize):]...)
		tail = tail[max(0, len(tail)-markSize):]
	}
	return int(tail[len(chunkMark)]), nil
}

// A stream is a real response with endless MPEG-TS. Each player has its own, so the edge chooses its variant.
type stream struct {
	edge   *edgeNode
	cancel context.CancelFunc
	wanted chan struct{} // gets a value when the last chunk has left the edge's link
	p      *player       // nil: none has taken it
}

// pump passes an endless response to the clock's goroutine, chunk by chunk, until it ends or is cancelled.
func (e *edgeNode) pump(resp *web.Response, done func(*answer)) {
	defer resp.Close()
	ctx, cancel := context.WithCancel(e.ctx)
	defer cancel()
	s := &stream{edge: e, cancel: cancel, wanted: make(chan struct{}, 1)}
	defer e.w.post(s.breakOff)
	e.w.post(func() { done(&answer{stream: s}) })
	chunks := chunkReader{body: resp.Body}
	for {
		select {
		case <-s.wanted:
		case <-ctx.Done():
			return
		}
		variant, err := chunks.next(ctx)
		if err != nil { // the player sees only that the stream has ended
			return
		}
		e.w.post(func() { s.deliver(variant) })
	}
}

// follow has the player play a stream.
func (p *player) follow(s *stream) {
	s.p, p.stream = p, s
	p.w.after(p.w.trips(p.w.slowStartTrips()), s.want)
}

func (s *stream) want() { s.wanted <- struct{}{} }

// deliver sends a chunk over the edge's link.
func (s *stream) deliver(variant int) {
	p, e, w := s.p, s.edge, s.edge.w
	if variant == pauseChunk {
		s.want()
		return
	}
	if e.lost() {
		return
	}
	e.viewers.add(w.segmentBytes(variant, true), float64(w.Party), nil, func() {
		if e.lost() || p.left {
			return
		}
		w.record.add(Chunks, w.Party)
		p.buffered(variant, segmentDuration)
		if p.isDone() {
			p.giveSeat()
		} else {
			s.want()
		}
	})
}

// breakOff has the app open the channel again, after as long as it takes to notice the stream's end.
func (s *stream) breakOff() {
	p, w := s.p, s.edge.w
	if p == nil || p.left {
		return
	}
	notices := tick
	if s.edge.lost() && w.scenario.Silent {
		notices = playerTimeout
	}
	w.after(notices, func() {
		if notices == playerTimeout {
			p.noteTimeOut(silentEdge)
		}
		p.leave(&p.media, s.edge)
		p.reopen()
	})
}
