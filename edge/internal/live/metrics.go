package live

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/schedule"
	"weir/edge/internal/stitch"
	"weir/internal/base/metric"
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
	late          prometheus.Counter
	marks         *prometheus.CounterVec
	followed      *prometheus.CounterVec
	ready         *prometheus.CounterVec
	stitched      *prometheus.CounterVec
}

func newMetrics(a *Playlists, r prometheus.Registerer) *metrics {
	f := metric.With(r)
	f.GaugeFunc("weir_edge_renditions", "Media playlists whose newest version is known.", func() float64 { n, _ := a.schedule.Size(); return float64(n) })
	f.GaugeFunc("weir_edge_schedule_bytes", "Bytes remembered of playlists, about.", func() float64 { _, n := a.schedule.Size(); return float64(n) })
	f.GaugeFunc("weir_edge_held", "Segments that are waited for now because they are due and upstream does not have them.",
		func() float64 { return float64(a.holds.count()) })
	return &metrics{
		playlists: metric.Begin(f.CounterVec("weir_edge_playlists_total", "Playlists that upstream answered, by what they turned out to be.", "result"), playlistResults()...),
		newer:     f.Counter("weir_edge_playlist_newer_total", "Requests for a version of a playlist that were answered at once with a newer one that was here."),
		elsewhere: f.Counter("weir_edge_playlist_elsewhere_total",
			"URIs newly listed in playlists that lead to other hosts, or nowhere; they are never fetched."),
		prefetch: metric.Begin(f.CounterVec("weir_edge_prefetch_total", "Objects to be fetched before a viewer asked, by what came of it.", "result"), "fetched", "hinted", forPeers, alreadyCached, "withdrawn", "failed", "left"),
		prefetchBytes: metric.Begin(f.CounterVec("weir_edge_prefetch_bytes_total",
			"Bytes fetched before a viewer asked, by whether one asked in time (wanted, unwanted).", "result"), "wanted", "unwanted"),
		holds: metric.Begin(f.CounterVec("weir_edge_holds_total",
			"Segments that were due and waited for, by how that ended (answered, in_vain), or not for want of places (full).", "result"), "answered", "in_vain", "full"),
		impossible: metric.Begin(f.CounterVec("weir_edge_impossible_total",
			"Fills refused because the playlists rule the object out, by why (future, past).", "why"), "future", "past"),
		late:    f.Counter("weir_edge_late_segments_total", "Live segments that took longer to arrive than their target duration."),
		expired: f.Counter("weir_edge_expired_total", "Objects given up because they left every playlist and their availability is over."),
		followed: metric.Begin(f.CounterVec("weir_edge_followed_total",
			"Versions of playlists that were waited for on behalf of viewers who come by for them, by what came: newer, nothing.", "result"), "newer", "nothing"),
		ready: metric.Begin(f.CounterVec("weir_edge_ready_total",
			"New versions of playlists whose media were on their way, by whether these were here before it was shown: here, late.", "result"), "here", "late"),
		stitched: metric.Begin(f.CounterVec("weir_edge_stitched_total",
			"Playlists that contradicted what this edge had shown, by what it did: continued or discontinuity at the change of origin; kept, held, refetched around it.", "result"), stitch.Continued.String(), stitch.Broken.String(), stitch.Kept.String(), stitch.Held.String(), stitch.NeedWhole.String()),
		marks: metric.Begin(f.CounterVec("weir_edge_marks_total",
			"Times that a peer reported a playlist which has got farther there than here, by what became of it: raised (what is here is out of date), implausible, unbelieved.", "result"), schedule.Raised.String(), schedule.Implausible.String(), schedule.Unbelieved.String()),
	}
}

// playlistResults are the values of the label result of weir_edge_playlists_total.
func playlistResults() []string {
	all := []string{"behind", "outdated", "stood_in", "withheld", "shown", "personal", "coding", "too_large", "malformed", "multivariant"}
	for v := schedule.First; v <= schedule.Ignored; v++ {
		all = append(all, v.String())
	}
	return all
}
