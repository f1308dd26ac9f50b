package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const routeSecret = "0123456789abcdef0123456789abcdef"

func loadRoutes(t *testing.T, text string) (*Edge, Problems, error) {
	dir := write(t, "edge.yaml", text, "a.key", "raw:"+routeSecret, "same.key", "raw:"+routeSecret, "b.key", "raw:"+strings.ToUpper(routeSecret), "pull.key", routeSecret)
	return LoadEdge(filepath.Join(dir, "edge.yaml"))
}

func TestRoutesThatOverlapOrGetRoundTokensAreRefused(t *testing.T) {
	keys := func(file string) string {
		return "tokens: {keys: [{id: " + file + ", alg: HS256, file: " + file + ".key}]}"
	}
	const o1, o2 = "origins: [http://o1]", "origins: [http://o2]"
	const shared = "routes a and b have the same paths on different hosts and accept the same tokens" // only a warning
	for _, c := range []struct{ top, a, b, want string }{
		{"", "paths: [/x/], " + o1, "paths: [/x], " + o2, "edge.yaml:4: routes[1]: routes a and b both match /x/"},
		{"", "hosts: [A.example.], " + o1, "hosts: [a.example], " + o2, "routes a and b both match a.example/"},
		{o1, "paths: [/x/], " + o1, o2, "routes default (origins) and b both match /"},
		{"", o1, "paths: [/t/], " + o2, "route b can never match"},
		{"", o1, "hosts: [], " + o2, "routes[1].hosts: is empty"},
		{"", o1, `hosts: ["a.example:80"], ` + o2, "routes[1].hosts[0]: \"a.example:80\" is not a host"},
		{"", o1, "paths: [/x/*], " + o2, "routes[1].paths[0]: "},
		{"", o1, "paths: [/x/], strip: /y, " + o2, "routes[1].strip: /y must be the start"},
		{"", o1, "paths: [/x/]", "routes[1].origins: no origin to ask"},
		{"", o1, "paths: [/x/], origin_key_file: absent, " + o2, "edge.yaml:4: routes[1].origin_key_file: "},
		{"", o1, "paths: [/x/], s3: {bucket: media, endpoint: ftp://s3}", "routes[1].s3.endpoint: not a URL"},
		{"", o1, "paths: [/x/], s3: {bucket: media}, query: all", "routes[1].s3: contradicts"},
		{"", o1, "paths: [/x/], tokens: {audience: x}, " + o2, "routes[1].tokens: has no keys"},

		{keys("a"), "hosts: [a.example], " + o1, "hosts: [b.example], " + o2, shared},
		{"", "hosts: [a.example], " + keys("a") + ", " + o1, "paths: [/x/], " + keys("same") + ", " + o2, shared},
		{"", "hosts: [a.example], " + keys("a") + ", " + o1, "hosts: [b.example], " + keys("b") + ", " + o2, ""},
		{keys("a"), "hosts: [a.example], " + o1, "hosts: [b.example], tokens: {audience: b}, " + o2, ""},
		{keys("a"), "paths: [/x/], " + o1, o2, ""},

		{keys("a"), "hosts: [a.example], " + o1, "tokens: {open: true}, " + o1, "route b needs no token, and by / it would serve what route a"},
		{keys("a"), "paths: [/live/], " + o1, "paths: [/pub/], strip: /pub, tokens: {open: true}, " + o1, "by /pub/live/ it would"},
		{keys("a"), "paths: [/x/], strip: /x, s3: {bucket: media, prefix: x}", "paths: [/y/], strip: /y, tokens: {open: true}, s3: {bucket: media}", "by /y/x/ it would"},
		{"subscribers: {secret_file: pull.key}", "hosts: [a.example], " + o1, "tokens: {open: true}, " + o1, "route b needs no token"},
		{"subscribers: {secret_file: pull.key}", "hosts: [a.example], " + keys("a") + ", " + o1, o1, ""},
		{keys("a"), "paths: [/live/paid/], " + o1, "paths: [/live/], tokens: {open: true}, " + o1, ""},
		{keys("a"), "paths: [/live/], " + o1, "paths: [/live/free/], tokens: {open: true}, " + o1, ""},
		{keys("a"), "hosts: [a.example], origin_key_file: pull.key, " + o1, "tokens: {open: true}, " + o1, ""},
	} {
		text := fmt.Sprintf("%s\nroutes:\n- {name: a, %s}\n- {name: b, %s}\n", c.top, c.a, c.b)
		_, warnings, err := loadRoutes(t, text)
		if strings.Contains(fmt.Sprint(warnings), shared) != (c.want == shared) {
			t.Errorf("%swarnings: %v", text, warnings)
		}
		if (err == nil) != (c.want == "" || c.want == shared) || err != nil && (len(problems(t, err)) != 1 || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s%v\nwant %q", text, err, c.want)
		}
	}
}

func TestARouteInheritsNothingThatOriginsReceive(t *testing.T) {
	c, _, err := loadRoutes(t, `
origins: [https://o1]
origin_key_file: pull.key
origin_host: media.example
origin_headers: {X-Key: `+routeSecret+`}
origin_tls: {server_name: o1.internal}
routes:
- {name: a, paths: [/a/], origins: [https://o2]}
- {name: b, paths: [/b/], origins: [https://o3], origin_key_file: pull.key, origin_headers: {X-Key: `+routeSecret+`}, tokens: {keys: [{id: a, alg: HS256, file: a.key}]}}`)
	if err != nil {
		t.Fatal(err)
	}
	if a := c.As(&c.Routes[0]); a.OriginKey != "" || a.OriginHost != OriginHostUpstream || len(a.OriginHeaders) > 0 || a.OriginTLS != (OriginTLS{}) {
		t.Errorf("route a: %+v", a)
	}
	if b := c.As(&c.Routes[1]); b.OriginKey != routeSecret || len(b.Tokens.Options().Keys) != 1 {
		t.Errorf("route b: %+v", b)
	}
	text, _, _ := strings.Cut(string(c.Effective()), "# cache.memory is") // read back, it is no default
	again, _, err := loadRoutes(t, text)
	if err != nil || strings.Contains(text, routeSecret) || string(again.Effective()) != text {
		t.Errorf("the effective config: %v\n%s", err, text)
	}
}
