package pair_test

import (
	"bytes"
	"context"
	"io"
	"strings"
	"sync"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
)

// A way is the network from an encoder to an origin. As with FFmpeg's fifo muxer, a slow way holds up no other.
type way struct {
	to    *node
	queue chan packet

	mu   sync.Mutex
	held time.Time // until when nothing passes
}

type packet struct {
	sent    time.Time
	deliver func()
}

func (w *world) wayTo(n *node, delay time.Duration) *way {
	y := &way{to: n, queue: make(chan packet, 4096)}
	w.tasks.Go(func() {
		for {
			select {
			case <-w.ctx.Done():
				return
			case p := <-y.queue:
				time.Sleep(max(time.Until(p.sent.Add(delay)), 100*time.Microsecond))
				for y.heldFor() > 0 { // a second fault may prolong it
					time.Sleep(y.heldFor())
				}
				p.deliver()
			}
		}
	})
	return y
}

// hold lets nothing pass for d. Then all that was sent arrives in a burst.
func (y *way) hold(d time.Duration) {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.held = time.Now().Add(max(d, time.Until(y.held)))
}

func (y *way) heldFor() time.Duration {
	y.mu.Lock()
	defer y.mu.Unlock()
	return time.Until(y.held)
}

// An upload is a request on one way. An endless one connects again when its origin is back.
type upload struct {
	*way
	req  web.Request
	init []byte // the first bytes
	body *io.PipeWriter
}

func (u *upload) connect() {
	r, w := io.Pipe()
	req := u.req
	req.Body, u.body = r, w
	go func() { // ends with the origin's process
		_, _ = u.to.serve(context.Background(), &req, (*process).Ingest)
		r.Close()
	}()
}

func (u *upload) write(p []byte) {
	if u.init == nil {
		u.init = p
	}
	if _, err := u.body.Write(p); err != nil && strings.Contains(u.req.Path, "/Streams(") {
		u.connect()
		_, _ = u.body.Write(u.init) // the next chunk tries again
	}
}

// ways push each upload to all of their origins.
type ways []*way

func (all ways) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	var uploads []*upload
	for _, y := range all {
		uploads = append(uploads, &upload{way: y, req: *req})
	}
	send := func(deliver func(*upload)) {
		for _, u := range uploads {
			u.queue <- packet{time.Now(), func() { deliver(u) }}
		}
	}
	send((*upload).connect)
	var err error
	for buf := make([]byte, 32<<10); req.Body != nil && err == nil; {
		var n int
		n, err = req.Body.Read(buf)
		if n > 0 {
			p := bytes.Clone(buf[:n])
			send(func(u *upload) { u.write(p) })
		}
	}
	send(func(u *upload) { u.body.CloseWithError(err) })
	return web.NewResponse(200, nil), nil
}

// segments starts an encoder with the renditions of [fmp4]. Those with another nth have other media.
func (w *world) segments(channel string, nth int, by web.Handler) *encoder {
	return w.whole(channel, bench.FeedOptions{Ingest: by, Start: time.Duration(nth) * time.Hour})
}

// dash is segments with the renditions of [low].
func (w *world) dash(channel string, nth int, by web.Handler) *encoder {
	return w.chunked(bench.ChunkOptions{Ingest: by, Channel: channel, Sources: []string{"lo", "sound"}, Pad: 300 + nth})
}

// endless is dash with one body for the pictures and one for the sound.
func (w *world) endless(channel string, nth int, by web.Handler) *encoder {
	return w.chunked(bench.ChunkOptions{Ingest: by, Channel: channel, Sources: []string{"lo", "sound"}, Pad: 300 + nth, Endless: true})
}
