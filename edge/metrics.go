package edge

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/apps"
	"weir/edge/internal/exchange"
	"weir/edge/internal/holding"
	"weir/edge/internal/overload"
	"weir/edge/internal/placement"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/base/metric"
	"weir/internal/protocol/rights"
	"weir/token"
)

// An outcome says how a viewer's request was answered: a [cache.Outcome], or one of the following.
type outcome uint8

const (
	refused   = outcome(cache.Bypass) + 1 + iota // the viewer may not make this request
	failed                                       // no upstream had an answer
	preflight                                    // a CORS preflight was answered
	directed                                     // a steering manifest or a redirect to another edge or a CDN was sent
	reported                                     // a player's event report was read
	outcomes
)

func (o outcome) String() string {
	switch o {
	case refused:
		return "refused"
	case failed:
		return "failed"
	case preflight:
		return "preflight"
	case directed:
		return "steered"
	case reported:
		return "reported"
	}
	return cache.Outcome(o).String()
}

// kinds is the number of cache classes.
const kinds = int(cache.Init) + 1

// metrics are resolved in advance, so that counting a hit needs no lookup by label.
type metrics struct {
	requests [kinds][outcomes][len(exchange.CodeClasses)]prometheus.Counter
	refused  *prometheus.CounterVec
	peers    *prometheus.CounterVec
	apps     *prometheus.CounterVec

	delegated, filled prometheus.Counter

	stalled     prometheus.Counter
	gateway     prometheus.Counter
	invalidated prometheus.Counter
	endless     prometheus.Gauge
}

// reasonPaused is the reason code for paused viewers whom an edge disconnects.
const reasonPaused = "overload_paused"

// browsingKind is how weir_edge_app_requests_total names the requests of package browse.
const browsingKind = "browse"

// refusals returns all reasons for refusing viewers.
func refusals() []string {
	all := append(token.Reasons(), access.ReasonAddressRate, access.ReasonTokenRate, access.ReasonSession, request.ReasonMethod, request.ReasonLoop, request.ReasonDirective,
		request.ReasonNotStored, placement.ReasonUnsteered, "bad_path", "bad_host", errNoRoute.Reason)
	all = append(all, holding.ErrFull.Reason, reasonPaused, placement.ReasonPull, placement.ReasonSignature, access.ErrTerritory.Reason)
	all = append(all, access.ErrBlocked.Reason, access.ErrEnded.Reason)
	all = append(all, subscribers.Reasons()...)
	for p := range overload.Priorities {
		all = append(all, access.ReasonOverload+"_"+p.String())
	}
	return all
}

func newMetrics(r prometheus.Registerer, table func() *rights.Table) *metrics {
	f := metric.With(r)
	titles := func() *rights.Table { return cmp.Or(table(), &rights.Table{}) }
	f.GaugeFunc("weir_edge_limited_titles", "Channels and videos that the edge serves only in some countries.", func() float64 { return float64(titles().Limited) })
	f.GaugeFunc("weir_edge_free_titles", "Channels and videos that the edge serves without a token or a subscription.", func() float64 { return float64(titles().Free) })
	requests := f.CounterVec("weir_edge_requests_total", "Viewers' requests, by kind of object, how they were answered, and class of status code.",
		"kind", "outcome", "code_class")
	m := &metrics{
		refused: metric.Begin(f.CounterVec("weir_edge_refused_total",
			"Viewers' requests refused, by reason; those that begin with token_ are verdicts on tokens.", "reason"), refusals()...),
		apps:  metric.Begin(f.CounterVec("weir_edge_app_requests_total", "Requests in the forms of IPTV apps, and of the viewers' API, by kind.", "kind"), append(apps.Kinds(), browsingKind)...),
		peers: f.CounterVec("weir_edge_peer_requests_total", "Requests of other edges, by how they were answered.", "outcome"),
		stalled: f.Counter("weir_edge_stalled_total",
			"Viewers' requests for what the encoder did not send in time: the origin held them back, and answered 503."),
		gateway: f.Counter("weir_edge_gateway_errors_total",
			"Viewers' requests that got 502 or 504, because an upstream was unreachable, too slow or faulty."),
		endless: f.Gauge("weir_edge_endless_streams", "Viewers who are receiving endless MPEG-TS."),
		invalidated: f.Counter("weir_edge_invalidations_total",
			"Requests with an unsafe method that an origin obeyed, so that what was kept of their URIs was forgotten."),
	}
	segments := f.CounterVec("weir_edge_cdn_segments_total",
		"Requests for segments through a CDN with weir's recipe: delegated (the edge only admitted the viewer), or filled (it sent the segment).", "step")
	m.delegated, m.filled = segments.WithLabelValues("delegated"), segments.WithLabelValues("filled")
	for o := range outcomes {
		m.peers.WithLabelValues(o.String())
	}
	for k := range m.requests {
		for o := range m.requests[k] {
			for c := range m.requests[k][o] {
				m.requests[k][o][c] = requests.WithLabelValues(cache.Class(k).String(), outcome(o).String(), exchange.CodeClasses[c])
			}
		}
	}
	return m
}
