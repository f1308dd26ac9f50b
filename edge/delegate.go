package edge

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/request"
	"weir/edge/internal/vlc"
	"weir/internal/transport/web"
)

// A cache with one of the recipes in deploy/cdn passes every request on to the edge, and still sends the segments itself
// (docs/internals/decisions/caching.md):
//
//  1. It adds "Weir-Cache: ask". If the edge admits the viewer to a segment, it responds with 305 and "Weir-Cache: KEY".
//  2. The cache sends what it has under that key. If it has nothing, it repeats the request with "Weir-Cache: KEY".
//  3. The edge admits that like any other, and repeats the field in its response if the key stands for those bytes.
//
// None of these responses allows a cache to store it, so a viewer who sends the field opens nothing for others.
//
// A cache that passes a segment on to all its viewers while it arrives adds "Weir-Cache: ask-growing" instead. Only such a
// cache receives the key of a segment that still grows, which another would hold back until it is whole.
const (
	wantsKey    = "ask"
	wantsAnyKey = "ask-growing"
)

// A delegator lets such a cache send segments in the edge's place.
type delegator struct {
	routeID string
	metrics *metrics
}

// delegate returns the response for a cache with such a recipe, and resp for all others. resp is a stored response that is the
// same for all viewers, and viewer is how the audience will count the request.
func (d *delegator) delegate(
	req *web.Request, q *parsedRequest, resp *web.Response, viewer *audience.Request,
) *web.Response {
	asked := req.Header.Get(request.CacheField)
	if asked == "" || !mayDelegate(req, q, resp) {
		return resp
	}
	if asked == wantsKey && resp.Body != nil && resp.Body.Len() < 0 {
		return resp
	}
	switch key := d.key(q, resp); asked {
	case wantsKey, wantsAnyKey:
		d.metrics.delegated.Inc()
		resp.Close()
		return web.NewResponse(request.StatusDelegated, nil, request.CacheField, key, "Cache-Control", "no-store")
	case key:
		d.metrics.filled.Inc()
		viewer.Kind = audience.File // it was counted with the key
		resp.Header.Set(request.CacheField, key)
		resp.MakePrivate() // the cache repeats this header to later viewers, who may need a right that this one did not
	}
	return resp
}

// mayDelegate reports whether a cache can send a response in the edge's place. It cannot break off a video as one file when
// the right to it ends, renew a token, or hide a length.
func mayDelegate(req *web.Request, q *parsedRequest, resp *web.Response) bool {
	isMedia := q.Class == cache.Segment || q.Class == cache.Init
	return isMedia && req.Method == http.MethodGet && resp.Status == http.StatusOK && strings.HasPrefix(resp.Get("ETag"), `"`) &&
		!q.guarded && q.Renewable == nil && resp.Get("Set-Cookie") == "" && !vlc.NeedsHiddenLength(req, &q.Target)
}

// key names the bytes of a response. It has their strong ETag, so a cache never has to revalidate or purge them,
// and it is the same at all edges.
func (d *delegator) key(q *parsedRequest, resp *web.Response) string {
	text := make([]byte, 0, 512)
	for _, part := range [...]string{d.routeID, q.Key, resp.Get("ETag"), resp.Get("Content-Encoding")} {
		text = append(append(text, part...), 0)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}
