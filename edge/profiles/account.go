package profiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"weir/edge/subscribers"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

const (
	feedPatience = 2 * time.Second       // for how long a response waits until the feed has brought a change
	feedPause    = 20 * time.Millisecond // between two looks for it
)

// ErrUnconfirmed is what a subscriber receives if no origin has confirmed the change of their login.
var ErrUnconfirmed = &web.Error{Status: http.StatusServiceUnavailable, Reason: "change_unconfirmed", RetryAfter: 30 * time.Second,
	Err: errors.New("no origin has confirmed the change: try again later, and log in again if the link stops working")}

var (
	errNoSelfService = profile.Refusal(http.StatusForbidden, "self_service_off", "only the operator changes passwords and links (profiles.self_service)")
	errWrongPassword = profile.Refusal(http.StatusForbidden, profile.WrongPassword, "the present password is wrong")
	errBadPassword   = profile.Refusal(http.StatusBadRequest, "bad_password", "new_password must be one line of at least %d characters and at most %d bytes",
		viewerapi.MinPassword, subscriber.MaxPassword)
	errSamePassword = profile.Refusal(http.StatusBadRequest, "same_password", "new_password must differ from the present one")
	errNoStore      = errors.New("it has no store")
)

// subscription responds from the edge's own copy.
func (s *Service) subscription(_ context.Context, c *call) (any, error) {
	a := c.account
	out := viewerapi.Subscription{Name: a.Name, State: api.SubscriberActive, Expires: a.Expires, Packages: packagesOf(a, time.Now())}
	switch {
	case a.Suspended:
		out.State = api.SubscriberSuspended
	case a.Expired(time.Now()):
		out.State = api.SubscriberExpired
	}
	return out, nil
}

// packagesOf returns the packages that an account has, and then the passes that have ended.
func packagesOf(a *subscribers.Account, now time.Time) []viewerapi.HeldPackage {
	all := []viewerapi.HeldPackage{}
	for _, held := range a.HeldPackages(now) {
		p := viewerapi.HeldPackage{Name: held.Name}
		if !held.Ends.IsZero() {
			p.Ends = held.Ends.Unix()
		}
		all = append(all, p)
	}
	for _, item := range a.Packages {
		pass, isPass := subscriber.ParsePass(item)
		if isPass && !slices.ContainsFunc(all, func(p viewerapi.HeldPackage) bool { return p.Name == pass.Package }) {
			all = append(all, viewerapi.HeldPackage{Name: pass.Package, Ends: pass.Ends})
		}
	}
	return all
}

func (s *Service) changePassword(ctx context.Context, c *call) (any, error) {
	var body viewerapi.PasswordChange
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	a, err := s.prove(c, body.Password)
	if err != nil {
		return nil, err
	}
	if !mayBeChosen(body.NewPassword) {
		return nil, errBadPassword
	}
	hash := s.o.Subscribers.Keys().Hash(a.Name, body.NewPassword)
	if hash.SamePassword(a.Hash) { // the apps that have it would go on
		return nil, errSamePassword
	}
	return s.changeLogin(ctx, a, hash)
}

func mayBeChosen(password string) bool {
	cannotBeTyped := func(r rune) bool { return unicode.IsControl(r) || r == utf8.RuneError }
	return utf8.RuneCountInString(password) >= viewerapi.MinPassword && len(password) <= subscriber.MaxPassword &&
		!strings.ContainsFunc(password, cannotBeTyped)
}

func (s *Service) logOutOthers(ctx context.Context, c *call) (any, error) {
	var body viewerapi.PasswordProof
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	a, err := s.prove(c, body.Password)
	if err != nil {
		return nil, err
	}
	return s.changeLogin(ctx, a, a.Hash)
}

// prove returns the account if the viewer may change its login. A lost phone has the link too, so that takes the password.
// The check is a login, and shares its limit on wrong guesses.
func (s *Service) prove(c *call, password string) (*subscribers.Account, error) {
	if !s.o.Settings().SelfService {
		return nil, errNoSelfService
	}
	a, err := s.o.Subscribers.Login(c.account.Name, password, c.Client, c.Player, time.Now())
	if err != nil {
		s.NoteLogin(c.account.Name, c.Player, web.ReasonOf(err))
	}
	if errors.Is(err, subscribers.ErrUnknown) {
		return nil, errWrongPassword
	}
	return a, err
}

// changeLogin gives an account the password of a hash, and a new link. It returns once that link works at this edge.
func (s *Service) changeLogin(ctx context.Context, a *subscribers.Account, password subscriber.Hash) (any, error) {
	keys := s.o.Subscribers.Keys()
	change := keys.SignChange(subscriber.LoginChange{Owner: a.ID(), From: a.Hash, To: password.WithNewLink(), At: time.Now().Unix()})
	_, err := s.origins.calls.run(func() (profile.Reply, error) { return profile.Reply{}, s.origins.changeLogin(ctx, change) })
	if profile.IsRefusal(err) {
		return nil, err
	}
	code := keys.Code(change.To).Text()
	// The feed also tells of a change whose confirmation was lost.
	arrived := s.awaitLink(ctx, code)
	if err != nil && !arrived {
		return nil, ErrUnconfirmed
	}
	return viewerapi.Login{Link: subscriber.LinkPrefix + code, Name: a.Name}, nil
}

// awaitLink reports whether the code of a link works within feedPatience.
func (s *Service) awaitLink(ctx context.Context, code string) bool {
	ctx, cancel := context.WithTimeout(ctx, feedPatience)
	defer cancel()
	for s.o.Subscribers.Holder(code, time.Now()) == nil {
		if !backoff.Sleep(ctx, feedPause) {
			return false
		}
	}
	return true
}

// changeLogin returns when an origin has stored or refused a change. It passes over origins without a store, which
// take the call for an empty batch.
func (o *origins) changeLogin(ctx context.Context, change *subscriber.LoginChange) error {
	all := o.list()
	failure := errors.New("no origin is configured for /live/")
	first := int(o.current.Load())
	for i := range min(len(all), maxOrigins) {
		origin := all[(first+i)%len(all)]
		reply, err := o.send(ctx, origin, viewerTimeout, &profile.Call{Op: profile.Store, Login: change})
		if reply.LoginStored || profile.IsRefusal(err) || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
		failure = fmt.Errorf("%s: %w", origin.Name, cmp.Or(err, errNoStore))
	}
	o.failures.Inc()
	o.faults.Any("login").Warn(o.log, "no origin stores a subscriber's own change of their password or link: they have to try again", "error", failure)
	return failure
}
