package token

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// A token that was given to one household is worth nothing in another.
func TestATokenIsBoundToAddresses(t *testing.T) {
	priv, pub := newKey(t, "k", EdDSA)
	v := newVerifier(t, Options{Keys: []Key{pub}})
	f := func(want error, client string, networks ...string) {
		t.Helper()
		c := claimsFor("/")
		var err error
		if c.Networks, err = ParseNetworks(networks); err != nil {
			t.Fatal(err)
		}
		ask := Ask{Now: now, Path: "/x"}
		if client != "" {
			ask.Client = netip.MustParseAddr(client)
		}
		if _, err := v.Check(sign(t, priv, c), ask); !errors.Is(err, want) {
			t.Errorf("%q of %q: %v, want %v", client, networks, err, want)
		}
	}
	f(nil, "192.0.2.7", "192.0.2.7")
	f(nil, "::ffff:192.0.2.7", "192.0.2.7") // the same, as a socket of both families says it
	f(nil, "192.0.2.7", "192.0.2.0/24")
	f(nil, "2001:db8::1", "192.0.2.7", "2001:db8::/64")
	f(nil, "fe80::1%eth0", "fe80::/10")
	f(nil, "192.0.2.7")
	f(nil, "")
	f(ErrAddress, "192.0.2.8", "192.0.2.7")
	f(ErrAddress, "192.0.3.7", "192.0.2.0/24")
	f(ErrAddress, "2001:db8:0:1::1", "192.0.2.7", "2001:db8::/64")
	f(ErrAddress, "2001:db8::1", "192.0.2.7")
	f(ErrAddress, "", "0.0.0.0/0") // nobody knows who it is
}

// Whatever is no address or could be read in two ways makes the whole token worthless.
func TestAddressesThatAreNone(t *testing.T) {
	b := newBench(t)
	f := func(good bool, ip string) {
		t.Helper()
		raw := forge(`{"alg":"HS256","kid":"h"}`, `{"path":["/live/"],"exp":1800003600,"ip":`+ip+`}`, hs(b.secret()))
		c, err := b.all.Verify(raw)
		if good != (err == nil) || !good && !errors.Is(err, ErrClaims) {
			t.Errorf("%s: %v, %v", ip, c, err)
		}
	}
	f(true, `"192.0.2.7"`)
	f(true, `["192.0.2.7","2001:db8::/64"]`)
	for _, ip := range []string{`null`, `7`, `[]`, `[null]`, `""`, `"*"`, `"192.0.2"`, `"192.0.2.7/24"`, `"192.0.2.007"`, `"192.0.2.7 "`, `"192.0.2.0/33"`,
		`"::ffff:192.0.2.7"`, `"fe80::1%eth0"`, `"2001:db8::1/64"`, `"example.org"`, `{"ip":"192.0.2.7"}`} {
		f(false, ip)
	}
}

// A film that was bought for one country is shown there alone, and to nobody of whom it is not
// known where he is. Whose token says nothing of it is not looked for.
func TestATokenIsBoundToCountries(t *testing.T) {
	priv, pub := newKey(t, "k", EdDSA)
	var asked int
	v := newVerifier(t, Options{Keys: []Key{pub}, Country: func(a netip.Addr) string {
		asked++
		return map[string]string{"192.0.2.7": "DE", "198.51.100.1": "FR"}[a.String()]
	}})
	without := newVerifier(t, Options{Keys: []Key{pub}})
	f := func(want error, client string, countries ...string) {
		t.Helper()
		c := claimsFor("/")
		c.Countries = countries
		raw, ask := sign(t, priv, c), Ask{Now: now, Path: "/x", Client: netip.MustParseAddr(client)}
		before := asked
		if _, err := v.Check(raw, ask); !errors.Is(err, want) {
			t.Errorf("%s in %q: %v, want %v", client, countries, err, want)
		}
		if n := asked - before; n > 0 != (countries != nil) {
			t.Errorf("%q: looked for %d times", countries, n)
		}
		if _, err := without.Check(raw, ask); (err == nil) != (countries == nil) {
			t.Errorf("%q where nobody knows countries: %v", countries, err)
		}
	}
	f(nil, "192.0.2.7", "DE")
	f(nil, "192.0.2.7", "AT", "DE")
	f(nil, "10.0.0.1")
	f(ErrCountry, "198.51.100.1", "DE", "AT")
	f(ErrCountry, "10.0.0.1", "DE")
}

// What is no code of a country, or none at all, makes the whole token worthless.
func TestCountriesThatAreNone(t *testing.T) {
	b := newBench(t)
	f := func(good bool, country string) {
		t.Helper()
		raw := forge(`{"alg":"HS256","kid":"h"}`, `{"path":["/live/"],"exp":1800003600,"country":`+country+`}`, hs(b.secret()))
		c, err := b.all.Verify(raw)
		if good != (err == nil) || !good && !errors.Is(err, ErrClaims) {
			t.Errorf("%s: %v, %v", country, c, err)
		}
	}
	list := func(n int) string { return `["DE"` + strings.Repeat(`,"DE"`, n-1) + `]` }
	f(true, `"DE"`)
	f(true, `["DE","AT"]`)
	f(true, list(maxPaths))
	for _, country := range []string{`null`, `7`, `[]`, `[null]`, `""`, `[""]`, `"de"`, `"DEU"`, `"D"`, `"DE "`, `"D1"`, `"Ä"`, `"DE,AT"`, `["DE","*"]`, `{"DE":true}`, list(maxPaths + 1)} {
		f(false, country)
	}
}

// Who bought one match sees that match, live and later, and neither what was on before
// nor what comes after. Media have no time of their own: only playlists do.
func TestATokenIsBoundToATime(t *testing.T) {
	begin, end := now.Add(-time.Hour), now.Add(time.Hour)
	f := func(want error, at, from, until time.Time) {
		t.Helper()
		c := claimsFor("/")
		c.NotBefore, c.Expires, c.From, c.Until = time.Time{}, now.Add(24*time.Hour), begin, end
		if err := c.Allows(Ask{Now: at, Path: "/x", From: from, Until: until}); !errors.Is(err, want) {
			t.Errorf("%v to %v at %v: %v, want %v", from, until, at, err, want)
		}
	}
	f(nil, now, now, now)                                       // live
	f(nil, now, begin, now)                                     // from its beginning
	f(nil, end.Add(time.Hour), begin, end)                      // all of it, an hour later
	f(nil, end.Add(time.Hour), time.Time{}, time.Time{})        // a segment
	f(ErrTime, now, begin.Add(-time.Second), now)               // what was on before
	f(ErrTime, begin.Add(-1), begin.Add(-1), begin.Add(-1))     // it has not begun
	f(ErrTime, end.Add(1), end.Add(1), end.Add(1))              // live, after it
	f(ErrTime, end.Add(time.Hour), begin, end.Add(time.Hour))   // from its beginning on and on
	f(ErrTime, now, time.Time{}, now)                           // all there ever was
	f(ErrTime, end.Add(time.Hour), begin, end.Add(time.Second)) // a second too long

	c := claimsFor("/")
	c.From, c.Until = end, begin
	priv, _ := newKey(t, "k", EdDSA)
	if _, err := Sign(priv, c); !errors.Is(err, ErrClaims) {
		t.Errorf("signed for no time at all: %v", err)
	}
}

// An issuer opens what is his, whatever he signs; and so does who renews for him.
func TestAnIssuerOpensNothingButHisOwn(t *testing.T) {
	theirs, theirPub := newKey(t, "theirs", ES256)
	ours, ourPub := newKey(t, "ours", ES256)
	theirPub.Paths = []string{"/live/news/", "/vod/news"}
	v := newVerifier(t, Options{Keys: []Key{theirPub, ourPub}})
	is := func(raw, path string, want error) {
		t.Helper()
		for range 2 {
			if _, err := v.Check(raw, Ask{Now: now, Path: path, Host: "h"}); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", path, err, want)
			}
		}
	}
	all := sign(t, theirs, claimsFor("/"))
	is(all, "/live/news/1.ts", nil)
	is(all, "/vod/news", nil)
	is(all, "/live/news2/1.ts", ErrPath)
	is(sign(t, ours, claimsFor("/")), "/live/news2/1.ts", nil)

	raw := sign(t, theirs, Claims{Expires: now.Add(time.Hour), Signed: Signed{Container: "regex:.*", Renew: time.Minute, Transport: 1}})
	c, err := v.Verify(raw)
	if err != nil {
		t.Fatal(err)
	}
	next, err := RenewSigned(ours, raw, c, now)
	if err != nil {
		t.Fatal(err)
	}
	is(next, "/live/news/1.ts", nil)
	is(next, "/live/sport/1.ts", ErrPath)
}

// TK-16: an expression costs nothing before the signature is known to be good.
func TestTK16AnExpressionOfAForgedTokenIsNotRead(t *testing.T) {
	b := newBench(t)
	const text = "((((a*)*)*)*)*forged"
	b.refuses(t, b.all, "forged", forge(`{"alg":"HS256","kid":"h"}`, `{"exp":1800003600,"cdniuc":"regex:`+text+`"}`, hs([]byte("another secret"))), ErrSignature)
	expressions.mu.Lock()
	defer expressions.mu.Unlock()
	if expressions.all[text] != nil {
		t.Error("it was compiled")
	}
}
