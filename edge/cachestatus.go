package edge

import (
	"strconv"
	"sync/atomic"
	"time"

	"weir/cache"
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
