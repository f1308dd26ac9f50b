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
	"weir/edge/internal/origins"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/internal/base/redact"
	model "weir/internal/media"
	"weir/internal/protocol/contentkey"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// A keyServer delivers content keys. It keeps those that viewers have requested out of the edge's cache, so that
// they reach neither the disk nor another edge. A key never changes, so none expires.
type keyServer struct {
	strip         string // the prefix of paths that the origins do not get
	originTimeout time.Duration
	access        *access.Control
	parser        *request.Parser
	origins       *origins.Stage
	objects       *sharedObjects
	reply         *responder
	public        *atomic.Bool // as Options.PublicKeys

	known   contentkey.Cache[keyAddress, contentkey.Found]
	failed  contentkey.Cache[keyAddress, keyFailure]
	fetches singleflight.Group
}

// keyFailureLife is for how long a failed fetch answers other viewers, as it does in the cache.
const keyFailureLife = 500 * time.Millisecond

type keyFailure struct {
	err   error
	until time.Time
}

// A keyAddress has what the origins say of the title's encryption, so that a key is requested again when its secret may have ended.
type keyAddress struct{ path, encryption string }

// maxMultivariant bounds the bytes of the playlist that says which keys a viewer needs.
const maxMultivariant = 1 << 20

var errKeysClosed = contentkey.Refusal(http.StatusForbidden,
	"this edge checks no tokens, so it delivers no content keys: set tokens.keys, or drm.public if all may watch")

// serve responds with a key or a ClearKey licence, to a viewer who may watch the title.
func (s *keyServer) serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if s.origins.MayLearnRights() { // no fetch of media has had to wait for them yet
		s.origins.LearnRights(ctx)
	}
	var q parsedRequest
	if err := admit(ctx, s.access, req, &q); err != nil {
		return s.reply.Refuse(req, cache.Other, err), nil
	}
	if q.Grant.Claims == nil && !q.Grant.IsFree() && !s.public.Load() {
		if ok, before := s.reply.quiet.Allow("keys closed", time.Second); ok {
			s.reply.log.Warn("viewers cannot play an encrypted title", "path", redact.Path(q.Path),
				"error", errKeysClosed, "suppressed", before)
		}
		return s.reply.Refuse(req, cache.Other, errKeysClosed), nil
	}
	title, how := s.titleOf(q.Path), cache.Hit
	resp, err := contentkey.Respond(ctx, req, func(ctx context.Context, id contentkey.ID) (none contentkey.Found, _ error) {
		if err := s.checkQuality(ctx, title, contentkey.TracksOf(id), q.MaxQuality.Height); err != nil {
			return none, err
		}
		path := title + "/" + contentkey.Name(id)
		name := keyAddress{path, s.origins.Encryption(path)}
		if key, ok := s.known.Get(name); ok {
			return key, nil
		}
		how = cache.Miss
		select {
		case got := <-s.fetches.DoChan(path, func() (any, error) { return s.fetchUnlessFailing(context.WithoutCancel(ctx), name) }):
			return got.Val.(contentkey.Found), got.Err
		case <-ctx.Done():
			return none, context.Cause(ctx)
		}
	})
	if err != nil && web.StatusOf(err) < http.StatusInternalServerError {
		return s.reply.Refuse(req, cache.Other, err), nil
	} else if err != nil {
		return s.reply.failUnlessGone(ctx, req, &q, err)
	}
	s.reply.cors.Add(req, resp)
	s.reply.count(cache.Other, outcome(how), resp.Status)
	return resp, nil
}

// checkQuality refuses a key that no rendition within a viewer's limit has. Track types go by pixels and limits by
// height, so a wide rendition can be of a higher type than its height suggests.
func (s *keyServer) checkQuality(ctx context.Context, title string, tracks contentkey.Tracks, maxHeight int) error {
	if tracks.Within(maxHeight) {
		return nil
	}
	resp, err := s.objects.Fetch(ctx, title+"/index.m3u8")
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
func (s *keyServer) titleOf(path string) string {
	depth := 3 + strings.Count(s.strip, "/")
	elements := strings.SplitN(path, "/", depth+1)
	return strings.Join(elements[:len(elements)-1], "/")
}

// fetchUnlessFailing sends failing origins two requests a second for a key, and not one for each viewer's retry.
func (s *keyServer) fetchUnlessFailing(ctx context.Context, name keyAddress) (key contentkey.Found, err error) {
	if last, ok := s.failed.Get(name); ok && time.Now().Before(last.until) {
		return key, last.err
	}
	if key, err = s.fetch(ctx, name); err != nil {
		s.failed.Put(name, keyFailure{err, time.Now().Add(keyFailureLife)})
	}
	return key, err
}

// fetch requests a key from the origins, and remembers it.
func (s *keyServer) fetch(ctx context.Context, name keyAddress) (key contentkey.Found, _ error) {
	if key, ok := s.known.Get(name); ok { // a fetch has ended since the caller looked
		return key, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*s.originTimeout)
	defer cancel()
	r := request.Request{Target: s.parser.Own(name.path), Started: time.Now()}
	r.Header = new(web.NewHeader(contentkey.RequestField, "1", "Accept-Encoding", "identity"))
	got, err := s.origins.Fetch(ctx, &r, nil)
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
		return key, contentkey.Refusal(http.StatusBadGateway, "the origin responds with %d to the request for a key: see its log and weir status", resp.Status)
	}
	body, err := web.ReadAll(ctx, resp.Body, int64(len(key.Key)))
	if err != nil || len(body) != len(key.Key) {
		return key, contentkey.Refusal(http.StatusBadGateway, "the origin's response is not a key of 16 bytes")
	}
	key = contentkey.Found{Key: contentkey.Key(body), Next: contentkey.NextOf(resp)}
	s.known.Put(name, key)
	return key, nil
}
