package edge

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A pausingBody comes from the network in ten pieces, with a pause before each but the first.
type pausingBody struct {
	web.Body
	text  string
	pause time.Duration
	reads bool // its destination reads it, as it does what comes from a socket
}

func (b pausingBody) Drain(ctx context.Context, w io.Writer) (int64, error) {
	r := &pausingReader{ctx: ctx, body: b}
	if b.reads {
		return io.Copy(w, r)
	}
	return io.Copy(struct{ io.Writer }{w}, r)
}

type pausingReader struct {
	ctx  context.Context
	body pausingBody
	at   int
}

func (r *pausingReader) Read(p []byte) (int, error) {
	text, piece := r.body.text, len(r.body.text)/10
	if r.at == len(text) {
		return 0, io.EOF
	}
	if r.at > 0 && r.at%piece == 0 {
		select {
		case <-time.After(r.body.pause):
		case <-r.ctx.Done():
			return 0, web.ErrAborted
		}
	}
	n := copy(p, text[r.at:r.at+piece-r.at%piece])
	r.at += n
	return n, nil
}

// pausingPeer sends body once. After that it answers health checks if it is alive, and nothing else.
func pausingPeer(body pausingBody, tag string, alive bool) web.Handler {
	var asked atomic.Bool
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Method == http.MethodOptions && alive {
			return web.NewResponse(204, nil, request.NodeField, "owner"), nil
		}
		again := asked.Swap(true)
		if again {
			return silent(ctx, req)
		}
		body.Body = web.String(body.text)
		return web.NewResponse(200, body, "Cache-Control", "max-age=60", "ETag", tag, request.NodeField, "owner"), nil
	})
}

// The owner, or the whole shield, is cut off in the middle of a body. Viewers wait about as long as if
// that had happened before the response, and then get the rest from the origin.
func TestBodyFromSilentPeerIsResumedSoon(t *testing.T) {
	text := noise(100_000)
	f := func(peer string, most time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			origin := &rotten{text: text, tag: `"v1"`, sized: true, drained: true, ranges: true}
			edges, rings := zones(t, 2, 2, Options{}, origin.handler())
			if peer == "e3" {
				rings[0].peers["e4"].Handler = web.HandlerFunc(silent)
			}
			rings[0].peers[peer].Handler = pausingPeer(pausingBody{text: text, pause: time.Hour, reads: true}, `"v1"`, false)
			start := time.Now()
			g := get(t, edges[0], "/a.m4s")
			if d := time.Since(start); g.text != text || g.err != nil || d > most {
				t.Errorf("%s is silent: %d bytes after %v, want all within %v: %v", peer, len(g.text), d, most, g.err)
			}
			time.Sleep(2 * time.Minute) // health checks of the shield end by themselves
		})
	}
	f("e2", 2250*time.Millisecond)
	f("e3", 3250*time.Millisecond)
}

// An edge stays with a peer that pauses but answers health checks, with one whose body arrives while
// health checks get lost, and with any peer if the rest cannot be had elsewhere.
func TestSlowBodyFromPeerIsNotGivenUp(t *testing.T) {
	text := strings.Repeat("0123456789", 10_000)
	f := func(body pausingBody, tag string, alive bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			origin := &fake{answer: media}
			edges, rings := zones(t, 2, 1, Options{}, origin)
			body.text = text
			rings[0].peers["e2"].Handler = pausingPeer(body, tag, alive)
			g := get(t, edges[0], "/a.m4s")
			if g.text != text || g.err != nil || origin.count() > 0 || len(rings[0].failures()) > 0 {
				t.Errorf("pauses of %v: %d bytes, %d origin requests, blamed %v: %v", body.pause, len(g.text), origin.count(), rings[0].failures(), g.err)
			}
		})
	}
	f(pausingBody{pause: 2500 * time.Millisecond}, `"v1"`, true)
	f(pausingBody{pause: 1600 * time.Millisecond}, `"v1"`, false)
	f(pausingBody{pause: 1600 * time.Millisecond, reads: true}, `"v1"`, false)
	f(pausingBody{pause: 2500 * time.Millisecond}, `W/"v1"`, false)
}
