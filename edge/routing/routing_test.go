package routing

import (
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

var rules = []Rule{
	{Name: "live", Paths: []string{"/live/", "/playlist.m3u"}},
	{Name: "paid", Paths: []string{"/live/paid"}},
	{Name: "tv", Hosts: []string{"tv.example.com", "[2001:db8::1]"}},
	{Name: "tv-archive", Hosts: []string{"tv.example.com"}, Paths: []string{"/my archive/"}},
	{Name: "wild", Hosts: []string{"*.example.com"}, Paths: []string{"/live/"}},
	{Name: "wild-eu", Hosts: []string{"*.eu.example.com"}, Paths: []string{"/live/news/"}},
}

// match returns the name of the rule for a request, "none", or the reason for refusing it.
func match(t testing.TB, rules []Rule, host, raw string) string {
	table, err := New(rules)
	if err != nil {
		t.Fatal(err)
	}
	path, _, err := web.ParsePath(raw)
	if err != nil {
		return "bad_path"
	}
	switch i, err := table.Match(host, path); {
	case err != nil:
		return web.ReasonOf(err)
	case i != None:
		return rules[i].Name
	}
	return "none"
}

func TestTheMostSpecificHostWinsAndThenTheLongestPath(t *testing.T) {
	reversed := slices.Clone(rules)
	slices.Reverse(reversed)
	for _, c := range [][3]string{
		{"edge1", "/live/news/a.ts", "live"}, {"", "/live", "live"}, {"edge1", "/playlist.m3u", "live"},
		{"edge1", "/lively/a.ts", "none"}, {"edge1", "/", "none"}, {"edge1", "/playlist.m3u8", "none"},
		{"edge1", "/live/paid/a.ts", "paid"}, {"edge1", "/live/paid2/a.ts", "live"}, {"edge1", "/live/%70aid/a.ts", "paid"},
		{"edge1", "/live/paid/a%2Fb//c(1).ts", "paid"},
		{"tv.example.com", "/live/paid/a.ts", "tv"}, {"TV.Example.COM.:8443", "/", "tv"}, {"tv.example.com:", "/", "tv"},
		{"[2001:DB8:0::1]:443", "/", "tv"}, {"tv.example.com", "/my%20archive/a.ts", "tv-archive"},
		{"a.b.example.com", "/live/paid/a.ts", "wild"}, {"example.com", "/live/a.ts", "live"}, {"badexample.com", "/live/a.ts", "live"},
		{"a.eu.example.com", "/live/news/a.ts", "wild-eu"}, {"a.eu.example.com", "/live/sport/a.ts", "wild"},
		{"a.example.com", "/playlist.m3u", "live"},

		{"tv.example.com..", "/live/a", "bad_host"}, {"tv.example.com:x", "/live/a", "bad_host"}, {"u@tv.example.com", "/live/a", "bad_host"},
		{"tv%2Eexample.com", "/live/a", "bad_host"}, {".", "/live/a", "bad_host"}, {"[", "/live/a", "bad_host"},
	} {
		for _, list := range [][]Rule{rules, reversed} {
			if got := match(t, list, c[0], c[1]); got != c[2] {
				t.Errorf("%s%s: %s, want %s", c[0], c[1], got, c[2])
			}
		}
	}
}

// otherSpellings name /live/paid/a.ts on some server.
var otherSpellings = []string{"/live//paid/a.ts", "//live/paid/a.ts", "/live/./paid/a.ts", "/live/x/../paid/a.ts", "/live/x/%2e%2E/paid/a.ts",
	"/live/paid%2fa.ts", "/live%2Fpaid/a.ts", `/live/paid\a.ts`, "/live/paid%5Ca.ts", "/live/PAID/a.ts", "/Live/paid/a.ts", "/live/paid;v=1/a.ts",
	"/live/;/paid/a.ts", "/live/paid./a.ts", "/live/paid%20/a.ts", "/live/x/..;/paid/a.ts", "/live/x%2F..%2Fpaid/a.ts", "/live/a%2Fb/../paid/a.ts",
	"/live/x/..%20/paid/a.ts", "/live/x/.../paid/a.ts"}

func TestOtherSpellingsOfARouteReachNoRoute(t *testing.T) {
	for _, raw := range otherSpellings {
		if got := match(t, rules, "edge1", raw); got != "bad_path" {
			t.Errorf("%s: %s", raw, got)
		}
	}
}

func TestRoutesThatCanNeverMatchAreRefused(t *testing.T) {
	for want, r := range map[string]Rule{
		"routes live and new both match /LIVE/":             {Paths: []string{"/LIVE"}},
		"routes tv and new both match TV.example.com./":     {Hosts: []string{"TV.example.com."}, Paths: []string{"/"}},
		"routes wild and new both match *.example.com/live": {Hosts: []string{"*.example.com"}, Paths: []string{"/live"}},
		"route new has /a/ twice":                           {Paths: []string{"/a", "/a/"}},
		"where viewers' tokens stand":                       {Paths: []string{"/t/"}},
		"all servers read alike":                            {Paths: []string{"/a/../b"}},
		"is not a host":                                     {Hosts: []string{"a*.example.com"}},
	} {
		r.Name = "new"
		_, err := New(append(slices.Clone(rules), r))
		if bad, ok := errors.AsType[*Error](err); !ok || bad.Rule != len(rules) || !strings.Contains(bad.Text, want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// What a server resolves to a path of one route never reaches another.
func FuzzMatch(f *testing.F) {
	for _, raw := range otherSpellings {
		f.Add("edge1:80", raw)
	}
	f.Fuzz(func(t *testing.T, host, raw string) {
		got := match(t, rules[:3], host, raw)
		decoded, err := url.PathUnescape(raw)
		if err != nil || got != "live" && got != "none" {
			return
		}
		for _, read := range []string{raw, decoded, strings.ToLower(strings.ReplaceAll(decoded, `\`, "/"))} {
			if Below(path.Clean(read), "/live/paid") {
				t.Errorf("%q reaches %s, and a server reads it as %s", raw, got, path.Clean(read))
			}
		}
	})
}
