package config

import (
	"net/url"
	"slices"
	"strings"
	"time"
)

// Shares are parts of young in per cent.
type Shares struct {
	Live     int `yaml:"live" min:"0" max:"100"`
	Recorded int `yaml:"recorded" min:"0" max:"100"`
	Other    int `yaml:"other" min:"0" max:"100"`
}

// Disk is the tier below memory; off without Dir.
type Disk struct {
	Dir      string `yaml:"dir" kind:"dir"`
	Max      Size   `yaml:"max" min:"256MiB" max:"16TiB"`
	KeepFree Size   `yaml:"keep_free" min:"0B" max:"16TiB"`
}

// DefaultMemory is the memory for media in a config made in code, and where the machine's memory is not known.
const DefaultMemory = 1 * GiB

// checkTiers checks the sizes of the cache's memory and disk.
func (c *Edge) checkTiers(s *source) {
	if sh := c.Cache.Shares; sh.Live+sh.Recorded+sh.Other > 100 || sh == (Shares{}) {
		s.badf("cache.shares", "live %d, recorded %d and other %d are per cent of one whole: allowed are 1 to 100 together", sh.Live, sh.Recorded, sh.Other)
	}
	d, usual := &c.Cache.Disk, DefaultEdge().Cache.Disk
	if d.Dir == "" {
		for key, own := range map[string]bool{"max": d.Max != usual.Max, "keep_free": d.KeepFree != usual.KeepFree} {
			if own && s.given("cache.disk."+key) {
				s.warnf("cache.disk."+key, "does nothing: there is no disk tier while cache.disk.dir (--cache-dir DIR) is not given")
			}
		}
	}
}

// Steering is how an edge directs players to the edge to play from. Content steering is off while
// Public is not given.
type Steering struct {
	Public string        `yaml:"public" kind:"public"`
	TTL    time.Duration `yaml:"ttl" min:"1s" max:"1h"`

	ByQuality bool `yaml:"by_quality" live:"true"`

	Redirect    bool       `yaml:"redirect" live:"true"`
	Balanced    bool       `yaml:"balanced" live:"true"`
	Host        string     `yaml:"host" kind:"edgehost" live:"true"`
	HostPattern string     `yaml:"host_pattern" kind:"hostpattern" live:"true"`
	Zones       []ZoneArea `yaml:"zones" live:"true"`
}

const publicExample = "how viewers reach this edge, as in https://edge1.example or https://edge1.example:8443"

// maxPublic is the length of the longest scheme, host and port at which viewers reach a node.
const maxPublic = 128

// publicOrigin allows what takes the place of another edge's scheme, host and port.
func publicOrigin(s string) (string, error) {
	o, err := webOrigin(s)
	if u, bad := url.Parse(o); err == nil && bad == nil && (u.Scheme == "http" || u.Scheme == "https") && len(o) <= maxPublic {
		return o, nil
	}
	err = errorf("%q is not allowed: it is "+publicExample+", without a path, at most %d bytes", s, maxPublic)
	if near := nearOrigin(s); near != "" {
		err = errorf("%w; did you mean %s?", err, near)
	}
	return "", err
}

func (c *Edge) checkSteering(s *source) {
	st := &c.Steering
	if st.TTL%time.Second != 0 {
		s.badf("steering.ttl", "%s: players know whole seconds only", short(st.TTL))
	}
	switch {
	case st.Public == "":
		if st.TTL != DefaultEdge().Steering.TTL && s.given("steering.ttl") {
			s.warnf("steering.ttl", "does nothing: players are not steered while steering.public is not given")
		}
	case c.hasSubPath():
		s.badf("steering.public", "contradicts the path in public_url: players are sent to the same path of another edge, which has no proxy to remove it")
	case !c.Cluster.On():
		s.badf("steering.public", "needs a cluster, whose other edges players are sent to: add an edge by weir invite, give cluster.secret_file and cluster.join, or delete this key")
	case !c.Playlists.Read:
		s.badf("steering.public", "contradicts playlists.read false: players learn of it from the playlists")
	}
	if u, err := url.Parse(st.Public); err == nil && u.Port() != "" && u.Port() != map[string]string{"http": "80", "https": "443"}[u.Scheme] {
		s.warnf("steering.public", "Android apps with Media3 1.11 drop the port %s when they are sent to another edge, and can only play from the first: serve viewers on port 443, or 80 without TLS", u.Port())
	}
}

// maxAdminOrigins limits admin.origins: each gets a request whenever the operator's page renews its channels.
const maxAdminOrigins = 16

// EdgeAdmin is the admin listener of an edge, and how it reaches those of the origins.
type EdgeAdmin struct {
	Admin `yaml:",embed"`

	Origins         []string `yaml:"origins" kind:"url" live:"true"`
	OriginTokenFile string   `yaml:"origin_token_file" kind:"file" live:"true"`
	OriginCAFile    string   `yaml:"origin_ca_file" kind:"file" live:"true"`

	OriginCA    Authorities `yaml:"-" file:"origin_ca_file" live:"true"`
	OriginToken string      `yaml:"-" file:"origin_token_file" live:"true"`
}

func (a *EdgeAdmin) readFiles(s *source) {
	a.Admin.readFiles(s)
	if a.OriginTokenFile != "" {
		a.OriginToken = readSecret(s, "admin.origin_token_file", a.OriginTokenFile, minCluster)
	}
	if a.OriginCAFile != "" {
		a.OriginCA = s.readRoots("admin.origin_ca_file", a.OriginCAFile)
	}
}

func (a *EdgeAdmin) check(s *source, viewers *TLS) {
	a.Admin.check(s, viewers)
	if len(a.Origins) > maxAdminOrigins {
		s.badf("admin.origins", "%d origins: at most %d are allowed", len(a.Origins), maxAdminOrigins)
	}
	for i, text := range a.Origins {
		if u, err := url.Parse(text); err == nil && strings.Trim(u.Path, "/") != "" {
			s.badf("admin.origins", "%q: leave out everything after the port, as in http://origin1:9180", text)
		}
		if slices.Contains(a.Origins[:i], text) {
			s.badf("admin.origins", "%q is given twice", text)
		}
	}
	if a.OriginTokenFile != "" && len(a.Origins) == 0 {
		s.warnf("admin.origin_token_file", "does nothing: admin.origins names no origin")
	}
	if a.OriginTokenFile+a.OriginToken == "" && len(a.Origins) > 0 {
		s.warnf("admin.origins", "origins refuse an edge without a token: put theirs into admin.origin_token_file, or set admin.trust_local on an origin of this machine")
	}
}
