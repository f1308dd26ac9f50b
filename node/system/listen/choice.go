package listen

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// A choice picks the certificate for a client: of those for the name that it requests, an ECDSA
// certificate if it can verify one, because a signature by RSA costs many times as much.
type choice struct {
	all      []tls.Certificate // expired ones last, ECDSA first, otherwise in the order of the config
	defaults []tls.Certificate // those of all that are for the config's first name
	until    time.Time         // when the next of all expires; zero: none will
}

// newChoice returns a choice among preferred. The first of configured has the default name.
func newChoice(preferred, configured []tls.Certificate) (c choice) {
	now := time.Now()
	rank := func(one tls.Certificate) (r int) {
		if !now.Before(one.Leaf.NotAfter) {
			r += 2
		}
		if one.Leaf.PublicKeyAlgorithm != x509.ECDSA {
			r++
		}
		return r
	}
	c.all = slices.SortedStableFunc(slices.Values(preferred), func(a, b tls.Certificate) int { return rank(a) - rank(b) })
	for _, one := range c.all {
		if first := nameOfCertificate(configured[0].Leaf); nameOfCertificate(one.Leaf) == first || slices.Contains(one.Leaf.DNSNames, first) {
			c.defaults = append(c.defaults, one)
		}
		if end := one.Leaf.NotAfter; now.Before(end) && (c.until.IsZero() || end.Before(c.until)) {
			c.until = end
		}
	}
	return c
}

// covers reports whether a certificate is for name.
func (c choice) covers(name string) bool {
	return slices.ContainsFunc(c.all, func(one tls.Certificate) bool { return one.Leaf.VerifyHostname(name) == nil })
}

// fallback returns the certificate for a client that none fits. For clients that name no host, and where it
// returns nil, crypto/tls chooses among the defaults itself.
func (c choice) fallback(hello *tls.ClientHelloInfo) *tls.Certificate {
	nameless := *hello
	nameless.ServerName = ""
	return firstSupported(&nameless, c.defaults)
}

func firstSupported(hello *tls.ClientHelloInfo, all []tls.Certificate) *tls.Certificate {
	for i := range all {
		if hello.SupportsCertificate(&all[i]) == nil {
			return &all[i]
		}
	}
	return nil
}
