package jobs

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/protocol/api"
)

// What becomes of a piece.
const (
	pieceHere      = "local"
	pieceElsewhere = "remote"
	pieceFailed    = "failed"
	pieceExpired   = "expired"
)

// notTaken is the result for a watched file whose job is refused.
const notTaken = "refused"

type metrics struct {
	ended   *prometheus.CounterVec
	pieces  *prometheus.CounterVec
	taken   prometheus.Counter
	files   *prometheus.GaugeVec
	amended prometheus.Counter
}

// newMetrics returns metrics, which are registered unless reg is nil. count returns how many jobs are in a state.
func newMetrics(reg prometheus.Registerer, count func(api.JobState) int) *metrics {
	f := metric.With(reg)
	for _, state := range []api.JobState{api.JobUploading, api.JobQueued, api.JobProbing, api.JobEncoding, api.JobAssembling, api.JobStoring} {
		f.Labelled(prometheus.Labels{"state": string(state)}).GaugeFunc("weir_vod_jobs", "Videos that are being added, by step.",
			func() float64 { return float64(count(state)) })
	}
	return &metrics{
		files:   f.GaugeVec("weir_vod_folder_files", "Files in vod.library and vod.watch, by state: published, waiting, ignored, or ignored as a problem.", "folder", "state"),
		amended: f.Counter("weir_vod_folder_updates_total", "Videos whose file was moved or whose sidecars have changed, and that were updated without encoding."),
		taken:   f.Counter("weir_vod_jobs_taken_over_total", "Jobs that this origin has taken over from a dead one of its fleet."),
		ended: metric.Begin(f.CounterVec("weir_vod_jobs_total",
			"Jobs that have ended, by result: done, failed, cancelled; refused is a watched file that gets none.", "result"), string(api.JobDone), string(api.JobFailed), string(api.JobCancelled), notTaken),
		pieces: metric.Begin(f.CounterVec("weir_vod_pieces_total",
			"Pieces of videos, by result: encoded by the origin (local) or another machine (remote), or failed or expired there.", "result"), pieceHere, pieceElsewhere, pieceFailed, pieceExpired),
	}
}
