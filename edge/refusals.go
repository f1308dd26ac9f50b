package edge

import (
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/access"
	"weir/edge/internal/request"
	"weir/edge/profiles"
	"weir/edge/subscribers"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/token"
)

// A refusalNoter adds refusals to the activity of the subscribers who have received them, and to the history. The zero
// value notes nothing.
type refusalNoter struct {
	service     *profiles.Service
	subscribers *subscribers.Copy

	audience *audience.Counter
	access   *access.Control
	suffix   string // of the names of the route's channels
	lineup   func() *lineup.Lineup
}

func newRefusalNoter(s *routeSpec, control *access.Control, titles func() *lineup.Lineup) refusalNoter {
	n := refusalNoter{subscribers: s.opts.Subscribers, audience: s.opts.Audience, access: control, suffix: s.suffix, lineup: titles}
	if n.subscribers != nil {
		n.service = s.opts.Profiles
	}
	return n
}

// ofRequest notes that a viewer may not have a path, which may begin with a link or a token.
func (n refusalNoter) ofRequest(req *web.Request, path string, err error) {
	if isExcused(req, err) {
		return
	}
	n.ofLink(req, path, err)
	reason := web.ReasonOf(err)
	if n.audience == nil || req.Method != http.MethodGet || !keepsFromPlaying(reason) {
		return
	}
	link, rest := access.CutLink(path, false)
	_, _, rest, _, _ = token.Extract(rest, "", "", "")
	if request.ClassOf(rest) != cache.Playlist && !beginsPlayback(rest) && !strings.HasSuffix(rest, "/") { // an app names a title so
		return
	}
	r := audience.Request{Now: time.Now(), Path: rest, Suffix: n.suffix, Client: n.access.Client(req), Header: &req.Header}
	if _, isOwn := subscriber.ParseCode(link); isOwn && n.subscribers != nil && reason != subscribers.ReasonGuessing {
		if a := n.subscribers.Holder(link, r.Now); a != nil {
			r.Claims, r.Subscriber, r.Rehearsal = &a.Claims, true, a.IsRehearsal()
		}
	}
	n.audience.NoteRefusal(&r, reason, n.lineup().Find(rest) != nil)
}

// isExcused reports whether a refusal is left out as that of a probe. One for too many streams never is: anybody can
// mark their requests, and it is evidence of a shared account.
func isExcused(req *web.Request, err error) bool {
	return isProbe(req) && web.ReasonOf(err) != subscribers.ErrStreams.Reason
}

// isProbe reports whether the app has sent a request to learn what a channel's DVR has.
func isProbe(req *web.Request) bool {
	return strings.Contains(req.Query, request.Probe) && strings.Contains(req.Path, "/@")
}

// keepsFromPlaying reports whether a reason is about the viewer's rights or the edge's load, and not about a bad request.
func keepsFromPlaying(reason string) bool {
	return profile.Explain(reason) != "" || strings.HasPrefix(reason, "token_") || strings.HasPrefix(reason, "subscriber")
}

// ofLink notes the refusal of a path, if that begins with a subscriber's link.
func (n refusalNoter) ofLink(req *web.Request, path string, err error) {
	reason := web.ReasonOf(err)
	if n.service == nil || reason == subscribers.ReasonGuessing || !n.service.Notes(reason) { // a guess is not looked at
		return
	}
	link, rest := access.CutLink(path, false)
	if link == "" {
		return
	}
	// A child's link is checked by a signature, which a flood from one address must not cost.
	if _, isOwn := subscriber.ParseCode(link); !isOwn && reason == access.ReasonAddressRate {
		return
	}
	n.of(n.subscribers.Holder(link, time.Now()), rest, req.Header.Get("User-Agent"), err)
}

// of notes a refusal to an account, which may be nil.
func (n refusalNoter) of(account *subscribers.Account, path, player string, err error) {
	if n.service != nil && account != nil {
		n.service.NoteRefusal(account, path, player, web.ReasonOf(err))
	}
}

// ofOrigin notes an origin's error that keeps a title from playing, as when a channel is not on air.
func (n refusalNoter) ofOrigin(req *web.Request, q *parsedRequest, status int) {
	if n.service == nil || q.Grant.Account == nil || !beginsPlayback(q.Path) || isProbe(req) {
		return
	}
	switch player := req.Header.Get("User-Agent"); {
	case status == http.StatusNotFound, status == http.StatusGone:
		n.service.NoteRefusal(q.Grant.Account, q.Path, player, profile.NotOnAir)
	case status >= http.StatusInternalServerError:
		n.service.NoteRefusal(q.Grant.Account, q.Path, player, profile.OriginError)
	}
}

// beginsPlayback reports whether a player starts with a path. Players get over a missing segment, part or image.
func beginsPlayback(path string) bool {
	switch path[strings.LastIndexByte(path, '/')+1:] {
	case "index.m3u8", "steady.m3u8", "ts.m3u8", "index.mpd", "steady.mpd", "index.ts", "video.mp4", "video.mkv":
		return true
	}
	return false
}

// ofLogin notes that a login with a name has failed.
func (n refusalNoter) ofLogin(req *web.Request, name string, err error) {
	if n.service != nil {
		n.service.NoteLogin(name, req.Header.Get("User-Agent"), web.ReasonOf(err))
	}
}
