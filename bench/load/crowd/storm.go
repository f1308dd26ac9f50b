package crowd

import "time"

// StormOptions configures [Storm]. Count is the number of viewers who connect at once, For how long the
// watchers are timed before that.
type StormOptions struct {
	Options
	Watchers int
	Resume   bool // each viewer has a session ticket
}

// A StormReport says what a reconnect storm did to viewers who were connected.
type StormReport struct {
	Viewers  int `json:"viewers"`
	Watchers int `json:"watchers"`
	Servers  int `json:"servers"` // processes
	Clients  int `json:"clients"` // likewise, of the storm

	Before Spread `json:"before"` // the watchers' requests
	During Spread `json:"during"`
	Lost   int64  `json:"watchers_lost"` // to an error

	Failed   int    `json:"handshakes_failed"`
	Resumed  int    `json:"handshakes_resumed"`
	Unserved int    `json:"requests_failed"` // after a handshake
	Served   Spread `json:"served"`          // from the storm's beginning until a viewer had its response
	Why      string `json:"why,omitempty"`   // one of the errors
	Load     Load   `json:"load"`            // of the storm
}

// Good reports whether all were served.
func (r *StormReport) Good() bool { return r.Lost == 0 && r.Failed == 0 && r.Unserved == 0 }

// String returns the report as text.
func (r *StormReport) String() string {
	var t table
	t.row("watchers", "%d over HTTP/2, at %d server processes on one port; %d lost", r.Watchers, r.Servers, r.Lost)
	t.row("before", "%s, of %d requests", r.Before, r.Before.Count)
	t.row("during", "%s, of %d requests", r.During, r.During.Count)
	t.row("storm", "%d viewers at once, from %d client processes; over in %s", r.Viewers, r.Clients, r.Load.Over.Round(10*time.Millisecond))
	t.row("handshakes", "%d full, %d resumed, %d failed", r.Viewers-r.Failed-r.Resumed, r.Resumed, r.Failed)
	t.row("served", "%s from the storm's beginning; %d requests failed", r.Served, r.Unserved)
	t.load(r.Load, r.Viewers, "viewer")
	t.why(r.Why)
	return t.String()
}
