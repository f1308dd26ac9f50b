package config

import (
	"strings"
	"testing"
)

// An operator writes an origin as it comes to mind, and the page that they mean plays.
func TestWebOriginsAreKeptAsBrowsersSendThem(t *testing.T) {
	f := func(in, want string) {
		t.Helper()
		if got, err := webOrigins(in); err != nil || got != want {
			t.Errorf("%s: %s, %v, want %s", in, got, err, want)
		}
	}
	f("https://player.example", "https://player.example")
	f("HTTPS://Shop.Example.org", "https://shop.example.org")
	f("https://a.example.org:443", "https://a.example.org")
	f("http://b.example.org:80", "http://b.example.org")
	f("http://b.example.org:", "http://b.example.org")
	f("https://b.example.org:80", "https://b.example.org:80")
	f("http://localhost:03000", "http://localhost:3000")
	f("https://müller.example.org", "https://xn--mller-kva.example.org")
	f("https://MÜLLER.example.org:8443", "https://xn--mller-kva.example.org:8443")
	f("https://straße.example", "https://xn--strae-oqa.example") // not strasse, since 2023 in all browsers
	f("https://例え。テスト", "https://xn--r8jz45g.xn--zckzah")
	f("https://xn--mller-kva.example.org", "https://xn--mller-kva.example.org")
	f("https://my_shop.r3---sn.example", "https://my_shop.r3---sn.example")
	f("http://127.0.0.1:8080", "http://127.0.0.1:8080")
	f("http://[2001:DB8:0:0::0:1]:80", "http://[2001:db8::1]")
	f("capacitor://localhost", "capacitor://localhost")
	f("https://*.Müller.example:443", "https://*.xn--mller-kva.example")
}

// What no browser sends would let nobody play, so that it is refused, with what to write instead.
func TestWebOriginsThatNoBrowserSendsAreRefused(t *testing.T) {
	f := func(in, want string) {
		t.Helper()
		if got, err := webOrigins(in); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %s, %v, want %q", in, got, err, want)
		}
	}
	f("*", "delete the key")
	f("https://a*.example", "as in https://*.example.com")
	f("https://*.*.example", "as in https://*.example.com")
	f("*.example", "as in https://*.example.com")
	f("https://*.Example/x", "allowed is scheme://host")
	f("https://Player.example/", "did you mean https://player.example?")
	f("https://player.example:443/live/?a=b#c", "did you mean https://player.example?")
	f("player.example", "did you mean https://player.example?")
	f("null", "allowed is scheme://host")
	f("https://", "allowed is scheme://host")
	f("https://a b.example", "allowed is scheme://host")
	f("https://a.example:70000", "allowed is scheme://host")
	f("http://127.1", "allowed is scheme://host") // browsers make 127.0.0.1 of it
	f("http://10.0.0.010", "allowed is scheme://host")
	f("http://[fe80::1%25eth0]", "allowed is scheme://host")
	if _, err := webOrigin("https://me:secret@a.example"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Error(err)
	}
}

// Hosts that are asked, or asked for, are names as DNS has them.
func TestHostsInOtherScriptsAreNamed(t *testing.T) {
	for _, err := range []error{checkHost("müller.example"), checkURL("http://müller.example:8080/x")} {
		if err == nil || !strings.HasSuffix(err.Error(), "did you mean xn--mller-kva.example?") {
			t.Error(err)
		}
	}
}
