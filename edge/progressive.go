package edge

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/holding"
	"weir/edge/internal/request"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/token"
)

// isProgressive reports whether a viewer may be requesting endless MPEG-TS or a video as one file, or what those are
// made of.
func (q *parsedRequest) isProgressive() bool {
	return !q.ordinary && (progressive.IsStream(q.Path) || progressive.IsFile(q.Path) || progressive.IsInternal(q.Path))
}

var errInternal = &web.Error{Status: http.StatusForbidden, Reason: "bad_path", Err: errors.New("only edges request this file: viewers request index.ts or video.mp4")}

// serveProgressive responds with the best variant that the viewer may have, for as long as they may watch.
func (e *Edge) serveProgressive(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	if progressive.IsInternal(q.Path) { // their paths do not say which times and qualities they lead to
		return e.reply.refuse(req, q.Class, errInternal), nil
	}
	list, resp, err := e.offerFor(ctx, req, q)
	if _, refused := e.access.Recheck(q.Grant, &q.Request); refused != nil && (len(list) > 0 || err != nil) { // the edge may have learned the rights meanwhile
		return e.reply.refuse(req, q.Class, refused), nil
	}
	best := bestWithin(list, q.MaxQuality)
	switch {
	case resp != nil || err != nil:
	case len(list) == 0:
		refused := e.access.CheckWithoutOffer(ctx, &q.Request)
		if refused != nil {
			return e.reply.refuse(req, q.Class, refused), nil
		}
		q.ordinary = true
		return e.complete(ctx, req, q, e.lookUp(req, q))
	case best < 0:
		return e.reply.refuse(req, q.Class, access.Forbidden(token.ErrRendition)), nil
	case list[best].Preferred(q.Path) != "":
		resp, err = e.serveFile(ctx, req, q, list[best].Preferred(q.Path), true)
		if !errors.Is(err, errRefused) {
			return resp, err
		}
		fallthrough
	default:
		if progressive.IsFile(q.Path) {
			return e.serveFile(ctx, req, q, list[best].Path, false)
		}
		resp, err = e.openStream(ctx, req, q, list[best])
	}
	if err != nil {
		return e.failProgressive(ctx, req, q, err)
	}
	untag(resp)
	e.reply.cors.add(req, resp)
	e.reply.count(q.Class, outcome(cache.Joined), resp.Status)
	return resp, nil
}

func (e *Edge) failProgressive(ctx context.Context, req *web.Request, q *parsedRequest, err error) (*web.Response, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return e.reply.fail(req, q, err), nil
}

// getShared returns an object that all viewers share, from the cache or through it.
func (e *Edge) getShared(ctx context.Context, r *request.Target) (*cache.Object, cache.Outcome, request.Source, error) {
	if o, ok := e.cache.Lookup(r.CacheQuery()); ok {
		return o, request.LookupOutcome(o), request.FromNone, nil
	}
	f := e.awaitOpening(ctx, r, e.live.Get(ctx, r))
	return f.Object, f.Outcome, f.Trace.Source(), f.Err
}

// fetchShared is the [progressive.Fetch] of the edge.
func (e *Edge) fetchShared(ctx context.Context, path string) (*web.Response, error) {
	r := e.server.parser.Own(path)
	r.Blocking = progressive.IsChunk(path) // an origin holds it until the segment is there
	o, _, _, err := e.getShared(ctx, &r)
	if err != nil {
		return nil, err
	}
	defer o.Release()
	return o.Response(time.Now()), nil
}

func (e *Edge) openStream(ctx context.Context, req *web.Request, q *parsedRequest, v progressive.Variant) (*web.Response, error) {
	if req.Method == http.MethodHead {
		return progressive.Header(), nil
	}
	g := e.guard(ctx, req, q)
	life, end := context.WithCancel(g.watch.Context())
	stop := context.AfterFunc(e.opts.Endless.Life(), end)
	context.AfterFunc(life, func() { stop() })
	if v.Live {
		context.AfterFunc(g.watch.Context(), e.presence.Stream(q.Path))
	}
	fetch := e.fetchShared
	var mayPause func() bool
	if request.IsRecorded(q.Path) {
		chunk := &chunkClaim{edge: e, rank: holding.Newcomer}
		fetch, mayPause = chunk.fetch, chunk.mayPause
		g.release = chunk.end
	}
	resp, err := progressive.Open(ctx, life, fetch, v)
	if err != nil || !resp.Endless {
		g.Close()
		return resp, err
	}
	if v.Estimated && q.MaxQuality.Bitrate > 0 {
		go e.confirmEstimate(g.watch, strings.Clone(q.Path), v, q.MaxQuality)
	}
	resp.MayPause = mayPause
	e.reply.metrics.endless.Inc()
	context.AfterFunc(g.watch.Context(), e.reply.metrics.endless.Dec)
	resp.Sent = g.watch.Sent
	return g.attach(resp), nil
}

var errRefused = errors.New("the origin does not have the variant in this form")

// serveFile responds with the file of a variant, which is cached like any other. It returns errRefused if the origin
// lacks a file that is optional.
func (e *Edge) serveFile(ctx context.Context, req *web.Request, q *parsedRequest, path string, optional bool) (*web.Response, error) {
	file := *q
	file.Target, file.guarded = e.server.parser.Own(path), true
	o, how, from, err := e.getShared(ctx, &file.Target)
	if err != nil {
		return e.failProgressive(ctx, req, q, err)
	}
	if optional && progressive.Refuses(o.Status()) {
		o.Release()
		return nil, errRefused
	}
	size := o.Len() // 0 for a file in slices, which claims them itself
	if o.Passed() || req.Method == http.MethodHead {
		size = 0
	}
	claim := e.videos.Claim(e.item(file.Key, size), e.recipient(req, q).rank())
	if claim == nil {
		o.Release()
		return e.reply.refuse(req, q.Class, holding.ErrFull), nil
	}
	resp, err := e.answer(ctx, req, &file, o, how, from)
	if err != nil || resp.Status >= http.StatusBadRequest {
		claim.Release()
		return resp, err
	}
	resp.Header.Set("Cache-Control", "private, no-cache") // the variant depends on the viewer, and the video may be replaced
	resp.MinRate = 0
	if req.Method == http.MethodHead || resp.Body == nil {
		claim.Release()
		return resp, nil
	}
	g := e.guard(ctx, req, q)
	g.release = claim.Release
	return g.attach(resp), nil
}

// A guarded is a body that breaks off when the right to watch it ends.
type guarded struct {
	web.Body
	watch   *watch
	revoked context.Context // unlike that of the watch, it does not end with the response
	stop    func() bool
	release func() // ends its claim in the budget of videos; nil: it has none
}

func (e *Edge) guard(ctx context.Context, req *web.Request, q *parsedRequest) *guarded {
	g := &guarded{Body: web.Bytes(nil), watch: e.watch(context.WithoutCancel(ctx), req, q)}
	revoked, revoke := context.WithCancel(context.Background())
	g.revoked, g.stop = revoked, context.AfterFunc(g.watch.Context(), revoke)
	return g
}

// attach guards the body of a response.
func (g *guarded) attach(resp *web.Response) *web.Response {
	g.Body, resp.Body, resp.Revoked = resp.Body, g, g.revoked.Done()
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
	return w.to.Write(p)
}
