package edgenode

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/edge/cdn"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/internal/assembly/listeners"
	"weir/node/system/listen"
	"weir/node/system/machine"
)

// These keep an edge's report within what its origins accept.
const maxReportedCaps, maxReportedLost = 64, 64

// report returns what the edge adds to the report of its machine.
func (e *Part) report() *api.MachineEdge {
	cfg, load := e.live.Get(), e.edge.Overload()
	origins, _ := e.edge.OriginsUp()
	r := &api.MachineEdge{
		Name: e.Name, Zone: e.o.Config.Cluster.Zone, Host: machine.Host(), Network: machine.Network(),
		Ready: e.State.Ready(), Draining: e.State.Draining(), NoOrigin: origins == 0,
		Uplink: 8 * load.Usage.Uplink.Speed, Learned: load.Usage.Uplink.Learned, Sent: int64(8 * load.Needed), Load: load.Load,
		Connections:      min(cfg.Limits.Connections, cmp.Or(machine.OpenFiles(), cfg.Limits.Connections)),
		ProcessorPercent: cfg.Overload.ProcessorPercent,
		Entry:            e.entry.Load(), KeepsQuality: !cfg.Quality.Auto,
		Xtream: cfg.Xtream.Serve, Caps: firstCaps(cfg.Quality.ChannelHeights()), Certificates: e.firstCertificates(),
	}
	if cfg.Overload.Bandwidth < config.TiB { // the highest value only switches the limit off
		r.Bandwidth = 8 * int64(cfg.Overload.Bandwidth)
	}
	_, r.MaxHeight = cfg.Quality.Heights()
	r.CDNs = e.reportCDNs(len(r.Certificates) > 0 || strings.HasPrefix(cfg.PublicURL, "https:"))
	r.TLSProblem, r.NoCertificate = e.acmeWarning()
	r.Lost = e.lostEdges()
	return r
}

// lostEdges returns the names of those that the cluster misses. A separate origin has no other way to know them.
func (e *Part) lostEdges() (names []string) {
	for _, m := range e.reporter.Snapshot().Members {
		if m.State == "lost" && !m.Excused && len(names) < maxReportedLost {
			names = append(names, m.Name)
		}
	}
	return names
}

func firstCaps(all map[string]int) map[string]int {
	for i, channel := range slices.Sorted(maps.Keys(all)) {
		if i >= maxReportedCaps {
			delete(all, channel)
		}
	}
	return all
}

func (e *Part) reportCDNs(viewersUseHTTPS bool) (all []api.EdgeCDN) {
	for _, c := range e.cdns.List() {
		if c.State == api.CDNOff {
			continue
		}
		one := api.EdgeCDN{Name: c.Name, Ready: c.State == api.CDNReady, Always: c.Use == cdn.Always, Regional: len(c.Countries) > 0,
			NoHTTPS: viewersUseHTTPS && strings.HasPrefix(c.URL, "http:")}
		if c.MonthlyLimit > 0 && !one.Always {
			sent := cdnTotals(e.census, time.Now())[c.Name].Month
			one.BytesLeft = new(max(0, c.MonthlyLimit-sent))
		}
		all = append(all, one)
	}
	return all
}

// firstCertificates returns the first to expire of the files, and of the issued ones.
func (e *Part) firstCertificates() (first []api.EdgeCertificate) {
	var all []listen.Expiry
	for _, v := range e.allViewers() {
		all = append(all, v.Certificates.Expiries()...)
	}
	slices.SortStableFunc(all, func(a, b listen.Expiry) int { return a.At.Compare(b.At) })
	for _, x := range all {
		if !slices.ContainsFunc(first, func(c api.EdgeCertificate) bool { return c.Ordered == x.Issued }) {
			first = append(first, api.EdgeCertificate{Name: fmt.Sprintf("%.100s", x.Name), Expires: x.At.UTC(), Ordered: x.Issued})
		}
	}
	return first
}

// acmeWarning returns the first warning about the certificates that weir orders, and whether a name lacks one.
func (e *Part) acmeWarning() (text string, lacking bool) {
	warnings := e.domain.warnings()
	if e.viewers.ACME != nil {
		warnings = append(warnings, e.viewers.ACME.Warnings()...)
	}
	isLacking := func(v *listeners.Viewers) bool { return v.ACME != nil && v.ACME.Lacking() }
	return fmt.Sprintf("%.500s", cmp.Or(warnings...).Text), e.domain.fault.Load() != nil || slices.ContainsFunc(e.allViewers(), isLacking)
}
