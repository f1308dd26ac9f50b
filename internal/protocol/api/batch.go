package api

import (
	"context"
	"net/http"
)

// MaxBatch is how many bytes a [ChannelBatch] may have.
const MaxBatch = 4 << 20

// A ChannelBatch is one change to many channels.
type ChannelBatch struct {
	Channels []string `json:"channels"`         // their names
	Remove   bool     `json:"remove,omitempty"` // true removes them, and allows no other change
	// The config keys to set, of on_air, on_demand, linger, ladder, codec, preset, target_duration, low_latency, dvr and
	// archive. A key that is null gets its default.
	Settings   Settings `json:"settings,omitempty"`
	Hidden     *bool    `json:"hidden,omitempty"`      // whether the catalogue and apps' lists leave them out
	AddTags    []string `json:"add_tags,omitempty"`    // the groups that they join
	RemoveTags []string `json:"remove_tags,omitempty"` // the groups that they leave
}

// A BatchResult says what became of a [ChannelBatch].
type BatchResult struct {
	Done     int               `json:"done"`               // how many channels are as requested now
	Refused  map[string]string `json:"refused,omitempty"`  // why each of the others is unchanged, by its name
	Warnings []string          `json:"warnings,omitempty"` // where a change does less than it seems to
}

// ChangeChannels changes or removes many channels.
func (c *Client) ChangeChannels(ctx context.Context, b ChannelBatch) (a BatchResult, err error) {
	_, err = c.request(ctx, http.MethodPost, ChannelsPath+"-batch", b, &a)
	return a, err
}
