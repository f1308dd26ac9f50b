package config

import (
	"net"
	"net/netip"
	"net/url"

	"weir/internal/storage/records/postgres"
	"weir/internal/transport/hostaddr"
)

// SendsSecrets reports whether the requests to the origins have a pull key or header fields of the operator's.
func (c *Edge) SendsSecrets() bool { return c.OriginKey != "" || len(c.OriginHeaders) > 0 }

// checkNetwork refuses the addresses at which the edge would refuse plain HTTP. It cannot judge names.
func (c *Edge) checkNetwork(s *source) {
	if c.Fetch.TrustNetwork {
		return
	}
	const keys, trust = "origin_key_file, origin_headers and content keys", "fetch.trust_network"
	for key, hook := range map[string]string{"hooks.authorize": c.Hooks.Authorize, "hooks.events": c.Hooks.Events} {
		if s.isEditable(key) {
			checkPlainURLs(s, key, []string{hook}, "the hooks' secret and who watches", trust)
		}
	}
	if s.hasJoined() {
		return
	}
	if c.SendsSecrets() {
		checkPlainURLs(s, "origins", c.Origins, keys, trust)
	}
	for i := range c.Routes {
		if own := c.Routes[i].own(); own.SendsSecrets() {
			checkPlainURLs(s, item("routes", i)+".origins", own.Origins, keys, trust)
		}
	}
	checkPlainURLs(s, "admin.origins", c.Admin.Origins, "the admin token and passwords", trust)
	if !c.Cluster.On() {
		return
	}
	checkPeer := func(key, address string) {
		if host, _, err := net.SplitHostPort(address); err == nil && isOnInternet(host) {
			s.badf(key, "%s is on the internet, where strangers could read the media that edges exchange: "+
				"use a private network or weir join, or set fetch.trust_network: true", host)
		}
	}
	if c.Cluster.AdvertisePeers != "" {
		checkPeer("cluster.advertise_peers", c.Cluster.AdvertisePeers)
		return
	}
	checkPeer("cluster.advertise", c.Cluster.Advertise)
	for _, seed := range c.Cluster.Join {
		checkPeer("cluster.join", seed)
	}
}

// checkNetwork is [Edge.checkNetwork] for an origin or an encoder.
func (c *Origin) checkNetwork(s *source) {
	for key, address := range map[string]string{"database": c.Database, "database_file": c.DatabaseInFile} {
		if err := postgres.CheckExposure(address); err != nil && s.isEditable(key) {
			s.badf(key, "%v", err)
		}
	}
	if !c.Encoder.TrustNetwork && !s.hasJoined() {
		checkPlainURLs(s, "encoder.origins", c.Encoder.Origins, "the publisher's key and the media", "encoder.trust_network")
	}
}

// hasJoined reports whether the service supplies the addresses, so that a refusal would name nothing to edit.
func (s *source) hasJoined() bool {
	return s.from != nil && s.from.member != nil && s.from.member.membership != nil
}

// isEditable reports whether the operator can change a key on this machine.
func (s *source) isEditable(key string) bool { return !s.hasJoined() || s.inFile(key) }

func checkPlainURLs(s *source, key string, urls []string, secrets, trust string) {
	for _, text := range urls {
		if u, err := url.Parse(text); err == nil && u.Scheme == "http" && isOnInternet(u.Hostname()) {
			s.badf(key, "%s is on the internet, where strangers could read %s: "+
				"use https or a private network, or set %s: true", u.Hostname(), secrets, trust)
		}
	}
}

func isOnInternet(host string) bool {
	a, err := netip.ParseAddr(host)
	return err == nil && hostaddr.IsOnInternet(a)
}
