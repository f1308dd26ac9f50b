package postgres

import (
	"context"
	"encoding/pem"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// A farConn to the test's server says that it leads across the internet.
type farConn struct{ net.Conn }

func (farConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(11, 0, 0, 1)} }

// Without an sslmode, the password and the records go across the internet only to a server that has proved its name.
func TestADatabaseOnTheInternetIsVerified(t *testing.T) {
	pg := server(t)
	f := func(url string, far bool, want string) {
		t.Helper()
		cfg, err := parse(url + "&connect_timeout=60")
		must(t, err)
		c := &cfg.ConnConfig.Config
		dial := c.DialFunc
		c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			if err == nil && far {
				conn = farConn{conn}
			}
			return conn, err
		}
		conn, err := pgconn.ConnectConfig(t.Context(), c)
		if err == nil {
			err = conn.Close(t.Context())
		}
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", Redacted(url), err, want)
		}
	}
	undecided := strings.NewReplacer("sslmode=disable", "application_name=test", "&sslmode=verify-full", "").Replace
	f(undecided(pg.URL), false, "")
	f(undecided(pg.URL), true, "has no TLS")
	f(undecided(pg.URL)+"&sslmode=prefer", true, "")

	url, _ := certify(t, pg)
	f(undecided(url), true, "")
	f(undecided(url)+"&host=other.invalid", true, "not other.invalid")
	f(undecided(pg.URL)+"&host=db.invalid&hostaddr=127.0.0.1", true, "unknown authority")
}

// A connection verifies the database by that CA, so the config must not be refused beforehand.
func TestACAIsEnoughForAnAddressOfTheInternet(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := CheckExposure("postgres://weir@11.0.0.1/weir?sslrootcert=" + file); err != nil {
		t.Error(err)
	}
}
