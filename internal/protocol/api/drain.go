package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// A DrainOrder is what an edge is told about its drain.
type DrainOrder int

// The orders.
const (
	Undrain        DrainOrder = iota
	Drain                     // until the undrain
	DrainUntilStop            // also ends with the process
)

// UntilStopParameter makes a drain a [DrainUntilStop] if it is true.
const UntilStopParameter = "until_stop"

// Drained is the response to draining an edge, or undoing that.
type Drained struct {
	Node     string `json:"node"`              // The edge that was drained or undrained.
	Draining bool   `json:"draining"`          // True if it is draining now.
	Ready    bool   `json:"ready"`             // True if it should receive traffic.
	Told     bool   `json:"told"`              // True if another edge knows of the change, or if there is no other.
	Warning  string `json:"warning,omitempty"` // Why no other edge knows.

	Lasts   bool   `json:"lasts,omitempty"`   // True if the drain is stored, and so outlasts a stop and a crash.
	Unsaved string `json:"unsaved,omitempty"` // Why the edge could not store the change. It keeps trying.

	Remaining *Remaining `json:"remaining,omitempty"` // Who still depends on it. It is absent after an undrain.
	Needed    string     `json:"needed,omitempty"`    // Why the other edges cannot replace it, if there are none, or only autoscaled ones.
}

// HasViewers reports whether somebody is known to depend on the edge.
func (d Drained) HasViewers() bool { return d.Remaining != nil && !d.Remaining.IsEmpty() }

// Remaining says who still depends on a draining edge. The edge is empty when all numbers are 0.
type Remaining struct {
	Endless   int `json:"endless"`   // Viewers of endless MPEG-TS, which cannot move.
	Files     int `json:"files"`     // Viewers of a video as one file.
	Playlists int `json:"playlists"` // Players of HLS or DASH that keep their playlist at this edge.
	Segments  int `json:"segments"`  // Players that fetch segments which other edges have listed.
	Arriving  int `json:"arriving"`  // Players that a balancer or DNS has sent here in the last 5 seconds.
	Requests  int `json:"requests"`  // Other requests in flight, such as downloads.
}

// A Remainder is one of the numbers of [Remaining].
type Remainder struct {
	Reason string // as in JSON
	Count  int
	what   string
}

// ByReason returns all its numbers.
func (r Remaining) ByReason() []Remainder {
	return []Remainder{
		{"endless", r.Endless, "on endless MPEG-TS"},
		{"files", r.Files, "on a video as one file"},
		{"playlists", r.Playlists, "with a playlist here"},
		{"segments", r.Segments, "on segments that other edges have listed"},
		{"arriving", r.Arriving, "newly sent by a balancer or DNS"},
		{"requests", r.Requests, "in another request, such as a download"},
	}
}

// IsEmpty reports whether the edge can stop unnoticed.
func (r Remaining) IsEmpty() bool { return r == Remaining{} }

// String returns a text such as "3 viewers left (2 on endless MPEG-TS, 1 with a playlist here)".
func (r Remaining) String() string {
	var all int
	var reasons []string
	for _, some := range r.ByReason() {
		if some.Count > 0 {
			all += some.Count
			reasons = append(reasons, fmt.Sprint(some.Count, " ", some.what))
		}
	}
	switch all {
	case 0:
		return "no viewers left"
	case 1:
		return "1 viewer left (" + reasons[0] + ")"
	}
	return fmt.Sprintf("%d viewers left (%s)", all, strings.Join(reasons, ", "))
}

// OrderDrain moves an edge's keys and new viewers to others while it still serves, or undoes that. Without a name, that
// is the edge that responds.
func (c *Client) OrderDrain(ctx context.Context, edge string, order DrainOrder) (a Drained, err error) {
	verb := map[DrainOrder]string{Undrain: "/undrain", Drain: "/drain", DrainUntilStop: "/drain?" + UntilStopParameter + "=true"}[order]
	_, err = c.request(ctx, http.MethodPost, memberPath(edge)+verb, nil, &a)
	return a, err
}

func memberPath(edge string) string {
	if edge == "" {
		return ClusterPath
	}
	return ClusterPath + "/members/" + url.PathEscape(edge)
}
