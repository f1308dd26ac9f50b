package config

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// All secrets of these tests have "hush" in them.
const (
	cdnKey     = "hush-key-0123456789abcdef0123456789"
	cdnPullKey = "hush-pull-0123456789"
	cdnSecrets = "key: " + cdnKey + ", pull_key: " + cdnPullKey
	cdnMain    = "name: main, kind: weir, host: cdn.example.com, " + cdnSecrets
)

func edgeWithCDNs(t *testing.T, entries, more string) (*Edge, error) {
	t.Helper()
	dir := write(t, "edge.yaml", "origins: [http://o:1]\ncdn:\n  providers: ["+entries+"]\n"+more)
	c, _, err := LoadEdge(filepath.Join(dir, "edge.yaml"))
	return c, err
}

func TestTheHostOfACDNIsReadAsPeoplePasteIt(t *testing.T) {
	f := func(typed, want string) {
		t.Helper()
		if got, err := cdnHost(typed); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v, want %q", typed, got, err, want)
		}
	}
	f("cdn.example.com", "https://cdn.example.com")
	f("\ufeff HTTPS://CDN.Example.com:443/\r\n", "https://cdn.example.com")
	f("cdn.example.com:8443/", "https://cdn.example.com:8443")
	f("http://127.0.0.1:8080", "http://127.0.0.1:8080")
	f("http://[::1]:80", "http://[::1]")
	for _, wrong := range []string{"", "cdn.example.com/tv", "ftp://cdn.example.com", "cdn.example.com?a", "ann:pw@cdn.example.com",
		"*.example.com", "cdn example.com", `cdn".example.com`, "cdn.example.com:0"} {
		f(wrong, "")
	}
}

func TestAWrongCDNIsNamedWithItsKnobAndWithoutItsSecrets(t *testing.T) {
	f := func(entries, more, want string) {
		t.Helper()
		_, err := edgeWithCDNs(t, entries, more)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") || len(problems(t, err)) != 1 {
			t.Errorf("%v, want %q alone", err, want)
		}
	}
	with := func(old, new string) string { return "{" + strings.Replace(cdnMain, old, new, 1) + "}" }
	right := "{" + cdnMain + "}"
	f(right+","+right, "", "CDN main is given twice")
	f(strings.Repeat(right+",", 9), "", "at most 8")
	f(with("name: main, ", ""), "", "CDN 1: name is missing")
	f(with("kind: weir, ", ""), "", "CDN main: kind is missing")
	f(with("host: cdn.example.com, ", ""), "", "CDN main: host is missing")
	f(with("key: "+cdnKey+", ", ""), "", "CDN main: key is missing")
	f(with(cdnPullKey, "[]"), "", "CDN main: pull_key is missing")
	f(with("weir", "akamai"), "", "cdn.providers[0].kind")
	f(with("cdn.example.com", "cdn.example.com/"+cdnKey), "", "has a path")
	f(with(cdnKey, "hush"), "", "CDN main: the key needs at least 32")
	f(with(cdnKey, `"***"`), "", "in the place of its secret")
	f(with("key: "+cdnKey, "key:"+cdnKey), "", "has an unknown key")
	f(with("weir", "cloudfront"), "", "CDN main: key_id")
	f(with(cdnPullKey, "hush"), "", "pull_key needs 16 to 256")
	f(with(cdnPullKey, strings.Repeat("hush", 65)), "", "pull_key needs 16 to 256")
	f(with(cdnPullKey, `"Weir-CDN-Key: `+cdnPullKey+`"`), "", "only the header's value")
	f(with(cdnPullKey, cdnKey), "", "pull_key is the same as key")
	f(with(cdnPullKey, "["+strings.Repeat(cdnPullKey+",", 3)+"]"), "", "pull_key has 3 keys")
	f("{"+cdnMain+", countries: DE}", "", "give tokens.countries_file")
	f("{"+cdnMain+", countries: UK, use: off}", "", `CDN main: countries: "UK"`)
	f("{"+cdnMain+", use: false}", "", "did you mean off?")
	f(right, "query: all", "CDN main contradicts query: all")
	f(right, "playlists: {read: false}", "CDN main contradicts playlists.read")
	f(right, "  checks_viewers: true", "CDN main contradicts cdn.checks_viewers")
	f(right, "public_url: http://CDN.example.com/tv", "CDN main: host is that of public_url")
}

func TestACDNCannotHaveTheServicesDomain(t *testing.T) {
	cdns, err := ParseSetting(CDNsKey, "{"+cdnMain+"}", nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = With(serveOfText(t, ""), Service{Settings: Values{CDNsKey: cdns, DomainKey: "cdn.example.com", "public_url": "https://tv.example.com"}})
	if err == nil || !strings.Contains(err.Error(), "host is that of the service's domain") {
		t.Error(err)
	}
}

func TestAPrivateKeyIsReadAsPeoplePasteIt(t *testing.T) {
	private, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	der, _ := x509.MarshalPKCS8PrivateKey(private)
	text := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	for _, lineEnd := range []string{"\n", "\r\n", " ", "", `\n`} {
		key := "\ufeff" + strings.ReplaceAll(text, "\n", lineEnd)
		entry := fmt.Sprintf(`{name: aws, kind: cloudfront, host: cdn.example.com, key: %+q, key_id: " K2JCJMDEHXQW5F", pull_key: "%s\r\n"}`, key, cdnPullKey)
		if c, err := edgeWithCDNs(t, entry, ""); err != nil || c.CDN.Providers[0].PullKey[0] != cdnPullKey {
			t.Errorf("lines that end in %q: %v", lineEnd, err)
		}
	}
}

func TestOnlyTheExportShowsTheSecretsOfCDNs(t *testing.T) {
	c := serveOfText(t, "edge: {cdn: {providers: [{"+cdnMain+", use: off, countries: [no, de], monthly_limit: 50TB}]}}")
	listed, _ := json.Marshal(ListSettings(c))
	for _, text := range [][]byte{c.Effective(), c.Edge.Effective(), listed} {
		if strings.Contains(string(text), "hush") || !strings.Contains(string(text), "https://cdn.example.com") || !strings.Contains(string(text), "50TB") {
			t.Errorf("%s", text)
		}
	}
	text, err := Values{CDNsKey: ValuesOf(c)[CDNsKey]}.YAML(KindServe)
	if got := serveOfText(t, string(text)).Edge.CDN.Providers; err != nil || !reflect.DeepEqual(got, c.Edge.CDN.Providers) {
		t.Errorf("the export gives %v: %v", got, err)
	}
	if got := fmt.Sprint(c.Edge.CDN.Providers[0].CountryCodes()); got != "[DE NO]" {
		t.Errorf("its countries are %s", got)
	}
}

// changedCDN returns the entry that results if a form sends fields for the one that has two pull keys.
func changedCDN(t *testing.T, fields string) (CDNProvider, error) {
	t.Helper()
	former, err := ParseSetting(CDNsKey, "{"+strings.Replace(cdnMain, cdnPullKey, "[hush-first-0123456789, hush-second-0123456789]", 1)+"}", nil)
	if err != nil {
		t.Fatal(err)
	}
	sent := MaskedCDNs(former)
	if err := json.Unmarshal([]byte("{"+fields+"}"), new(sent[0].(map[string]any))); err != nil {
		t.Fatal(err)
	}
	stored, err := ParseSetting(CDNsKey, sent, former)
	if err != nil {
		return CDNProvider{}, err
	}
	c, err := With(AnyEdge(), Service{Settings: Values{CDNsKey: stored}})
	if err != nil {
		t.Fatalf("the stored value does not load: %v", err)
	}
	return c.CDN.Providers[0], nil
}

func TestAMaskKeepsTheSecretOfTheCDNWithThatName(t *testing.T) {
	f := func(fields, pullKeys string) {
		t.Helper()
		got, err := changedCDN(t, fields)
		if err != nil || got.Key != cdnKey || strings.ReplaceAll(strings.Join(got.PullKey, " "), "-0123456789", "") != pullKeys {
			t.Errorf("%v, %v, want %s", got, err, pullKeys)
		}
	}
	f(``, "hush-first hush-second")
	f(`"use": "", "key_id": " ", "countries": [], "monthly_limit": null`, "hush-first hush-second")
	f(`"pull_key": "***"`, "hush-first")
	f(`"pull_key": ["***"]`, "hush-first")
	f(`"pull_key": ["hush-third-0123456789", "***"]`, "hush-third hush-first")
}

func TestAWrongSettingOfCDNsNamesTheEntry(t *testing.T) {
	f := func(fields, want string) {
		t.Helper()
		if _, err := changedCDN(t, fields); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%v, want %q", err, want)
		}
	}
	f(`"name": "other"`, "CDN other: key is ***, and no former entry has that name")
	f(`"pull_key": ["***", "***", "***"]`, "CDN main: pull_key has a *** that stands for no former")
	f(`"key": ""`, "CDN main: key is missing")
	f(`"monthly_limit": "5"`, "CDN main: monthly_limit: ")
	for _, price := range []string{`-1`, `"NaN"`, `"0,01"`, `"$1"`, `1e30`} {
		f(`"price": `+price, "CDN main: price: must be the price of a GB")
	}
	f(`"use": "sometimes"`, "CDN main: use: ")
	for _, typed := range []any{"main", []any{nil}, []any{[]any{"x"}}, map[string]any{"name": "main"}, 1.0} {
		if got, err := ParseSetting(CDNsKey, typed, nil); err == nil {
			t.Errorf("%v gives %v", typed, got)
		}
	}
}

func TestASizeKeepsTheUnitOfAPriceList(t *testing.T) {
	for _, text := range []string{"50TB", "500GB", "1500GB", "2TiB", "1000GiB", "512MiB", "3KiB", "1000B", "0B"} {
		if size, err := ParseSize(text); err != nil || size.String() != text {
			t.Errorf("%s is written as %s: %v", text, size, err)
		}
	}
}
