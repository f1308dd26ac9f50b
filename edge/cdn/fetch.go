package cdn

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

const (
	callWithin   = 5 * time.Second
	maxReplyBody = 8 << 10
)

// A call is a request through a CDN.
type call struct {
	url    string
	method string            // "": GET
	fields map[string]string // beside User-Agent
	within time.Duration     // 0: callWithin
}

// A reply is what has come of a call.
type reply struct {
	err    error // there is no response
	status int
	header http.Header
	echo   // zero: the body is no test object
}

// fetch follows no redirect. No error has the URL, whose query may be a signature.
func fetch(ctx context.Context, transport http.RoundTripper, c call) reply {
	within := cmp.Or(c.within, callWithin)
	ctx, cancel := context.WithTimeoutCause(ctx, within, fmt.Errorf("no response within %v", within))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, c.method, c.url, nil)
	if err != nil {
		return reply{err: errBadURL}
	}
	req.Header.Set("User-Agent", testAgent)
	for name, value := range c.fields {
		req.Header.Set(name, value)
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return reply{err: cmp.Or(context.Cause(ctx), err)}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxReplyBody))
	if err != nil {
		return reply{err: cmp.Or(context.Cause(ctx), err)}
	}
	r := reply{status: resp.StatusCode, header: resp.Header}
	if json.Unmarshal(body, &r.echo) != nil {
		r.echo = echo{}
	}
	return r
}

func (r reply) isFromEdge() bool { return r.Nonce != "" }

// refusesCertificate reports whether the CDN says that TLS with the edges has failed, by Cloudflare's codes or by RFC 9209.
func (r reply) refusesCertificate() bool {
	const handshakeFailed, invalidCertificate = 525, 526
	return r.status == handshakeFailed || r.status == invalidCertificate || strings.Contains(r.header.Get("Proxy-Status"), "error=tls_certificate_error")
}

// problem says why a reply is not the test object that was requested, or returns "".
func (r reply) problem() string {
	switch {
	case r.err != nil:
		return fmt.Sprintf("it cannot be reached (%v): check its host, its DNS name and its certificate", r.err)
	case r.isFromEdge():
		return ""
	case r.refusesCertificate():
		return "it refuses the edges' certificate: that has to be valid, for the name by which the CDN reaches them, and sent with its whole chain"
	case r.status == http.StatusBadGateway: // nginx and CloudFront respond alike to both causes
		return "it responds with 502: it refuses the edges' certificate, or cannot connect to them, and its error log says which; " +
			"check that its origin is the edges' public address, and that it accepts their chain (in nginx, proxy_ssl_verify_depth)"
	case r.status >= http.StatusInternalServerError:
		return fmt.Sprintf("it responds with %d: check that its origin is the edges' public address, and that it can reach them", r.status)
	case r.status >= http.StatusMultipleChoices && r.status < http.StatusBadRequest:
		return fmt.Sprintf("it redirects with %d: give weir its final URL, and have it reach the edges by the scheme that they serve", r.status)
	}
	return fmt.Sprintf("it responds with %d, and not with the edge's test object: its origin has to be weir's edges of this release, without a path", r.status)
}

// problemOfSigned is problem for a signed request, for which the CDN has to show its pull key.
func (r reply) problemOfSigned() string {
	switch {
	case r.status == http.StatusForbidden || r.status == http.StatusUnauthorized:
		return fmt.Sprintf("it refuses a signed URL with %d: check kind, key and key_id against the CDN's settings, and that all edges have this release", r.status)
	case r.PullKey == keyMissing:
		return "it sends no pull key: have it add the request header " + KeyField + " with the entry's pull_key"
	case r.PullKey == keyWrong:
		return "it sends another pull key than pull_key: correct its request header " + KeyField
	}
	return r.problem()
}
