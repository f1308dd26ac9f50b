package config

import (
	"cmp"
	"net"
)

// A Domain is the listeners that the setting domain adds to those of an edge. Unlike the key in a file, the setting moves
// no listener and leaves the operator's page alone: a mistyped name must neither break links nor lock operators out.
type Domain struct {
	Name        string // "": there are none
	HTTP, HTTPS string // where they listen; HTTP may be NoListener
}

// TLS returns the section tls for these listeners, given that of their edge.
func (d Domain) TLS(t TLS) *TLS {
	t.Listen, t.ACME.Names = d.HTTPS, []string{d.Name}
	return &t
}

// addDomain applies the setting domain, once the ports are known.
func (c *Serve) addDomain(s *source, name string) {
	e := &c.Edge
	if e.TLS.On() {
		s.badf(DomainKey, "this machine has HTTPS by its config file: add the name below edge.tls there")
		return
	}
	host, _, _ := net.SplitHostPort(e.Listen)
	e.Domain = Domain{Name: name, HTTP: net.JoinHostPort(host, "80"), HTTPS: net.JoinHostPort(host, "443")}
	if OnPort80(e.Listen) {
		e.Domain.HTTP = NoListener // the CA checks the name on port 443
	}
	c.Domain = name
	e.TLS.ACME.Email = cmp.Or(e.TLS.ACME.Email, c.Email)
	e.PublicURL = cmp.Or(e.PublicURL, "https://"+name)
}

// applyAddresses applies the domain and the ports.
func (c *Serve) applyAddresses(s *source) {
	var added string
	if s.lines[DomainKey] == settingsLayer {
		added, c.Domain = c.Domain, ""
	}
	c.applyDomain(s)
	c.applyPorts(s)
	if c.Edge.TLS.ACME.On() && c.Ports.HTTP == "" && !s.given("edge.listen") {
		c.Edge.AlsoListen = DefaultEdge().Listen
	}
	c.applyPublicURL()
	if added != "" {
		c.addDomain(s, added)
	}
}
