package edge

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/internal/base/redact"
	model "weir/internal/media"
	"weir/internal/protocol/contentkey"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// contentKeys are the content keys that viewers have requested, by their names. They stay out of the edge's cache, so that
// they reach neither the disk nor another edge. A key never changes, so none expires.
type contentKeys struct {
	contentkey.Cache[keyAddress, contentkey.Found]
	fetches singleflight.Group
	public  atomic.Bool
}

// A keyAddress has what the origins say of the title's encryption, so that a key is requested again when its secret may have ended.
type keyAddress struct{ path, encryption string }

// SetPublicKeys changes [Options.PublicKeys] for the requests that follow.
func (e *Edge) SetPublicKeys(public bool) { e.keys.public.Store(public) }

// maxMultivariant bounds the bytes of the playlist that says which keys a viewer needs.
const maxMultivariant = 1 << 20

var errKeysClosed = contentkey.Refusal(http.StatusForbidden,
	"this edge checks no tokens, so it delivers no content keys: set tokens.keys, or drm.public if all may watch")

// serveContentKey responds with a key or a ClearKey licence, to a viewer who may watch the title.
func (e *Edge) serveContentKey(ctx context.Context, req *web.Request) (*web.Response, error) {
	if e.origins.MayLearnRights() { // no fetch of media has had to wait for them yet
		e.origins.LearnRights(ctx)
	}
	var q parsedRequest
	if err := e.admit(ctx, req, &q); err != nil {
		return e.reply.refuse(req, cache.Other, err), nil
	}
	if q.Grant.Claims == nil && !q.Grant.IsFree() && !e.keys.public.Load() {
		if ok, before := e.reply.quiet.Allow("keys closed", time.Second); ok {
			e.reply.log.Warn("viewers cannot play an encrypted title", "path", redact.Path(q.Path), "error", errKeysClosed, "suppressed", before)
		}
		return e.reply.refuse(req, cache.Other, errKeysClosed), nil
	}
	title, how := e.titleOf(q.Path), cache.Hit
	resp, err := contentkey.Respond(ctx, req, func(ctx context.Context, id contentkey.ID) (none contentkey.Found, _ error) {
		if err := e.checkKeyQuality(ctx, title, contentkey.TracksOf(id), q.MaxQuality.Height); err != nil {
			return none, err
		}
		path := title + "/" + contentkey.Name(id)
		name := keyAddress{path, e.origins.Encryption(path)}
		if key, ok := e.keys.Get(name); ok {
			return key, nil
		}
		how = cache.Miss
		select {
		case got := <-e.keys.fetches.DoChan(path, func() (any, error) { return e.fetchContentKey(context.WithoutCancel(ctx), name) }):
			return got.Val.(contentkey.Found), got.Err
		case <-ctx.Done():
			return none, context.Cause(ctx)
		}
	})
	if err != nil && web.StatusOf(err) < http.StatusInternalServerError {
		return e.reply.refuse(req, cache.Other, err), nil
	} else if err != nil {
		return e.failProgressive(ctx, req, &q, err)
	}
	e.reply.cors.add(req, resp)
	e.reply.count(cache.Other, outcome(how), resp.Status)
	return resp, nil
}

// checkKeyQuality refuses a key that no rendition within a viewer's limit has. Track types go by pixels and limits by
// height, so a wide rendition can be of a higher type than its height suggests.
func (e *Edge) checkKeyQuality(ctx context.Context, title string, tracks contentkey.Tracks, maxHeight int) error {
	if tracks.Within(maxHeight) {
		return nil
	}
	resp, err := e.fetchShared(ctx, title+"/index.m3u8")
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return access.Forbidden(token.ErrRendition)
	}
	text, err := playlistio.TextOf(ctx, resp, maxMultivariant)
	if err != nil {
		return err
	}
	kind := map[contentkey.Tracks]model.TrackType{contentkey.HD: model.HD, contentkey.UHD: model.UHD}[tracks]
	if m, err := playlist.ParseMultivariant(text); err != nil || !slices.ContainsFunc(m.Variants, func(v playlist.Variant) bool {
		return v.Height > 0 && v.Height <= maxHeight && model.VideoType(v.Width, v.Height) == kind
	}) {
		return access.Forbidden(token.ErrRendition)
	}
	return nil
}

// titleOf returns the directory of the channel or video that a file belongs to, as in /live/news.
func (e *Edge) titleOf(path string) string {
	depth := 3 + strings.Count(e.route.upstream.Strip, "/")
	elements := strings.SplitN(path, "/", depth+1)
	return strings.Join(elements[:len(elements)-1], "/")
}

// fetchContentKey requests a key from the origins, and remembers it.
func (e *Edge) fetchContentKey(ctx context.Context, name keyAddress) (key contentkey.Found, _ error) {
	if key, ok := e.keys.Get(name); ok { // a fetch has ended since the caller looked
		return key, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*e.opts.OriginTimeout)
	defer cancel()
	r := request.Request{Target: e.server.parser.Own(name.path), Started: time.Now()}
	r.Header = new(web.NewHeader(contentkey.RequestField, "1", "Accept-Encoding", "identity"))
	got, err := e.origins.Fetch(ctx, &r, nil)
	if err != nil {
		return key, err
	}
	resp := got.Response
	defer resp.Close()
	switch {
	case resp.Status == http.StatusNotFound:
		return key, contentkey.Refusal(resp.Status, "this title has no such key")
	case resp.Status == http.StatusForbidden:
		return key, contentkey.Refusal(http.StatusBadGateway, "the origin refuses keys to this edge: it needs an access.mode other than open, and drm.public if a proxy or another edge is between them")
	case resp.Status != http.StatusOK || resp.Body == nil:
		return key, contentkey.Refusal(http.StatusBadGateway, "the origin responds with %d to the request for a key: see its log and /-/ready", resp.Status)
	}
	body, err := web.ReadAll(ctx, resp.Body, int64(len(key.Key)))
	if err != nil || len(body) != len(key.Key) {
		return key, contentkey.Refusal(http.StatusBadGateway, "the origin's response is not a key of 16 bytes")
	}
	key = contentkey.Found{Key: contentkey.Key(body), Next: contentkey.NextOf(resp)}
	e.keys.Put(name, key)
	return key, nil
}
