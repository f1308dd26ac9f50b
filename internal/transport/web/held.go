package web

// Fields by which an origin tells caches about a request that waited for a live channel.
const (
	// HeldField says for how many milliseconds the origin held the request, as "ht=1200" (CTA-5006).
	HeldField = "CMSD-Static"
	// OffAirField, on a 503, says that the channel's earlier playlists are over. A cache must not serve them in its
	// place, whatever their stale-if-error allows.
	OffAirField = "Weir-Off-Air"
	// GrowingField says that a segment was requested before it was finished.
	GrowingField = "Weir-Growing"
)

// RateField, on what describes a live channel, says how many bits a second its best variant takes now, with its audio.
const RateField = "Weir-Rate"

// Grows reports whether the body is a segment that its encoder has not finished. It comes at the encoder's pace, and is
// aborted if the encoder stops, so neither says anything about the server.
func (r *Response) Grows() bool {
	return r.Body != nil && r.Body.Len() < 0 && r.Get(GrowingField) != ""
}
