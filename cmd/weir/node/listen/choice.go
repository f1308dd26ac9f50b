package listen

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
)

// A choice picks the certificate for a client: of those for the name that it asks for, an ECDSA
// certificate if it can verify one, because a signature by RSA costs many times as much.
type choice struct {
	all      []tls.Certificate // ECDSA first, otherwise in the order of the config
	defaults []tls.Certificate // those of all that are for the config's first name
}

func newChoice(configured []tls.Certificate) (c choice) {
	for _, ecdsa := range []bool{true, false} {
		for _, one := range configured {
			if (one.Leaf.PublicKeyAlgorithm == x509.ECDSA) != ecdsa {
				continue
			}
			c.all = append(c.all, one)
			if first := nameOfCertificate(configured[0].Leaf); nameOfCertificate(one.Leaf) == first || slices.Contains(one.Leaf.DNSNames, first) {
				c.defaults = append(c.defaults, one)
			}
		}
	}
	return c
}

// pick implements [tls.Config.GetCertificate]. crypto/tls calls it for clients that name a host; for
// the others, and where it returns nil, crypto/tls chooses among the defaults itself.
func (c choice) pick(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if one := firstSupported(hello, c.all); one != nil {
		return one, nil
	}
	nameless := *hello
	nameless.ServerName = ""
	return firstSupported(&nameless, c.defaults), nil
}

func firstSupported(hello *tls.ClientHelloInfo, all []tls.Certificate) *tls.Certificate {
	for i := range all {
		if hello.SupportsCertificate(&all[i]) == nil {
			return &all[i]
		}
	}
	return nil
}
