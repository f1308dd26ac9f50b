package request

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// Target is an object as an edge requests it from upstream, independent of the viewer.
type Target struct {
	Now          time.Time                       // current time, if the caller has it and does not wait; zero: read the clock
	Path         string                          // as [web.ParsePath] reads it, without a token; for the cache key and upstream
	RawPath      string                          // as origins get it; "": as web.EscapePath writes it
	Query        string                          // as upstream gets it
	Key          string                          // cache key
	RenditionKey string                          // key of the playlist without directives, if there are any; else ""
	Directives   playlist.Directives             // if the request blocks, and the whole query is not part of the key
	Header       *web.Header                     // as upstream gets it, without CDN-Loop
	CDNLoop      string                          // of the viewer's request; it may be forged
	inform       func(status int, h *web.Header) // receives interim (1xx) responses; nil: they are dropped
	MaxAge       time.Duration                   // upper bound for the lifetime in downstream caches; 0: as the response says

	// The small fields stand together, since each viewer who waits keeps a Target.
	Class      cache.Class
	ambiguous  bool   // servers may read the path in two ways
	Gzip       bool   // the viewer accepts gzip
	Browses    bool   // a viewer asks for a path of the catalogue: see [IsCatalog]
	Validate   bool   // a cached response must be validated first
	Blocking   bool   // an origin may hold the request until the requested version exists
	MinVersion uint16 // number of the newest playlist version that was known when the request arrived; 0: none
	NoPeer     bool   // do not ask other edges of this zone: one of them may be waiting for this request
	ByPeer     bool   // another edge sent the request
	Listed     bool   // a playlist lists the object, so a 404 of one upstream is not final
	Unlocated  bool   // it came through a proxy that is not trusted, so the viewer is in no country
	Picked     bool   // it is a viewer's variant of a watermarked segment
	Second     bool   // Key is that of variant B of the watermarked segment at Path: see [Target.UseSecond]
}

// Time returns the current time.
func (r *Target) Time() time.Time {
	if r.Now.IsZero() {
		return time.Now()
	}
	return r.Now
}

// CacheQuery returns the query that looks the target up in the cache.
func (r *Target) CacheQuery() cache.Query {
	return cache.Query{Now: r.Now, Key: r.Key, Header: r.Header, Class: r.Class, Validate: r.Validate, Blocks: r.Blocking}
}

// LookupOutcome returns the outcome of a successful cache lookup: a viewer who gets an object that
// is still arriving joins the request of another.
func LookupOutcome(o *cache.Object) cache.Outcome {
	if o.Filling() {
		return cache.Joined
	}
	return cache.Hit
}

// OwnerKey returns the key that decides which edge owns the target, that is, asks the origins for
// it. For all versions of one media playlist it is the key of the playlist without directives. So
// one edge sees every version, answers requests for older ones with the newest, and asks the origin
// once for each; with an owner for each directive, every owner would see only some of the versions.
// This costs one request to the owner for each part and edge, which is little beside the media.
// Media keep their own keys, also while they are only announced, so that the bytes of a popular
// rendition come through all edges and not through one.
func (r *Target) OwnerKey() string {
	if r.RenditionKey != "" {
		return r.RenditionKey
	}
	return r.Key
}

// MayBePlaylist reports whether the target may be a playlist.
func (r *Target) MayBePlaylist() bool { return r.Class == cache.Playlist || r.Class == cache.Other }

// ForKey returns the target for another key, with the same request header.
func (r *Target) ForKey(key string) Target {
	path, query, _ := strings.Cut(key, KeySeparator)
	asked := Target{Class: ClassOf(path), Path: path, Query: query, Key: key, Header: r.Header, Blocking: HasBlockingDirective(query)}
	if strings.Contains(query, "_HLS_") {
		asked.RenditionKey = Rendition(key)
	}
	return asked
}

// SetRawPath records that the viewer wrote a path as sent, and that it began with the token text. If
// tokens are in use it refuses paths that some servers read differently: a token for one path could
// open another.
func (r *Target) SetRawPath(path, sent, text string, tokens bool) error {
	r.ambiguous = !web.IsPlain(path)
	if r.ambiguous && tokens {
		plain, err := web.PlainPath(path)
		if err != nil {
			return errAmbiguousPath
		}
		_, _, want, _, _ := token.Extract(plain, "", "", "")
		if got, err := web.PlainPath(r.Path); err != nil || got != want {
			return errAmbiguousPath
		}
	}
	if r.ambiguous && r.Path != path { // without the token, the path may lead above the root
		if _, _, err := web.ParsePath(web.EscapePath(r.Path)); err != nil {
			return errAmbiguousPath
		}
	}
	switch {
	case sent == "":
	case r.Path == path:
		r.RawPath = sent
	default:
		r.useRawPath(strings.TrimPrefix(sent, token.PathPrefix+text))
	}
	return nil
}

// useRawPath uses a spelling of the path for origins, if it names the same path.
func (r *Target) useRawPath(sent string) {
	if path, _, err := web.ParsePath(sent); err == nil && path == r.Path {
		r.RawPath = sent
	}
}

var errAmbiguousPath = &web.Error{Status: http.StatusBadRequest, Reason: "bad_path",
	Err: errors.New("ambiguous path: not served where tokens are required")}

// TokenPath returns the path that tokens are checked against.
func (r *Target) TokenPath() string {
	if !r.ambiguous {
		return r.Path
	}
	plain, _ := web.PlainPath(r.Path) // "" matches no token
	return plain
}

// SetDirectives replaces those of a blocking request, and with them its query and its key.
func (r *Target) SetDirectives(d playlist.Directives) {
	r.Directives = d
	r.Query = d.Canonical()
	r.Key = Key(r.Path, r.Query)
}

// IsMPD reports whether the target is an MPD.
func (r *Target) IsMPD() bool { return r.Class == cache.Playlist && IsMPD(r.Path) }

// UseSecond turns the target into variant B of its segment. Path stays as listed, since tokens and counts go by that. The
// origin that has sent A also has B, so a 404 of another is not final.
func (r *Target) UseSecond() {
	r.Key, r.Second, r.Listed = Key(watermark.SecondPath(r.Path), r.Query), true, true
}

// ListedKey returns the key of the object that playlists list.
func (r *Target) ListedKey() string {
	if r.Second {
		return Key(r.Path, r.Query)
	}
	return r.Key
}

// ForUpstream returns the target with the path that peers and origins have it at.
func (r *Target) ForUpstream() Target {
	t := *r
	if t.Second {
		t.Path, t.RawPath, t.Second = watermark.SecondPath(t.Path), "", false
	}
	return t
}
