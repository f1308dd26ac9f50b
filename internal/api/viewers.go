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

// Viewers are those who watch now, through all edges that answered.
type Viewers struct {
	At       time.Time        `json:"at"`
	Viewers  int              `json:"viewers"`
	Exact    bool             `json:"exact"` // false: how many viewers several edges count is estimated
	Quality  Quality          `json:"quality"`
	Edges    []EdgeViewers    `json:"edges"`    // by name
	Channels []ChannelViewers `json:"channels"` // the largest first
	Networks []NetworkViewers `json:"networks"` // the largest first; always of all channels
	Errors   []PlayerError    `json:"errors"`   // the newest first
}

// Quality is what the players of some viewers have reported. Durations are seconds.
type Quality struct {
	Reporting  int      `json:"reporting"` // viewers whose players send CMCD
	Stalling   int      `json:"stalling"`  // of these, those with a stall in the last minute
	Stalls     int      `json:"stalls"`
	Stalled    float64  `json:"stalled"`
	Watched    float64  `json:"watched"`
	Errors     int      `json:"errors"`
	Starts     int      `json:"starts"`      // viewers whose time to the first frame is known
	SlowStarts int      `json:"slow_starts"` // of these, those who waited longer than 2 s
	FirstFrame *float64 `json:"first_frame"` // the mean, as the following; nil: not known
	Bitrate    *float64 `json:"bitrate"`     // bit/s
	Latency    *float64 `json:"latency"`
}

// EdgeViewers are the viewers whose latest segment came from one edge.
type EdgeViewers struct {
	Edge    string  `json:"edge"`
	Viewers int     `json:"viewers"`
	Quality Quality `json:"quality"`
	Error   string  `json:"error,omitempty"` // why its viewers are missing
}

// ChannelViewers are the viewers of one channel.
type ChannelViewers struct {
	Channel    string         `json:"channel"`
	Viewers    int            `json:"viewers"`
	Exact      bool           `json:"exact"`
	Quality    Quality        `json:"quality"`
	Renditions map[string]int `json:"renditions"`
	Countries  map[string]int `json:"countries"` // without the viewers whose country is not known
	Edges      []EdgeViewers  `json:"edges"`
}

// NetworkViewers are the viewers in one network whose players report.
type NetworkViewers struct {
	Network string        `json:"network"`
	Quality Quality       `json:"quality"`
	Edges   []EdgeViewers `json:"edges"`
}

// A PlayerError is an error that a player has reported.
type PlayerError struct {
	At      time.Time `json:"at"`
	Edge    string    `json:"edge"`
	Channel string    `json:"channel"`
	Network string    `json:"network"`
	Code    string    `json:"code"`
}

// A ViewerHistory is the number of viewers in the last hour.
type ViewerHistory struct {
	Step    Seconds   `json:"step"`
	Start   time.Time `json:"start"`   // of the first number
	Viewers []*int    `json:"viewers"` // nil: not known
}

// ViewerDays are totals by day, then by channel.
type ViewerDays struct {
	Days     []ViewerDay `json:"days"`
	Warnings []string    `json:"warnings,omitempty"` // why totals may be missing, or may be lost at a restart
}

// A ViewerDay is the totals of one channel on one day in UTC, over all edges.
type ViewerDay struct {
	Day     string    `json:"day"`
	Channel string    `json:"channel"`
	Peak    int       `json:"peak"`
	PeakAt  time.Time `json:"peak_at"`
	Hours   float64   `json:"hours"`
	Bytes   int64     `json:"bytes"`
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
