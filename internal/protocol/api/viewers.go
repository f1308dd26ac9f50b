package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// The paths of the API about viewers, on edges.
const (
	ViewersPath       = "/api/v1/viewers"
	ViewerHistoryPath = ViewersPath + "/history"
	ViewerDaysPath    = ViewersPath + "/days"
)

// Viewers counts those who watch now, through all edges that responded.
type Viewers struct {
	At       time.Time        `json:"at"`       // When they were counted.
	Viewers  int              `json:"viewers"`  // How many there are.
	Exact    bool             `json:"exact"`    // False if that number is an estimate.
	Quality  Quality          `json:"quality"`  // What their players report.
	Edges    []EdgeViewers    `json:"edges"`    // The viewers of each edge, by name.
	Channels []ChannelViewers `json:"channels"` // The viewers of each channel, the largest first.
	Networks []NetworkViewers `json:"networks"` // The 256 networks with the most reporting players, always over all channels.
	Errors   []PlayerError    `json:"errors"`   // The newest errors of players, 20 of each edge and 100 in all.
}

// Quality is what the players of some viewers have reported by CMCD. Sums count from when a player came to the edge.
type Quality struct {
	Reporting  int      `json:"reporting"`   // The players that send CMCD. They count for 30 seconds after they leave an edge.
	Stalling   int      `json:"stalling"`    // Those of them that stalled in the last minute.
	Stalls     int      `json:"stalls"`      // How often they have stalled.
	Stalled    float64  `json:"stalled"`     // How many seconds they have stalled.
	Watched    float64  `json:"watched"`     // How many seconds they have watched.
	Errors     int      `json:"errors"`      // How many errors they have reported.
	Starts     int      `json:"starts"`      // The players that reported their time to the first frame.
	SlowStarts int      `json:"slow_starts"` // Those of them that took more than 2 seconds.
	FirstFrame *float64 `json:"first_frame"` // The mean number of seconds to the first frame, or null if it is not known.
	Bitrate    *float64 `json:"bitrate"`     // The mean bit rate, or null if it is not known.
	Latency    *float64 `json:"latency"`     // The mean number of seconds behind live, or null if it is not known.
}

// EdgeViewers are the viewers whose latest segment came from one edge.
type EdgeViewers struct {
	Edge    string  `json:"edge"`            // The edge's name.
	Viewers int     `json:"viewers"`         // How many there are.
	Quality Quality `json:"quality"`         // What their players report.
	Error   string  `json:"error,omitempty"` // Why this edge's viewers are not counted.
}

// ChannelViewers are the viewers of one channel.
type ChannelViewers struct {
	Channel    string         `json:"channel"`    // The channel's name.
	Viewers    int            `json:"viewers"`    // How many there are.
	Exact      bool           `json:"exact"`      // False if that number is an estimate.
	Quality    Quality        `json:"quality"`    // What their players report.
	Renditions map[string]int `json:"renditions"` // The viewers by rendition. The empty name stands for the channel's own directory.
	Countries  map[string]int `json:"countries"`  // The viewers by country, without those whose country is not known.
	Edges      []EdgeViewers  `json:"edges"`      // The viewers by edge. All channels together list about 2048 edges, and each keeps those with the most stalls and viewers.

	MoreEdges int `json:"more_edges,omitempty"` // How many edges are left out. A request for one channel lists all.
}

// NetworkViewers are the viewers in one network whose players report.
type NetworkViewers struct {
	Network string        `json:"network"` // The network.
	Quality Quality       `json:"quality"` // What its players report.
	Edges   []EdgeViewers `json:"edges"`   // Its viewers by edge. All networks together list at most 2048 edges, and each keeps those with the most stalls and viewers.

	MoreEdges int `json:"more_edges,omitempty"` // How many edges are left out.
}

// A PlayerError is an error that a player has reported.
type PlayerError struct {
	At      time.Time `json:"at"`      // When it was reported.
	Edge    string    `json:"edge"`    // The edge that received the report.
	Channel string    `json:"channel"` // The channel that was playing.
	Network string    `json:"network"` // The viewer's network.
	Code    string    `json:"code"`    // The player's error code.
}

// A ViewerHistory is the number of viewers in the last hour.
type ViewerHistory struct {
	Step    Seconds   `json:"step"`    // The time between two counts.
	Start   time.Time `json:"start"`   // The time of the first count.
	Viewers []*int    `json:"viewers"` // The counts, with null where one is not known.
}

// ViewerDays lists daily totals.
type ViewerDays struct {
	Days     []ViewerDay `json:"days"`               // The totals by day, then by channel.
	Warnings []string    `json:"warnings,omitempty"` // Why totals may be missing, or may be lost at a restart.
}

// A ViewerDay is the totals of one channel on one day in UTC, over all edges.
type ViewerDay struct {
	Day     string    `json:"day"`     // The day, such as 2026-12-31.
	Channel string    `json:"channel"` // The channel's name.
	Peak    int       `json:"peak"`    // The largest number of concurrent viewers.
	PeakAt  time.Time `json:"peak_at"` // When that was reached.
	Hours   float64   `json:"hours"`   // The hours that all viewers watched together.
	Bytes   int64     `json:"bytes"`   // The bytes that were sent to them.
}

// Viewers returns who watches a channel now; "": all channels.
func (c *Client) Viewers(ctx context.Context, channel string) (a Viewers, err error) {
	_, err = c.request(ctx, http.MethodGet, withQuery(ViewersPath, "channel", channel), nil, &a)
	return a, err
}

// ViewerHistory returns how many have watched a channel in the last hour; "": all channels.
func (c *Client) ViewerHistory(ctx context.Context, channel string) (a ViewerHistory, err error) {
	_, err = c.request(ctx, http.MethodGet, withQuery(ViewerHistoryPath, "channel", channel), nil, &a)
	return a, err
}

// ViewerDays returns the totals of the days from one to another, both included and written as 2026-12-31. Each
// argument may be empty: all channels, in the 31 days up to today.
func (c *Client) ViewerDays(ctx context.Context, channel, from, to string) (a ViewerDays, err error) {
	_, err = c.request(ctx, http.MethodGet, withQuery(ViewerDaysPath, "channel", channel, "from", from, "to", to), nil, &a)
	return a, err
}

// withQuery appends those pairs of name and value whose value is not empty.
func withQuery(path string, pairs ...string) string {
	query := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			query.Set(pairs[i], pairs[i+1])
		}
	}
	if len(query) == 0 {
		return path
	}
	return path + "?" + query.Encode()
}
