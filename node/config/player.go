package config

import (
	"net/url"
	"slices"

	"weir/edge/routing"
)

// Player is the viewers' pages of an edge, below /play/ and /embed/.
type Player struct {
	Serve        bool     `yaml:"serve" live:"true"`
	Hosts        []string `yaml:"hosts" kind:"routehost" live:"true"`
	FrameOrigins []string `yaml:"frame_origins" kind:"weborigin" live:"true"`
	Latency      string   `yaml:"latency" enum:"auto,lowest,steady" live:"true"`

	LicenceOrigins []string `yaml:"licence_origins" kind:"weborigin" live:"true"`
}

// PlayerLatencyAuto is the default of Player.Latency.
const PlayerLatencyAuto = "auto"

// LicenceOrigins returns the sites of a vendor that pages have to contact.
func (k *KeyServer) LicenceOrigins() (all []string) {
	for _, text := range k.LicenseURLs() {
		if u, err := url.Parse(text); err == nil { // the check reports the others
			if site, ok := originOf(u); ok && !slices.Contains(all, site) {
				all = append(all, site)
			}
		}
	}
	return all
}

// HostTable returns a table that matches the hosts that have the player.
func (p *Player) HostTable() (*routing.Table, error) {
	return routing.New([]routing.Rule{{Name: "player", Hosts: p.Hosts}})
}

func (p *Player) check(s *source) {
	if _, err := p.HostTable(); err != nil {
		s.badf("player.hosts", "%v", err)
	}
	for key, list := range map[string][]string{"player.hosts": p.Hosts, "player.frame_origins": p.FrameOrigins} {
		if len(list) > 0 && !p.Serve {
			s.warnf(key, "does nothing: player.serve is false")
		}
	}
}
