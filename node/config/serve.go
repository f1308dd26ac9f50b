package config

import (
	"cmp"
	"maps"
	"net"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

// Serve is what weir.yaml says: an origin and an edge in one process. Its short keys stand for keys of those two.
type Serve struct {
	Domain string `yaml:"domain" kind:"dnsname"`
	Email  string `yaml:"email" kind:"email"`
	Public bool   `yaml:"public"`
	State  string `yaml:"state" kind:"dir"`
	Ports  Ports  `yaml:"ports"`

	Origin Origin `yaml:"origin"`
	// The first of Edge.Origins is Origin. Edge has the admin, log and drain of the process.
	Edge Edge `yaml:"edge"`

	role string

	source *source
}

// Ports are where weir serve listens. Each is a number, an address, NoListener, or "" for the default.
type Ports struct {
	HTTP   string `yaml:"http" kind:"port"`
	HTTPS  string `yaml:"https" kind:"port"`
	RTMP   string `yaml:"rtmp" kind:"port"`
	RTMPS  string `yaml:"rtmps" kind:"port"`
	SRT    string `yaml:"srt" kind:"port"`
	Ingest string `yaml:"ingest" kind:"port"`
	Admin  string `yaml:"admin" kind:"port"`

	Join int `yaml:"join" min:"1" max:"65535"`
}

// DefaultJoinPort is where an origin listens for the other machines of its service.
const DefaultJoinPort = 8084

const portExample = "a port, as in 8090, an address and port, as in 127.0.0.1:8090, or none"

func portOrAddress(s string) (string, error) {
	if checkPort(s, 0) != nil && checkViewers(s) != nil {
		return "", errorf("%q is not allowed: allowed is %s; port 0 takes any free one", s, portExample)
	}
	return s, nil
}

// PrivateListen is the default origin.listen of weir serve: a free port that only this machine reaches.
const PrivateListen = "127.0.0.1:0"

// defaultServe returns the defaults that depend on no other key.
func defaultServe() *Serve {
	c := &Serve{State: DefaultState(), Ports: Ports{Join: DefaultJoinPort}, Origin: *DefaultOrigin(), Edge: *DefaultEdge()}
	o, e := &c.Origin, &c.Edge
	o.Listen, o.Access.Mode = PrivateListen, AccessPullKey
	o.Ingest.RequireKey = true
	o.Channels.Defaults.DVR = 2 * time.Hour
	e.Cache.Memory = DefaultMemory / 4
	o.Store.Memory = DefaultMemory - e.Cache.Memory
	e.Player.Serve = true
	e.Xtream.Serve = true
	return c
}

// LoadServe is [LoadOrigin] for weir serve. It reads the keys in the state directory.
func LoadServe(file string, flags ...Flag) (*Serve, Problems, error) {
	return loadServe(file, flags, nil, thisHost())
}

// CheckServe is [LoadServe] without the state directory, which need not exist yet: it makes up the keys.
func CheckServe(file string, flags ...Flag) (*Serve, Problems, error) {
	keys, err := NewKeys()
	if err != nil {
		return nil, nil, err
	}
	return loadServe(file, flags, keys, thisHost())
}

func loadServe(file string, flags []Flag, keys map[string][]byte, h host) (*Serve, Problems, error) {
	in := newInputs(KindServe, file, flags)
	in.keys, in.host = keys, h
	return in.serve()
}

func (in *inputs) serve() (*Serve, Problems, error) {
	role, err := in.readMembership()
	if err != nil {
		return nil, nil, err
	}
	c := defaultServe()
	s, err := in.loadChannels(c, &c.Origin.Channels, func() { *c = *defaultServe() })
	if err != nil {
		return nil, nil, err
	}
	c.role = role
	if err := c.findState(s); err != nil {
		return nil, nil, err
	}
	c.shareSections(s)
	c.applyAddresses(s)
	c.applyState(s)
	o, e := s.section("origin"), s.section("edge")
	c.source, c.Origin.source, c.Edge.source = s, o, e
	o.private = c.privatePaths()
	switch role {
	case api.PartEdge:
		c.asEdge(s, e, in)
	case api.PartEncoder:
		c.asEncoder(s, o, in)
	default:
		c.asBoth(s, o, e, in)
	}
	if len(s.bad) == 0 && (role != api.PartEdge || s.entries != nil) { // an edge checks none
		in.keepEntries(&c.Origin)
	}
	s.useShortKeys()
	c.Origin.Admin.Listen = c.Edge.Admin.Listen // as it is shown
	return c, s.warn, s.err()
}

// findState makes the path of the state directory absolute.
func (c *Serve) findState(s *source) (err error) {
	if c.State == "" {
		s.badf("state", "is missing, and this user has no home directory to keep state in: name a directory (--state DIR)")
		return nil
	}
	c.State, err = filepath.Abs(c.State)
	return err
}

// asBoth completes the config of a machine that runs an origin and an edge, whose keys o and e have.
func (c *Serve) asBoth(s, o, e *source, in *inputs) {
	c.Origin.readFiles(o)
	c.Edge.readFiles(e)
	in.host.fitServe(c, e)
	c.useKeys(s, in.keys)
	c.connect(s)
	c.checkListeners(s)
	c.Origin.check(o)
	c.Edge.check(e)
	c.Edge.Player.LicenceOrigins = append(c.Edge.Player.LicenceOrigins, c.Origin.DRM.KeyServer.LicenceOrigins()...)
	s.gather("origin", o)
	s.gather("edge", e)
}

// Shared reports whether a key of an origin is one that weir serve takes from its edge.
func Shared(key string) bool {
	section, _, _ := strings.Cut(key, ".")
	return section == "admin" || section == "log" || section == "drain"
}

// shareSections gives the edge the sections that a process has only once, below whichever part they were written.
func (c *Serve) shareSections(s *source) {
	share := func(name string, move func()) {
		switch from, to := "origin."+name, "edge."+name; {
		case s.given(from) && s.inFile(to):
			s.badf(from, "the process has one %s, and %s says it too: move these keys there", name, to)
		case s.given(from):
			move()
		}
	}
	c.checkAlerts(s)
	share("admin", func() { c.Edge.Admin.Admin = c.Origin.Admin })
	share("drain", func() { c.Edge.Drain = c.Origin.Drain })
	share("log", func() {
		byFlags := c.Edge.Log
		c.Edge.Log = c.Origin.Log
		if s.given("edge.log.level") {
			c.Edge.Log.Level = byFlags.Level
		}
		if s.given("edge.log.format") {
			c.Edge.Log.Format = byFlags.Format
		}
	})
	for key, line := range maps.Clone(s.lines) {
		if rest, ok := strings.CutPrefix(key, "origin.admin"); ok {
			s.lines["edge.admin"+rest], s.short["edge.admin"+rest] = line, key
		}
	}
	c.Origin.Admin = Admin{Listen: "127.0.0.1:0"} // unused, and takes no other listener's port
	c.Origin.Log, c.Origin.Drain = c.Edge.Log, c.Edge.Drain
}

// applyDomain has a certificate ordered for the domain, unless the edge has its own.
func (c *Serve) applyDomain(s *source) {
	t := &c.Edge.TLS
	if c.Domain != "" && len(t.Pairs()) == 0 && !slices.Contains(t.ACME.Names, c.Domain) {
		t.ACME.Names = slices.Insert(t.ACME.Names, 0, c.Domain)
		t.ACME.AgreeTerms = t.ACME.AgreeTerms || !s.given("edge.tls.acme.agree_terms")
	}
	switch {
	case c.Email != "" && !t.ACME.On():
		s.warnf("email", "does nothing: it is for the CA, and no certificate is ordered")
	case c.Email != "" && s.standsFor("email", "edge.tls.acme.email"):
		t.ACME.Email = c.Email
	}
	if a := &c.Edge.Admin; c.Domain != "" {
		a.Hosts = append(a.Hosts, c.Domain)
		if a.TLS.CertFile == "" && !s.given("edge.admin.tls.as_viewers") {
			a.TLS.AsViewers = true
		}
	}
}

// A port is a short key for the address of a listener.
type port struct {
	name, key string
	said      string  // by the short key
	address   *string // of key
	usual     string
}

func (c *Serve) ports() []port {
	o, e, p := &c.Origin.Ingest, &c.Edge, &c.Ports
	http, https, rtmps, admin := ":8090", "", "", "127.0.0.1:9180"
	if len(e.TLS.Pairs()) > 0 || e.TLS.ACME.On() {
		https, rtmps = ":443", ":1936"
	}
	if e.TLS.ACME.On() {
		http = ":80"
	}
	if c.Domain != "" && e.Admin.TLS.On() {
		admin = ":9180"
	}
	return []port{
		{"http", "edge.listen", p.HTTP, &e.Listen, http},
		{"https", "edge.tls.listen", p.HTTPS, &e.TLS.Listen, https},
		{"rtmp", "origin.ingest.rtmp", p.RTMP, &o.RTMP, ":1935"},
		{"rtmps", "origin.ingest.rtmps", p.RTMPS, &o.RTMPS, rtmps},
		{"srt", "origin.ingest.srt.listen", p.SRT, &o.SRT.Listen, ":9710"},
		{"ingest", "origin.ingest.listen", p.Ingest, &o.Listen, ":8081"},
		{"admin", "edge.admin.listen", p.Admin, &e.Admin.Listen, admin},
	}
}

// PortOf returns the name below ports that stands for the key of a listener, as rtmp for origin.ingest.rtmp; "": none does.
func PortOf(key string) string {
	for _, p := range new(Serve).ports() {
		if p.key == key {
			return p.name
		}
	}
	return ""
}

func (c *Serve) applyPorts(s *source) {
	for _, p := range c.ports() {
		switch short := "ports." + p.name; {
		case p.said == "" && s.given(p.key):
		case p.said == "":
			*p.address = p.usual
		case !s.standsFor(short, p.key):
		case checkPort(p.said, 0) == nil: // another port must not open a listener to other machines
			host, _, _ := net.SplitHostPort(p.usual)
			*p.address = net.JoinHostPort(host, p.said)
		case p.said != NoListener || p.name == "http":
			*p.address = p.said
		case p.name == "ingest" || p.name == "admin":
			s.badf(short, "cannot be none: to close it to other machines, write 127.0.0.1:%s", portIn(p.usual))
		default:
			*p.address = ""
		}
	}
}

// applyPublicURL puts the domain into links, where an own certificate may be for other names too, or for a wildcard.
func (c *Serve) applyPublicURL() {
	e := &c.Edge
	if port := portIn(e.TLS.Listen); c.Domain != "" && len(e.TLS.Pairs()) > 0 && e.TLS.On() && port != "0" {
		e.PublicURL = cmp.Or(e.PublicURL, strings.TrimSuffix("https://"+c.Domain+":"+port, ":443"))
	}
}

func portIn(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

// applyState puts into the state directory what has no other place. The package's origin.yaml and edge.yaml name
// the same directories.
func (c *Serve) applyState(s *source) {
	o, e := &c.Origin, &c.Edge
	o.Store.Dir = cmp.Or(o.Store.Dir, filepath.Join(c.State, OriginDir))
	e.Cluster.StateDir = cmp.Or(e.Cluster.StateDir, filepath.Join(c.State, EdgeDir))
}

// connect makes the origin the first one of the edge.
func (c *Serve) connect(s *source) {
	o, e := &c.Origin, &c.Edge
	if o.Listen == NoListener || o.Access.Mode == AccessMTLS {
		s.badf("origin.listen", "the edge of this process fetches from it over plain HTTP: give it an address, and an origin.access.mode other than mtls")
	}
	if e.OriginKeyFile == "" && len(o.Access.Keys) > 0 {
		e.OriginKeyFile, e.OriginKey = o.Access.KeysFile, o.Access.Keys[0].Secret
	}
	if len(e.Admin.Origins) > 0 {
		s.badf("edge.admin.origins", "weir serve has the API of its own origin, and passes none on: delete this key")
	}
	c.applyPublic(s)
	e.Origins = slices.Insert(e.Origins, 0, LocalURL(o.Listen))
}

// applyPublic decides what the edge serves to all.
func (c *Serve) applyPublic(s *source) {
	e := &c.Edge
	if c.Public && e.Tokens.On() {
		s.badf("public", "contradicts edge.tokens, whose keys would still be required of viewers: delete one of them")
	}
	if s.given("edge.public") && e.Public != c.Public {
		s.badf("edge.public", "weir serve has this key at the top of its file: move it there")
	}
	e.Public = c.Public
	e.Xtream.Implied = !s.given("edge.xtream.serve")
	e.DRM.Public = e.DRM.Public || c.Public
}

// LocalURL returns the URL at which this machine reaches a listener for plain HTTP.
func LocalURL(listen string) string {
	if host, port, err := net.SplitHostPort(listen); err == nil && wildcard(host) {
		listen = net.JoinHostPort("127.0.0.1", port)
	}
	return "http://" + listen
}

// checkListeners checks what the origin's listeners need of the edge's.
func (c *Serve) checkListeners(s *source) {
	o, e := &c.Origin, &c.Edge
	if o.Ingest.RTMPS != "" && len(o.TLS.Pairs()) == 0 && !o.TLS.ACME.On() && !e.TLS.On() {
		s.badf("origin.ingest.rtmps", "%s needs the certificate of HTTPS: give domain, or edge.tls.cert_file and edge.tls.key_file", o.Ingest.RTMPS)
	}
	if e.TLS.On() && len(e.TLS.Pairs()) == 0 && !e.TLS.ACME.On() {
		s.badf("edge.tls.listen", "%s needs a certificate: give domain, or edge.tls.cert_file and edge.tls.key_file", e.TLS.Listen)
	}
	for _, a := range o.listeners() {
		for _, b := range []listener{{"edge.listen", e.Listen}, {"edge.tls.listen", e.TLS.Listen}, {"edge.admin.listen", e.Admin.Listen}} {
			if a := (listener{"origin." + a.key, a.address}); s.given(a.key) { // the error is about the second
				s.apart(b, a)
			} else {
				s.apart(a, b)
			}
		}
	}
}

// Warnings are what an operator should know of a config that is right.
func (c *Serve) Warnings() (w []string) {
	if c.Role() == api.PartEncoder { // it has none of their listeners
		return nil
	}
	for _, text := range c.Origin.Warnings() {
		if c.Role() == api.PartOrigin {
			w = append(w, "origin: "+text)
		}
	}
	for _, text := range c.Edge.Warnings() {
		w = append(w, "edge: "+text)
	}
	return w
}

// LacksFFmpeg reports whether the program of origin.encoder.ffmpeg is missing.
func (c *Serve) LacksFFmpeg() bool {
	_, err := exec.LookPath(c.Origin.Encoder.FFmpeg)
	return err != nil && c.Role() != api.PartEdge
}

// LogConfig returns what is logged, and how.
func (c *Serve) LogConfig() Log { return c.Edge.Log }

// MemoryConfig returns the keys that media take their memory by, and their sum.
func (c *Serve) MemoryConfig() (key string, size Size) {
	switch c.Role() {
	case api.PartEdge:
		return "edge.cache.memory", c.Edge.Cache.Memory
	case api.PartEncoder:
		return "origin.store.memory", c.Origin.Store.Memory
	}
	return "origin.store.memory+edge.cache.memory", c.Origin.Store.Memory + c.Edge.Cache.Memory
}

// Effective writes what the node goes by: every key that has a value, said, derived or default, and no secret.
func (c *Serve) Effective() []byte { return effective(c) }

// isServeKey reports whether weir.yaml has this key at its top.
func isServeKey(name string) bool {
	_, ok := fieldOf(reflect.TypeFor[Serve](), name)
	return ok
}

// OriginOf returns an *Origin, or that of a *Serve.
func OriginOf(cfg any) *Origin {
	if both, ok := cfg.(*Serve); ok {
		return &both.Origin
	}
	return cfg.(*Origin)
}
