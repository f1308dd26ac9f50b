package config

import "bytes"

// CheckOpen returns an error if the origin would serve everybody beyond its machine, although its config does not say so.
// Loading leaves this to the node and to weir check, since other commands read a file without the node's flags.
func (c *Origin) CheckOpen() error {
	s := sourceOf(c)
	key, how := exposure(c.Listen, &c.TLS, c.Balancers)
	if key == "" || c.Public || c.Access.Mode != AccessOpen {
		return nil
	}
	return Problems{s.problem(key, "%s, and all of them could watch without a token: set access.mode to pull-key (--pull-key FILE), cidr or mtls, "+
		"serve only this machine at 127.0.0.1, or let everybody watch by the line \"public: true\" (--public)", how)}
}

// IsOpenToOthers reports whether other machines can fetch the origin's media without any key.
func (c *Origin) IsOpenToOthers() bool {
	key, _ := exposure(c.Listen, &c.TLS, c.Balancers)
	return key != "" && c.Access.Mode == AccessOpen
}

// CheckOpen is [Origin.CheckOpen] for each route of an edge.
func (c *Edge) CheckOpen() error {
	s := sourceOf(c)
	key, how := exposure(c.Listen, &c.TLS, c.Balancers)
	if key == "" && len(c.Clients.TrustedProxies) > 0 {
		key, how = "clients.trusted_proxies", throughProxy
	}
	if key == "" || c.Public || c.Tokens.On() || c.Subscribers.Required() || c.Hooks.Authorize != "" {
		return nil
	}
	var open Problems
	if len(c.Origins) > 0 {
		open = append(open, s.problem(key, "%s, and all of them could watch: give the edge tokens.keys (--token-key FILE) or subscribers.secret_file, "+
			"serve only this machine at 127.0.0.1, or let everybody watch by the line \"public: true\" (--public)", how))
	}
	for i, r := range c.Routes {
		if !r.Tokens.Open && !r.Tokens.OwnKeys() {
			open = append(open, s.problem(item("routes", i), "%s, and all of them could watch route %s: give it or the edge tokens.keys, "+
				"or let everybody watch by \"tokens: {open: true}\" in the route, or by the line \"public: true\" (--public)", how, r.Name))
		}
	}
	if open == nil {
		return nil
	}
	return open
}

const throughProxy = "other machines reach this node through a proxy"

// exposure returns the key by which viewers on other machines reach a node, and says how; "": they do not.
func exposure(listen string, t *TLS, balancers Balancers) (key, how string) {
	for _, l := range []listener{{"listen", listen}, {"tls.listen", t.Listen}} { // HTTP/3 has the address of tls.listen
		if l.address != "" && l.address != NoListener && !Loopback(l.address) {
			return l.key, "other machines can reach " + l.address
		}
	}
	if len(balancers) > 0 {
		return "proxy_protocol", throughProxy
	}
	return "", ""
}

// openInFormerSample is how deploy/origin.yaml has said access.mode open. In a copy of it, that is no operator's decision.
const openInFormerSample = "# by tls.client_ca_file.\n  mode: open\n"

func copiesFormerSample(text []byte) bool { return bytes.Contains(text, []byte(openInFormerSample)) }

// checkPublic takes a written access.mode open for public, unless that key is given too, or the operator may not mean it.
func (c *Origin) checkPublic(s *source) {
	switch open := c.Access.Mode == AccessOpen; {
	case c.Public && !open:
		s.badf("public", "contradicts access.mode %s, which would still refuse viewers: delete one of them", c.Access.Mode)
	case open && s.given("access.mode") && !s.given("public"):
		c.Public = s.serve || !s.formerSample && !c.Subscribers.On()
	}
}

func (c *Edge) checkPublic(s *source) {
	switch {
	case !c.Public || s.serve: // weir serve has the key at its top, and checks it there
	case c.Tokens.On():
		s.badf("public", "contradicts tokens, whose keys would still be required of viewers: delete one of them")
	case c.Subscribers.On():
		s.badf("public", "contradicts subscribers.secret_file, with which only subscribers may watch: delete one of them")
	}
}
