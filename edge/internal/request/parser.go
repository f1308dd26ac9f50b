package request

import (
	"net/url"
	"strings"

	"weir/cache"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/playlist"
)

// Parser reads the requests of viewers, and resolves the URIs in playlists to cache keys.
type Parser struct {
	Headers        *HeaderPolicy
	QueryAll       bool       // the whole query is part of the cache key, not only HLS directives
	gzip, identity web.Header // header for upstream unless QueryAll is set: the same for all viewers
}

// NewParser returns a parser of requests whose header fields go upstream by that policy.
func NewParser(h *HeaderPolicy, queryAll bool) *Parser {
	return &Parser{Headers: h, QueryAll: queryAll, gzip: acceptEncoding("gzip", h.Via), identity: acceptEncoding("identity", h.Via)}
}

// acceptEncoding returns the header of a shared request.
func acceptEncoding(coding, via string) web.Header {
	h := web.NewHeader("Accept-Encoding", coding)
	if via != "" {
		h.Add("Via", via)
	}
	return h
}

// Own returns a request of the edge itself for a cache key. It says nothing about a viewer.
func (p *Parser) Own(key string) Target { return (&Target{Header: &p.gzip}).ForKey(key) }

// Parse reads the rest of a viewer's request, after its path: query, header fields, and cache key.
func (p *Parser) Parse(r *Target, req *web.Request, query string) error {
	if r.Path == directory.Path || r.Path == subscriber.FeedPath {
		return errDirectory
	}
	r.Gzip = web.AcceptsGzip(&req.Header)
	r.CDNLoop = req.Header.Joined("CDN-Loop")
	if r.CDNLoop != "" {
		if p.Headers.Loop.Contains(r.CDNLoop) {
			return ErrLoop
		}
		r.CDNLoop = p.Headers.Loop.sanitize(r.CDNLoop)
	}
	r.inform = req.Inform
	if p.QueryAll {
		r.Query = WithoutParameter(WithoutParameter(WithoutParameter(query, CMCD), Direct), Probe)
		r.Blocking = strings.Contains(r.Query, "_HLS_msn=")
		h := p.Headers.sharedHeader(&req.Header, r.Gzip)
		r.Header = &h
	} else {
		r.Header = &p.identity
		if r.Gzip || r.Browses { // one copy of the catalogue serves all, also when the origins are dead
			r.Header = &p.gzip
		}
		if query != "" && (r.Class == cache.Playlist || r.Class == cache.Other) && !IsMPD(r.Path) {
			d, err := playlist.ParseDirectives(query)
			if err != nil {
				return BadDirective(err)
			}
			r.Query, r.Blocking, r.Directives = d.Canonical(), d.MSN >= 0, d
		}
	}
	r.Key = Key(r.Path, r.Query)
	if strings.Contains(r.Query, "_HLS_") {
		r.RenditionKey = Rendition(r.Key)
	}
	return nil
}

// Resolve returns the cache key of a URI in the playlist r, the same that Parse returns for a
// viewer's request for it. It returns "" for URIs on other hosts and for malformed ones: these are
// never fetched.
func (p *Parser) Resolve(r *Target, ref string) string {
	if isPlainReference(ref) {
		if class := ClassOf(ref); class == cache.Segment || class == cache.Init {
			return r.Path[:strings.LastIndexByte(r.Path, '/')+1] + ref
		}
	}
	if !staysOnHost(ref) {
		return ""
	}
	ref, _, _ = strings.Cut(ref, "#")
	u, err := url.Parse(ref)
	if err != nil || u.Scheme != "" || u.Host != "" || u.Opaque != "" {
		return ""
	}
	base := url.URL{Path: r.Path}
	if !web.IsPlain(r.Path) {
		if strings.HasPrefix(r.Path, emptySegmentPrefix) {
			return "" // "//a": net/url resolves against "/a"
		}
		base.RawPath = web.EscapePath(r.Path)
		base.Path, _ = url.PathUnescape(base.RawPath)
	}
	path, _, err := web.ParsePath(base.ResolveReference(u).EscapedPath())
	if err != nil || strings.Contains(path, "/"+web.EmptySegment+".") { // players resolve encoded dots, too
		return ""
	}
	if _, err := web.PlainPath(path); err != nil && !p.Headers.NoTokens() {
		return "" // no viewer with a token could request it
	}
	query := u.RawQuery
	switch class := ClassOf(path); {
	case p.QueryAll:
		query = WithoutParameter(query, CMCD)
	case class == cache.Playlist, class == cache.Other:
		d, err := playlist.ParseDirectives(query)
		if err != nil {
			return ""
		}
		query = d.Canonical()
	default:
		query = ""
	}
	if query == "" {
		return path
	}
	return path + KeySeparator + query
}

// isPlainReference reports whether a relative reference consists of plain names with slashes
// between them, which every parser reads in the same way.
func isPlainReference(ref string) bool {
	for i := 0; i < len(ref); i++ {
		c := ref[i]
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '-', c == '_':
		case c == '.' && i > 0 && ref[i-1] != '/' && ref[i-1] != '.':
		case c == '/' && i > 0 && ref[i-1] != '/' && ref[i-1] != '.':
		default:
			return false
		}
	}
	return ref != "" && len(ref) <= 512
}

// staysOnHost reports whether a reference is sure to lead to the playlist's own host, also for
// players that read "\" as "/".
func staysOnHost(ref string) bool {
	slash := func(c byte) bool { return c == '/' || c == '\\' }
	if ref == "" || len(ref) > 1 && slash(ref[0]) && slash(ref[1]) {
		return false
	}
	for i := 0; i < len(ref); i++ {
		if ref[i] <= 0x20 || ref[i] == 0x7f || ref[i] == '\\' {
			return false
		}
	}
	if strings.Contains(ref, "{$") {
		return false // a variable may hold anything (HLSbis 4.3)
	}
	end := strings.IndexAny(ref, ":/?#")
	return end < 0 || ref[end] != ':'
}
