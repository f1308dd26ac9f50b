package progressive

import (
	"context"
	"crypto/rand"
	"net/http"
	"sync"
	"sync/atomic"

	"weir/internal/protocol/presence"
	"weir/internal/transport/web"
)

// A Group is the endless streams of a node. The zero value is ready for use.
type Group struct {
	running atomic.Int64

	mu     sync.Mutex // guards what follows
	life   context.Context
	cancel context.CancelFunc
}

// Life returns the context for a stream that starts now.
func (g *Group) Life() context.Context {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.life == nil {
		g.life, g.cancel = context.WithCancel(context.Background())
	}
	return g.life
}

// Count counts a stream as running until ctx is done.
func (g *Group) Count(ctx context.Context) {
	g.running.Add(1)
	context.AfterFunc(ctx, func() { g.running.Add(-1) })
}

// Running returns how many streams there are.
func (g *Group) Running() int { return int(g.running.Load()) }

// End ends the streams that are running, and all later ones, after the chunk that each is sending.
func (g *Group) End() {
	g.Life()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cancel()
}

// Viewers returns a handler for the viewers of an origin that has no edge. It serves the best variant from next, and
// passes all other requests on.
func (g *Group) Viewers(next web.Handler) web.Handler {
	reporter := g.newReporter(next)
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if !IsStream(req.Path) && !IsFile(req.Path) || req.Method != http.MethodGet && req.Method != http.MethodHead {
			return next.Serve(ctx, req)
		}
		host, remote := req.Host, req.Remote
		fetch := func(ctx context.Context, path string) (*web.Response, error) {
			header := web.NewHeader("CDN-Loop", reporter.Name)
			resp, err := next.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path, Host: host, Remote: remote, Header: header})
			reporter.Fetched(path, resp)
			return resp, err
		}
		if req.Position != "" {
			at, err := PositionOf(req, req.Path)
			if err != nil {
				return nil, err
			}
			resp := Resume(g.Life(), fetch, at, nil)
			g.adopt(resp, req, reporter, at.Live)
			return resp, nil
		}
		list, resp, err := Offer(ctx, fetch, req.Path)
		switch {
		case resp != nil || err != nil:
			return resp, err
		case len(list) == 0:
			return next.Serve(ctx, req)
		}
		// A cache neither limits the quality nor counts the stream, so it receives only video.mp4.
		isCache := req.Header.Has("CDN-Loop")
		if isCache && nameOf(req.Path) == Matroska {
			return web.Text(http.StatusNotFound, "video.mkv cannot pass through a cache: request it from an edge, or request video.mp4\n"), nil
		}
		if path := list[0].Preferred(req.Path); path != "" && !isCache {
			resp, err = serveFile(ctx, next, req, path)
			if err != nil || !Refuses(resp.Status) {
				return resp, err
			}
			resp.Close()
		}
		switch {
		case IsFile(req.Path) && !IsChunk(list[0].Path):
			return serveFile(ctx, next, req, list[0].Path)
		case isCache: // each viewer of that cache would be one of the origin
			resp = web.Text(http.StatusNotImplemented, "endless MPEG-TS cannot pass through a cache: request it from an edge\n")
		case req.Method == http.MethodHead:
			resp = Header()
		default:
			defer reporter.Stream(req.Path)() // while it waits for its first chunk
			if resp, err = Open(ctx, g.Life(), fetch, list[0]); err != nil {
				return nil, err
			}
			g.adopt(resp, req, reporter, list[0].Live)
		}
		resp.Header.Set(web.AllowOrigin, "*")
		return resp, nil
	})
}

// adopt counts the stream of an origin's own viewer, unless the response is a refusal.
func (g *Group) adopt(resp *web.Response, req *web.Request, reporter *presence.Reporter, isLive bool) {
	f, ok := resp.Body.(*Follower)
	if !ok {
		return
	}
	g.Count(f.ctx)
	AllowResuming(resp, req)
	if isLive {
		context.AfterFunc(f.ctx, reporter.Stream(req.Path))
	}
}

// newReporter returns one that reports the streams of an origin's own viewers to it, as an edge would.
func (g *Group) newReporter(origin web.Handler) *presence.Reporter {
	send := func(ctx context.Context, req *web.Request) (taken bool) {
		resp, err := origin.Serve(ctx, req)
		if err != nil { // the streams' own requests fail too, and say why
			return false
		}
		defer resp.Close()
		return resp.Status == http.StatusOK
	}
	return &presence.Reporter{Name: "weir-streams; node=" + rand.Text(), Send: send, Life: g.Life}
}

// serveFile responds with the file of a variant.
func serveFile(ctx context.Context, next web.Handler, req *web.Request, path string) (*web.Response, error) {
	req = req.Clone()
	req.Path, req.Sent = path, ""
	resp, err := next.Serve(ctx, req)
	if err == nil && resp.Status < http.StatusBadRequest {
		resp.Header.Set("Cache-Control", "max-age=10") // the video may be replaced
		resp.Header.Set("CDN-Cache-Control", "")
	}
	return resp, err
}
