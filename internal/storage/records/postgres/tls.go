package postgres

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"weir/internal/format/pemfile"
)

// restrictTLS applies the protocol versions and the certificate revocation lists.
func (p parameters) restrictTLS(attempts []*pgconn.FallbackConfig) error {
	lowest, err1 := p.tlsVersion("ssl_min_protocol_version")
	highest, err2 := p.tlsVersion("ssl_max_protocol_version")
	revoked, err3 := p.revocations()
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	if highest != 0 && highest < cmp.Or(lowest, tls.VersionTLS12) {
		return errors.New("ssl_max_protocol_version is below ssl_min_protocol_version, whose default is TLSv1.2")
	}
	for _, attempt := range attempts {
		if c := attempt.TLSConfig; c != nil {
			c.MinVersion, c.MaxVersion = lowest, highest
			c.VerifyConnection = revoked.check
		}
	}
	return nil
}

var tlsVersions = map[string]uint16{"": 0, "tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}

func (p parameters) tlsVersion(name string) (uint16, error) {
	version, ok := tlsVersions[strings.ToLower(p[name])]
	if !ok {
		return 0, fmt.Errorf("%s must be TLSv1, TLSv1.1, TLSv1.2 or TLSv1.3", name)
	}
	return version, nil
}

type certificateID struct{ issuer, serial string }

// revocations has the file that revokes each certificate. The operator chose the files, so their signatures are not checked.
type revocations map[certificateID]string

func (p parameters) revocations() (revocations, error) {
	files := []string{p["sslcrl"]}
	if dir := p["sslcrldir"]; dir != "" {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("sslcrldir: %w", err)
		}
		for _, e := range entries {
			if strings.TrimRight(filepath.Ext(e.Name()), "0123456789") == ".r" { // as openssl rehash names them
				files = append(files, filepath.Join(dir, e.Name()))
			}
		}
	}
	r := revocations{}
	for _, file := range files {
		if err := r.read(file); err != nil && !errors.Is(err, fs.ErrNotExist) { // libpq too takes a missing list for empty
			return nil, fmt.Errorf("the revocation list %s (sslcrl, sslcrldir): %w", file, err)
		}
	}
	return r, nil
}

func (r revocations) read(file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if text, err = pemfile.Text(text); err != nil {
		return err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		list, err := x509.ParseRevocationList(block.Bytes)
		if err != nil {
			return err
		}
		for _, e := range list.RevokedCertificateEntries {
			r[certificateID{list.Issuer.String(), e.SerialNumber.String()}] = file
		}
	}
	return nil
}

func (r revocations) check(state tls.ConnectionState) error {
	for _, c := range state.PeerCertificates {
		if file, ok := r[certificateID{c.Issuer.String(), c.SerialNumber.String()}]; ok {
			return fmt.Errorf("the certificate of %s is revoked in %s", c.Subject, file)
		}
	}
	return nil
}
