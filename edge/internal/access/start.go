package access

import (
	"errors"
	"strings"

	"weir/cache"
	"weir/edge/internal/holding"
	"weir/edge/internal/overload"
	"weir/edge/internal/request"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/token"
)

// ErrMayMove says that a viewer's credential is valid, and that another edge may serve them better. No session or stream
// has been counted. If they stay, [Control.Stay] goes on.
var ErrMayMove = errors.New("the viewer may be handed to another edge")

// ViaParameter is in the query of a viewer whom another edge has sent here.
const ViaParameter = "weir_via"

// mayMove reports whether a request starts playback at an edge that does not simply keep its viewer, or would be refused
// as a new session.
func (a *Control) mayMove(req *web.Request, q *Request) bool {
	if q.Class != cache.Playlist && !progressive.IsStream(q.Path) && !progressive.IsFile(q.Path) {
		return false
	}
	table := a.opts.Redirects()
	if table == nil || len(table.Others) == 0 && table.Arrivals == nil || q.Browses {
		return false
	}
	if a.WouldRefuse(req, q) {
		return true
	}
	if !StartsPlayback(req, q) && !a.IsEntry(q) {
		return false
	}
	reloads := a.IsRepeated(req, q) && a.isRunning(req, q)
	if self := table.Now(); !reloads && !self.Keeps(table.ZoneOf(q.Grant.client)) {
		return true
	}
	a.noteDevice(req, q)
	return false
}

// Stay is [Control.Enter] after [ErrMayMove], if the edge does not redirect the viewer.
func (a *Control) Stay(req *web.Request, q *Request) error {
	if !a.WouldRefuse(req, q) {
		a.noteDevice(req, q)
	}
	q.Movable, req.Counted = false, true
	return a.Enter(req, q)
}

// noteDevice remembers that a device plays here. One that is new adds to the load that the edge expects.
func (a *Control) noteDevice(req *web.Request, q *Request) {
	if !a.isRunning(req, q) {
		a.opts.Redirects().Rush.Add(a.opts.RateOf(q.Path))
	}
	a.devices().Mark(a.deviceOf(req, q), q.Time())
}

func (a *Control) deviceOf(req *web.Request, q *Request) limit.Sighting {
	return a.devices().ByAddress(q.Grant.client, req.Header.Get("User-Agent"))
}

// IsRepeated reports whether players make a request again while they play.
func (a *Control) IsRepeated(req *web.Request, q *Request) bool {
	return !StartsPlayback(req, q) && (request.IsMPD(q.Path) || !a.IsEntry(q))
}

// IsEntry reports whether a request is for the multivariant playlist or the MPD of a title.
func (a *Control) IsEntry(q *Request) bool {
	return q.Class == cache.Playlist && IsAtTop(q.Path) && (request.IsMPD(q.Path) || !a.opts.IsMedia(q.Key))
}

// IsAtTop reports whether a path is in the directory of its title, or in that of a span of it.
func IsAtTop(path string) bool { return isEntry(path[len(channelOf(path)):]) }

// isRunning reports whether this device plays the title here. Its session alone does not tell, since many may share a link.
func (a *Control) isRunning(req *web.Request, q *Request) bool {
	hasSession := a.sessions != nil && (a.seen(a.sessions, q) || a.opts.Renditions.Recorded(q.Path) && a.seen(a.replays, q))
	return hasSession && a.devices().Has(a.deviceOf(req, q), q.Time())
}

// WouldRefuse reports whether this edge has no room for the session that a request begins.
func (a *Control) WouldRefuse(req *web.Request, q *Request) bool {
	crowded := request.IsRecorded(q.Path) && a.opts.Videos.Exceeds(holding.Newcomer)
	if !a.opts.Shedder.Enabled() || !a.opts.Shedder.Strained() && !crowded {
		return false
	}
	p := a.priorityOf(req, q, a.opts.Renditions.Recorded(q.Path))
	if !a.IsRepeated(req, q) && p != overload.Rewinding { // also on a second device, or when the viewer zaps back
		p = overload.Joining
	}
	return (p == overload.Joining || p == overload.Rewinding) && (crowded || a.opts.Shedder.WouldRefuse(p))
}

// AdmitsOffloaded reports whether this edge admits a viewer although it [Control.WouldRefuse], since the overflow makes room.
func (a *Control) AdmitsOffloaded(req *web.Request, q *Request) bool {
	crowded := request.IsRecorded(q.Path) && a.opts.Videos.Exceeds(holding.Watching)
	return !crowded && (a.needsNoBandwidth(req, q) || !request.IsRecorded(q.Path) && a.willHaveRoom(req, q))
}

// IsSignedFor reports whether the viewer's signed URL of RFC 9246 is valid at another site too.
func (q *Request) IsSignedFor(site string) bool {
	scheme, host, _ := strings.Cut(site, "://")
	there := token.Ask{TLS: scheme == "https", Host: host, Path: q.TokenPath(), Query: q.query}
	return q.hasSignedURL() && q.Grant.Claims != nil && q.Grant.Claims.Opens(there)
}

func (q *Request) hasSignedURL() bool {
	return q.Carrier == token.SignedQuery || q.Carrier == token.SignedPath
}

// CutVia returns the value of [ViaParameter] in a query, and the rest as it was written.
func CutVia(query string) (via, rest string) {
	if !strings.Contains(query, ViaParameter) {
		return "", query
	}
	var others []string
	for pair := range strings.SplitSeq(query, "&") {
		if value, ok := strings.CutPrefix(pair, ViaParameter+"="); ok {
			via = value
		} else {
			others = append(others, pair)
		}
	}
	return via, strings.Join(others, "&")
}

// IsForwarded reports whether a request has come through a proxy or a CDN, as far as it shows.
func (a *Control) IsForwarded(req *web.Request) bool { return ShowsProxy(req) || a.isFromProxy(req) }

// ShowsProxy reports whether a request itself shows that it has come through a proxy or a CDN.
func ShowsProxy(req *web.Request) bool {
	for _, name := range [...]string{"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip", "Forwarded", "Via", "CDN-Loop"} {
		if req.Header.Has(name) {
			return true
		}
	}
	return req.HTTP10 // an nginx with nothing but proxy_pass shows only by HTTP/1.0
}
