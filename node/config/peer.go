package config

import (
	"net"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
)

// Peer is how an origin reaches the other origin of a pair. It is off while Origins is not given.
type Peer struct {
	Listen  string   `yaml:"listen" kind:"listen"`
	Origins []string `yaml:"origins" kind:"peer" words:"true" live:"true"` // the other origin, or both
	KeyFile string   `yaml:"key_file" kind:"file" live:"true"`

	Keys []string `yaml:"-" file:"key_file" live:"true"` // the lines of KeyFile; any that both origins have will do
}

// On reports whether the origin is one of a pair.
func (p *Peer) On() bool { return len(p.Origins) > 0 }

const (
	peerPort    = "8082"
	peerExample = "the host and the port of an origin's peer.listen, as in origin2:" + peerPort
)

// checkPeerAddress checks an entry of peer.origins. Its name need not resolve yet.
func checkPeerAddress(s string) error {
	if strings.Contains(s, "@") { // not echoed: it may hold a password
		return errorf("a user or password is not allowed: give " + peerExample + ", and the key in peer.key_file")
	}
	if u, err := url.Parse(s); err == nil && strings.Contains(s, "://") && checkHost(u.Hostname()) == nil {
		return errorf("%q is a URL: allowed is %s; did you mean %s?", u.Scheme+"://"+u.Host, peerExample, net.JoinHostPort(u.Hostname(), peerPort))
	}
	if strings.ContainsAny(s, ", ") {
		return errorf("%q is not one host and port: two stand in brackets, as in [origin1:8082, origin2:8082]", s)
	}
	if checkHost(s) == nil {
		return errorf("%q has no port: allowed is %s; did you mean %s?", s, peerExample, net.JoinHostPort(s, peerPort))
	}
	host, _, err := net.SplitHostPort(s)
	if err == nil && wildcard(host) {
		return errorf("%q is an address to listen on, and names no machine: allowed is %s", s, peerExample)
	}
	if checkHostPort(s) != nil {
		return errorf("%q is not a host and port: allowed is %s, 10.0.0.2:8082 or [2001:db8::2]:8082%s", s, peerExample, inASCII(host))
	}
	return nil
}

// checkPeer checks the keys of a pair of origins.
func (c *Origin) checkPeer(s *source) {
	if s.encoder {
		return
	}
	p := &c.Peer
	if !p.On() {
		unused := map[string]bool{"peer.listen": p.Listen != DefaultOrigin().Peer.Listen, "peer.key_file": p.KeyFile != ""}
		for _, key := range []string{"peer.listen", "peer.key_file"} {
			if unused[key] && !s.reported("peer.origins") {
				s.warnf(key, "does nothing: the origin is alone while peer.origins is not given")
			}
		}
		return
	}
	if p.KeyFile == "" && len(p.Keys) == 0 && !s.given("peer.key_file") {
		s.badf("peer.origins", "the origins of a pair need a key that both have: make one with openssl rand -hex 32 > peer.key, copy it to both, and name it in peer.key_file")
	}
	if slices.Contains(p.Origins, "") { // a flag's value was wrong, and is reported
		return
	}
	if len(p.Origins) > 2 {
		s.badf("peer.origins", "%d origins are named, and a pair is two: allowed are the other origin, or this one and the other", len(p.Origins))
		return
	}
	if len(p.Origins) == 2 && strings.EqualFold(p.Origins[0], p.Origins[1]) {
		s.badf("peer.origins[1]", "%s is given twice, first as peer.origins[0]", p.Origins[1])
		return
	}
	for i := range p.Origins {
		c.checkPeerPort(s, i)
	}
	all := strings.Join(p.Origins, " and ")
	if !slices.ContainsFunc(p.Origins, func(o string) bool { return !reaches(o, p.Listen) }) {
		s.badf("peer.origins", "names only this origin (%s, its own peer.listen): add the other origin", all)
	} else if len(p.Origins) == 1 && p.isThisMachine(p.Origins[0]) { // a warning: the file may be the other machine's
		s.warnf("peer.origins", "names only this machine (%s): if this file is for an origin here, add the other origin", all)
	}
	if Loopback(p.Listen) && slices.ContainsFunc(p.Origins, func(o string) bool { return !Loopback(o) }) {
		s.warnf("peer.listen", "%s cannot be reached from other machines, and peer.origins names one: listen on :%s", p.Listen, peerPort)
	}
}

// checkPeerPort reports an entry of peer.origins that has the port of another listener.
func (c *Origin) checkPeerPort(s *source, i int) {
	entry := c.Peer.Origins[i]
	host, port, _ := net.SplitHostPort(entry)
	_, own, _ := net.SplitHostPort(c.Peer.Listen)
	for _, l := range c.listeners() {
		if _, other, _ := net.SplitHostPort(l.address); other != port || port == own {
			continue
		}
		report := s.warnf // the other origin may use its ports otherwise
		if reaches(entry, l.address) {
			report = s.badf
		}
		report(item("peer.origins", i), "%s has the port of %s, and origins talk to each other's peer.listen: did you mean %s?", entry, l.key, net.JoinHostPort(host, own))
		return
	}
}

// listeners returns the TCP listeners of an origin.
func (c *Origin) listeners() []listener {
	all := []listener{{"listen", c.Listen}, {"ingest.rtmp", c.Ingest.RTMPAddress()}, {"ingest.rtmps", c.Ingest.RTMPSAddress()},
		{"tls.listen", c.TLS.Listen}, {"ingest.listen", c.Ingest.Address()}, {"admin.listen", c.Admin.Listen}}
	if c.Peer.On() {
		all = append(all, listener{"peer.listen", c.Peer.Listen})
	}
	if c.InFleet() {
		all = append(all, listener{"fleet.listen", c.Fleet.Listen})
	}
	return all
}

// reaches reports whether a connection to an address ends at a listener of the same machine, whichever that is.
func reaches(address, listen string) bool {
	host, port, _ := net.SplitHostPort(address)
	bound, open, _ := net.SplitHostPort(listen)
	same := host == bound || host == "localhost" && bound == "127.0.0.1" || host == "127.0.0.1" && bound == "localhost"
	return port == open && (same || wildcard(bound) && Loopback(address))
}

// isThisMachine reports whether an address has this machine's name or one of its addresses, and the port of Listen.
func (p *Peer) isThisMachine(address string) bool {
	host, port, _ := net.SplitHostPort(address)
	if bound, open, _ := net.SplitHostPort(p.Listen); port != open || !wildcard(bound) {
		return false
	}
	if name, err := os.Hostname(); err == nil && strings.EqualFold(host, name) {
		return true
	}
	own, _ := net.InterfaceAddrs() // without them, the running origin finds the mistake
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		prefix, err := netip.ParsePrefix(a.String())
		return err == nil && prefix.Addr().String() == host
	})
}

// reported reports whether a key, or an item of it, was found wrong already.
func (s *source) reported(key string) bool {
	return slices.ContainsFunc(s.bad, func(p Problem) bool { return p.Key == key || parent(p.Key) == key })
}

var encoderName = regexp.MustCompile(`^[a-z0-9_-]{1,16}$`)

const encoderExample = "the name of an encoder, as in a for one that pushes to /ingest/CHANNEL@a/"

// checkEncoderName checks an entry of a channel's encoders.
func checkEncoderName(s string) error {
	if encoderName.MatchString(s) {
		return nil
	}
	err := errorf("%.80q is not the name of an encoder: allowed are 1 to 16 of a-z, 0-9, _ and -, which follow the @ in /ingest/CHANNEL@NAME/", s)
	if strings.ContainsAny(s, ", ") {
		return errorf("%w; several stand in brackets, as in [a, b]", err)
	}
	if near := strings.ToLower(s[strings.LastIndexByte(s, '@')+1:]); encoderName.MatchString(near) {
		return errorf("%w; did you mean %s?", err, near)
	}
	return err
}
