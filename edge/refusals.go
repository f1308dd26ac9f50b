package edge

import (
	"net/http"
	"strings"
	"time"

	"weir/edge/internal/access"
	"weir/edge/profiles"
	"weir/edge/subscribers"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// A refusalNoter adds refusals to the activity of the subscribers who have received them. The zero value notes nothing.
type refusalNoter struct {
	service     *profiles.Service
	subscribers *subscribers.Copy
}

func newRefusalNoter(o *Options) refusalNoter {
	if o.Subscribers == nil {
		return refusalNoter{}
	}
	return refusalNoter{o.Profiles, o.Subscribers}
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
	if n.service == nil || q.Grant.Account == nil || !beginsPlayback(q.Path) {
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
