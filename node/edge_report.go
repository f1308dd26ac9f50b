package node

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/edge"
	"weir/edge/cdn"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/listen"
)

// maxReportedCaps keeps an edge's report within what its origins accept.
const maxReportedCaps = 64

// report returns what the edge adds to the report of its machine.
func (e *edgeNode) report() *api.MachineEdge {
	cfg, load := e.live.get(), e.edge.Overload()
	r := &api.MachineEdge{Name: e.name, Zone: e.o.Config.Cluster.Zone, Ready: e.state.Ready(), Draining: e.state.Draining(),
		Sent: int64(8 * load.Needed), Load: load.Load, Connections: cfg.Limits.Connections, Xtream: cfg.Xtream.Serve,
		Caps: firstCaps(cfg.Quality.ChannelHeights()), CDNs: e.reportCDNs()}
	r.Bandwidth, r.BandwidthBy = bandwidthOf(cfg.Overload.Bandwidth, load.Usage.Uplink)
	_, r.MaxHeight = cfg.Quality.Heights()
	r.Certificates, r.TLSProblem = e.reportCertificates()
	return r
}

// bandwidthOf returns the bits a second that an edge can send, and how it knows; 0: it does not.
func bandwidthOf(configured config.Size, uplink edge.Uplink) (int64, string) {
	switch {
	case configured > 0 && configured < config.TiB: // the highest value only switches the limit off
		return 8 * int64(configured), api.BandwidthByConfig
	case uplink.Speed == 0:
		return 0, ""
	case uplink.Learned:
		return 8 * uplink.Speed, api.BandwidthByViewers
	}
	return 8 * uplink.Speed, api.BandwidthByInterface
}

func firstCaps(all map[string]int) map[string]int {
	for i, channel := range slices.Sorted(maps.Keys(all)) {
		if i >= maxReportedCaps {
			delete(all, channel)
		}
	}
	return all
}

func (e *edgeNode) reportCDNs() (all []api.EdgeCDN) {
	for _, c := range e.cdns.List() {
		if c.State == api.CDNOff {
			continue
		}
		one := api.EdgeCDN{Name: c.Name, Ready: c.State == api.CDNReady, Regional: len(c.Countries) > 0}
		if c.MonthlyLimit > 0 && c.Use != cdn.Always {
			sent := cdnTotals(e.census, time.Now())[c.Name].Month
			one.BytesLeft = new(max(0, c.MonthlyLimit-sent))
		}
		all = append(all, one)
	}
	return all
}

// reportCertificates returns the first to expire of the files and of the issued ones, and the first warning about orders.
func (e *edgeNode) reportCertificates() (first []api.EdgeCertificate, problem string) {
	var all []listen.Expiry
	for _, v := range e.allViewers() {
		all = append(all, v.certificates.Expiries()...)
	}
	slices.SortStableFunc(all, func(a, b listen.Expiry) int { return a.At.Compare(b.At) })
	for _, x := range all {
		if !slices.ContainsFunc(first, func(c api.EdgeCertificate) bool { return c.Ordered == x.Issued }) {
			first = append(first, api.EdgeCertificate{Name: fmt.Sprintf("%.100s", x.Name), Expires: x.At.UTC(), Ordered: x.Issued})
		}
	}
	warnings := e.domain.warnings()
	if e.viewers.acme != nil {
		warnings = append(warnings, e.viewers.acme.Warnings()...)
	}
	if len(warnings) > 0 {
		problem = fmt.Sprintf("%.500s", warnings[0])
	}
	return first, problem
}
