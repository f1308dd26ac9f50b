package player

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func newRequests(reg prometheus.Registerer) *prometheus.CounterVec {
	return metric.Begin(metric.With(reg).CounterVec("weir_player_requests_total",
		"Requests for the player's pages, by kind: catalog, page, embed, file, manifest, icon, login or refused.", "kind"),
		kindCatalog, kindPage, kindEmbed, kindFile, kindManifest, kindIcon, kindLogin, kindRefused)
}

func newLimited(reg prometheus.Registerer) prometheus.Counter {
	return metric.With(reg).Counter("weir_player_rate_limited_total",
		"Requests for the player's pages that clients.rate refused.")
}
