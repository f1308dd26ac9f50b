// Package access decides whether a viewer may be served now: by token or subscription, country, request rate, session and load.
//
// It promises that tokens are checked before the cache is looked at, that the result of a signature
// check is remembered, and that a decision needs no other machine, except to fetch a token key or rights
// that are not known yet, and to ask the operator's service about a new session.
//
// The remembered signatures survive a reload. Time, path, address and country are checked on every request.
package access

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"weir/edge/internal/holding"
	"weir/edge/internal/overload"
	"weir/edge/internal/request"
	"weir/edge/reach"
	"weir/edge/subscribers"
	"weir/internal/base/faultlog"
	"weir/internal/protocol/streams"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/token"
)

// Options configures a [Control]. Parser, Shedder, Videos and Log are required.
type Options struct {
	Parser   *request.Parser
	Shedder  *overload.Shedder
	Videos   *holding.Budget
	Tokens   *token.Source      // nil or without a Verifier: no token is needed
	Clients  *limit.Clients     // limits the request rate of each client; nil: unlimited
	Revoked  *token.Revocations // has the blocks of addresses, devices and accounts; nil: none
	Sessions int                // how many sessions are remembered to tell running from new ones under load; 0: 65,536

	Subscribers *subscribers.Copy // nil: links open nothing here
	Public      bool              // Subscribers alone keep no other viewer out
	Plays       *streams.Plays    // counts the streams of subscribers; nil: they are not limited
	TokenPlays  func() bool       // whether it also counts those of tokens, in the place of Streams; nil: no

	Rights    Rights    // nil: no title is limited or free
	Countries Countries // nil: no viewer's country is known
	Strip     string    // the prefix of paths that the origins do not get

	PublicURL func() string // as in the Options of package edge
	OnPort80  bool          // likewise

	// These are needed for requests that are Movable.
	Redirects func() *reach.Table     // returns nil while the edge is alone
	IsMedia   func(key string) bool   // whether a playlist is known to be a media playlist
	RateOf    func(path string) int64 // the bits a second of a viewer who starts by a path; 0: not known

	// Offloaded reports whether a CDN would send the segments of an admitted viewer. It is only asked under load, and may be nil.
	// It gets a copy, since a pointer would move every request to the heap.
	Offloaded func(*web.Request, Request) bool
	// Relieves reports whether the overflow will make room for a new viewer, whom it may or may not take. Offloaded needs it.
	Relieves func(canMove bool, now time.Time) bool

	// Default is the Control of the default route, if this is that of another one. They remember sessions together.
	Default *Control
	Suffix  string // is added to the channels of sessions, where several hosts may have their paths

	// Renditions knows the quality of each rendition, for tokens that are limited to some of them, and
	// which programmes are recordings.
	Renditions interface {
		Quality(key, path string, graded bool) (is token.Quality, known bool)
		LoadQuality(ctx context.Context, path string)
		Recorded(path string) bool
	}
	Doorkeeper Doorkeeper         // authorizes new sessions, in addition to tokens; nil: a valid token is enough
	OnlyCounts bool               // the Doorkeeper admits every new session
	Streams    *streams.ByAddress // counts concurrent streams of each customer; nil: they are not limited
	RenewWith  func() token.Key   // signs renewed tokens for those of RFC 9246 that ask for renewal; nil: none are renewed
	Log        *slog.Logger
}

// Control decides whether a viewer may be served now: by token, rate, session and load.
type Control struct {
	opts     Options
	sessions *limit.Seen // live sessions; nil: load is not shed
	replays  *limit.Seen // likewise, those of recordings
	quiet    faultlog.Log
	proxies  untrustedProxies

	imageMisses *limit.Clients
	devices     func() *limit.Seen // those that have started here; only an edge that can redirect needs them
}

func New(o Options) *Control {
	a := &Control{opts: o, imageMisses: newImageMisses()}
	a.proxies.all = map[netip.Addr]*untrustedProxy{}
	began := time.Now()
	a.devices = sync.OnceValue(func() *limit.Seen { return limit.NewSeen(cmp.Or(o.Sessions, 1<<16), sessionWindow, began) })
	if o.Default != nil {
		a.sessions, a.replays, a.devices = o.Default.sessions, o.Default.replays, o.Default.devices
	} else if o.Shedder.Enabled() {
		a.sessions = limit.NewSeen(cmp.Or(o.Sessions, 1<<16), sessionWindow, time.Now())
		a.replays = limit.NewSeen(cmp.Or(o.Sessions, 1<<16), replayWindow, time.Now())
	}
	return a
}

// Enter admits a viewer's request, or returns why not: the viewer is not authorized, or the edge is
// overloaded. It sets q.Grant once the token and the rights of the title allow the request.
func (a *Control) Enter(req *web.Request, q *Request) error {
	if err := a.Authorize(req, q); err != nil {
		return err
	}
	return a.shedLoad(req, q)
}

// Authorize checks everything but the load: the block and the request rate of the client's address, and what
// authorizeToken checks.
func (a *Control) Authorize(req *web.Request, q *Request) error {
	if a.opts.Clients.LimitsAddresses() || a.opts.Revoked.MayBlock() {
		if err := a.limitAddress(req, q.Time()); err != nil {
			return err
		}
	}
	return a.authorizeToken(req, q)
}

// LimitAddress checks only the block and the request rate of the client's address, for a request that needs no token.
func (a *Control) LimitAddress(req *web.Request) error { return a.limitAddress(req, time.Now()) }

func (a *Control) limitAddress(req *web.Request, now time.Time) error {
	if a.opts.Revoked.MayBlock() {
		if err := a.checkAddress(a.Client(req), now); err != nil {
			return err
		}
	}
	if c := a.opts.Clients; c.LimitsAddresses() && !req.Counted {
		if wait := c.Request(c.Who(req.Remote.Addr(), &req.Header), now); wait > 0 {
			return rateLimited(ReasonAddressRate, "too many requests from this address", wait)
		}
	}
	return nil
}

// authorizeToken checks the viewer's token, its request rate, the rendition that it is for, the session,
// and the number of concurrent streams.
func (a *Control) authorizeToken(req *web.Request, q *Request) error {
	if q.isForImage() {
		q.Grant, q.HandsDownToken = Grant{client: a.Client(req), traits: anonymous}, false
		return nil
	}
	if err := a.grant(req, q); err != nil {
		return err
	}
	t := &q.Grant
	if a.opts.Revoked.MayBlock() && !q.Browses {
		if err := a.checkViewer(t, req.Header.Get("User-Agent"), q.Time()); err != nil {
			q.Grant = Grant{} // the refusal must not count as open to all
			return err
		}
	}
	if t.has(guest) { // a token that they have is not valid
		q.HandsDownToken = false
	}
	if t.Claims != nil && t.Claims.Signed.Container != "" {
		a.applySignedToken(q, t.Claims)
	}
	if t.Claims != nil && !t.IsFree() {
		q.MaxQuality = t.Claims.Most
	}
	if c := a.opts.Clients; t.Claims != nil && c.LimitsTokens() && !req.Counted {
		if wait := c.Token(TokenID(t.Claims, q.Token), c.Who(req.Remote.Addr(), &req.Header), q.Time()); wait > 0 {
			return rateLimited(ReasonTokenRate, "too many requests with this token", wait)
		}
	}
	if q.Movable && a.mayMove(req, q) {
		return ErrMayMove
	}
	if err := a.checkRendition(q); err != nil || q.Browses { // who browses does not watch yet
		return err
	}
	if a.opts.Doorkeeper != nil {
		if err := a.checkSession(req, q, q.Grant); err != nil {
			return err
		}
	}
	if !t.IsFree() && (t.Account != nil || t.Claims != nil && t.Claims.Streams > 0) {
		return a.checkStreams(req, q, q.Grant)
	}
	return nil
}

// verifyToken checks the tokens of a request. The first valid one decides, with all its claims. The
// verifier caches signature checks; whether the claims allow this request is checked each time.
func (a *Control) verifyToken(req *web.Request, q *Request) (Grant, error) {
	client := a.Client(req)
	if q.link != "" {
		return a.verifyLink(q, client)
	}
	v := a.opts.Tokens.Load()
	if v == nil {
		if err := a.refusesOthers(); err != nil {
			return Grant{}, err
		}
		return Grant{client: client, traits: anonymous}, nil
	}
	c, err := verify(v, q, client)
	keyless := errors.Is(err, token.ErrKey)
	if err != nil && q.Carrier != token.None {
		other, without := a.findAnotherToken(v, req, q, client)
		keyless = keyless || without
		if other != nil {
			c, err = other, nil
		}
	}
	if err == nil && q.Unlocated && c.Countries != nil {
		err = token.ErrCountry
	}
	if !req.Counted {
		v.Count(err)
	}
	switch {
	case q.Unlocated && errors.Is(err, token.ErrCountry):
		return Grant{}, errCountryByProxy
	case err == nil:
		return Grant{verifier: v, Claims: c, client: client}, nil
	case keyless:
		return Grant{}, unknownKeyError{Forbidden(err), v}
	}
	return Grant{}, Forbidden(err)
}

// refusesOthers returns why a viewer who is no subscriber is refused where there are no token keys, or nil.
func (a *Control) refusesOthers() error {
	if a.opts.Subscribers != nil && !a.opts.Public {
		return Forbidden(token.ErrMissing)
	}
	return nil
}

func verify(v *token.Verifier, q *Request, client netip.Addr) (*token.Claims, error) {
	if q.tokenErr != nil {
		return nil, q.tokenErr
	}
	return v.Judge(q.Token, q.tokenAsk(q.Time(), client))
}

// maxTokens is how many tokens of one request are checked: each may cost a signature check.
const maxTokens = 8

// findAnotherToken looks for a valid token after the first one turned out to be invalid: a player may
// have begun with a URL whose token has expired, and have a newer one in a cookie. It returns nil if
// there is none. Keyless reports whether the key of one of them is unknown.
func (a *Control) findAnotherToken(v *token.Verifier, req *web.Request, q *Request, client netip.Addr) (good *token.Claims, keyless bool) {
	ask, first, tried, queried := q.tokenAsk(q.Time(), client), q.Token, 0, 0
	var raw string
	var by token.Carrier
	for other, carrier := range token.Tokens(req.Path, req.Query, req.Header.Joined("Cookie"), req.Header.Joined("Authorization")) {
		tried++
		if tried > maxTokens {
			break
		}
		if carrier == token.Query {
			queried++
		}
		if other == first {
			continue
		}
		c, err := v.Judge(other, ask)
		if err == nil {
			good, raw, by = c, other, carrier
			break
		}
		keyless = keyless || errors.Is(err, token.ErrKey)
	}
	if good != nil { // q is not touched in the loop: so the arguments stay on the stack
		q.Token, q.Carrier, q.tokenErr = raw, by, nil
		q.NotFirst = by == token.Query && queried > 1
		q.HandsDownToken, q.ThisHostOnly, q.Renewable = q.mayHandDownToken(), false, nil // nothing remains of a token that was valid before a wait
	}
	return good, keyless
}

// An unknownKeyError refuses a viewer one of whose tokens was signed with a key that is not known here:
// a newer key set may have it.
type unknownKeyError struct {
	error
	verifier *token.Verifier // the one that lacks the key
}

func (u unknownKeyError) Unwrap() error { return u.error }

// isUnknownKey reports whether a viewer was refused although one of their tokens may be valid.
func isUnknownKey(err error) bool {
	_, is := errors.AsType[unknownKeyError](err)
	return is
}

// MayAdmitLater reports whether a refused viewer may be admitted after a wait: see
// [Control.AdmitAfterWait].
func (a *Control) MayAdmitLater(err error) bool {
	return a.opts.Tokens.Renews() && isUnknownKey(err) || errors.Is(err, errQualityUnknown) || errors.Is(err, errNewSession) || isUnknownRights(err)
}

// AdmitAfterWait continues where Enter returned an error for which MayAdmitLater is true, and takes what
// Enter returned. It may wait for the rights of titles; for a new key set, since keys are changed while viewers watch; for the
// decision about a new session; and for the multivariant playlist that says how good a rendition is,
// where the token is limited to some.
func (a *Control) AdmitAfterWait(ctx context.Context, req *web.Request, q *Request, err error) error {
	again := func() {
		if err = a.authorizeToken(req, q); err == nil { // the request was counted against the limits before
			err = a.shedLoad(req, q)
		}
	}
	if isUnknownRights(err) {
		a.opts.Rights.LearnRights(ctx)
		if a.admitsGuest(a.rights(), q) {
			again()
		}
	}
	if unknown, ok := errors.AsType[unknownKeyError](err); ok && a.opts.Tokens.Renew(ctx, unknown.verifier) {
		again()
	}
	if errors.Is(err, errQualityUnknown) {
		if err = a.shedLoad(req, q); err != nil {
			return err
		}
		a.opts.Renditions.LoadQuality(ctx, q.TokenPath())
		q.qualityLookedUp, req.Counted = true, true
		again()
	}
	if errors.Is(err, errNewSession) {
		if err = a.startSession(ctx, req, q, q.Grant); err == nil && a.countsPlays(q.Grant) {
			err = a.checkStreams(req, q, q.Grant)
		}
		if err == nil {
			err = a.shedLoad(req, q)
		}
	}
	return err
}

// Recheck checks again, after a wait, what may have changed meanwhile: the time, the keys, the subscription, the rights of
// the title and the block of the address. It returns the grant as it is now, and does not change q.
func (a *Control) Recheck(t Grant, q *Request) (Grant, error) {
	if q.isForImage() || t.has(pull) {
		return t, nil
	}
	if a.opts.Revoked.MayBlock() {
		if err := a.checkAddress(t.client, time.Now()); err != nil {
			return t, err
		}
	}
	t, err := a.recheckToken(t, q)
	return a.applyRights(a.rights(), q, t, err)
}

func (a *Control) recheckToken(t Grant, q *Request) (Grant, error) {
	v := a.opts.Tokens.Load()
	var err error
	switch {
	case t.has(guest):
		err = token.ErrMissing
	case t.Account != nil:
		account, err := a.opts.Subscribers.Now(t.Account)
		if err != nil {
			return t, err
		}
		t.Account, t.Claims = account, &account.Claims
		return t, a.allows(account, q, t.client, time.Now())
	case v == nil:
		return t, a.refusesOthers()
	case v != t.verifier:
		_, err = verify(v, q, t.client)
	default:
		err = v.Allows(t.Claims, q.tokenAsk(time.Now(), t.client))
	}
	if err != nil {
		return t, Forbidden(err)
	}
	return t, nil
}

// checkRendition refuses renditions of higher quality than the token is for, or returns
// errQualityUnknown. A rendition may exceed the allowed bitrate by a quarter: the bandwidth of a live
// channel is measured, and a scene with much movement must not interrupt its viewers.
func (a *Control) checkRendition(q *Request) error {
	if a.opts.Renditions == nil || q.MaxQuality.Any() || q.Browses {
		return nil
	}
	is, known := a.opts.Renditions.Quality(q.Key, q.TokenPath(), q.qualityLookedUp)
	if !known && isChannelStream(q.Path) && !q.qualityLookedUp { // the origin's offer tells, and a playlist would take a GOP
		return nil
	}
	if !known && q.qualityLookedUp {
		return errQualityUnreadable
	}
	if !known {
		return errQualityUnknown
	}
	is.Bitrate -= is.Bitrate / 5
	if !is.Within(q.MaxQuality) {
		return Forbidden(token.ErrRendition)
	}
	return nil
}

// isChannelStream reports whether a path is /live/{channel}/index.ts.
func isChannelStream(path string) bool {
	return strings.HasPrefix(path, "/live/") && path[len(channelOf(path)):] == endlessName
}

// CheckWithoutOffer checks the quality of an index.ts that has turned out to be a segment of another packager. It may block.
func (a *Control) CheckWithoutOffer(ctx context.Context, q *Request) error {
	if a.opts.Renditions == nil || q.MaxQuality.Any() || !isChannelStream(q.Path) {
		return nil
	}
	if _, known := a.opts.Renditions.Quality(q.Key, q.TokenPath(), false); !known {
		a.opts.Renditions.LoadQuality(ctx, q.TokenPath())
	}
	q.qualityLookedUp = true
	return a.checkRendition(q)
}

// errQualityUnknown says that the quality of a rendition is not known yet. The viewer has to wait until
// the multivariant playlist was read.
var errQualityUnknown = errors.New("the multivariant playlist was not read yet")

var errQualityUnreadable = &web.Error{Status: http.StatusServiceUnavailable, Reason: request.ReasonBad, RetryAfter: time.Second,
	Err: errors.New("your quality is limited, and the origin has not sent the playlist that tells the quality of this")}

func (a *Control) Client(req *web.Request) netip.Addr {
	if a.opts.Clients == nil {
		return req.Remote.Addr()
	}
	return a.opts.Clients.Who(req.Remote.Addr(), &req.Header)
}

// TokenID identifies whom a token was issued to: by its ID, else its subject, else the token itself.
func TokenID(c *token.Claims, text string) string {
	switch {
	case c.ID != "":
		return c.ID
	case c.Subject != "":
		return c.Subject
	}
	return text
}

// channelOf returns the path prefix that all playlists of a channel share: the first two segments
// ("/live/news"), or the directory if there are fewer.
func channelOf(path string) string {
	at, slashes := 0, 0
	for i := 1; i < len(path) && slashes < 2; i++ {
		if path[i] == '/' {
			at, slashes = i, slashes+1
		}
	}
	return path[:at]
}

// overTLS reports whether a trusted proxy in front says that the viewer's request came over TLS.
func (a *Control) overTLS(req *web.Request) bool {
	return a.isFromProxy(req) && strings.EqualFold(req.Header.Get("X-Forwarded-Proto"), "https")
}
