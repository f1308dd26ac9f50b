package reach

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// An EdgeSite is a site at which an edge has announced that viewers reach it.
type EdgeSite struct {
	Edge, Site string
}

// A Prober requests the sites of edges as a new viewer would, and sends no credential.
type Prober struct {
	// Transport leaves certificates to the Prober. It connects anew for each request, since a firewall that closes a port
	// lets established connections through.
	Transport http.RoundTripper
	Kept      http.RoundTripper // likewise, but it keeps its connections
	Secrets   func() Secrets
	// Own returns the ends of this edge's certificate chains. The probe trusts them too, as this edge's viewers do.
	Own func() *x509.CertPool
}

const maxBody = 1 << 10 // bytes that are read of a response

// Probe returns why an edge is not reached at a site. Private says that no authority of the system vouches for the certificate.
func (p *Prober) Probe(ctx context.Context, c EdgeSite) (private bool, _ error) {
	return p.request(ctx, p.Transport, c, p.verify)
}

// Ping is a cheap probe for a [Pulse]. It leaves the firewall and the certificate to Probe.
func (p *Prober) Ping(ctx context.Context, c EdgeSite) error {
	_, err := p.request(ctx, p.Kept, c, func(string, []*x509.Certificate) (bool, error) { return false, nil })
	return err
}

func (p *Prober) request(
	ctx context.Context, via http.RoundTripper, c EdgeSite, verify func(host string, chain []*x509.Certificate) (bool, error),
) (private bool, _ error) {
	query := newChallenge()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Site+Path+"?"+query, nil)
	if err != nil {
		return false, err
	}
	req.Header.Set("User-Agent", "weir")
	resp, err := via.RoundTrip(req)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	if resp.TLS != nil {
		if private, err = verify(req.URL.Hostname(), resp.TLS.PeerCertificates); err != nil {
			return false, fmt.Errorf("players refuse its certificate: %w", err)
		}
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBody))
	if err != nil {
		return false, err
	}
	if resp.StatusCode >= http.StatusInternalServerError || !p.Secrets().accept(c, query, string(body)) {
		return false, fmt.Errorf("another server responds there, with status %d", resp.StatusCode)
	}
	return private, nil
}

func (p *Prober) verify(host string, chain []*x509.Certificate) (private bool, _ error) {
	o := x509.VerifyOptions{DNSName: host, Intermediates: x509.NewCertPool()}
	for _, signer := range chain[1:] {
		o.Intermediates.AddCert(signer)
	}
	if _, err := chain[0].Verify(o); err == nil {
		return false, nil
	}
	o.Roots = p.Own()
	_, err := chain[0].Verify(o)
	return true, err
}

// HasUnknownSigner reports whether a probe has failed only because this machine does not know the certificate's authority.
func HasUnknownSigner(err error) bool {
	_, is := errors.AsType[x509.UnknownAuthorityError](err)
	return is
}
