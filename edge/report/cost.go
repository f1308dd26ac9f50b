package report

import (
	"maps"
	"slices"
	"strings"

	"weir/edge/history"
	"weir/internal/protocol/api"
)

// gigabyte is that by which CDNs bill.
const gigabyte = 1e9

type prices struct {
	currency string
	perGB    map[string]float64
}

func (d *draft) prices() (p prices) {
	if d.Prices != nil {
		p.currency, p.perGB = d.Prices()
	}
	return p
}

func (p prices) costOf(t *history.Title) api.ReportCost {
	out := api.ReportCost{Currency: p.currency, CDNs: []api.CDNCost{}}
	total, unpriced := 0.0, t.Figures[history.CDNBytes]
	for part, r := range t.Parts {
		bytes := r.Figures[history.CDNBytes]
		if part.By != history.CDN || bytes == 0 {
			continue
		}
		cost := api.CDNCost{CDN: part.Value, Bytes: bytes}
		if price, ok := p.perGB[part.Value]; ok {
			cost.Cost = new(price * float64(bytes) / gigabyte)
			total, unpriced = total+*cost.Cost, unpriced-bytes
		}
		out.CDNs = append(out.CDNs, cost)
	}
	slices.SortFunc(out.CDNs, func(a, b api.CDNCost) int { return strings.Compare(a.CDN, b.CDN) })
	if len(p.perGB) == 0 {
		return out
	}
	if unpriced <= 0 {
		out.Total = &total
	}
	out.Saved = new(slices.Min(slices.Collect(maps.Values(p.perGB))) * float64(t.Figures[history.EdgeBytes]) / gigabyte)
	return out
}
