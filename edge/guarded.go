package edge

import (
	"context"
	"io"
	"net/http"
	"strings"

	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// A guarded is a body that breaks off when the right to watch it ends.
type guarded struct {
	web.Body
	watch   *watch
	revoked context.Context // unlike that of the watch, it does not end with the response
	stop    func() bool
	release func() // ends its claim in the budget of videos; nil: it has none
}

func (wr *watcher) guard(ctx context.Context, req *web.Request, q *parsedRequest) *guarded {
	g := &guarded{Body: web.Bytes(nil), watch: wr.watch(context.WithoutCancel(ctx), req, q)}
	revoked, revoke := context.WithCancel(context.Background())
	g.revoked, g.stop = revoked, context.AfterFunc(g.watch.Context(), revoke)
	return g
}

// attach guards the body of a response.
func (g *guarded) attach(resp *web.Response) *web.Response {
	g.Body, resp.Body, resp.Revoked = resp.Body, g, g.revoked.Done()
	resp.Sent = g.watch
	if part, size, ok := web.ParseContentRange(resp.Get("Content-Range")); ok && size > 0 {
		g.watch.file.Store(&fileRange{part.First, size})
	} else if resp.Status == http.StatusOK && !resp.Endless && g.Body != nil && g.Body.Len() > 0 {
		g.watch.file.Store(&fileRange{0, g.Body.Len()})
	} else if f, ok := g.Body.(*progressive.Follower); ok && strings.HasPrefix(g.watch.path, "/vod/") {
		g.watch.video.Store(f)
	}
	if _, ok := g.Body.(web.Drainer); ok {
		resp.Body = guardedDrainer{g}
	}
	return resp
}

// View implements [web.Body].
func (g *guarded) View(off int64) ([]byte, web.State) {
	if g.watch.Context().Err() != nil {
		return nil, web.Aborted
	}
	g.watch.Progress()
	g.watch.taken.Store(off)
	return g.Body.View(off)
}

// Err returns why the body was aborted.
func (g *guarded) Err() error {
	if err := context.Cause(g.watch.Context()); err != nil {
		return err
	}
	return web.AbortReason(g.Body)
}

// Close implements [web.Body].
func (g *guarded) Close() {
	g.stop()
	g.watch.Close()
	g.Body.Close()
	if g.release != nil {
		g.release()
	}
}

type guardedDrainer struct{ *guarded }

// Drain implements [web.Drainer].
func (g guardedDrainer) Drain(ctx context.Context, w io.Writer) (int64, error) {
	return g.Body.(web.Drainer).Drain(ctx, guardedWriter{g.watch, w})
}

type guardedWriter struct {
	watch *watch
	to    io.Writer
}

// Write implements [io.Writer].
func (w guardedWriter) Write(p []byte) (int, error) {
	if err := context.Cause(w.watch.Context()); err != nil {
		return 0, err
	}
	w.watch.Progress()
	n, err := w.to.Write(p)
	w.watch.taken.Add(int64(n))
	return n, err
}
