package postgres

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/internal/transport/certificate"
)

// opens checks that a URL works, or fails with an error that has want.
func opens(t *testing.T, url, want string) {
	t.Helper()
	s, err := Open(t.Context(), Options{URL: url + "&connect_timeout=60"})
	if err == nil {
		err = s.Close()
	}
	if (err == nil) != (want == "") || !strings.Contains(strings.ReplaceAll(fmt.Sprint(err), Redacted(url), ""), want) {
		t.Errorf("%s: got %v, want %q", Redacted(url), err, want)
	}
}

func TestTheURLTakesLibpqsParameters(t *testing.T) {
	pg := server(t)
	f := func(query, want string) {
		t.Helper()
		opens(t, pg.URL+"&"+query, want)
	}
	f("keepalives=1&keepalives_idle=30&keepalives_interval=5&keepalives_count=3&tcp_user_timeout=9000", "")
	f("keepalives=0&gssencmode=disable&gsslib=gssapi&gssdelegation=0&krbsrvname=postgres&requirepeer=postgres", "")
	f("load_balance_hosts=random&client_encoding=auto&fallback_application_name=x&replication=false&options=-c%20jit%3Doff", "")
	f("sslcompression=0&requiressl=0&sslsni=0&sslcrl=missing&sslcrldir=missing&ssl_min_protocol_version=TLSv1.3", "")
	f("host=db.invalid&hostaddr=127.0.0.1", "")
	f("host=db.invalid,db.invalid&hostaddr=127.0.0.1,127.0.0.1&sslmode=prefer", "")
	f("host=&hostaddr=127.0.0.1", "")
	f("host=&hostaddr=127.0.0.1&sslmode=require", "server refused TLS")
	f("requiressl=1", "server refused TLS")
	f("hostaddr=db.invalid", "only IP addresses")
	f("hostaddr=127.0.0.1,127.0.0.1", "one address for each host")
	f("gssencmode=require", "no GSSAPI")
	f("keepalives_idle=30s", "keepalives_idle must be a whole number")
	f("ssl_min_protocol_version=3", "must be TLSv1")
	f("ssl_max_protocol_version=TLSv1", "is below")
	f("keepalive=1", `parameter "keepalive"`)
}

func TestRequirepeerChecksTheServersUser(t *testing.T) {
	pg := server(t)
	dir := filepath.Dir(pg.WriteFile("postgresql.auto.conf", "unix_socket_directories = '.'\n"))
	pg.Restart()
	owner, err := user.Current()
	must(t, err)
	if os.Geteuid() == 0 {
		owner.Username = "nobody"
	}
	opens(t, pg.URL+"&host="+dir+"&requirepeer="+owner.Username, "")
	opens(t, pg.URL+"&host="+dir+"&requirepeer=root", "not as root")
}

// certify restarts the server with a new certificate, which is also the only one that it accepts from clients. It
// returns a URL that names those files, and a list that revokes the certificate.
func certify(t *testing.T, pg *pgserver.Server) (url, crl string) {
	now := time.Now()
	c := &x509.Certificate{SerialNumber: big.NewInt(7), Subject: pkix.Name{CommonName: "weir"}, DNSNames: []string{"db.invalid"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(time.Hour), IsCA: true, BasicConstraintsValid: true, SubjectKeyId: []byte{1},
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign | x509.KeyUsageCRLSign}
	pair, err := certificate.New(c, nil)
	must(t, err)
	list, err := x509.CreateRevocationList(rand.Reader, &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: now, NextUpdate: c.NotAfter,
		RevokedCertificateEntries: []x509.RevocationListEntry{{SerialNumber: c.SerialNumber, RevocationTime: now}}}, c, pair.TLS.PrivateKey.(crypto.Signer))
	must(t, err)

	pg.Stop()
	url = fmt.Sprintf("%s&host=db.invalid&hostaddr=127.0.0.1&sslmode=verify-full&sslrootcert=%s&sslcert=%[2]s&sslkey=%s",
		pg.URL, pg.WriteFile("server.crt", string(pair.CertPEM)), pg.WriteFile("server.key", string(pair.KeyPEM)))
	pg.WriteFile("postgresql.conf", "ssl = on\nssl_ca_file = 'server.crt'\nssl_min_protocol_version = 'TLSv1.3'\n")
	pg.WriteFile("pg_hba.conf", "hostssl all all 127.0.0.1/32 cert\nhost all all 127.0.0.1/32 scram-sha-256\n")
	pg.Restart()
	return url, pg.WriteFile("0123abcd.r0", string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: list})))
}

func TestEachConnectionReadsTheCertificates(t *testing.T) {
	pg := server(t)
	url, _ := certify(t, pg)
	n := on(t, url)
	_, crl := certify(t, pg)
	on(t, pg.URL).set("renewed", "1")
	n.gets("renewed", "1")
	eventually(t, "the node listens again", func() (listens bool) {
		const query = `SELECT EXISTS (SELECT FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE ssl AND query = 'LISTEN weir')`
		must(t, n.pool.QueryRow(t.Context(), query).Scan(&listens))
		return listens
	})

	opens(t, url+"&host=other.invalid", "not other.invalid")
	opens(t, url+"&sslcertmode=disable", "client certificate")
	opens(t, url+"&ssl_max_protocol_version=TLSv1.2", "protocol version")
	opens(t, url+"&sslcrl="+crl, "is revoked")
	opens(t, url+"&sslcrldir="+filepath.Dir(crl), "is revoked")
	opens(t, url+"&sslcrl="+pg.WriteFile("wrong.crl", "text"), "no PEM block found")
}
