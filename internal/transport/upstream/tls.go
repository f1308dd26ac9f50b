package upstream

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
)

// tlsProblem adds to an error of the TLS handshake which config key it has to do with. It returns nil for other
// errors.
func tlsProblem(err error) error {
	var (
		name    x509.HostnameError
		unknown x509.UnknownAuthorityError
		invalid x509.CertificateInvalidError
		roots   x509.SystemRootsError
		plain   tls.RecordHeaderError
		cert    *tls.CertificateVerificationError
	)
	text := err.Error()
	remote := strings.Contains(text, "remote error: tls: ")
	advice := ""
	switch {
	case errors.As(err, &name):
		advice = "its certificate is for another name: correct the URL in origins, or set origin_tls.server_name to the name in the certificate"
	case errors.As(err, &unknown):
		advice = "its certificate is signed by no CA that this edge trusts: set origin_tls.ca_file to the CA's certificate"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		advice = "its certificate has expired or is not valid yet: renew it, or set this machine's clock"
	case errors.As(err, &invalid), errors.As(err, &cert):
		advice = "its certificate is not valid"
	case errors.As(err, &roots):
		advice = "this machine has no list of trusted CAs: set origin_tls.ca_file"
	case errors.As(err, &plain):
		advice = "it does not speak TLS at that port: is http:// meant in origins?"
	case remote && (strings.Contains(text, "certificate required") || strings.Contains(text, "bad certificate") ||
		strings.Contains(text, "unknown certificate authority") || strings.Contains(text, "access denied")):
		advice = "it requires a client certificate that it trusts: set origin_tls.cert_file and origin_tls.key_file"
	case remote && strings.Contains(text, "handshake failure"): // all that TLS 1.2 has for it
		advice = "the handshake failed: it may require a client certificate (origin_tls.cert_file), or support only outdated ciphers"
	case remote && strings.Contains(text, "protocol version"), strings.Contains(text, "tls: server selected unsupported protocol version"):
		advice = "it supports only TLS versions older than origin_tls.min_version"
	case remote, strings.Contains(text, "tls: "):
		advice = "the TLS handshake failed"
	default:
		return nil
	}
	return fmt.Errorf("%s: %w", advice, err)
}
