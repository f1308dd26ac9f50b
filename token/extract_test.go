package token

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

// Wherever the ticket travels it is found, and nothing of it stays behind in
// what is looked up, keyed and asked upstream.
func TestExtractFindsAndStrips(t *testing.T) {
	f := func(path, query, cookies, auth string, wantRaw string, wantC Carrier, wantPath, wantQuery string) {
		t.Helper()
		raw, c, p, q, err := Extract(path, query, cookies, auth)
		if err != nil || raw != wantRaw || c != wantC || p != wantPath || q != wantQuery {
			t.Errorf("Extract(%q, %q, %q, %q) = %q, %v, %q, %q, %v", path, query, cookies, auth, raw, c, p, q, err)
		}
	}
	f("/live/a", "", "", "", "", None, "/live/a", "")
	f("/t/a.b.c/live/a", "", "", "", "a.b.c", Prefix, "/live/a", "")
	f("/t/a.b.c/", "", "", "", "a.b.c", Prefix, "/", "")
	f("/t", "", "", "", "", None, "/t", "")
	f("/tt/a.b.c/live", "", "", "", "", None, "/tt/a.b.c/live", "")
	f("/live/t/a.b.c/x", "", "", "", "", None, "/live/t/a.b.c/x", "")
	f("/live/a", "token=a.b.c", "", "", "a.b.c", Query, "/live/a", "")
	f("/live/a", "token=a.b.c&_HLS_msn=3", "", "", "a.b.c", Query, "/live/a", "_HLS_msn=3")
	f("/live/a", "_HLS_msn=3&token=a.b.c", "", "", "a.b.c", Query, "/live/a", "_HLS_msn=3")
	f("/live/a", "x=1&token=a.b.c&y=%20", "", "", "a.b.c", Query, "/live/a", "x=1&y=%20")
	f("/live/a", "mytoken=1&tokens=2&x=token", "", "", "", None, "/live/a", "mytoken=1&tokens=2&x=token")
	f("/live/a", "a=%zz&%zz=b", "", "", "", None, "/live/a", "a=%zz&%zz=b")
	f("/live/a", "", "", "Bearer a.b.c", "a.b.c", Authorization, "/live/a", "")
	f("/live/a", "", "", "bearer   a.b.c", "a.b.c", Authorization, "/live/a", "")
	f("/live/a", "", "", "Basic YTpi", "", None, "/live/a", "")
	f("/live/a", "", "", "BearerX a.b.c", "", None, "/live/a", "")
	f("/live/a", "", "weir_token=a.b.c", "", "a.b.c", Cookie, "/live/a", "")
	f("/live/a", "", "x=1; weir_token=a.b.c; y=2", "", "a.b.c", Cookie, "/live/a", "")
	f("/live/a", "", "x=1, weir_token=a.b.c; y=2", "", "a.b.c", Cookie, "/live/a", "")
	f("/live/a", "", "xweir_token=1; weir_tokenx=2; Weir_Token=3", "", "", None, "/live/a", "")
	// RFC 9246 section 2 and 2.1.15.
	f("/live/a;URISigningPackage=a.b.c", "", "", "", "a.b.c", SignedPath, "/live/a", "")
	f("/live/a;URISigningPackage=a.b.c;x=1", "", "", "", "a.b.c", SignedPath, "/live/a;x=1", "")
	f("/;URISigningPackage=a.b.c/live/a", "", "", "", "a.b.c", SignedPath, "/live/a", "")
	f("/live/a", "URISigningPackage=a.b.c", "", "", "a.b.c", SignedQuery, "/live/a", "")
	f("/live/a", "x=1&URISigningPackage=a.b.c&_HLS_msn=3", "", "", "a.b.c", SignedQuery, "/live/a", "x=1&_HLS_msn=3")
	f("/live/a", "x=1&URISigningPackage=a.b.c", "", "", "a.b.c", SignedQuery, "/live/a", "x=1")
	f("/live/a", "", "URISigningPackage=a.b.c", "", "a.b.c", Cookie, "/live/a", "")
	f("/live/a", "", "weir_token=x.x.x; URISigningPackage=a.b.c; URISigningPackage=d.e.f", "", "a.b.c", Cookie, "/live/a", "")
	// The order, and that what loses is stripped all the same.
	f("/t/p.p.p/live/a", "token=q.q.q&x=1", "weir_token=c.c.c", "Bearer h.h.h", "p.p.p", Prefix, "/live/a", "x=1")
	f("/live/a", "token=q.q.q", "weir_token=c.c.c", "Bearer h.h.h", "q.q.q", Query, "/live/a", "")
	f("/live/a", "", "weir_token=c.c.c", "Bearer h.h.h", "h.h.h", Authorization, "/live/a", "")
	f("/live/a", "", "weir_token=c.c.c", "Basic YTpi", "c.c.c", Cookie, "/live/a", "")
	// What libraries and players make of it.
	f("/live/a", "token=a%2Eb%2ec", "", "", "a.b.c", Query, "/live/a", "")
	f("/live/a", "URISigningPackage=a%2Eb%2Ec&x=1", "", "", "a.b.c", SignedQuery, "/live/a", "x=1")
	f("/live/a", "", "weir_token=a%2Eb%2Ec", "", "a.b.c", Cookie, "/live/a", "")
	f("/live/a", "", `weir_token="a.b.c"; y=2`, "", "a.b.c", Cookie, "/live/a", "")
	f("/live/a", "", "", "BEARER\ta.b.c ", "a.b.c", Authorization, "/live/a", "")
	f("/live/a", "token=a.b.c&x=1&token=a.b.c", "", "", "a.b.c", Query, "/live/a", "x=1")
	f("/live/a", "token=&token=a.b.c", "", "", "a.b.c", Query, "/live/a", "")
	f("/live/a", "", "weir_token=; weir_token=a.b.c; weir_token=d.e.f", "", "a.b.c", Cookie, "/live/a", "")
}

// A player that carries an old token beside a good one is not refused for it: all of them are
// found, in the order in which they are looked at.
func TestAllTokensOfARequestAreFound(t *testing.T) {
	f := func(path, query, cookies, auth string, want ...string) {
		t.Helper()
		var got []string
		for raw, c := range Tokens(path, query, cookies, auth) {
			got = append(got, c.String()+" "+raw)
		}
		if !slices.Equal(got, want) {
			t.Errorf("Tokens(%q, %q, %q, %q) = %q", path, query, cookies, auth, got)
		}
		if raw, c, _, _, err := Extract(path, query, cookies, auth); err == nil && len(want) > 0 && c.String()+" "+raw != want[0] {
			t.Errorf("Extract(%q, %q, %q, %q) = %q %v, not the first of %q", path, query, cookies, auth, raw, c, want)
		}
	}
	f("/live/a", "", "", "")
	f("/t/1.1.1/live/a;URISigningPackage=4.4.4", "token=2.2.2&x=1&token=3.3%2E3&URISigningPackage=5.5.5", `weir_token=8.8.8; URISigningPackage=7.7.7; weir_token="9.9.9"`, "bearer 6.6.6",
		"prefix 1.1.1", "query 2.2.2", "query 3.3.3", "signed_path 4.4.4", "signed_query 5.5.5", "authorization 6.6.6", "cookie 7.7.7", "cookie 8.8.8", "cookie 9.9.9")
	f("/live/a", "token=", "weir_token=; weir_token=a.b.c", "Basic YTpi", "cookie a.b.c")
	// Where the URI can be read in two ways nothing helps.
	f("/t/a.b.c/t/a.b.c/live", "", "weir_token=a.b.c", "")
	f("/live/a", "token=a.b.c&%74oken=a.b.c", "weir_token=a.b.c", "")
	f("/live/a;URISigningPackage=", "", "weir_token=a.b.c", "")
	f("/live/..;URISigningPackage=x/secret", "", "weir_token=a.b.c", "")
	f("/live/a", "URISigningPackage=a.b.c&URISigningPackage=a.b.c", "weir_token=a.b.c", "")
}

// A URI that can be read in two ways, or half a ticket, leaves doubt about who is asking.
func TestTK28ExtractRefusesWhatIsAmbiguous(t *testing.T) {
	f := func(path, query, cookies, auth string) {
		t.Helper()
		raw, _, p, q, err := Extract(path, query, cookies, auth)
		if !errors.Is(err, ErrMalformed) || raw != "" {
			t.Errorf("Extract(%q, %q, %q, %q) = %q, %v", path, query, cookies, auth, raw, err)
		}
		if strings.HasPrefix(p, PathPrefix) || strings.Contains(q, "token") || strings.Contains(q, "%6") {
			t.Errorf("left behind: %q %q", p, q)
		}
	}
	f("/live/a;URISigningPackage=", "", "", "")
	f("/live/a;URISigningPackage=a.b.c;URISigningPackage=a.b.c", "", "", "")
	f("/live/aURISigningPackage=a.b.c", "", "", "")
	f("/live/a", "URISigningPackage=a.b.c&URISigningPackage=a.b.c", "", "")
	f("/live/a", "URISigningPackag%65=a.b.c", "", "")
	f("/live/..;URISigningPackage=x/secret", "", "", "")
	f("/;URISigningPackage=x/t/a.b.c/live/a", "", "", "")
	f("/a"+strings.Repeat(";URISigningPackage=", 5000), strings.Repeat("URISigningPackage=&", 5000), "", "")
	f("/t/", "", "", "")
	f("/t/a.b.c", "", "", "")
	f("/t//live", "", "", "")
	f("/t/a.b.c/t/a.b.c/live", "", "", "")
	f("/t/a.b.c/t/x", "", "", "")
	f("/live/a", "token=", "", "")
	f("/live/a", "token", "", "")
	f("/live/a", "%74oken=a.b.c", "", "")
	f("/live/a", "t%6Fken=a.b.c", "", "")
	f("/live/a", "token=a.b.c&%74oken=a.b.c", "", "")
	f("/live/a", "", "weir_token=", "")
	f("/live/a", "", "", "Bearer")
	f("/live/a", "", "", "Bearer  ")
}

// What Extract takes for a token still has to be one: other ways to write it
// in its carrier do not verify.
func TestCarriedTokensAreTakenAsTheyAre(t *testing.T) {
	priv, pub := newKey(t, "k", HS256)
	v := newVerifier(t, Options{Keys: []Key{pub}})
	good := sign(t, priv, claimsFor("/live"))
	f := func(want error, path, query, cookies, auth string) {
		t.Helper()
		raw, _, p, _, err := Extract(path, query, cookies, auth)
		if err == nil {
			_, err = v.Check(raw, Ask{Now: now, Path: p})
		}
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	f(nil, "/t/"+good+"/live/x", "", "", "")
	f(nil, "/live/x", "token="+good, "", "")
	f(nil, "/live/x", "", "weir_token="+good, "")
	f(nil, "/live/x", "", "", "Bearer "+good)
	f(ErrMissing, "/live/x", "", "", "")
	f(ErrPath, "/t/"+good+"/vod/x", "", "", "")
	f(nil, "/live/x", "token="+strings.Replace(good, ".", "%2E", 1), "", "")
	f(nil, "/live/x", "", `weir_token="`+good+`"`, "")
	f(ErrMalformed, "/live/x", "token="+strings.Replace(good, ".", "%252E", 1), "", "") // once is enough
	for _, blank := range []string{"%20", "%0A", "%0d%0a", "%09", "+"} {                // of the file that it was read from
		f(nil, "/live/x", "token="+good+blank, "", "")
		f(nil, "/live/x", "x=1&token="+blank+good+"&y=2", "", "")
		f(nil, "/live/x", SignedName+"="+good+blank+"&y=2", "", "")
		f(nil, "/live/x", "", "weir_token="+good+blank, "")
		f(ErrMalformed, "/live/x", "token="+blank, "", "")
		f(ErrMalformed, "/live/x", "token="+good[:9]+blank+good[9:], "", "")
	}
	f(ErrMalformed, "/live/x", "token="+good+"%00", "", "")
	f(ErrMalformed, "/live/x", "token="+good+"%C2%A0x", "", "")
	f(ErrMalformed, "/live/x", "", "", "Bearer "+good+", Bearer "+good)
	f(ErrMalformed, "/live/x", "", "", "Bearer "+good+" x")
}
