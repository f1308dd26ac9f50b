package keys

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/base/keyring"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/token"
)

// refusalInterval is how often the log says of one client that it was refused a token.
const refusalInterval = 10 * time.Second

// A Client may have tokens signed.
type Client struct {
	Name   string
	Secret string
	Paths  []string      // what its tokens may open, each with all below it
	TTL    time.Duration // the longest life of its tokens
	Rate   int           // requests a second, and as many at once; 0: any number
}

// SignerSettings are the key, and the clients that may have tokens signed. They are never changed, only replaced.
type SignerSettings struct {
	Key      token.Key // the zero key: nothing is signed
	Issuer   string
	Audience string // of tokens that are requested without one; "": none
	Clients  []Client
}

// SignerOptions configures a signer.
type SignerOptions struct {
	Settings   SignerSettings
	Revoked    *token.Revocations    // these are not refreshed
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics
}

// A Signer signs viewers' tokens for the operator's own services.
type Signer struct {
	log     *slog.Logger
	revoked *token.Revocations
	issued  *prometheus.CounterVec
	current atomic.Pointer[signing]
}

// signing is a signer under one set of settings. Requests in flight during a reload end under those
// that they started with.
type signing struct {
	SignerSettings
	keySet  []byte          // what others verify tokens by
	own     *token.Verifier // of tokens that Key has signed
	revoked *token.Revocations
	clients []*clientState // as Clients
	secrets *keyring.Ring  // of clients
	unknown clientState    // all without a valid secret, together
}

// clientState is what a signer remembers of a client.
type clientState struct {
	Client
	issued prometheus.Counter
	faults faultlog.Log

	mu   sync.Mutex // guards what follows
	full time.Time  // when the client may send Rate requests at once again
}

func NewSigner(o SignerOptions) (*Signer, error) {
	s := &Signer{log: o.Log, revoked: o.Revoked, issued: newIssuedMetric(o.Registerer)}
	s.log = cmp.Or(s.log, slog.New(slog.DiscardHandler))
	commit, err := s.Prepare(o.Settings)
	if err != nil {
		return nil, err
	}
	commit()
	return s, nil
}

// Prepare gets other settings ready. What it returns puts them in force. All that can fail fails
// here.
func (s *Signer) Prepare(settings SignerSettings) (commit func(), err error) {
	next := &signing{SignerSettings: settings, revoked: s.revoked}
	if settings.Key.CanSign() {
		if next.own, err = token.New(token.Options{Keys: []token.Key{settings.Key}, Memo: 1}); err != nil {
			return nil, fmt.Errorf("issue.key: %w", err)
		}
		if next.keySet, err = token.FormatKeySet(settings.Key); err != nil {
			return nil, fmt.Errorf("issue.key: %w", err)
		}
		for _, c := range settings.Clients {
			next.clients = append(next.clients, &clientState{Client: c, issued: s.issued.WithLabelValues(c.Name)})
		}
	}
	next.secrets = keyring.New(len(next.clients), func(i int) string { return next.clients[i].Secret })
	return func() { s.current.Store(next) }, nil
}

// Key returns the key that signs the tokens which follow others by RFC 9246; the zero key: none does.
func (s *Signer) Key() token.Key {
	now := s.current.Load()
	k := now.Key
	if k.CanSign() {
		k.Issuer = now.Issuer
	}
	return k
}

// KeySet returns what others verify tokens by. An edge that signs nothing has none, rather than an
// empty one: with that, others would refuse the tokens of viewers who watch.
func (s *Signer) KeySet() ([]byte, error) {
	now := s.current.Load()
	if now.keySet == nil {
		return nil, api.Errorf(http.StatusNotFound, "not_issuing", "this edge signs no tokens: set issue.key and issue.clients_file")
	}
	return now.keySet, nil
}

// Sign signs the token that an [api.TokenRequest] describes, if the client shows its secret.
func (s *Signer) Sign(r *http.Request) (t api.Token, err error) {
	now := s.current.Load()
	if len(now.clients) == 0 {
		return t, api.Errorf(http.StatusConflict, "not_issuing", "this edge signs no tokens: set issue.key and issue.clients_file")
	}
	c := now.client(r.Header.Get("Authorization"))
	if t, err = now.serve(c, r); err == nil {
		c.issued.Inc()
		return t, nil
	}
	if c == nil {
		c = &now.unknown
	}
	if ok, suppressed := c.faults.Allow("refused", refusalInterval); ok {
		s.log.Warn("a client was refused a token", "client", c.Name, "remote", r.RemoteAddr, "reason", web.ReasonOf(err), "error", err, "suppressed", suppressed)
	}
	return t, err
}

// client returns the client whose secret is in an Authorization field; nil: there is none.
func (s *signing) client(authorization string) *clientState {
	scheme, secret, _ := strings.Cut(authorization, " ")
	if strings.EqualFold(scheme, "Bearer") {
		for i := range s.secrets.Find(strings.TrimSpace(secret)) {
			return s.clients[i]
		}
	}
	return nil
}

func (s *signing) serve(c *clientState, r *http.Request) (t api.Token, err error) {
	if c == nil {
		e := api.Errorf(http.StatusUnauthorized, "client_key", "this needs a key of issue.clients_file, as Authorization: Bearer SECRET")
		e.Header = web.NewHeader("WWW-Authenticate", `Bearer realm="weir tokens"`)
		return t, e
	}
	if wait := c.take(time.Now()); wait > 0 {
		e := api.Errorf(http.StatusTooManyRequests, "rate", "%s may send %d requests a second (rate in issue.clients_file)", c.Name, c.Rate)
		e.RetryAfter = wait
		return t, e
	}
	var asked api.TokenRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return t, err
	}
	return s.sign(c, &asked, time.Now())
}

func (s *signing) sign(c *clientState, r *api.TokenRequest, now time.Time) (t api.Token, err error) {
	claims, life := &token.Claims{}, c.TTL
	if r.Refresh == "" {
		claims, err = s.claims(r)
	} else if claims, err = s.refreshed(r, now); err == nil {
		if !claims.IssuedAt.IsZero() {
			life = min(life, claims.Expires.Sub(claims.IssuedAt))
		}
		next := claims.Refreshed()
		claims = &next
	}
	if err != nil {
		return t, err
	}
	for _, p := range claims.Paths {
		if !token.Covers(c.Paths, p) {
			return t, beyondGrant("path: %q is not within what %s may grant: %s, and what is below", p, c.Name, strings.Join(c.Paths, ", "))
		}
	}
	if r.TTL != nil {
		life = r.TTL.Duration()
	}
	switch {
	case life < time.Second:
		return t, api.BadRequest("ttl: must be at least one second")
	case life > c.TTL:
		return t, beyondGrant("ttl: %v is more than %s may grant: %v seconds", life.Seconds(), c.Name, c.TTL.Seconds())
	}
	claims.ID, claims.Issuer = rand.Text(), s.Issuer
	claims.IssuedAt, claims.Expires = now, now.Add(life).Truncate(time.Second).UTC()
	raw, err := token.Sign(s.Key.Renewing(strings.TrimSpace(r.Refresh)), *claims)
	if errors.Is(err, token.ErrClaims) || errors.Is(err, token.ErrTooLong) {
		err = api.BadRequest("%w", err)
	}
	return api.Token{Token: raw, Expires: claims.Expires, ID: claims.ID}, err
}

// claims returns what a new token is to say.
func (s *signing) claims(r *api.TokenRequest) (c *token.Claims, err error) {
	c = &token.Claims{Subject: r.Subject, Session: r.Session, Streams: r.Streams, From: r.From, Until: r.Until, Audience: r.Audience,
		Countries: r.Country, Most: token.Quality{Height: r.Height, Bitrate: r.Bitrate}}
	if len(r.Audience) == 0 && s.Audience != "" {
		c.Audience = []string{s.Audience}
	}
	if len(r.Path) == 0 {
		return nil, api.BadRequest("path is missing: list what the token opens, as in [\"/live/news/\"]")
	}
	for _, raw := range r.Path {
		p, err := web.CleanPath(raw) // as viewers' requests are read
		if err != nil {
			return nil, beyondGrant("path: %.200q cannot be granted: a path begins with /, is written as in a URL, and has no //, . or .. in it", raw)
		}
		c.Paths = append(c.Paths, p)
	}
	if c.Networks, err = token.ParseNetworks(r.IP); err != nil {
		return nil, api.BadRequest("%w", err)
	}
	return c, nil
}

// refreshed returns what a token says that is to be followed by a new one.
func (s *signing) refreshed(r *api.TokenRequest, now time.Time) (*token.Claims, error) {
	if !reflect.DeepEqual(*r, api.TokenRequest{Refresh: r.Refresh, TTL: r.TTL}) {
		return nil, api.BadRequest("refresh: the new token says the same as the old one: only ttl may be given beside it")
	}
	c, err := s.own.Read(strings.TrimSpace(r.Refresh))
	switch {
	case err != nil:
	case !now.Before(c.Expires):
		err = token.ErrExpired
	case s.revoked.Reaches(c, now):
		err = token.ErrRevoked
	case c.Signed.Container != "":
		return nil, api.BadRequest("refresh: a URI Signing token is refreshed by the cookie in each response, not here")
	}
	if err != nil {
		return nil, &web.Error{Status: http.StatusForbidden, Reason: token.Reason(err), Err: fmt.Errorf("refresh: %w", err)}
	}
	return c, nil
}

func beyondGrant(format string, args ...any) error {
	return api.Errorf(http.StatusForbidden, "beyond_grant", format, args...)
}

// take counts a request against the client's rate. It returns 0, or how long the client has to wait.
func (c *clientState) take(now time.Time) time.Duration {
	if c.Rate == 0 {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	full := c.full
	if full.Before(now) {
		full = now
	}
	full = full.Add(time.Second / time.Duration(c.Rate))
	if early := full.Sub(now) - time.Second; early > 0 {
		return early
	}
	c.full = full
	return 0
}
