package acme

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	rfc "github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"

	"weir/internal/transport/outside"
)

// An authority is the client of one CA, for one goroutine. certmagic registers the account and carries out single
// orders. Its own maintenance is not used: that expects one storage with locks which all nodes share.
type authority struct {
	s      *Settings
	config *certmagic.Config
	issuer *certmagic.ACMEIssuer
}

// An order is one attempt to get a certificate.
type order struct {
	name     string
	way      way
	account  *account              // nil: a new one is registered
	replaces *certificate          // nil: none
	renewal  bool                  // the name has a certificate, even if the order does not replace it
	announce func(challenge) error // called before the edge has the CA check it
}

// A way is a type of challenge, and the address of the listener that responds to it.
type way struct{ kind, listener string }

// A refusal is an error response of the CA.
type refusal struct {
	err       error
	challenge bool   // the CA did not get the response to its challenge
	limited   bool   // by one of the CA's rate limits
	rejected  uint64 // the account that the CA no longer accepts; 0: none
}

// errLost marks a failure after which the order may count against the CA's limit on certificates.
var errLost = errors.New("the CA may have issued a certificate")

func (r *refusal) Error() string { return r.err.Error() }
func (r *refusal) Unwrap() error { return r.err }

func newAuthority(s *Settings, log *slog.Logger) *authority {
	a := &authority{s: s}
	logger := zap.New(&bridge{log: log})
	cache := certmagic.NewCache(certmagic.CacheOptions{Logger: zap.NewNop(),
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return a.config, nil }})
	cache.Stop() // a config needs one, and it stays empty
	a.config = certmagic.New(cache, certmagic.Config{Logger: logger, Storage: &scratch{}, Issuers: []certmagic.Issuer{}, DisableStorageCheck: true,
		KeySource: certmagic.StandardKeyGenerator{KeyType: certmagic.P256}})
	// Without an address certmagic would ask for one on standard input. It trims the space before it registers.
	template := certmagic.ACMEIssuer{CA: s.CA, Email: cmp.Or(s.Email, " "), Agreed: true, TrustedRoots: s.Roots, Logger: logger}
	if s.BindingID != "" {
		template.ExternalAccount = &rfc.EAB{KeyID: s.BindingID, MACKey: s.BindingKey}
	}
	a.issuer = certmagic.NewACMEIssuer(a.config, template)
	a.config.Issuers = []certmagic.Issuer{a.issuer}
	return a
}

// serves reports whether a is the client for s.
func (a *authority) serves(s *Settings) bool {
	return a.s.CA == s.CA && a.s.Email == s.Email && a.s.Roots.Equal(s.Roots) && a.s.BindingID == s.BindingID && a.s.BindingKey == s.BindingKey
}

// order returns the account that it used, if there is one, also with an error.
func (a *authority) order(ctx context.Context, o *order) (*certificate, *account, error) {
	if err := outside.Check(); err != nil {
		return nil, nil, err
	}
	// certmagic tries to listen for the challenge, finds the address in use, and leaves the response to its user.
	at, err := netip.ParseAddrPort(o.way.listener)
	if err != nil {
		return nil, nil, err
	}
	a.issuer.ListenHost = ""
	if !at.Addr().IsUnspecified() {
		a.issuer.ListenHost = at.Addr().String()
	}
	a.issuer.AltHTTPPort, a.issuer.AltTLSALPNPort = int(at.Port()), int(at.Port())
	a.issuer.DisableHTTPChallenge, a.issuer.DisableTLSALPNChallenge = o.way.kind != byHTTP, o.way.kind != byTLS

	challenged := false
	files := &scratch{files: map[string][]byte{}, challenge: func(text []byte) error {
		var c rfc.Challenge
		if err := json.Unmarshal(text, &c); err != nil {
			return err
		}
		challenged = true
		return o.announce(challenge{Name: o.name, Type: c.Type, Token: c.Token, Answer: c.KeyAuthorization})
	}}
	a.config.Storage = files
	if o.account.fits(a.s) {
		files.add(o.account.Files)
	}
	profile := ""
	if isAddress(o.name) {
		profile = addressProfile
	}
	err = a.obtain(ctx, files, o, profile)
	if profile != "" && lacksProfile(err) {
		err = a.obtain(ctx, files, o, "")
	}
	var used *account
	if registered := files.account(); len(registered) > 0 {
		used = &account{CA: a.s.CA, Email: a.s.Email, Binding: a.s.BindingID, Files: registered}
		if o.account.fits(a.s) && o.account.id() == used.id() {
			used.Binding = o.account.Binding
		}
	}
	if err != nil {
		return nil, used, o.failure(err, challenged)
	}
	keys, issuer := certmagic.StorageKeys, a.issuer.IssuerKey()
	c, err := newCertificate(o.name, files.files[keys.SiteCert(issuer, o.name)], files.files[keys.SitePrivateKey(issuer, o.name)],
		provenance{CA: a.s.CA, Obtained: time.Now().UTC(), Account: used, Renewal: o.renewal})
	if err != nil {
		return nil, used, unusable(err)
	}
	return c, used, nil
}

// unusable returns the error for a certificate that the CA has issued, and that has a fault.
func unusable(fault error) error {
	return &refusal{err: fmt.Errorf("%w, which cannot be used: %w", errLost, fault)}
}

// obtain has certmagic put a new certificate into files.
func (a *authority) obtain(ctx context.Context, files *scratch, o *order, profile string) error {
	a.issuer.Profile = profile
	if o.replaces == nil {
		return a.config.ObtainCertSync(ctx, o.name)
	}
	if err := a.seed(files, o.name, o.replaces); err != nil {
		return err
	}
	return a.config.RenewCertSync(ctx, o.name, true)
}

// lacksProfile reports whether an order was not sent because the CA does not offer its profile. Only the text tells.
func lacksProfile(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "unknown profile") || strings.Contains(err.Error(), "support for profiles"))
}

// failure returns what an error of certmagic means. Only its text tells how far the order came.
func (o *order) failure(err error, challenged bool) error {
	finalizing := strings.Contains(err.Error(), "finalizing order ")
	issued := strings.Contains(err.Error(), "polling order status") || strings.Contains(err.Error(), "downloading certificate chain")
	p, ok := errors.AsType[rfc.Problem](err)
	switch refused := ok && p.Status < 500; {
	case !ok && strings.Contains(err.Error(), "issued certificate"): // it has another key or name, or a damaged chain
		return unusable(err)
	case issued || finalizing && !refused:
		return fmt.Errorf("%w, which did not arrive: %w", errLost, err)
	case !refused:
		return err
	}
	_, validated := p.Resource.(rfc.Authorization)
	r := &refusal{err: fmt.Errorf("%s: the CA says %s: %s", o.way.kind, p.Type, p.Detail), challenge: validated && challenged,
		limited: p.Type == rfc.ProblemTypeRateLimited || p.Status == http.StatusTooManyRequests}
	// So a CA responds to a deactivated account (RFC 8555 section 7.3.6), but also to a replacement that it does not allow.
	if p.Type == rfc.ProblemTypeUnauthorized && !validated && !finalizing && o.replaces == nil && o.account != nil {
		r.rejected = o.account.id()
	}
	return r
}

// seed puts c where certmagic looks for the certificate that it renews.
func (a *authority) seed(files *scratch, name string, c *certificate) error {
	key, err := certmagic.PEMEncodePrivateKey(c.pair.PrivateKey)
	if err != nil {
		return err
	}
	from, err := json.Marshal(rfc.Certificate{CA: c.CA})
	if err != nil {
		return err
	}
	meta, err := json.Marshal(certmagic.CertificateResource{SANs: []string{name}, IssuerData: from})
	if err != nil {
		return err
	}
	keys, issuer := certmagic.StorageKeys, a.issuer.IssuerKey()
	files.add(map[string][]byte{
		keys.SiteCert(issuer, name):       pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.pair.Leaf.Raw}),
		keys.SitePrivateKey(issuer, name): key,
		keys.SiteMeta(issuer, name):       meta,
	})
	return nil
}

// advice returns when the CA wants c renewed, nil if it gives no such advice, and when to ask again.
func (a *authority) advice(ctx context.Context, c *certificate) (w *window, again time.Duration, err error) {
	if outside.IsClosed() {
		return nil, adviceEvery, nil
	}
	info, err := a.issuer.GetRenewalInfo(ctx, certmagic.Certificate{Certificate: c.pair})
	switch {
	case errors.Is(err, rfc.ErrUnsupported):
		return nil, adviceEvery, nil
	case err != nil:
		return nil, 0, err
	}
	again = adviceEvery
	if info.RetryAfter != nil {
		again = time.Until(*info.RetryAfter)
	}
	return &window{info.SuggestedWindow.Start, info.SuggestedWindow.End}, again, nil
}

// proofOf returns the certificate that responds to a TLS-ALPN-01 challenge (RFC 8737 section 3).
func proofOf(c *challenge) (*tls.Certificate, error) {
	id := rfc.Identifier{Type: "dns", Value: c.Name}
	if isAddress(c.Name) {
		id.Type = "ip"
	}
	return acmez.TLSALPN01ChallengeCert(rfc.Challenge{Identifier: id, KeyAuthorization: c.Answer})
}
