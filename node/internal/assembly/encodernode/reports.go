package encodernode

import (
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/settings"
	"weir/node/internal/assembly/core"
)

// reportTo has an encoder outside a fleet post to those of encoder.origins that take its reports.
func (p *Part) reportTo(cfg *config.Encoder, origins []*settings.Ingest) {
	p.Reports.Upstreams = func() (map[string]web.Handler, []string) {
		all := map[string]web.Handler{}
		for i, origin := range origins {
			all[core.HostOfOrigin(cfg.Origins[i])] = origin.Client
		}
		return all, nil
	}
	p.Reports.Origins = func() (map[string]web.Handler, []string) {
		all := map[string]web.Handler{}
		for i, origin := range origins {
			if origin.TakesReports() {
				all[core.HostOfOrigin(cfg.Origins[i])] = origin.Client
			}
		}
		return all, nil // the clients send the key
	}
}

func (p *Part) addTraits(t reports.Traits, _ *reports.Fingerprints) { t.AddEncoder(p.live.Get()) }
