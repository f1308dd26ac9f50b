package node

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"

	"weir/node/config"
	"weir/token"
)

// database is a file in MaxMind's format that was made at built, and says field of each network
// as country.iso_code, or under another name.
func database(t *testing.T, built int64, field string, of map[string]string) string {
	t.Helper()
	db, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "Test", BuildEpoch: built, IncludeReservedNetworks: true})
	if err != nil {
		t.Fatal(err)
	}
	for network, code := range of {
		_, n, err := net.ParseCIDR(network)
		if err != nil {
			t.Fatal(err)
		}
		if err := db.Insert(n, mmdbtype.Map{"country": mmdbtype.Map{mmdbtype.String(field): mmdbtype.String(code)}}); err != nil {
			t.Fatal(err)
		}
	}
	var text bytes.Buffer
	if _, err := db.WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

// What was bought for two countries plays there, whatever becomes of the database: a new one
// counts from the next look on, and a broken one not at all.
func TestTokensLimitedToCountries(t *testing.T) {
	origin, _ := webServer(t, "media")
	key, signer := tokenKey(t, "k1")
	raw, err := token.Sign(signer, token.Claims{Countries: []string{"DE", "AT"}, Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
	if err != nil {
		t.Fatal(err)
	}
	file := write(t, filepath.Join(t.TempDir(), "countries.mmdb"), database(t, 1e9, "iso_code", map[string]string{
		"192.0.2.0/24": "DE", "2001:db8:1::/48": "AT", "198.51.100.0/24": "FR"}))
	cfg := edgeConfig(origin)
	cfg.Tokens.Keys, cfg.Tokens.CountriesFile = []config.TokenKey{key}, file
	cfg.Clients.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	src := &rereader{cfg: cfg}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	plays := func(want bool, clients ...string) {
		t.Helper()
		for _, client := range clients {
			status, text := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+raw+"/live/a.ts", "X-Forwarded-For", client)
			if want != (status == 200) || !want && (status != 403 || !strings.HasPrefix(text, "token_country: token is for another country")) {
				t.Errorf("%s: %d %s", client, status, text)
			}
		}
	}
	made := func(want float64) {
		t.Helper()
		if at := e.counter(t, "weir_token_countries_built_timestamp_seconds"); at != want {
			t.Errorf("made at %v, want %v", at, want)
		}
	}
	plays(true, "192.0.2.7", "2001:db8:1::7")
	plays(false, "198.51.100.1", "203.0.113.1", "2001:db8:2::7", "10.0.0.1", "127.0.0.1", "::1")
	made(1e9)

	moved := database(t, 2e9, "iso_code", map[string]string{"192.0.2.0/24": "FR", "198.51.100.0/24": "DE"})
	write(t, file, moved[:len(moved)/2]) // whoever fetches it is half done
	e.edge.Components().Countries.Refresh()
	e.edge.Components().Countries.Refresh()
	plays(true, "192.0.2.7")
	if n := strings.Count(e.log.String(), "tokens.countries_file: "+file); n != 1 {
		t.Errorf("told %d times", n)
	}
	write(t, file, moved)
	e.edge.Components().Countries.Refresh()
	plays(true, "198.51.100.1")
	plays(false, "192.0.2.7")
	made(2e9)

	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if _, err := e.Reload(); err == nil || !strings.Contains(err.Error(), "tokens.countries_file") {
		t.Errorf("reloaded without the file: %v", err)
	}
	plays(true, "198.51.100.1")
	write(t, file, database(t, 3e9, "iso_code", map[string]string{"203.0.113.0/24": "AT"}))
	if _, err := e.Reload(); err != nil {
		t.Error(err)
	}
	plays(true, "203.0.113.1")
	made(3e9)

	src.set(func(c *config.Edge) { c.Tokens.CountriesFile = "" })
	if _, err := e.Reload(); err != nil {
		t.Error(err)
	}
	plays(false, "203.0.113.1", "203.0.113.1")
	made(0)
	if n := strings.Count(e.log.String(), "set tokens.countries_file"); n != 1 {
		t.Errorf("that nobody knows where viewers are was told %d times", n)
	}
}

// An edge does not start with a file that tells it nothing, and says which key names it.
func TestInvalidCountriesFileIsReportedAtStart(t *testing.T) {
	key, _ := tokenKey(t, "k1")
	f := func(want, text string) {
		t.Helper()
		cfg := edgeConfig("http://127.0.0.1:1")
		cfg.Tokens.Keys, cfg.Tokens.CountriesFile = []config.TokenKey{key}, filepath.Join(t.TempDir(), "countries.mmdb")
		if text != "" {
			write(t, cfg.Tokens.CountriesFile, text)
		}
		n, err := NewEdge(Options[config.Edge]{Config: cfg})
		if err == nil {
			t.Error("started")
			_ = n.Close()
		} else if !strings.Contains(err.Error(), "tokens.countries_file: ") || !strings.Contains(err.Error(), cfg.Tokens.CountriesFile) || !strings.Contains(err.Error(), want) {
			t.Error(err)
		}
	}
	f("no such file", "")
	f("invalid MaxMind DB file", "<html>Too many requests</html>")
	f("no network has a country.iso_code", database(t, 1e9, "asn", map[string]string{"192.0.2.0/24": "64496"}))
}
