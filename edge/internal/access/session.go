package access

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/edge/internal/visits"
	"weir/internal/protocol/streams"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

// A Doorkeeper authorizes sessions when they begin, in addition to tokens.
type Doorkeeper interface {
	// Knows returns the state of the session that a request belongs to, and why it is refused, if it is.
	// It does not block.
	Knows(v *visits.Visit) (s visits.State, refused error)
	// Begins decides about a new session, and returns why it is refused. It may block until ctx is done.
	Begins(ctx context.Context, v visits.Visit) (refused error)
}

// errNewSession says that the viewer has to wait until the Doorkeeper has decided about their new
// session.
var errNewSession = errors.New("the session has just begun")

// ReasonSession is the reason code for sessions that the Doorkeeper refuses.
const ReasonSession = "session_refused"

// Limits for strings that clients choose, in bytes.
const (
	maxPlayer  = 200
	maxChannel = 200
)

func (a *Control) describeSession(req *web.Request, q *Request, t Grant) visits.Visit {
	v := visits.Visit{Channel: channelOf(q.Path), Client: limit.Of(t.client), Player: req.Header.Get("User-Agent")}
	if t.Claims != nil {
		v.Issuer, v.Subject, v.Session = t.Claims.Signer(), t.Claims.Subject, t.Claims.Session
		v.Verified = true
	}
	v.Channel = v.Channel[:min(len(v.Channel), maxChannel)] + a.opts.Suffix
	v.Player = v.Player[:min(len(v.Player), maxPlayer)]
	return v
}

// checkSession returns nil for a running session, errNewSession for a new one, or why the session is
// refused.
func (a *Control) checkSession(req *web.Request, q *Request, t Grant) error {
	v := a.describeSession(req, q, t)
	switch s, refused := a.opts.Doorkeeper.Knows(&v); s {
	case visits.Begins:
		return errNewSession
	case visits.Refused:
		return sessionRefused(refused)
	}
	return nil
}

// startSession asks the Doorkeeper about a new session.
func (a *Control) startSession(ctx context.Context, req *web.Request, q *Request, t Grant) error {
	if refused := a.opts.Doorkeeper.Begins(ctx, a.describeSession(req, q, t)); refused != nil {
		return sessionRefused(refused)
	}
	return nil
}

func sessionRefused(why error) error {
	return &web.Error{Status: http.StatusForbidden, Reason: ReasonSession, Err: why}
}

// overStreamLimit records a request of a customer's stream, and reports whether they exceed their
// limit of concurrent streams and this stream has to end. A stream is an address together with the
// session that the token names: the same link used elsewhere is another stream, and a new token for the
// same session is not. User-Agent does not count, since a player can send a different one each time.
func (a *Control) overStreamLimit(req *web.Request, t Grant) bool {
	r := streams.Report{Limit: t.Claims.Streams}
	var sum xxhash.Digest
	sum.Reset()
	write := func(s string) {
		_, _ = sum.WriteString(s)
		_, _ = sum.WriteString("\x00")
	}
	write(t.Claims.Signer())
	write(t.Claims.Subject)
	r.Customer = streams.ID(sum.Sum64())
	write(t.Claims.Session)
	client := limit.Of(t.client)
	address := client.As16()
	stream := sum
	_, _ = stream.Write(address[:])
	r.Stream = streams.ID(stream.Sum64())
	write(req.Header.Get("User-Agent"))
	r.Player = streams.ID(sum.Sum64()) &^ 1
	if client.Is4() {
		r.Player |= 1
	}
	return a.opts.Streams.Seen(r, time.Now())
}
