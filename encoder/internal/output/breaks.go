package output

import (
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
	"weir/internal/protocol/seam"
)

// WouldBreak reports whether the channel's first stream would get a discontinuity only because of its format, if it began
// with that date.
func (o *Output) WouldBreak(h *fragment.Header, list []Rendition, date time.Time) bool {
	var inits [][]byte
	for _, r := range list {
		if r.Kind != cmaf.Text {
			inits = append(inits, h.Tracks[r.Track].Init)
		}
	}
	o.mu.Lock()
	edge := o.edge
	o.mu.Unlock()
	return edge.Takes(edge.Format, date) && edge.Format != seam.Format(inits)
}
