package config

import (
	"fmt"
	"net/netip"
	"strings"

	"weir/edge/cluster"
	"weir/edge/steering"
	"weir/internal/protocol/rights"
)

// A ZoneArea names the viewers that a zone serves.
type ZoneArea struct {
	Zone      string         `yaml:"zone" kind:"name"`
	Countries []string       `yaml:"countries" kind:"name" words:"true"`
	Networks  []netip.Prefix `yaml:"networks"`
}

// Areas returns the zones of a checked config.
func (s *Steering) Areas() (all []steering.Area) {
	for _, z := range s.Zones {
		countries, _ := rights.ParseCountries(z.Countries) // they have been checked
		all = append(all, steering.Area{Zone: z.Zone, Countries: countries, Networks: z.Networks})
	}
	return all
}

// RedirectsOff returns why the edge neither redirects viewers nor announces a host for them; "": it does.
func (c *Edge) RedirectsOff() string {
	switch {
	case !c.Steering.Redirect:
		return "steering.redirect is off"
	case len(c.Balancers) > 0:
		return "viewers come through a balancer (proxy_protocol)"
	case c.CDN.ChecksViewers:
		return "viewers come through a CDN (cdn.checks_viewers)"
	case c.hasSubPath():
		return "viewers come through a proxy (public_url has a path)"
	}
	return ""
}

const (
	edgeHostExample    = "a DNS name or an IP address, without a scheme or a port, as in edge1.example.com"
	hostPatternExample = "a DNS name with {name} or {address} in it, as in edge-{name}.example.com"
)

// EdgeHost returns the host at which viewers reach an edge, as configs spell it.
func EdgeHost(s string) (string, error) {
	if a, err := netip.ParseAddr(strings.Trim(s, "[]")); err == nil && (a.IsGlobalUnicast() || a.IsLoopback()) && a.Zone() == "" {
		return a.Unmap().String(), nil
	}
	name, err := dnsName(s)
	if err != nil || len(name) > cluster.MaxHost {
		return "", errorf("%.200q is not allowed: it is %s, of at most %d bytes%s", s, edgeHostExample, cluster.MaxHost, inASCII(s))
	}
	return name, nil
}

func hostPattern(s string) (string, error) {
	pattern := strings.ToLower(strings.TrimSuffix(s, "."))
	sample := strings.NewReplacer("{name}", "edge1", "{address}", "192-0-2-1").Replace(pattern)
	if _, err := EdgeHost(sample); err != nil || sample == pattern {
		return "", errorf("%.200q is not allowed: it is %s, without a scheme or a port", s, hostPatternExample)
	}
	return pattern, nil
}

func (c *Edge) checkZones(s *source) {
	servedBy := map[string]string{}
	for i, z := range c.Steering.Zones {
		key := fmt.Sprintf("steering.zones[%d]", i)
		areas, err := rights.ParseCountries(z.Countries)
		switch {
		case err != nil:
			s.badf(key, "countries: %v", err)
		case z.Zone == "":
			s.badf(key, "names no zone: give it the cluster.zone of some edges")
		case len(z.Countries)+len(z.Networks) == 0:
			s.badf(key, "does nothing: give it countries or networks")
		case len(z.Countries) > 0 && c.Tokens.CountriesFile == "":
			s.badf(key, "countries need a database of addresses: give tokens.countries_file")
		}
		for _, network := range z.Networks {
			areas = append(areas, network.Masked().String())
		}
		for _, area := range areas {
			if other, taken := servedBy[area]; taken && other != z.Zone {
				s.badf(key, "%s is served by zone %s too: give it to one zone", area, other)
			}
			servedBy[area] = z.Zone
		}
	}
}
