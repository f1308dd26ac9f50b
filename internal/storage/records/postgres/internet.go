package postgres

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"weir/internal/transport/hostaddr"
)

// chooseMode is what an operator can do about a database on the internet that cannot be verified.
const chooseMode = "add sslmode=verify-full and sslrootcert=FILE to the URL, or sslmode=prefer to trust the network"

// isTLSUndecided reports whether c has libpq's default, which does without TLS and verifies nothing.
func isTLSUndecided(address string, c *pgconn.Config) bool {
	_, query, _ := strings.Cut(address, "?")
	isOptional := func(ofHost []*pgconn.FallbackConfig) bool { return len(ofHost) > 1 }
	return !strings.Contains("&"+query, "&sslmode=") && os.Getenv("PGSSLMODE") == "" && slices.ContainsFunc(byHost(attemptsOf(c)), isOptional)
}

// CheckExposure returns an error if a URL has an IP address of the internet and neither an sslmode nor a CA. It cannot
// judge names.
func CheckExposure(address string) error {
	cfg, err := parse(address)
	if err != nil || cfg.ConnConfig.AfterNetConnect == nil {
		return nil // [CheckURL] has that error
	}
	attempts := attemptsOf(&cfg.ConnConfig.Config)
	namesCA := func(a *pgconn.FallbackConfig) bool { return a.TLSConfig != nil && a.TLSConfig.RootCAs != nil }
	if slices.ContainsFunc(attempts, namesCA) {
		return nil // [verifyOnInternet] uses it
	}
	for _, attempt := range attempts {
		if a, err := netip.ParseAddr(attempt.Host); err == nil && hostaddr.IsOnInternet(a) {
			return fmt.Errorf("%s is on the internet, where strangers could read the records or pose as the database: %s", a, chooseMode)
		}
	}
	return nil
}

// verifyOnInternet returns a check that a connection across the internet has TLS, and the certificate of one of the
// attempts' hosts. pgx calls it before it sends the user's name.
func verifyOnInternet(attempts []*pgconn.FallbackConfig) func(context.Context, *pgconn.Config, net.Conn) (net.Conn, error) {
	roots := map[string]*x509.CertPool{} // by the name in the URL, which hostaddr may replace in the attempt
	for _, attempt := range attempts {
		if attempt.TLSConfig != nil {
			roots[attempt.Host] = attempt.TLSConfig.RootCAs
		}
	}
	return func(ctx context.Context, _ *pgconn.Config, conn net.Conn) (net.Conn, error) {
		if !hostaddr.CrossesInternet(conn) {
			return conn, nil
		}
		if err := verify(ctx, conn, roots); err != nil {
			return conn, fmt.Errorf("the database is on the internet, and is not verified (%w): %s", err, chooseMode)
		}
		return conn, nil
	}
}

func verify(ctx context.Context, conn net.Conn, roots map[string]*x509.CertPool) error {
	err := errors.New("the connection has no TLS")
	secure, ok := conn.(*tls.Conn)
	if !ok {
		return err
	}
	if err := secure.HandshakeContext(ctx); err != nil { // pgx may leave it to the first write
		return err
	}
	chain, intermediates := secure.ConnectionState().PeerCertificates, x509.NewCertPool()
	for _, certificate := range chain[1:] {
		intermediates.AddCert(certificate)
	}
	for host, pool := range roots {
		if _, err = chain[0].Verify(x509.VerifyOptions{DNSName: host, Roots: pool, Intermediates: intermediates}); err == nil {
			break
		}
	}
	return err
}
