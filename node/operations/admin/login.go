package admin

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"mime"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/limit"
	"weir/node/internal/control/logouts"
)

const (
	loginPrefix = "weir-login."
	loginLife   = 7 * 24 * time.Hour
	codeLife    = 15 * time.Minute
	maxCodes    = 16 // unused ones of each token: a new one replaces the oldest

	// In each guessWindow, each of maxGuessers addresses may send maxGuesses wrong codes.
	guessWindow = time.Minute
	maxGuesses  = 10
	maxGuessers = 1024
)

// loginToken returns a token that stands for t until it expires. It is signed with t's secret, so a node stores nothing
// about it until it logs out, and refuses it once t is gone.
func loginToken(t Token, expires time.Time) string {
	text := loginPrefix + strconv.FormatInt(expires.Unix(), 10) + "."
	mac := hmac.New(sha256.New, []byte(t.Secret))
	mac.Write([]byte(text + t.Name))
	return text + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// loginEnd returns when a login expires that is made now.
func loginEnd() time.Time { return time.Now().Add(loginLife).Truncate(time.Second).UTC() }

// unusedEnd returns an expiry with which a new login has not ended. The logins of one holder differ only in that, and
// another node may have ended one in this very second.
func (g *guard) unusedEnd(ctx context.Context, l logouts.Login) time.Time {
	if !g.logouts.HasEnded(ctx, l) { // which asks the other nodes
		return l.Expires
	}
	return g.logouts.Unused(l)
}

// loginExpiry returns when a token says that it expires; ok: it has the form of a login's.
func loginExpiry(shown string) (expires time.Time, ok bool) {
	rest, ok := strings.CutPrefix(shown, loginPrefix)
	text, _, _ := strings.Cut(rest, ".")
	seconds, _ := strconv.ParseUint(text, 10, 40) // what is no number has expired, or has the wrong signature
	return time.Unix(int64(seconds), 0).UTC(), ok
}

func isLogin(shown string, t Token, expires time.Time) bool {
	return time.Now().Before(expires) && sameSecret(shown, loginToken(t, expires))
}

// logins makes the codes of login links, and exchanges them and passwords for tokens.
type logins struct {
	guard         *guard
	site, address func() string // as in Options

	mu      sync.Mutex // guards what follows
	codes   []loginCode
	guesses map[netip.Addr]int // wrong codes since
	since   time.Time
}

type loginCode struct {
	api.LoginCode
	token Token
}

func (l *logins) routes() []Route {
	return []Route{{"makeLoginCode", l.makeCode}, {"logIn", l.login}, {"logOut", l.logOut}}
}

func (l *logins) makeCode(r *http.Request) (int, any, error) {
	t, err := l.lastingToken(r)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusCreated, l.newCode(t), nil
}

// lastingToken returns the token that a request shows. A login does not count, or it would never have to end.
func (l *logins) lastingToken(r *http.Request) (Token, error) {
	c := l.guard.caller(r)
	if c.hasCredential && len(l.guard.access().tokens()) == 0 {
		return l.guard.loginTokens()[0], nil
	}
	if refused := l.guard.needToken(r); refused != nil {
		return Token{}, l.guard.asError(refused.status, refused.reason(), refused.text)
	}
	if c.login || c.via != "" {
		return Token{}, l.guard.asError(http.StatusForbidden, reasonToken, "a login cannot make another: this needs a token of admin.token_file or admin.tokens_file")
	}
	return *c.token, nil
}

func (l *logins) newCode(t Token) api.LoginCode {
	l.mu.Lock()
	defer l.mu.Unlock()
	code, own := api.LoginCode{Code: rand.Text(), Expires: time.Now().Add(codeLife).Truncate(time.Second).UTC()}, 0
	if l.site != nil && l.site() != "" {
		code.URL = l.site() + api.LoginFragment + code.Code
	} else if l.address != nil && l.address() != "" {
		code.RemoteURL = l.address() + api.LoginFragment + code.Code
	}
	l.codes = slices.DeleteFunc(slices.Insert(l.codes, 0, loginCode{code, t}), func(c loginCode) bool {
		if c.token.Name == t.Name {
			own++
			return own > maxCodes
		}
		return !time.Now().Before(c.Expires)
	})
	return code
}

func (l *logins) login(r *http.Request) (int, any, error) {
	var asked api.LoginRequest
	err := api.ReadBody(r, &asked)
	var t Token
	switch kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); {
	case err != nil:
	case asked == api.LoginRequest{}:
		t, err = l.lastingToken(r)
	case kind != "application/json": // which no other site can make a browser send, and so use up the operator's attempts
		err = api.BadRequest("a password or a code must be sent with Content-Type: application/json")
	case asked.Code == "":
		return okWith(l.byPassword(r, asked))
	default:
		from, _ := netip.ParseAddrPort(r.RemoteAddr) // all that have no address count as one
		t, err = l.redeem(asked.Code, limit.Of(from.Addr()))
	}
	if err != nil {
		return 0, nil, err
	}
	expires := l.guard.unusedEnd(r.Context(), byToken(t, loginEnd()))
	return http.StatusOK, api.Login{Token: loginToken(t, expires), Caller: api.Caller{Name: t.Name, ReadOnly: t.ReadOnly, Expires: expires}}, nil
}

// redeem uses a code up, and returns the token that it was made with.
func (l *logins) redeem(code string, from netip.Addr) (Token, error) {
	tokens := l.guard.loginTokens()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.guesses == nil || time.Since(l.since) >= guessWindow {
		l.guesses, l.since = map[netip.Addr]int{}, time.Now()
	}
	if l.guesses[from] >= maxGuesses || len(l.guesses) >= maxGuessers {
		l.guard.metrics.refuse(reasonCode)
		e := api.Errorf(http.StatusTooManyRequests, "rate", "too many wrong login links were tried: wait a minute, or log in with an admin token")
		e.RetryAfter = guessWindow - time.Since(l.since)
		return Token{}, e
	}
	if i := slices.IndexFunc(l.codes, func(c loginCode) bool { return sameSecret(code, c.Code) }); i >= 0 {
		found := l.codes[i]
		l.codes = slices.Delete(l.codes, i, i+1)
		if time.Now().Before(found.Expires) && slices.Contains(tokens, found.token) {
			return found.token, nil
		}
	}
	l.guesses[from]++
	return Token{}, l.guard.asError(http.StatusUnauthorized, reasonCode, "this login link was used already, or has expired: weir login prints a new one")
}

// LoginCode returns a code that logs in with the first token that is not read-only.
func (a *Server) LoginCode() (api.LoginCode, error) {
	if t, ok := a.guard.access().signer(); ok {
		return a.logins.newCode(t), nil
	}
	return api.LoginCode{}, errors.New("this node has no admin token to log in with: set admin.token_file")
}
