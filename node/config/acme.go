package config

import (
	"crypto/x509"
	"encoding/base64"
	"net/mail"
	"net/netip"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// ACME is how a node gets certificates from a certificate authority by itself. It is off while Names is not given.
type ACME struct {
	Names      []string `yaml:"names" kind:"dnsname" live:"true"`
	Email      string   `yaml:"email" kind:"email" live:"true"`
	AgreeTerms bool     `yaml:"agree_terms" live:"true"`
	Dir        string   `yaml:"dir" kind:"dir"`
	CA         string   `yaml:"ca" kind:"directory" live:"true"`
	CAFile     string   `yaml:"ca_file" kind:"file" live:"true"`
	EABKeyID   string   `yaml:"eab_key_id" kind:"text" live:"true"`
	EABKeyFile string   `yaml:"eab_key_file" kind:"file" live:"true"`

	Roots  Authorities `yaml:"-" file:"ca_file" live:"true"`
	EABKey string      `yaml:"-" file:"eab_key_file" live:"true"` // in base64url without padding
}

const (
	letsEncrypt  = "https://acme-v02.api.letsencrypt.org/directory"
	maxACMENames = 100
)

// On reports whether the node orders certificates.
func (a *ACME) On() bool { return len(a.Names) > 0 }

// IsPublic reports whether the CA is known to check names from the internet.
func (a *ACME) IsPublic() bool { return a.CA == letsEncrypt }

// Terms says where the CA's terms of service are.
func (a *ACME) Terms() string {
	if a.CA == letsEncrypt {
		return "at https://letsencrypt.org/repository/"
	}
	return "which its directory " + a.CA + " names"
}

// Directory returns where certificates are kept; "": nowhere. Cluster is nil for an origin.
func (a *ACME) Directory(cluster *Cluster) string {
	if a.Dir == "" && cluster != nil && cluster.StateDir != "" {
		return filepath.Join(cluster.StateDir, "acme")
	}
	return a.Dir
}

func (a *ACME) readFiles(s *source) {
	if f := a.CAFile; f != "" {
		if text, ok := s.readPEM("tls.acme.ca_file", f, false); ok {
			a.Roots = s.roots("tls.acme.ca_file", f, text)
		}
	}
	if f := a.EABKeyFile; f != "" {
		key := readSecret(s, "tls.acme.eab_key_file", f, minSecret)
		a.EABKey = strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(key)
		if _, err := base64.RawURLEncoding.DecodeString(a.EABKey); err != nil {
			s.badf("tls.acme.eab_key_file", "%s does not hold the HMAC key as the CA shows it: one line of base64url", f)
		}
	}
}

// roots reads the certificates that a server's own may be signed with.
func (s *source) roots(key, file string, text []byte) Authorities {
	all, err := certificatesIn(text)
	if err == nil && len(all) == 0 {
		err = errorf("no certificate in it: it is one or more PEM blocks -----BEGIN CERTIFICATE-----")
	}
	if err != nil {
		s.badf(key, "%s: %v", file, err)
		return Authorities{}
	}
	a := Authorities{pool: x509.NewCertPool()}
	for _, c := range all {
		a.pool.AddCert(c)
		a.names, a.raw = append(a.names, c.Subject.CommonName), append(a.raw, c.Raw)
	}
	return a
}

// checkACME reports what keeps a node from ordering. Listen is the plain listener; cluster is nil for an origin.
func (t *TLS) checkACME(s *source, listen string, cluster *Cluster) {
	a := &t.ACME
	if !a.On() {
		if a.Email != "" || a.AgreeTerms {
			s.warnf("tls.acme", "does nothing: no certificate is ordered while tls.acme.names is not given")
		}
		return
	}
	if !t.On() {
		s.badf("tls.acme.names", "needs the encrypted listener: give tls.listen, as in :443")
	}
	if len(a.Names) > maxACMENames {
		s.badf("tls.acme.names", "%d names are too many: allowed are %d", len(a.Names), maxACMENames)
	}
	for i, name := range a.Names {
		if slices.Index(a.Names, name) < i {
			s.badf("tls.acme.names", "%s is listed twice", name)
		}
	}
	if a.Email == "" && !s.given("tls.acme.email") && !s.serve { // --domain alone is enough
		s.badf("tls.acme.email", "is missing: give an address at which the CA can reach you")
	}
	if !a.AgreeTerms {
		s.badf("tls.acme.agree_terms", "must be true: read the CA's terms of service, %s, and set this key if you agree to them", a.Terms())
	}
	if (a.EABKeyID == "") != (a.EABKeyFile == "") {
		s.badf("tls.acme", "external account binding needs both eab_key_id and eab_key_file")
	}
	if listen == NoListener && t.ClientCAFile != "" {
		s.badf("tls.acme.names", "the CA cannot check these names: listen is none, and tls.client_ca_file shuts it out of tls.listen; give listen an address")
	}
	clustered := cluster != nil && cluster.On()
	if clustered && cluster.Secret == "" && cluster.SecretFile == "" {
		s.badf("tls.acme.names", "needs cluster.secret_file, with which edges encrypt the private keys that they share")
	}
	switch {
	case a.Directory(cluster) != "":
	case clustered:
		s.warnf("tls.acme.dir", "is not given: when all edges restart at once they order new certificates, which CAs allow only a few times a week")
	default:
		s.badf("tls.acme.dir", "is missing: name a directory for the certificates, or each start orders new ones, which CAs allow only a few times a week")
	}
}

// checkPublicName warns if viewers are sent to a name that no certificate of the edge is for.
func (c *Edge) checkPublicName(s *source) {
	u, err := url.Parse(c.Steering.Public)
	if err != nil || u.Scheme != "https" || !c.TLS.On() || slices.Contains(c.TLS.ACME.Names, strings.TrimSuffix(u.Hostname(), ".")) {
		return
	}
	have := slices.Clone(c.TLS.ACME.Names)
	for _, p := range append([]KeyPair{{Certificate: c.TLS.Certificate}}, c.TLS.Certificates...) {
		if p.Certificate.pair == nil {
			continue
		}
		if p.Certificate.pair.Leaf.VerifyHostname(u.Hostname()) == nil {
			return
		}
		have = append(have, p.Certificate.Name())
	}
	if len(have) > 0 {
		s.warnf("steering.public", "players refuse this edge: it has certificates for %s, and none for %s; add that name to tls.acme.names, or its certificate to tls.certificates",
			strings.Join(have, ", "), u.Hostname())
	}
}

var dnsLabels = regexp.MustCompile(`^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

// dnsName allows the names that a CA can check by HTTP-01 and TLS-ALPN-01.
func dnsName(s string) (string, error) {
	name := strings.ToLower(strings.TrimSuffix(s, "."))
	_, notAddress := netip.ParseAddr(name)
	switch {
	case strings.HasPrefix(name, "*."):
		return "", errorf("%q: a wildcard needs a DNS challenge, which weir does not answer: list each name, or name a wildcard certificate in tls.cert_file", s)
	case notAddress == nil:
		return "", errorf("%q is an address: weir orders certificates for DNS names only", s)
	case len(name) > 250 || !dnsLabels.MatchString(name): // NAME.pem is the name of a file
		return "", errorf("%q is not a DNS name: allowed is a name without scheme or port, as in tv.example.com%s", s, inASCII(s))
	}
	return name, nil
}

func checkEmail(s string) error {
	if a, err := mail.ParseAddress(s); err != nil || a.Address != s {
		return errorf("%q is not an email address, as in ops@example.com", s)
	}
	return nil
}

func checkDirectory(s string) error {
	if !strings.HasPrefix(s, "https://") || checkURL(s) != nil {
		return errorf("not the URL of an ACME directory: allowed is an https URL without user or query, as in https://ca.example/acme/directory")
	}
	return nil
}
