package edgenode

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/census"
	"weir/internal/protocol/api"
	"weir/internal/transport/dns"
	"weir/node/config"
)

// openCDNs opens what knows the CDNs that send segments in the edge's place.
func (e *Part) openCDNs(cfg *config.Edge) error {
	transport := &http.Transport{DialContext: dns.Dial(probeDialTimeout), TLSHandshakeTimeout: probeDialTimeout,
		IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 16 << 10}
	e.Life.OnStop("connections to CDNs", func(context.Context) error { transport.CloseIdleConnections(); return nil })
	e.cdns = cdn.New(cdn.Options{Transport: transport, File: cfg.StateFile("cdns.json"),
		Audience:  func() []audience.CDN { return e.audience.Snapshot().CDNs },
		Totals:    func() map[string]cdn.Totals { return cdnTotals(e.census, time.Now()) }, // made below; not called before Run
		PublicURL: func() string { return e.live.Get().PublicURL },
		Log:       e.Log, Registerer: e.Registry})
	commit, err := e.cdns.Prepare(providersOf(cfg))
	if err == nil {
		commit()
	}
	return err
}

// runCDNs comes after the viewers' listeners, since a CDN pulls from those while it is checked.
func (e *Part) runCDNs(*config.Edge) error {
	e.Life.Background("CDNs", e.cdns.Run)
	return nil
}

func providersOf(cfg *config.Edge) (all []cdn.Provider) {
	for _, p := range cfg.CDN.Providers {
		all = append(all, cdn.Provider{Name: p.Name, Kind: p.Kind, Site: p.Host, Key: p.Key, KeyID: p.KeyID, PullKeys: p.PullKey,
			Use: cmp.Or(p.Use, cdn.Overflow), Countries: p.CountryCodes(), MonthlyLimit: int64(p.MonthlyLimit)})
	}
	return all
}

// cdnPrices returns what a GB of 10^9 bytes costs now at each CDN that has a price.
func (e *Part) cdnPrices() (currency string, perGB map[string]float64) {
	c := &e.live.Get().CDN
	return c.Currency, c.Prices()
}

// cdnTotals returns what each CDN has sent on a day and in its month.
func cdnTotals(c *census.Census, now time.Time) map[string]cdn.Totals {
	today := now.UTC().Format(time.DateOnly)
	days, _, _ := c.CDNDays(today[:len("2006-01-")]+"01", today) // only a malformed day is an error
	all := map[string]cdn.Totals{}
	for _, d := range days {
		t := all[d.CDN]
		t.Month += d.Bytes
		if d.Day == today {
			t.Day = d.Bytes
		}
		all[d.CDN] = t
	}
	return all
}

// cdnService is the API about CDNs.
type cdnService struct {
	cdns   *cdn.Set
	census *census.Census
	prices func() (currency string, perGB map[string]float64)
}

// List implements [admin.CDNService].
func (s cdnService) List(ctx context.Context, from, to string) (out api.CDNs, err error) {
	if out.Days, out.Warnings, err = s.census.CDNDays(from, to); err != nil {
		return out, err
	}
	currency, prices := s.prices()
	out.CDNs, out.Currency = s.cdns.List(), currency
	for i := range out.Days {
		d := &out.Days[i]
		d.Cost = costAt(prices, d.CDN, d.Bytes)
	}
	if len(out.CDNs) == 0 {
		return out, nil
	}
	viewers, err := s.census.CDNViewers(ctx)
	totals := cdnTotals(s.census, time.Now())
	for i := range out.CDNs {
		c := &out.CDNs[i]
		c.Viewers, c.MonthBytes = viewers[c.Name], totals[c.Name].Month
		c.MonthCost = costAt(prices, c.Name, c.MonthBytes)
	}
	return out, err
}

// costAt returns what some bytes cost at a CDN; nil: it has no price.
func costAt(perGB map[string]float64, name string, bytes int64) *float64 {
	price, has := perGB[name]
	if !has {
		return nil
	}
	return new(price * float64(bytes) / 1e9)
}

// Check implements [admin.CDNService].
func (s cdnService) Check(ctx context.Context, r api.CDNCheckRequest) (api.CDNCheck, error) {
	return s.cdns.Check(ctx, r)
}
