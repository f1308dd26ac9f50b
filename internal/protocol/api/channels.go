package api

import (
	"context"
	"net/http"
	"net/url"
)

// The values of [Channel.Status] besides [Live], [Waiting], [Idle], [Ended] and [Removed].
const (
	Failing = "failing" // it should be on air, and publishes nothing
	Stopped = "stopped" // an operator or the config file has stopped its encoder
)

// Statuses are the values of [Channel.Status], in the order of a list that is sorted by them.
var Statuses = []string{Live, Failing, Waiting, Idle, Stopped, Ended, Removed}

// WithProblems is the value of the parameter state that lists the channels which have [Channel.Problems].
const WithProblems = "problem"

// ChannelCounts sum up all channels, whatever a list is filtered by.
type ChannelCounts struct {
	All      int            `json:"all"`      // The number of channels.
	Statuses map[string]int `json:"statuses"` // How many have each status. A status that none has is left out.
	Problems int            `json:"problems"` // How many have a problem.
	BitRate  int64          `json:"bit_rate"` // The bits a second of all renditions of the live ones.
	Bytes    int64          `json:"bytes"`    // The memory of their media.
}

// SourceNone is the [Definition.Source] of a channel that neither the config file nor the API defines.
const SourceNone = "none"

// NewChannel is the [Definition.Version] of a name that no channel has.
const NewChannel = "new"

// Settings are keys of a channel as the config file has them, such as input, ladder, dvr and title. The API refuses the
// keys of schedules, and inputs that are files, devices or args:.
type Settings map[string]any

// A Definition is how a channel is set up. No secret is in it.
type Definition struct {
	Name string `json:"channel"` // The channel's name.
	// What defines it: the config file, the API, or nothing, if a publisher has started it or it does not exist.
	Source   string   `json:"source" enum:"file,api,none"`
	Version  string   `json:"version"`            // To send beside the settings of a change. It is "new" if no channel has the name.
	Settings Settings `json:"settings"`           // Its own settings. An input has *** for each secret, and keeps the secret if it is sent back unchanged.
	Defaults Settings `json:"defaults"`           // Every key that the API takes, with the value that holds where the settings lack it.
	Warnings []string `json:"warnings,omitempty"` // Which settings do nothing, or cannot be used here.
}

// Definition returns how a channel is set up, also for a name that no channel has.
func (c *Client) Definition(ctx context.Context, name string) (a Definition, err error) {
	_, err = c.request(ctx, http.MethodGet, channelPath(name)+"/encoder", nil, &a)
	return a, err
}

// FindChannels returns the channels that the parameters q, state, order, offset and limit select.
func (c *Client) FindChannels(ctx context.Context, query url.Values) (a Channels, err error) {
	_, err = c.request(ctx, http.MethodGet, ChannelsPath+"?"+query.Encode(), nil, &a)
	return a, err
}
