package edge

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// cacheStatus writes this node's member of Cache-Status (RFC 9211). It is the last one: members of
// caches nearer to the origin stay before it.
type cacheStatus struct {
	name string   // the node's name, quoted if it is no token
	hits []string // rendered members for hits, by TTL in seconds

	// recent caches the members for longer TTLs, by the TTL's low byte. A channel's viewers see the same TTL in the same second.
	recent *[256]atomic.Pointer[renderedHit]
}

type renderedHit struct {
	ttl    int64
	member string
}

// readyMade is for how many TTLs the member is rendered in advance.
const readyMade = 600

func newCacheStatus(node string, hide bool) cacheStatus {
	if hide {
		return cacheStatus{}
	}
	s := cacheStatus{name: node, hits: make([]string, readyMade), recent: new([256]atomic.Pointer[renderedHit])}
	if c := node[0] | 0x20; c < 'a' || c > 'z' {
		s.name = `"` + node + `"` // a token begins with a letter (RFC 9651 section 3.3.4)
	}
	for ttl := range s.hits {
		s.hits[ttl] = s.hit(int64(ttl))
	}
	return s
}

func (s *cacheStatus) hit(ttl int64) string {
	b := make([]byte, 0, 128) // on the stack: a name has at most 64 bytes
	b = append(append(b, s.name...), "; hit; ttl="...)
	return string(strconv.AppendInt(b, ttl, 10))
}

// A forwardReason is why a request was forwarded to upstream: the most specific reason (RFC 9211 section
// 2.2).
type forwardReason uint8

const (
	fwdMiss    forwardReason = iota // no usable response was cached, for whatever reason
	fwdURI                          // nothing was cached for this URI
	fwdVary                         // the cached responses were selected by other header fields (Vary)
	fwdStale                        // the cached response was stale
	fwdRequest                      // the request does not accept the cached response
	fwdMethod                       // the method has to be forwarded
	fwdBehind                       // the stale response was served while it is revalidated
)

func (f forwardReason) String() string {
	return [...]string{"miss", "uri-miss", "vary-miss", "stale", "request", "method", "stale"}[f]
}

// statusParams are the parameters of a member of Cache-Status.
type statusParams struct {
	how      cache.Outcome
	fwd      forwardReason
	upstream int            // status of the upstream response; 0: not known, or not forwarded
	stored   bool           // the response was stored
	ttl      time.Duration  // remaining freshness; negative: how long it has been stale
	from     request.Source // which upstream was asked for this request
}

// add adds this node's member to a response.
func (s *cacheStatus) add(resp *web.Response, t statusParams) {
	if s.name == "" {
		return
	}
	member := s.member(t, resp.Status)
	if before := resp.Joined("Cache-Status"); before != "" {
		resp.Header.Set("Cache-Status", before+", "+member)
		return
	}
	resp.Header.Add("Cache-Status", member)
}

// member renders the parameters. "hit" and "fwd" exclude each other: a response for which upstream was
// asked is no hit, even if it came from the cache in the end.
func (s *cacheStatus) member(t statusParams, status int) string {
	ttl := int64(t.ttl / time.Second)
	if t.ttl < 0 && t.ttl%time.Second != 0 {
		ttl-- // stale by half a second is stale
	}
	asked := t.from != request.FromNone && t.fwd != fwdBehind
	if t.how == cache.Hit || t.how == cache.Stale && !asked {
		if ttl >= 0 && ttl < int64(len(s.hits)) {
			return s.hits[ttl]
		}
		slot := &s.recent[uint8(ttl)]
		r := slot.Load()
		if r == nil || r.ttl != ttl {
			r = &renderedHit{ttl, s.hit(ttl)}
			slot.Store(r)
		}
		return r.member
	}
	if t.how == cache.Revalidated {
		t.upstream = 304
		if t.fwd != fwdRequest && t.fwd != fwdVary { // another variant may be the answer to this request, too
			t.fwd = fwdStale
		}
	}
	if t.from == request.FromPlaylists {
		return s.name + "; detail=" + t.from.String() // neither from the cache nor forwarded
	}
	m := s.name + "; fwd=" + t.fwd.String()
	if t.how == cache.Joined {
		return m + "; collapsed"
	}
	if t.upstream != 0 && t.upstream != status {
		m += "; fwd-status=" + strconv.Itoa(t.upstream)
	}
	if t.stored && (t.how == cache.Miss || t.how == cache.Revalidated) {
		m += "; stored"
	}
	if t.stored || t.how == cache.Stale {
		m += "; ttl=" + strconv.FormatInt(ttl, 10)
	}
	if t.from != request.FromNone {
		m += "; detail=" + t.from.String()
	}
	return m
}

// cors lets web pages read responses (Fetch, 3.2). Its header fields are added after the cache, so that
// cached responses are the same for all web origins.
type cors struct {
	origins []string // may read with credentials; nil: all may read without, and pages of this edge's site with credentials
	passes  bool     // cookies are forwarded to upstream, whose response may differ by viewer
	log     *slog.Logger
	told    sync.Once
}

func newCORS(origins []string, passes bool, log *slog.Logger) (*cors, error) {
	for _, o := range origins {
		u, err := url.Parse(o)
		if err != nil || u.Scheme == "" || u.Host == "" || o != u.Scheme+"://"+u.Host {
			return nil, fmt.Errorf("edge: CORS origin %q is not of the form https://host or https://host:port", o)
		}
	}
	return &cors{origins: slices.Clone(origins), passes: passes, log: log}, nil
}

// add adds the CORS fields to a response, in place of upstream's.
func (c *cors) add(req *web.Request, resp *web.Response) {
	if resp.Get("Access-Control-Allow-Credentials") != "" {
		resp.Header.Set("Access-Control-Allow-Credentials", "")
	}
	origin := ""
	if len(c.origins) > 0 {
		if o := req.Header.Get("Origin"); c.lists(o) {
			origin = o
		} else if o != "" {
			c.told.Do(func() {
				c.log.Info("browser denies a page the response: add its origin to cors.origins", "url", o)
			})
		}
	} else {
		origin = c.sameSite(req, resp.Status)
		if origin == "" {
			put(resp, web.AllowOrigin, "*")
			put(resp, web.ExposeHeaders, web.ExposedHeaders)
			return
		}
	}
	allowOrigin(resp, origin)
}

// allowOrigin lets a web origin read a response with credentials; "": none may.
func allowOrigin(resp *web.Response, origin string) {
	// "If Access-Control-Allow-Origin is set to … a particular origin … `Vary`"
	// must say so, also to those who get none (Fetch, 3.2.5).
	switch vary := resp.Joined("Vary"); {
	case vary == "":
		resp.Header.Set("Vary", "Origin")
	case vary == "Accept-Encoding":
		resp.Header.Set("Vary", "Accept-Encoding, Origin") // the usual case, without concatenation
	case !web.HasToken(vary, "Origin"):
		resp.Header.Set("Vary", vary+", Origin")
	}
	put(resp, web.AllowOrigin, origin)
	if origin != "" {
		resp.Header.Set("Access-Control-Allow-Credentials", "true")
		put(resp, web.ExposeHeaders, web.ExposedHeaders)
	}
}

// honoursMark reports whether [access.CORSMark] has an effect. A listed page needs none, and a path that is passed to
// upstream has none.
func (c *cors) honoursMark() bool { return len(c.origins) == 0 && !c.passes }

// isMarked is false behind a proxy. That may admit viewers by its own cookie, and other pages must not read what it opens.
func (c *cors) isMarked(req *web.Request) bool {
	return access.HasCORSMark(req.Path) && c.honoursMark() && !access.ShowsProxy(req)
}

// lists reports whether a web origin is configured, by its name or by a pattern such as
// "https://*.example.com".
func (c *cors) lists(origin string) bool {
	return slices.ContainsFunc(c.origins, func(o string) bool {
		scheme, host, wild := strings.Cut(o, "*.")
		return o == origin || wild && strings.HasPrefix(origin, scheme) && strings.HasSuffix(origin, "."+host) && len(origin) >= len(o)
	})
}

// sameSite returns the web origin of a page that may read the response to a request with cookies
// although it is not configured: a page of this edge's own site, which alone can set a cookie for it.
// "*" only allows requests without cookies (Fetch, 3.2.5), and any other page could read whatever the
// viewer's cookie opens.
//
// Browsers send the site of a page (Fetch Metadata, 2.3), but not to hosts without TLS. There, cookies
// are not sent for pages of other sites: that takes SameSite=None, which requires Secure.
func (c *cors) sameSite(req *web.Request, status int) string {
	if c.passes {
		return ""
	}
	cookies := req.Header.Has("Cookie")
	if !cookies && status != http.StatusForbidden && req.Method != http.MethodOptions {
		return ""
	}
	origin := req.Header.Get("Origin")
	if origin == "" || origin == "null" {
		return ""
	}
	switch site := req.Header.Get("Sec-Fetch-Site"); {
	case site == "cross-site":
		if cookies {
			c.told.Do(func() {
				c.log.Warn("browser denies a page of another site the response to a request with cookies: add its origin to cors.origins", "url", origin)
			})
		}
		return ""
	case site == "" && status == http.StatusForbidden && !cookies:
		return "" // probably a request without cookies
	}
	return origin
}

// put sets a header field. A shared field that has the value already stays: to hide it would have the listener
// render all shared fields again for each response.
func put(resp *web.Response, name, value string) {
	switch {
	case resp.Header.Has(name):
		resp.Header.Set(name, value)
	case resp.Base == nil || resp.Base.Joined(name) != value:
		resp.Header.Add(name, value)
	}
}
