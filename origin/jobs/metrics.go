package jobs

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"weir/internal/api"
	"weir/internal/metric"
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
	ended  *prometheus.CounterVec
	pieces *prometheus.CounterVec
}

// newMetrics returns metrics, which are registered unless reg is nil. count returns how many jobs are in a state.
func newMetrics(reg prometheus.Registerer, count func(api.JobState) int) *metrics {
	f := promauto.With(reg)
	for _, state := range []api.JobState{api.JobUploading, api.JobQueued, api.JobProbing, api.JobEncoding, api.JobAssembling, api.JobStoring} {
		f.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "weir_vod_jobs", Help: "Films that are being added, by step.", ConstLabels: prometheus.Labels{"state": string(state)},
		}, func() float64 { return float64(count(state)) })
	}
	return &metrics{
		ended: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_vod_jobs_total", Help: "Jobs that have ended, by result: done, failed, cancelled; refused is a watched file that gets none.",
		}, []string{"result"}), string(api.JobDone), string(api.JobFailed), string(api.JobCancelled), notTaken),
		pieces: metric.Begin(f.NewCounterVec(prometheus.CounterOpts{
			Name: "weir_vod_pieces_total", Help: "Pieces of films, by result: encoded by the origin (local) or another machine (remote), or failed or expired there.",
		}, []string{"result"}), pieceHere, pieceElsewhere, pieceFailed, pieceExpired),
	}
}
