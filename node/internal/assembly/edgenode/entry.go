package edgenode

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"weir/edge/reach"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/transport/dns"
	"weir/node/config"
	"weir/node/internal/assembly/core"
)

// entryEvery is how often an edge works out how viewers come to it. It asks DNS far less often.
const entryEvery = time.Second

// entryPart keeps that ready for the edge's report, which must not wait for DNS.
type entryPart struct{ entry atomic.Pointer[api.EdgeEntry] }

func (e *Part) followEntry(ctx context.Context) error {
	names := reach.NewNames(dns.Lookup)
	var site publicSite
	update := func() {
		site.listAddresses()
		e.entry.Store(e.findEntry(ctx, names, site.addresses))
	}
	update()
	for range loop.OnBeat(ctx, entryEvery) {
		update()
	}
	return nil
}

// findEntry returns where the URL in viewers' links leads, for a machine with some addresses.
func (e *Part) findEntry(ctx context.Context, names *reach.Names, own []netip.Addr) *api.EdgeEntry {
	cfg := e.live.Get()
	entry := &api.EdgeEntry{Redirects: cfg.RedirectsOff() == "", Balanced: cfg.Steering.Balanced}
	exposure := core.EdgeExposure(cfg)
	site, err := url.Parse(exposure.ViewersURL(e.viewers, "localhost"))
	if err != nil {
		return entry // the config refuses such a URL, and no viewer would come by it
	}
	entry.HTTPS = site.Scheme == "https"
	entrance := e.entrance(cfg)
	if cfg.PublicURL == "" && len(exposure.ViewerNames()) == 0 {
		entry.Leads, entry.Public = api.LeadsHere, entrance.Guess.IsValid() && reach.IsPublic(entrance.Guess)
		if len(cfg.Clients.TrustedProxies) > 0 {
			entry.Leads = api.LeadsToProxy
		}
		return entry
	}
	entry.Name = site.Hostname()
	if entrance.Host != "" { // its address behind NAT
		own = slices.Concat(own, names.Lookup(ctx, entrance.Host))
	}
	all := names.Lookup(ctx, entry.Name)
	entry.Public = slices.ContainsFunc(all, reach.IsPublic)
	if slices.ContainsFunc(all, func(a netip.Addr) bool { return slices.Contains(own, a) }) {
		entry.Leads = e.listenerOf(site)
	}
	return entry
}

// entrance returns where viewers arrive. Of an edge that is alone, only the host that the operator has given is known.
func (e *Part) entrance(cfg *config.Edge) reach.Entrance {
	if table := e.redirects(); table != nil {
		return table.Entrance
	}
	return reach.Entrance{Host: cfg.Steering.Host}
}

// listenerOf says what responds at a URL that leads to this machine.
func (e *Part) listenerOf(site *url.URL) string {
	port := cmp.Or(site.Port(), map[string]string{"http": "80", "https": "443"}[site.Scheme])
	isAt := func(address string) bool {
		_, has, _ := net.SplitHostPort(address) // a listener that is not configured has none
		return has == port
	}
	for _, v := range e.allViewers() {
		plain, secure := v.Addrs()
		switch {
		case site.Scheme == "http" && isAt(plain):
			return api.LeadsHere
		case site.Scheme == "http" || !isAt(secure):
		case v.Certificates.Covers(site.Hostname()):
			return api.LeadsHere
		default:
			return api.LeadsToNoCertificate
		}
	}
	return api.LeadsToProxy
}
