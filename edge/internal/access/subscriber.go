package access

import (
	"net/http"
	"net/netip"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/token"
)

// CutLink returns the code with which a path begins, and the rest. A link alone stands for the M3U list. Unless anything is
// set, what does not have the form of a code is left in the path.
func CutLink(path string, anything bool) (code, rest string) {
	after, ok := strings.CutPrefix(path, subscriber.LinkPrefix)
	if !ok {
		return "", path
	}
	code, _, _ = strings.Cut(after, "/")
	if !anything {
		ok = subscriber.IsCode(code)
	}
	rest = after[len(code):]
	switch {
	case !ok || code == "":
		return "", path
	case len(rest) <= 1:
		return code, request.ListPath
	}
	return code, rest
}

// Prefix returns what has to stand before a path to give it the viewer's link or token.
func (q *Request) Prefix() string {
	if q.Grant.Account != nil {
		return subscriber.LinkPrefix + q.Grant.Account.Code
	}
	return token.PathPrefix + q.Token
}

// Login returns the account with a name and a password, also if it is suspended or has expired.
func (a *Control) Login(req *web.Request, name, password string) (*subscribers.Account, error) {
	now := time.Now()
	if err := a.mayLogIn(req, now); err != nil {
		return nil, err
	}
	return a.opts.Subscribers.Login(name, password, a.Client(req), req.Header.Get("User-Agent"), now)
}

// Link is Login by the code of a link.
func (a *Control) Link(req *web.Request, code string) (*subscribers.Account, error) {
	now := time.Now()
	if err := a.mayLogIn(req, now); err != nil {
		return nil, err
	}
	return a.opts.Subscribers.Link(code, a.Client(req), now)
}

func (a *Control) mayLogIn(req *web.Request, now time.Time) error {
	if a.opts.Subscribers == nil {
		return subscribers.ErrUnknown
	}
	return a.limitAddress(req, now)
}

// verifyLink is verifyToken for a request with a subscriber's link.
func (a *Control) verifyLink(q *Request, client netip.Addr) (Grant, error) {
	now := q.Time()
	account, err := a.opts.Subscribers.Link(q.link, client, now)
	if err == nil {
		err = a.allows(account, q, client, now)
	}
	if err != nil {
		return Grant{}, err
	}
	return Grant{Claims: &account.Claims, Account: account, client: client}, nil
}

func (a *Control) allows(account *subscribers.Account, q *Request, client netip.Addr, now time.Time) error {
	if account.Child != nil && !q.Browses && !account.MayPlay(q.TokenPath(), now) { // first, since a free title lifts the others
		return subscribers.ErrAge
	}
	if err := account.Active(now); err != nil || q.Browses {
		return err
	}
	return a.checkPackages(account, q, client)
}

var errTwoLinks = &web.Error{Status: http.StatusBadRequest, Reason: "bad_path", Err: token.ErrMalformed}
