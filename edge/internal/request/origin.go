package request

import "weir/internal/transport/web"

// PublishingField is the header field in which weir's origin names the newest epoch of a media playlist.
const PublishingField = "Weir-Publishing"

// Origin is an upstream that has every object.
type Origin struct {
	Name    string // unique; for logs and metrics
	Handler web.Handler
	Secrets []string // open what it seals for edges
}

// Candidate is an origin that may have a newer version of a playlist than another one sent.
type Candidate struct {
	Origin
	BreakerOpen bool // its circuit breaker is open
}
