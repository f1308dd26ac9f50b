package config

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"
)

// No way to get an entry wrong leaves a title open to the world without a word.
func TestAMistakeInRightsIsNamed(t *testing.T) {
	load := func(entries string) (*Origin, error) {
		c, _, err := LoadOrigin(filepath.Join(write(t, "origin.yaml", "rights: ["+entries+"]"), "origin.yaml"))
		return c, err
	}
	for entries, want := range map[string]string{
		"{channels: news, countries: UK}":                               "such as DE, US or GB",
		"{channels: news, countries: [all, DE]}":                        "is no country",
		"{channels: news, country: DE}":                                 "country",
		"{channels: news}":                                              "does nothing",
		"{countries: DE}":                                               "names no title",
		"{channels: News, countries: DE}":                               "News",
		"{channels: news, countries: DE}, {channels: news, free: true}": "is in rights[0] too",
	} {
		if _, err := load(entries); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", entries, err)
		}
	}
	c, err := load("{channels: [news], countries: [NO, de]}, {videos: news, free: true}")
	if err != nil || fmt.Sprint(c.RightsByTitle()) != "map[/live/news:{[DE NO] false false} /vod/news:{[] false true}]" {
		t.Error(c, err)
	}
}

// Each request for a limited title needs a lookup.
func TestLookingUpACountryAllocatesNothing(t *testing.T) {
	db, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "Test", IncludeReservedNetworks: true})
	if err != nil {
		t.Fatal(err)
	}
	for network, code := range map[string]mmdbtype.String{"192.0.2.0/24": "DE", "2001:db8::/32": "FR"} {
		_, n, _ := net.ParseCIDR(network) // it is one
		if err := db.Insert(n, mmdbtype.Map{"country": mmdbtype.Map{"iso_code": code}}); err != nil {
			t.Fatal(err)
		}
	}
	var text bytes.Buffer
	if _, err := db.WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	countries, err := LoadCountries(filepath.Join(write(t, "countries.mmdb", text.String()), "countries.mmdb"))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{"192.0.2.7": "DE", "2001:db8::7": "FR", "198.51.100.1": ""} {
		address, got := netip.MustParseAddr(text), ""
		if n := testing.AllocsPerRun(100, func() { got = countries.Of(address) }); n != 0 || got != want {
			t.Errorf("%s is in %q, after %v allocations", text, got, n)
		}
	}
}
