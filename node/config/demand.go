package config

import (
	"slices"
	"strings"

	"weir/encoder/input"
)

// A SourceHost is a server that allows only so many connections, as IPTV providers do.
type SourceHost struct {
	Host        string `yaml:"host" kind:"host"`
	Connections int    `yaml:"connections" min:"1" max:"100000"`
}

// Connections returns how many connections inputs may have to a host; 0: any number.
func (e *Encoder) Connections(host string) int {
	for _, h := range e.SourceHosts {
		if strings.EqualFold(h.Host, host) {
			return h.Connections
		}
	}
	return 0
}

// WhyAlwaysOpen returns why a channel cannot be on demand; "": it can. A recording needs dvr or archive, so it keeps
// its channel open too.
func (c *Origin) WhyAlwaysOpen(ch *Channel) string {
	switch {
	case len(c.Encoder.Origins) > 0:
		return "weir encode does not see the viewers of its origins (encoder.origins)"
	case ch.DVR > 0 || ch.Archive > 0:
		return "dvr and archive keep the channel open"
	case len(ch.Outputs) > 0:
		return "outputs keep the channel open"
	case slices.ContainsFunc(ch.Input, listens):
		return "weir cannot open an input that connects to it, such as publish"
	}
	return ""
}

// listens reports whether an input connects to weir.
func listens(text string) bool {
	in, err := input.Check(text)
	return err == nil && in.Listens
}

// checkDemand checks the limits of source hosts, and warns of on-demand channels that stay open.
func (c *Origin) checkDemand(s *source) {
	for i, h := range c.Encoder.SourceHosts {
		key := item("encoder.source_hosts", i)
		if j := slices.IndexFunc(c.Encoder.SourceHosts, func(o SourceHost) bool { return strings.EqualFold(o.Host, h.Host) }); h.Host == "" || h.Connections == 0 {
			s.badf(key, "needs host and connections, as in {host: iptv.example, connections: 2}")
		} else if j < i {
			s.badf(key, "%s is given twice, first as source_hosts[%d]", h.Host, j)
		}
	}
	for _, name := range c.Channels.unchecked(s) {
		key, ch := "channels."+name, c.Channels.Named[name]
		if len(ch.Input) == 0 {
			continue
		}
		if why := c.WhyAlwaysOpen(&ch); ch.OnDemand && why != "" {
			s.warnf(key+".on_demand", "does nothing: %s", why)
		} else if !ch.OnDemand && s.given(key+".linger") {
			s.warnf(key+".linger", "does nothing without on_demand: true")
		}
	}
}
