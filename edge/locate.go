package edge

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"weir/edge/internal/access"
	"weir/edge/internal/peers"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
	"weir/token"
)

// A Location says where an object is cached, and what decides which edge owns it.
type Location struct {
	Route       string // name of the route; "": none has the URL
	Path, Query string // as sent to origins: without a token, and with sorted parameters
	Kind        string // kind of object, as in the metrics
	Key         string // cache key
	Owner       string // key that determines the owner edge: the cache key, or for playlist requests with HLS directives that of the playlist
}

// Locate returns the location of an object. Target is a path with its query, or a URL, and may contain a
// token or a link. A URL may be below the public URL. A path alone matches only routes without hosts. An error says why
// a viewer's request for it would be malformed, or that it stands for no object of its own.
func (e *Edge) Locate(target string) (Location, error) {
	target, _, _ = strings.Cut(strings.TrimSpace(target), "#") // players do not send fragments
	raw, query, _ := strings.Cut(target, "?")
	var host string
	var secure bool
	if !strings.HasPrefix(raw, "/") {
		u, err := url.Parse(raw)
		if err != nil || u.Host == "" {
			return Location{}, badTarget("it is neither a path that begins with / nor a URL")
		}
		_, raw, _ = strings.Cut(raw, "://")
		host, raw = u.Host, raw[len(u.Host):] // as it is written; a URL with user information has no valid path
		secure = u.Scheme == "https"
	}
	raw = cutSubPath(e.opts.PublicURL, e.router.defaultRoute.access, host, secure, raw)
	path, sent, err := web.ParsePath(raw)
	if err != nil {
		return Location{}, badTarget("%.200q: %w", redact.Path(raw), err)
	}
	r, err := e.router.match(host, path)
	route := r.name()
	if errors.Is(err, errNoRoute) {
		route = ""
	} else if err != nil {
		return Location{}, err
	}
	if r.viewers.apps.api.HasPassword(path) {
		return Location{}, badTarget("it is a URL of the Xtream Codes API: give weir's own path, as in /live/news/index.m3u8")
	}
	var q access.Request
	req := &web.Request{Method: http.MethodGet, Path: path, Sent: sent, Query: query}
	if err := r.access.Parse(req, &q); err != nil {
		return Location{}, err
	}
	return Location{Route: route, Path: q.Path, Query: q.Query, Kind: q.Class.String(), Key: q.Key, Owner: q.OwnerKey()}, nil
}

// cutSubPath returns the path of a target as the edge would receive it, without what a proxy removes. A path without a host
// is the edge's own, unless a token or a link shows that it was copied from a public URL.
func cutSubPath(publicURL func() string, control *access.Control, host string, secure bool, path string) string {
	if publicURL == nil {
		return path
	}
	rest, ok := strings.CutPrefix(path, web.PublicURL(strings.TrimSuffix(publicURL(), "/")).Path())
	if !ok || !strings.HasPrefix(rest, "/") {
		return path
	}
	if link, _ := access.CutLink(rest, false); link != "" || strings.HasPrefix(rest, token.PathPrefix) {
		return rest
	}
	if host != "" && control.SubPath(&web.Request{Host: host, TLS: secure}) != "" {
		return rest
	}
	return path
}

func badTarget(format string, args ...any) error {
	e := web.Errorf(http.StatusBadRequest, format, args...)
	e.Reason = "bad_path"
	return e
}

// Ask returns what the claims of a token are checked against when path is requested at now.
func Ask(now time.Time, path string, client netip.Addr) token.Ask {
	return access.Ask(now, path, client)
}

// PurgeKey returns the key by which the URL with that path and query is purged: one object if there is
// a query, else the objects with any query. All spellings of a path that a server may treat as equal
// have the same key.
func PurgeKey(path, query string) string { return peers.PurgeKey(path, query) }
