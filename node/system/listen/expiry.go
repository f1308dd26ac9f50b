package listen

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"

	"weir/internal/base/problem"
)

// A certificate ends soon in the last quarter of its life, within these limits. Tools renew it when a third is left.
const (
	leastNotice = 24 * time.Hour
	mostNotice  = 14 * 24 * time.Hour
)

// Warnings returns a line for each certificate of the files that clients refuse, or soon will. The Certificates may be nil.
func (c *Certificates) Warnings() (all problem.List) {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	loaded, issued := c.loaded, c.issued
	c.mu.Unlock()
	now := time.Now()
	for i, one := range loaded.all {
		fault := faultOfChain(one, now)
		if fault.Code == "" || hasSuccessor(one.Leaf, issued, loaded.all, now) {
			continue
		}
		// It names no file, since each machine has its copy elsewhere, and equal warnings share a line.
		all = append(all, problem.Newf(fault.Code, loaded.files.Pairs[i].configKey()+" "+nameOfCertificate(one.Leaf),
			"the certificate for %.100s (%s) %s: replace its files, which weir reads again within %v",
			nameOfCertificate(one.Leaf), loaded.files.Pairs[i].configKey(), fault.Text, CertificateInterval))
	}
	return all
}

// faultOfChain returns what is wrong with the dates of a certificate or its issuer; no code: nothing. Clients may do without
// the rest of the chain.
func faultOfChain(c tls.Certificate, now time.Time) problem.Problem {
	fault := faultOfDates(c.Leaf, now)
	if fault.Code != "" || len(c.Certificate) < 2 {
		return fault
	}
	issuer, err := x509.ParseCertificate(c.Certificate[1])
	if err != nil {
		return problem.New(problem.CertificateInvalid, "", "has a chain that cannot be read")
	}
	fault = faultOfDates(issuer, now)
	if fault.Code != "" {
		fault.Text = "has an issuer whose certificate " + fault.Text
	}
	return fault
}

func faultOfDates(c *x509.Certificate, now time.Time) problem.Problem {
	const layout = "2006-01-02 15:04 UTC"
	notice := min(max(c.NotAfter.Sub(c.NotBefore)/4, leastNotice), mostNotice)
	switch left := c.NotAfter.Sub(now); {
	case left <= 0:
		return problem.Newf(problem.CertificateInvalid, "", "expired on %s, so clients refuse it", c.NotAfter.UTC().Format(layout))
	case now.Before(c.NotBefore):
		return problem.Newf(problem.CertificateInvalid, "", "is not valid before %s, so clients refuse it", c.NotBefore.UTC().Format(layout))
	case left <= notice:
		return problem.Newf(problem.CertificateExpiring, "", "expires on %s", c.NotAfter.UTC().Format(layout))
	}
	return problem.Problem{}
}

// hasSuccessor reports whether the clients of a certificate get a sound one when it ends. A file of another algorithm is for
// other clients.
func hasSuccessor(leaf *x509.Certificate, issued, files []tls.Certificate, now time.Time) bool {
	names := slices.Clone(leaf.DNSNames)
	for _, address := range leaf.IPAddresses {
		names = append(names, address.String())
	}
	var sound choice
	for i, other := range slices.Concat(issued, files) {
		fits := i < len(issued) || other.Leaf.PublicKeyAlgorithm == leaf.PublicKeyAlgorithm
		if fits && faultOfChain(other, now).Code == "" {
			sound.all = append(sound.all, other)
		}
	}
	isLeftOver := func(name string) bool { return !sound.covers(name) }
	return len(names) > 0 && !now.Before(leaf.NotBefore) && !slices.ContainsFunc(names, isLeftOver)
}

// An Expiry says until when clients accept a certificate.
type Expiry struct {
	Name   string // the first that it is for
	At     time.Time
	Issued bool // a CA has issued it to this process, and it is in no file of the config
}

// Expiries returns those of the certificates in force, without the files whose clients then get a later one. The Certificates
// may be nil.
func (c *Certificates) Expiries() (all []Expiry) {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	files, issued := c.loaded.all, c.issued
	c.mu.Unlock()
	for _, one := range issued {
		all = append(all, Expiry{Name: nameOfCertificate(one.Leaf), At: endOfChain(one), Issued: true})
	}
	for _, one := range files {
		end := endOfChain(one)
		later := slices.DeleteFunc(slices.Clone(files), func(other tls.Certificate) bool { return !endOfChain(other).After(end) })
		if !hasSuccessor(one.Leaf, issued, later, time.Now()) {
			all = append(all, Expiry{Name: nameOfCertificate(one.Leaf), At: end})
		}
	}
	return all
}

// endOfChain returns when a certificate or that of its issuer expires.
func endOfChain(c tls.Certificate) time.Time {
	if len(c.Certificate) < 2 {
		return c.Leaf.NotAfter
	}
	issuer, err := x509.ParseCertificate(c.Certificate[1])
	if err != nil || issuer.NotAfter.After(c.Leaf.NotAfter) { // Warnings names a chain that cannot be read
		return c.Leaf.NotAfter
	}
	return issuer.NotAfter
}
