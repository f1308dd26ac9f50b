package live

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"weir/edge/internal/stitch"
	"weir/edge/schedule"
	"weir/internal/metric"
)

// metrics are the collectors of a [Playlists].
type metrics struct {
	playlists     *prometheus.CounterVec
	newer         prometheus.Counter
	elsewhere     prometheus.Counter
	prefetch      *prometheus.CounterVec
	prefetchBytes *prometheus.CounterVec
	holds         *prometheus.CounterVec
	impossible    *prometheus.CounterVec
	expired       prometheus.Counter
	marks         *prometheus.CounterVec
	followed      *prometheus.CounterVec
	ready         *prometheus.CounterVec
	stitched      *prometheus.CounterVec
}

func newMetrics(a *Playlists, r prometheus.Registerer) *metrics {
	f := promauto.With(r)
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weir_edge_renditions",
		Help: "Media playlists whose newest version is known.",
	}, func() float64 { n, _ := a.schedule.Size(); return float64(n) })
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weir_edge_schedule_bytes",
		Help: "Bytes remembered of playlists, about.",
	}, func() float64 { _, n := a.schedule.Size(); return float64(n) })
	f.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weir_edge_held",
		Help: "Segments that are waited for now because they are due and upstream does not have them.",
	}, func() float64 { return float64(a.holds.count()) })
	return &metrics{
		playlists: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_playlists_total",
			Help: "Playlists that upstream answered, by what they turned out to be.",
		}, []string{"result"}), playlistResults()...),
		newer: f.NewCounter(prometheus.CounterOpts{
			Name: "weir_edge_playlist_newer_total",
			Help: "Requests for a version of a playlist that were answered at once with a newer one that was here.",
		}),
		elsewhere: f.NewCounter(prometheus.CounterOpts{
			Name: "weir_edge_playlist_elsewhere_total",
			Help: "URIs newly listed in playlists that lead to other hosts, or nowhere; they are never fetched.",
		}),
		prefetch: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_prefetch_total",
			Help: "Objects to be fetched before a viewer asked, by what came of it.",
		}, []string{"result"}), "fetched", "hinted", alreadyCached, "withdrawn", "failed", "left"),
		prefetchBytes: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_prefetch_bytes_total",
			Help: "Bytes fetched before a viewer asked, by whether one asked in time (wanted, unwanted).",
		}, []string{"result"}), "wanted", "unwanted"),
		holds: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_holds_total",
			Help: "Segments that were due and waited for, by how that ended (answered, in_vain), or not for want of places (full).",
		}, []string{"result"}), "answered", "in_vain", "full"),
		impossible: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_impossible_total",
			Help: "Fills refused because the playlists rule the object out, by why (future, past).",
		}, []string{"why"}), "future", "past"),
		expired: f.NewCounter(prometheus.CounterOpts{
			Name: "weir_edge_expired_total",
			Help: "Objects given up because they left every playlist and their availability is over.",
		}),
		followed: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_followed_total",
			Help: "Versions of playlists that were waited for on behalf of viewers who come by for them, by what came: newer, nothing.",
		}, []string{"result"}), "newer", "nothing"),
		ready: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_ready_total",
			Help: "New versions of playlists whose media were on their way, by whether these were here before it was shown: here, late.",
		}, []string{"result"}), "here", "late"),
		stitched: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_stitched_total",
			Help: "Playlists that contradicted what this edge had shown, by what it did: continued or discontinuity at the change of origin; kept, held, refetched around it.",
		}, []string{"result"}), stitch.Continued.String(), stitch.Broken.String(), stitch.Kept.String(), stitch.Held.String(), stitch.NeedWhole.String()),
		marks: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_edge_marks_total",
			Help: "Times that a peer reported a playlist which has got farther there than here, by what became of it: raised (what is here is out of date), implausible, unbelieved.",
		}, []string{"result"}), schedule.Raised.String(), schedule.Implausible.String(), schedule.Unbelieved.String()),
	}
}

// playlistResults are the values of the label result of weir_edge_playlists_total.
func playlistResults() []string {
	all := []string{"behind", "stood_in", "shown", "personal", "coding", "too_large", "malformed", "multivariant"}
	for v := schedule.First; v <= schedule.Ignored; v++ {
		all = append(all, v.String())
	}
	return all
}
