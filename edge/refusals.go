package edge

import (
	"time"

	"weir/edge/internal/access"
	"weir/edge/profiles"
	"weir/edge/subscribers"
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

// ofLogin notes that a login with a name has failed.
func (n refusalNoter) ofLogin(req *web.Request, name string, err error) {
	if n.service != nil {
		n.service.NoteLogin(name, req.Header.Get("User-Agent"), web.ReasonOf(err))
	}
}
