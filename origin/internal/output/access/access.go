// Package access decides whose requests for playlists and media an origin serves.
package access

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"

	"weir/internal/base/faultlog"
	"weir/internal/base/keyring"
	"weir/internal/base/redact"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// A Mode is how requests of edges and CDNs are distinguished from those of viewers.
type Mode uint8

// The modes.
const (
	Open    Mode = iota // everybody is served
	PullKey             // clients that send one of Keys, in Weir-Pull-Key or as Bearer token
	CIDR                // clients that connect from one of CIDRs
	MTLS                // clients that showed a certificate that was verified
)

func (m Mode) String() string { return [...]string{"open", "pull-key", "cidr", "mtls"}[m] }

// PullKeyHeader is the request field in which edges and CDNs send the pull key.
const PullKeyHeader = "Weir-Pull-Key"

// A Policy says who may send requests to an origin's viewer listener, so that the tokens that edges check
// cannot be bypassed. A Policy that names nobody refuses everybody.
type Policy struct {
	Mode  Mode
	Keys  func() []string       // called at each request; what it returned must not change
	CIDRs func() []netip.Prefix // called at each request; what it returned must not change
	Log   *slog.Logger          // for refused requests, rate-limited; nil: discard
}

// Guard returns a handler that passes to h what the policy admits. Everything else gets 403 with a
// reason, which no cache may keep: the next request may be admitted.
func (a Policy) Guard(h web.Handler) web.Handler {
	if a.Mode == Open {
		return h
	}
	if a.Log == nil {
		a.Log = slog.New(slog.DiscardHandler)
	}
	return &guard{policy: a, h: h}
}

type guard struct {
	policy Policy
	h      web.Handler
	faults faultlog.Log
	keys   keyring.Follower[string]
}

// Serve implements [web.Handler].
func (g *guard) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Method == http.MethodOptions { // from browsers, without any key; see response.Preflight
		return g.hidden(g.h.Serve(ctx, req))
	}
	if err := g.check(req); err != nil {
		reason := web.ReasonOf(err)
		if line := g.faults.Any("refused " + reason); line != nil {
			remote := req.Remote.Addr().String()
			line.Among(remote).Warn(g.policy.Log, "request refused: the client is no edge or CDN of this origin, or its key is wrong (access)", "reason", reason,
				"remote", remote, "path", redact.Path(req.Path))
		}
		if refusal, ok := errors.AsType[*web.Error](err); ok {
			refusal.Header.Set(directory.NoAccessField, reason)
		}
		return g.hidden(nil, response.ErrorForPages(err))
	}
	return g.hidden(g.h.Serve(ctx, req))
}

// hidden takes back that pages of every host may play where an address is the key: any page
// that a user opens at such an address could read what is meant for edges. "For resources
// where data is protected through IP authentication or a firewall […] using the CORS protocol
// is unsafe" (Fetch, Basic safe CORS protocol setup).
func (g *guard) hidden(resp *web.Response, err error) (*web.Response, error) {
	if g.policy.Mode != CIDR {
		return resp, err
	}
	if e, ok := errors.AsType[*web.Error](err); ok {
		told := *e
		told.Header = e.Header.Clone()
		told.Header.Del(web.AllowOrigin)
		return nil, &told
	}
	if resp != nil {
		resp.Header.Set(web.AllowOrigin, "")
	}
	return resp, err
}

func (g *guard) check(req *web.Request) error {
	a := &g.policy
	switch a.Mode {
	case Open:
		return nil
	case PullKey:
		if a.Keys != nil && g.keys.Ring(a.Keys(), func(k *string) string { return *k }).Has(pullKey(req)) {
			return nil
		}
		return response.Errorf(http.StatusForbidden, "pull_key", "this origin answers those who send a pull key (access.keys_file) in %s", PullKeyHeader)
	case CIDR:
		if a.CIDRs != nil {
			from := req.Remote.Addr().Unmap().WithZone("")
			for _, p := range a.CIDRs() {
				if p.Contains(from) {
					return nil
				}
			}
		}
		return response.Errorf(http.StatusForbidden, "cidr", "this origin does not answer your address (access.cidrs)")
	case MTLS:
		if req.ClientCert {
			return nil
		}
		return response.Errorf(http.StatusForbidden, "mtls", "this origin answers those who show a certificate (tls.client_ca_file)")
	}
	return response.Errorf(http.StatusForbidden, "access", "this origin's access mode is not known")
}

func pullKey(req *web.Request) string {
	if k := req.Header.Get(PullKeyHeader); k != "" {
		return k
	}
	scheme, value, _ := strings.Cut(req.Header.Get("Authorization"), " ")
	if strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(value)
	}
	return ""
}
