package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/edge/routing"
	"weir/token"
)

// A Route leads some hosts and paths to origins of their own. It inherits nothing that is sent to origins.
type Route struct {
	Name  string   `yaml:"name" kind:"name"`
	Hosts []string `yaml:"hosts" kind:"routehost"`
	Paths []string `yaml:"paths" kind:"routepath"`
	Strip string   `yaml:"strip" kind:"routepath"`

	Origins       []string  `yaml:"origins" kind:"url"`
	OriginKeyFile string    `yaml:"origin_key_file" kind:"file"`
	OriginHost    string    `yaml:"origin_host" kind:"originhost"`
	OriginHeaders Fields    `yaml:"origin_headers"`
	OriginTLS     OriginTLS `yaml:"origin_tls"`
	Probe         string    `yaml:"probe" kind:"path"`
	S3            RouteS3   `yaml:"s3"`

	Query  string      `yaml:"query" enum:"hls,all"`
	Cache  RouteCache  `yaml:"cache"`
	CORS   CORS        `yaml:"cors"`
	Tokens RouteTokens `yaml:"tokens"`

	OriginKey string `yaml:"-" file:"origin_key_file"`
}

// RouteS3 is a private bucket as the origin of a route. Its keys are those of [S3].
type RouteS3 struct {
	Bucket          string `yaml:"bucket" kind:"text"`
	Endpoint        string `yaml:"endpoint" kind:"text"`
	Region          string `yaml:"region" kind:"name"`
	Prefix          string `yaml:"prefix" kind:"text"`
	PathStyle       string `yaml:"path_style" enum:"auto,true,false"`
	CredentialsFile string `yaml:"credentials_file" kind:"file"`
	Profile         string `yaml:"profile" kind:"text"`
}

// RouteCache is how the objects of a route are cached.
type RouteCache struct {
	TTL               time.Duration `yaml:"ttl" min:"0s" max:"365d"`
	Override          bool          `yaml:"override"`
	RequestDirectives string        `yaml:"request_directives" enum:"ignore,honour"`
}

// RouteTokens is which viewers may use a route. If it says nothing, the edge's tokens apply.
type RouteTokens struct {
	Open     bool       `yaml:"open"`
	Keys     []TokenKey `yaml:"keys"`
	KeysDir  string     `yaml:"keys_dir" kind:"dir"`
	KeySets  []KeySet   `yaml:"key_sets"`
	Issuers  []string   `yaml:"issuers" kind:"text"`
	Audience string     `yaml:"audience" kind:"text"`

	DirKeys []token.Key `yaml:"-" file:"keys_dir"`
}

// OwnKeys reports whether the route has keys of its own.
func (t *RouteTokens) OwnKeys() bool { return len(t.Keys)+len(t.KeySets) > 0 || t.KeysDir != "" }

// Own reports whether the route accepts other tokens than the edge does.
func (t *RouteTokens) Own() bool { return t.OwnKeys() || len(t.Issuers) > 0 || t.Audience != "" }

// defaultRoute is the name of the route of Edge.Origins.
const defaultRoute = "default"

// maxRoutes bounds the memory and the metrics of routes.
const maxRoutes = 1000

// As returns the config of an edge that has r as its only route.
func (c *Edge) As(r *Route) *Edge {
	as := *c
	as.Routes, as.Origins, as.OriginKeyFile, as.OriginKey = nil, r.Origins, r.OriginKeyFile, r.OriginKey
	as.OriginHost, as.OriginHeaders, as.OriginTLS = cmp.Or(r.OriginHost, OriginHostUpstream), r.OriginHeaders, r.OriginTLS
	as.Fetch.Probe.Path, as.Query = r.Probe, cmp.Or(r.Query, QueryHLS)
	as.Cache.RequestDirectives = cmp.Or(r.Cache.RequestDirectives, c.Cache.RequestDirectives)
	if len(r.CORS.Origins) > 0 {
		as.CORS = r.CORS
	}
	switch t, own := &as.Tokens, &r.Tokens; {
	case own.Open:
		*t = Tokens{}
	case own.OwnKeys():
		*t = Tokens{Keys: own.Keys, KeysDir: own.KeysDir, DirKeys: own.DirKeys, KeySets: own.KeySets, Issuers: own.Issuers,
			Audience: own.Audience, AddressKey: t.AddressKey}
	default:
		t.Audience = cmp.Or(own.Audience, t.Audience)
		if len(own.Issuers) > 0 {
			t.Issuers = own.Issuers
		}
	}
	return &as
}

// For returns [Edge.As] of the route that has a host and a clean path, or else c.
func (c *Edge) For(host, path string) *Edge {
	var rules []routing.Rule
	for i := range c.Routes {
		rules = append(rules, c.Routes[i].rule())
	}
	if table, err := routing.New(rules); err == nil && strings.HasPrefix(path, "/") {
		if i, _ := table.Match(host, path); i != routing.None {
			return c.As(&c.Routes[i])
		}
	}
	return c
}

func (r *Route) rule() routing.Rule {
	return routing.Rule{Name: r.Name, Hosts: r.Hosts, Paths: r.Paths}
}

// AnyTokens reports whether the viewers of some route need a token.
func (c *Edge) AnyTokens() bool {
	return c.Tokens.On() || slices.ContainsFunc(c.Routes, func(r Route) bool { return r.Tokens.OwnKeys() })
}

// PassesWrites reports whether some route passes requests with a body on.
func (c *Edge) PassesWrites() bool {
	return c.Query == QueryAll || slices.ContainsFunc(c.Routes, func(r Route) bool { return r.Query == QueryAll })
}

// Upstreams returns how many origins all routes have.
func (c *Edge) Upstreams() int {
	n := len(c.Origins)
	for i := range c.Routes {
		n += max(1, len(c.Routes[i].Origins))
	}
	return n
}

func routeHost(s string) (string, error) {
	name, wild := strings.CutPrefix(s, "*.")
	host, ok := browserHost(strings.TrimSuffix(strings.Trim(name, "[]"), "."))
	if !ok {
		return "", errorf("%q is not a host: allowed are a name without scheme and port, as in tv.example.com, an address, "+
			"and a wildcard for all names below one, as in \"*.example.com\"; without hosts a route has all", s)
	}
	if wild {
		host = "*." + host
	}
	return host, nil
}

func routePath(s string) (string, error) {
	if strings.ContainsAny(s, "*?#%^") || !token.Covers([]string{"/"}, s) {
		return "", errorf("%q is not the start of a path: allowed are whole segments without patterns and percent-encoding, as in /archive/", s)
	}
	return s, nil
}

// within runs a check that knows the keys as they are called below from, for the same keys below to.
func (s *source) within(to, from string, check func(*source)) {
	inner := newSource(s.file)
	inner.dir, inner.from = s.dir, s.from
	for key, line := range s.lines {
		if rest, ok := strings.CutPrefix(key, to+"."); ok {
			inner.lines[join(from, rest)] = line
		}
	}
	check(inner)
	moved := func(p Problem) Problem {
		if from != "" {
			p.Key, p.Text = strings.TrimPrefix(p.Key, from+"."), strings.ReplaceAll(p.Text, from+".", to+".")
		}
		return s.problem(join(to, p.Key), "%s", p.Text)
	}
	for _, p := range inner.bad {
		s.bad = append(s.bad, moved(p))
	}
	for _, p := range inner.warn {
		s.warn = append(s.warn, moved(p))
	}
}

// own returns a config with only what the route itself says, for the code that reads and checks the edge's keys.
func (r *Route) own() *Edge { return DefaultEdge().As(r) }

// bucket returns the route's bucket as an origin's config has it.
func (r *Route) bucket() *Origin {
	b := &r.S3
	return &Origin{Store: Store{S3: S3{Bucket: b.Bucket, Endpoint: b.Endpoint, Region: b.Region, Prefix: b.Prefix,
		CredentialsFile: b.CredentialsFile, Profile: b.Profile}}}
}

func (c *Edge) readRoutes(s *source) {
	for i := range c.Routes {
		r := &c.Routes[i]
		s.within(item("routes", i), "", func(s *source) {
			own := r.own()
			own.readFiles(s)
			r.OriginKey, r.OriginTLS, r.Tokens.DirKeys = own.OriginKey, own.OriginTLS, own.Tokens.DirKeys
		})
		s.within(item("routes", i), "store", r.bucket().readStorage)
	}
}

func (c *Edge) checkRoutes(s *source) {
	if len(c.Routes) > maxRoutes {
		s.badf("routes", "%d routes: at most %d are allowed", len(c.Routes), maxRoutes)
		return
	}
	wrong := len(s.bad)
	for i := range c.Routes {
		r, key := &c.Routes[i], item("routes", i)
		c.checkRoute(s, r, key)
		switch j := slices.IndexFunc(c.Routes, func(o Route) bool { return o.Name == r.Name }); {
		case r.Name == "":
			if !s.given(key + ".name") {
				s.badf(key, "name is missing: it names the route in logs and metrics, and to other edges")
			}
		case r.Name == defaultRoute:
			s.badf(key+".name", "%s is the route of origins: choose another name", defaultRoute)
		case j < i:
			s.badf(key+".name", "%s is given twice, first as %s", r.Name, item("routes", j))
		}
	}
	refused := slices.ContainsFunc(s.bad, func(p Problem) bool { return strings.HasPrefix(p.Key, "routes") })
	if len(c.Routes) > 0 && len(s.bad) == wrong && !refused { // a value that was refused would look like none
		c.checkRoutesTogether(s)
	}
}

func (c *Edge) checkRoute(s *source, r *Route, key string) {
	s.within(key, "store", r.bucket().checkStorage)
	s.within(key, "", func(s *source) {
		own := r.own()
		if r.S3.Bucket != "" {
			own.Origins = []string{cmp.Or(r.S3.Endpoint, "https://s3")}
		}
		own.checkOrigins(s)
		if r.Tokens.OwnKeys() {
			own.checkTokens(s)
		}
		s.distinct("origins", r.Origins)
		switch bucket := r.S3.Bucket != ""; {
		case !bucket && len(r.Origins) == 0 && !s.given("s3"):
			s.badf("origins", "no origin to ask: name at least one, as in [http://origin1:8080], or a bucket in s3")
		case bucket && (len(r.Origins)+len(r.OriginHeaders) > 0 || r.OriginKeyFile+r.OriginHost != "" || r.Query == QueryAll):
			s.badf("s3", "contradicts origins, origin_key_file, origin_host, origin_headers and query all: a bucket gets only signed requests for its objects")
		}
		if r.Strip != "" && (len(r.Paths) == 0 || slices.ContainsFunc(r.Paths, func(p string) bool { return p != "" && !routing.Below(p, r.Strip) })) {
			s.badf("strip", "%s must be the start of each of the route's paths", r.Strip)
		}
		if r.Cache.TTL%time.Second != 0 {
			s.badf("cache.ttl", "%s: HTTP knows whole seconds only", short(r.Cache.TTL))
		}
		if r.Cache.Override && r.Cache.TTL == 0 && s.file != "" && !s.given("cache.ttl") {
			s.badf("cache.override", "needs cache.ttl: the lifetime that replaces the origin's, or 0s to revalidate every request")
		}
		switch t := &r.Tokens; {
		case t.Open && t.Own():
			s.badf("tokens.open", "contradicts the other keys of tokens: delete it, or them")
		case !t.Open && !c.As(r).Tokens.On() && s.given("tokens"):
			s.badf("tokens", "has no keys, and neither has the edge, so all viewers would be served: add a key, or say open: true")
		}
		for name, list := range map[string][]string{"hosts": r.Hosts, "paths": r.Paths} {
			if len(list) == 0 && s.given(name) {
				s.badf(name, "is empty, so the route could never match: name one, or delete this key for all")
			}
		}
	})
}

// checkRoutesTogether refuses routes that overlap, and those by which viewers could get round the tokens of another.
// Routes that share their tokens get a warning, since one service may have several hosts.
func (c *Edge) checkRoutesTogether(s *source) {
	var all []reach
	var rules []routing.Rule
	if len(c.Origins) > 0 {
		all = append(all, reachOf("origins", &Route{Name: defaultRoute + " (origins)"}, c))
	}
	for i := range c.Routes {
		all = append(all, reachOf(item("routes", i), &c.Routes[i], c.As(&c.Routes[i])))
	}
	for _, r := range all {
		rules = append(rules, r.rule())
	}
	table, err := routing.New(rules)
	if bad, ok := errors.AsType[*routing.Error](err); ok {
		s.badf(all[bad.Rule].key, "%v", err)
		return
	}
	for i, a := range all {
		for j, b := range all {
			if j < i && a.sharesTokens(&b) {
				s.warnf(a.key, "routes %s and %s have the same paths on different hosts and accept the same tokens, so a token for one opens the other: "+
					"to keep them apart, give each its own tokens.audience or tokens.keys", b.Name, a.Name)
			}
			if url := a.bypasses(&b, func(host, path string) bool { n, _ := table.Match(host, path); return n == i }); url != "" {
				s.badf(all[max(i, j)].key, "route %s needs no token, and by %s it would serve what route %s serves only with one, from the same origin: "+
					"narrow its paths, or require tokens there too", a.Name, url, b.Name)
			}
		}
	}
}

// A reach is what viewers can get by a route, and with which tokens.
type reach struct {
	*Route
	key    string
	paths  []string
	tokens *Tokens
	closed bool        // viewers need a token or a subscription
	roots  [][2]string // of each origin: the server as the route sees it, and the path that it adds
}

func reachOf(key string, r *Route, as *Edge) reach {
	out := reach{Route: r, key: key, paths: r.Paths, tokens: &as.Tokens}
	out.closed = as.Tokens.On() || as.Subscribers.Required() && !r.Tokens.Open
	if len(r.Paths) == 0 {
		out.paths = []string{"/"}
	}
	for _, text := range as.Origins {
		if u, err := url.Parse(text); err == nil {
			// An origin may tell routes apart by what they send.
			server := fmt.Sprint(u.Scheme, strings.ToLower(u.Host), as.OriginHost, as.OriginKey, as.OriginHeaders, as.OriginTLS.Cert)
			out.roots = append(out.roots, [2]string{server, strings.TrimSuffix(u.Path, "/")})
		}
	}
	if b := &r.S3; b.Bucket != "" {
		out.roots = [][2]string{{fmt.Sprint(b.Endpoint, " ", b.Bucket), strings.TrimSuffix("/"+strings.Trim(b.Prefix, "/"), "/")}}
	}
	return out
}

// Source returns what, besides its name and strip, decides which objects a route serves. The origins' addresses and
// secrets are no part of it: they differ between zones, and change while the objects stay.
func (c *Edge) Source(r *Route) string {
	roots := map[string]bool{}
	for _, root := range reachOf("", r, c.As(r)).roots {
		roots[root[1]] = true
	}
	return fmt.Sprintf("%q %q %q", slices.Sorted(maps.Keys(roots)), c.As(r).OriginHost, r.S3.Bucket)
}

// sharesTokens reports whether a token's paths cannot tell two routes apart, and neither can its key or audience.
func (a *reach) sharesTokens(b *reach) bool {
	if !a.tokens.On() || !b.tokens.On() || a.tokens.Audience != b.tokens.Audience {
		return false
	}
	if x, y := a.tokens.Issuers, b.tokens.Issuers; len(x) > 0 && len(y) > 0 && !anyPair(x, y, func(x, y string) bool { return x == y }) {
		return false
	}
	if slices.Equal(slices.Sorted(slices.Values(a.Hosts)), slices.Sorted(slices.Values(b.Hosts))) ||
		!anyPair(a.paths, b.paths, func(x, y string) bool { return routing.Below(x, y) || routing.Below(y, x) }) {
		return false
	}
	return anyPair(a.tokens.KeySets, b.tokens.KeySets, func(x, y KeySet) bool { return x.URL == y.URL }) ||
		anyPair(a.tokens.Options().Keys, b.tokens.Options().Keys, token.Key.SameAs)
}

func anyPair[T any](a, b []T, match func(x, y T) bool) bool {
	return slices.ContainsFunc(a, func(x T) bool { return slices.ContainsFunc(b, func(y T) bool { return match(x, y) }) })
}

// bypasses returns a host and path by which a, if it is open, serves an object that b protects; "": there is none.
// Gets reports whether a gets the requests for a host and path.
func (a *reach) bypasses(b *reach, gets func(host, path string) bool) (found string) {
	if a.closed || !b.closed {
		return ""
	}
	hosts := a.Hosts
	if len(hosts) == 0 {
		hosts = []string{""}
	}
	strip := func(r *reach) string { return strings.TrimSuffix(r.Strip, "/") }
	anyPair(a.roots, b.roots, func(open, closed [2]string) bool {
		for _, path := range b.paths {
			upstream := closed[1] + strings.TrimPrefix(path, strip(b))
			if open[0] != closed[0] || !routing.Below(upstream, open[1]) {
				continue
			}
			path = max(strip(a)+strings.TrimPrefix(upstream, open[1]), "/")
			for _, host := range hosts {
				if gets(strings.Replace(host, "*", "any", 1), path) {
					found = host + path
					return true
				}
			}
		}
		return false
	})
	return found
}

// routeWarnings returns what an operator should know of routes that are right.
func (c *Edge) routeWarnings() (w []string) {
	for i := range c.Routes {
		r := &c.Routes[i]
		if r.OriginTLS.Insecure {
			w = append(w, "route "+r.Name+" has origin_tls.insecure: an attacker on the network can pose as its origin; name the CA in origin_tls.ca_file instead")
		}
		if c.Steering.Public != "" && len(r.Hosts) > 0 {
			w = append(w, "players of route "+r.Name+" are not steered: the names of other edges are not among its hosts")
		}
	}
	return w
}
