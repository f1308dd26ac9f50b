package added

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"weir/internal/storage/records"
)

// extraTimeKind is that of the records with an [ExtraTime], by channel.
const extraTimeKind = "extra_time"

// An ExtraTime moves the end of an event that a config file defines. It holds while the file has the planned end.
type ExtraTime struct {
	Planned time.Time `json:"planned"`
	End     time.Time `json:"end"`
}

// ExtraTime returns that of a channel, or zero.
func (c *Channels) ExtraTime(name string) ExtraTime {
	found, _ := c.extraTimes.Load(name)
	x, _ := found.(ExtraTime)
	return x
}

// SetExtraTime replaces that of a channel.
func (c *Channels) SetExtraTime(name string, x ExtraTime) error {
	c.fetch()
	ctx := context.Background()
	was, err := c.opts.Records.Get(ctx, extraTimeKind, name)
	if err == nil {
		err = c.opts.Records.Write(ctx, records.Change{Kind: extraTimeKind, Key: name, Value: compact(x), Replaces: was.Version})
	}
	if err != nil {
		return fmt.Errorf("channel %s: store its extra time: %w", name, err)
	}
	return c.extraFeed.Sync(ctx)
}

// applyExtraTimes puts a page of such records in force.
func (c *Channels) applyExtraTimes(page []records.Record) {
	for _, r := range page {
		var x ExtraTime
		if json.Unmarshal(r.Value, &x) != nil {
			x = ExtraTime{} // a removal, or the form of a later release
		}
		c.extraTimes.Store(r.Key, x)
		c.touch(r.Key)
	}
}
