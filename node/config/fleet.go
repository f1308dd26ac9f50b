package config

import (
	"net"
	"time"
)

// Fleet is what a node offers the others that share its database.
type Fleet struct {
	Name      string        `yaml:"name" kind:"name"`
	Listen    string        `yaml:"listen" kind:"listen"`
	Advertise string        `yaml:"advertise" kind:"hostport"`
	Pair      string        `yaml:"pair" kind:"name"`
	Labels    []string      `yaml:"labels" kind:"name" words:"true" live:"true"`
	Encode    bool          `yaml:"encode" live:"true"`
	Capacity  int           `yaml:"capacity" min:"0" max:"1000000" live:"true"`
	Lease     time.Duration `yaml:"lease" min:"1s" max:"10m"`

	ReturnAfter time.Duration `yaml:"return_after" min:"0s" max:"24h"`

	AllowLonePair bool `yaml:"allow_lone_pair" live:"true"`
}

func defaultFleet() Fleet {
	return Fleet{Listen: ":8083", Encode: true, Lease: 4 * time.Second, ReturnAfter: 10 * time.Second}
}

// InFleet reports whether the node shares a database with others.
func (c *Origin) InFleet() bool { return c.DatabaseURL() != "" }

// checkFleet checks the keys of a fleet.
func (c *Origin) checkFleet(s *source) {
	f := &c.Fleet
	if !c.InFleet() {
		usual := defaultFleet()
		if (f.Name+f.Advertise+f.Pair != "" || len(f.Labels)+f.Capacity > 0 || f.Listen != usual.Listen) && !s.given("database") && !s.given("database_file") {
			s.warnf("fleet", "does nothing: the node is in no fleet while database is not given")
		}
		return
	}
	switch {
	case s.encoder && len(c.Encoder.Origins) > 0:
		s.warnf("encoder.origins", "does nothing: in a fleet the encoder pushes each channel to the origin that has it")
	case s.encoder:
	case c.Peer.On() && f.Pair == "":
		s.badf("peer.origins", "in a fleet a pair needs a name: give both of its origins the same fleet.pair")
	case !c.Peer.On() && f.Pair != "":
		s.badf("fleet.pair", "the origins of a pair need peer.origins and peer.key_file")
	}
	if host, _, _ := net.SplitHostPort(f.Advertise); f.Advertise != "" && wildcard(host) {
		s.badf("fleet.advertise", "%q is an address to listen on, and names no machine", f.Advertise)
	}
}
