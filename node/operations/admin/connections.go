package admin

import (
	"time"

	"weir/internal/base/faultlog"
	"weir/node/system/listen"
)

// The listener has a sixteenth of the files that the process may open, within these bounds.
const minConnections, maxConnections = 16, 4096

// connectionLimit returns the limit for a process that may open so many files; 0: that is not known.
func (a *Server) connectionLimit(files int) *listen.ConnLimit {
	most := maxConnections
	if files > 0 {
		most = min(max(files/16, minConnections), maxConnections)
	}
	var warnings faultlog.Log
	return listen.NewConnLimit(most, func(displaced bool) {
		a.guard.metrics.closeConnection(displaced)
		if ok, suppressed := warnings.Allow("full", time.Minute); ok {
			a.log.Warn("the admin listener has its maximum of connections: have scripts reuse or close theirs", "limit", most, "suppressed", suppressed)
		}
	})
}
