package fleet

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/format/dash"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/input/ingest"
)

// A Router has the node of a channel serve the requests about it: those of viewers, publishers, encoders and the API.
type Router struct{ *Fleet }

// Router returns the node's Router.
func (f *Fleet) Router() Router { return Router{f} }

// sendTo has a node of a node group serve a request about a channel. It stops waiting for a dead node once another has the
// channel. Of a pair, the second origin gets a request that the first has not begun to read.
func (f Router) sendTo(ctx context.Context, v *view, group, channel string, s Service, req *web.Request) (resp *web.Response, err error) {
	was := v.placed.Get(channel).value
	body := &watchedBody{Reader: req.Body}
	if req.Body != nil {
		req = new(*req)
		req.Body = body
	}
	err = unavailable(fmt.Errorf("%s has left the fleet", group))
	for _, node := range v.nodesOf(group) {
		attempt, cancel := f.until(ctx, v, func(v *view) bool {
			is := v.placed.Get(channel).value
			return !v.alive(node) && (is.Origin != was.Origin || is.Encoder != was.Encoder || slices.ContainsFunc(v.nodesOf(group), v.alive))
		})
		resp, err = f.Send(attempt, node, s, req)
		cancel()
		if err == nil || body.begun.Load() || ctx.Err() != nil { // the next node would count a viewer who has left
			return resp, err
		}
	}
	return nil, err
}

type watchedBody struct {
	io.Reader
	begun, failed atomic.Bool
}

// Read implements [io.Reader].
func (b *watchedBody) Read(p []byte) (int, error) {
	b.begun.Store(true)
	n, err := b.Reader.Read(p)
	b.failed.Store(err != nil && err != io.EOF)
	return n, err
}

// channelOf returns the channel in a path below a prefix, without the name of its encoder.
func channelOf(path, prefix string) string {
	rest, ok := strings.CutPrefix(path, prefix)
	if end := strings.IndexAny(rest, "/@"); ok && end > 0 {
		return rest[:end]
	}
	return ""
}

// Viewers returns a handler that has each live channel's origin serve it, and local all else. It is called once.
func (f Router) Viewers(local web.Handler) web.Handler {
	f.Offer(viewers, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		channel := channelOf(req.Path, "/live/")
		serves := func(v *view) bool {
			return v.publishes(channel) || progressive.IsChunk(req.Path) && v.placed.Get(channel).value.Former == v.here
		}
		if channel != "" && isPlaylist(req) && !f.await(ctx, serves) {
			return nil, unavailable(errMoved)
		}
		return local.Serve(ctx, req)
	}))
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		channel := channelOf(req.Path, "/live/")
		if channel == "" {
			return local.Serve(ctx, req)
		} else if !f.await(ctx, func(v *view) bool { return v.started }) {
			return nil, unavailable(errStarting)
		}
		v := f.view.Load()
		switch placed := v.placed.Has(channel); {
		case !placed && v.defines(channel):
			return nil, unavailable(fmt.Errorf("channel %s has no origin yet", channel))
		case !placed:
			return local.Serve(ctx, req) // the bucket may have its past
		}
		from := func(ctx context.Context, v *view, group string) (*web.Response, error) {
			if group == v.here {
				return local.Serve(ctx, req)
			}
			return f.sendTo(ctx, v, group, channel, viewers, viewersRequest(req))
		}
		switch {
		case progressive.IsChunk(req.Path):
			return f.chunk(ctx, v, channel, from)
		case isPlaylist(req):
			return f.playlist(ctx, v, channel, from)
		}
		return media(ctx, v, channel, from)
	})
}

// A groupFetch has a node group respond to one request of a viewer.
type groupFetch func(ctx context.Context, v *view, group string) (*web.Response, error)

// formerChunkWithin is how long a stream waits for a segment that it would otherwise skip.
const formerChunkWithin = time.Second

// chunk is [Router.playlist] for a chunk of an endless stream. Where the channel's origin would skip segments, the former
// one may have them.
func (f Router) chunk(ctx context.Context, v *view, channel string, from groupFetch) (*web.Response, error) {
	resp, err := f.playlist(ctx, v, channel, from)
	if err != nil || resp.Get(progressive.SkipsField) == "" {
		return resp, err
	}
	ctx, cancel := context.WithTimeout(ctx, formerChunkWithin)
	defer cancel()
	return orFormers(ctx, f.view.Load(), channel, from, resp, nil)
}

// playlist has a channel's origin serve a playlist, and its successor if it fails. Players give up after a few errors,
// so the request waits for the successor of an origin that cannot be reached.
func (f Router) playlist(ctx context.Context, v *view, channel string, from groupFetch) (*web.Response, error) {
	p := v.placed.Get(channel).value
	resp, err := from(ctx, v, p.Origin)
	if statusOf(resp, err) != http.StatusServiceUnavailable {
		return resp, err
	}
	patience := f.o.Lease / beatsInLease
	if web.ReasonOf(err) == reasonNoOrigin {
		patience = 2 * f.o.Lease
	}
	if !f.awaitFor(ctx, patience, func(v *view) bool { return v.placed.Get(channel).value.Generation > p.Generation }) {
		return resp, err
	}
	if err == nil {
		resp.Close()
	}
	v = f.view.Load()
	return from(ctx, v, v.placed.Get(channel).value.Origin)
}

// media has a channel's origin serve a file, or else its former one: a player may still request what that has listed.
func media(ctx context.Context, v *view, channel string, from groupFetch) (*web.Response, error) {
	resp, err := from(ctx, v, v.placed.Get(channel).value.Origin)
	status := statusOf(resp, err) // 204: this origin takes the segment for abandoned
	lacks := status == http.StatusNotFound || status == http.StatusNoContent || web.ReasonOf(err) == reasonNoOrigin
	if !lacks {
		return resp, err
	}
	return orFormers(ctx, v, channel, from, resp, err)
}

// orFormers returns the response of a channel's former origin if that has the file, and else resp and err.
func orFormers(ctx context.Context, v *view, channel string, from groupFetch, resp *web.Response, err error) (*web.Response, error) {
	p := v.placed.Get(channel).value
	if !slices.ContainsFunc(v.nodesOf(p.Former), func(node string) bool { return v.state(node) != Dead }) {
		return resp, err
	}
	former, failure := from(ctx, v, p.Former)
	if statusOf(former, failure) < http.StatusBadRequest {
		resp, err, former, failure = former, nil, resp, err
	}
	if failure == nil {
		former.Close()
	}
	return resp, err
}

func statusOf(resp *web.Response, err error) int {
	if err != nil {
		return web.StatusOf(err)
	}
	return resp.Status
}

// isPlaylist reports whether a request follows a channel, which only its present origin can answer.
func isPlaylist(req *web.Request) bool {
	return strings.HasSuffix(req.Path, ".m3u8") || strings.HasSuffix(req.Path, ".mpd") || progressive.Follows(req.Path) || dash.IsSlot(req.Path)
}

// viewersRequest returns what an origin's response depends on in a viewer's request.
func viewersRequest(req *web.Request) *web.Request {
	out := &web.Request{Method: req.Method, Path: req.Path, Query: req.Query}
	for _, name := range [...]string{"Accept-Encoding", "Range", "If-Range", "If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since", "CDN-Loop"} {
		if v := req.Header.Get(name); v != "" {
			out.Header.Set(name, v)
		}
	}
	return out
}

// Publishers returns a handler that passes each upload to its channel's origin, which checks the key again. A channel
// that has none is placed, here if possible, with the needs that want returns, unless that is nil. admit is the origin's BeforeBody.
func (f Router) Publishers(local web.Handler, admit func(*web.Request) error, want func(channel string) *Want) web.Handler {
	f.Offer(publishers, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if err := admit(req); err != nil {
			return nil, err
		}
		return f.receive(ctx, req.Admitted.(ingest.Target).Channel, local, req)
	}))
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Admitted == nil {
			if err := admit(req); err != nil {
				return nil, err
			}
		}
		t := req.Admitted.(ingest.Target)
		if err := f.view.Load().checkLimit(t); err != nil {
			f.faults.Of("place", t.Channel).Warn(f.o.Log, "upload refused", "channel", t.Channel, "error", err)
			return nil, err
		}
		return f.upload(ctx, t.Channel, func(channel string) *Want {
			w := want(channel)
			if w != nil && t.Limits.Channels > 0 {
				w.By = t.Publisher
			}
			return w
		}, publishers, local, req)
	})
}

// checkLimit returns an error if a publisher may start no more channels. An origin cannot tell: the fleet creates them.
func (v *view) checkLimit(t ingest.Target) error {
	if v.placed.Has(t.Channel) || t.Limits.Channels <= 0 {
		return nil
	}
	n := 0
	for _, s := range v.placed.All() {
		if w := s.value.Want; w.Pushed && w.By == t.Publisher {
			n++
		}
	}
	if n < t.Limits.Channels {
		return nil
	}
	return unavailable(fmt.Errorf("channel %s: publisher %s has %d channels already (channels in its limits)", t.Channel, t.Publisher, n))
}

// Folders is [Router.Publishers] for a live folder, which has no key.
func (f Router) Folders(local web.Handler, want func(channel string) *Want) web.Handler {
	f.Offer(folders, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return f.receive(ctx, channelOf(req.Path, "/ingest/"), local, req)
	}))
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return f.upload(ctx, channelOf(req.Path, "/ingest/"), want, folders, local, req)
	})
}

// Encoders returns the handler to which this node's encoder pushes. An origin takes a channel only from the node that
// is to encode it, so one that has lost the database does not disturb its successor. local is nil without an origin.
func (f Router) Encoders(local web.Handler) web.Handler {
	if local != nil {
		f.Offer(encoders, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			channel, from := channelOf(req.Path, "/ingest/"), req.Header.Get(fromField)
			if !f.await(ctx, func(v *view) bool { return v.placed.Get(channel).value.Encoder == from }) {
				return nil, unavailable(errMoved)
			}
			return f.receive(ctx, channel, local, req)
		}))
	}
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		channel := channelOf(req.Path, "/ingest/")
		if !f.Encodes(channel) {
			return nil, unavailable(errMoved)
		}
		return f.upload(ctx, channel, nil, encoders, local, req)
	})
}

// upload has a channel's origin serve an encoder's request.
func (f Router) upload(ctx context.Context, channel string, want func(string) *Want, s Service, local web.Handler, req *web.Request) (*web.Response, error) {
	pushes := req.Method == http.MethodPut || req.Method == http.MethodPost
	if !f.view.Load().placed.Has(channel) && want != nil && pushes && channel != "" {
		if err := f.Place(ctx, channel, want(channel)); err != nil {
			f.faults.Of("place", channel).Warn(f.o.Log, "upload refused", "channel", channel, "error", err)
			return nil, err
		}
	}
	v := f.view.Load()
	if p, placed := v.placed.Lookup(channel); placed && !v.publishes(channel) {
		return f.sendTo(ctx, v, p.value.Origin, channel, s, req)
	}
	if local == nil {
		return nil, unavailable(errMoved)
	}
	return local.Serve(ctx, req)
}

// receive serves an upload that another node has passed on.
func (f Router) receive(ctx context.Context, channel string, local web.Handler, req *web.Request) (*web.Response, error) {
	if !f.await(ctx, func(v *view) bool { return v.publishes(channel) }) {
		return nil, unavailable(errMoved)
	}
	return local.Serve(ctx, req)
}

// Call has the origin of a channel serve a request of the API, or with encoder the machine that encodes it. The response
// is nil if that is this node or none that is alive.
func (f Router) Call(ctx context.Context, channel string, encoder bool, req *web.Request) (*web.Response, error) {
	v := f.view.Load()
	p := v.placed.Get(channel).value
	group := p.Origin
	if encoder {
		group = cmp.Or(p.Encoder, group)
	}
	if nodes := v.nodesOf(group); group == v.here || len(nodes) == 0 || v.state(nodes[0]) == Dead {
		return nil, nil
	}
	return f.sendTo(ctx, v, group, channel, API, req)
}
