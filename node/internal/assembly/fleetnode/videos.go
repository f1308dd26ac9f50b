package fleetnode

import (
	"log/slog"
	"net/http"
	"slices"

	"weir/node/config"
	"weir/node/internal/assembly/lifecycle"
	"weir/origin/fleet"
	"weir/origin/jobs"
)

// Publisher stands for a publisher and their key between the nodes of a fleet, whose listener admits no others.
const Publisher = "fleet"

// EncodeVideos has w encode pieces of the other origins' jobs, if this node encodes.
func EncodeVideos(life *lifecycle.Lifecycle, log *slog.Logger, cfg *config.Origin, f *fleet.Fleet, w *jobs.Worker) {
	if !cfg.Fleet.Encode || !cfg.HasFFmpeg() {
		return
	}
	busy := jobs.Busy(f.Records())
	w.Key, w.Machine, w.Client, w.Log = Publisher, f.Name(), &http.Client{Transport: f.Transport(fleet.Pieces)}, log
	w.Fleet = func() []string {
		return slices.DeleteFunc(busy(), func(node string) bool { return node == f.Name() || !f.Alive(node) })
	}
	life.Background("videos of the fleet", w.Run)
}
