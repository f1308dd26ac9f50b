package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"weir/internal/storage/records"
)

// kindRemoval is the kind of the records that say when a fleet's channel was last removed. The key is its name.
const kindRemoval = "dvr-removal"

// RemoveFromFleet hides what the disks of a fleet have of a channel from a later channel of that name. Its former origins
// keep their part until that expires.
func (a *Archive) RemoveFromFleet(c *Channel, at time.Time) error {
	for _, r := range c.renditions() { // dates can run ahead
		at = later(at, r.Live.Latest().Edge)
	}
	r, err := a.opts.Records.Get(a.ctx, kindRemoval, c.Name)
	if err != nil {
		return err
	}
	return a.opts.Records.Write(a.ctx, records.Change{Kind: kindRemoval, Key: c.Name, Value: fmt.Append(nil, at.UnixMilli()), Replaces: r.Version})
}

// removedFromFleet returns the time of a channel's last removal; zero: there was none.
func (a *Archive) removedFromFleet(ctx context.Context, channel string) (time.Time, error) {
	r, err := a.opts.Records.Get(ctx, kindRemoval, channel)
	if err != nil || r.Value == nil {
		return time.Time{}, err
	}
	var millis int64
	if err := json.Unmarshal(r.Value, &millis); err != nil {
		return time.Time{}, fmt.Errorf("the record of the removal of channel %s: %w", channel, err)
	}
	return time.UnixMilli(millis), nil
}
