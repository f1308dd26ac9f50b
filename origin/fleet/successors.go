package fleet

import (
	"context"
	"slices"
	"time"

	"weir/internal/base/backoff"
)

// An origin that stops is alone in having its last segments, and viewers learn of those from the first playlists of the
// next origin. So it waits for these playlists.

const (
	// successorsWithin is how long the next origins may delay a stop.
	successorsWithin = 10 * time.Second
	checkOnAirEvery  = 200 * time.Millisecond
)

// OnAir returns the channels of which this node lists recent segments.
func (f *Fleet) OnAir() []string {
	if f.o.OnAir == nil {
		return nil
	}
	return slices.DeleteFunc(f.o.Origin.RunningChannels(), func(channel string) bool { return !f.o.OnAir(channel) })
}

// AwaitSuccessors waits until those of some channels that have left this node are on air at their next origins. It does
// not wait for an origin that is dead or is stopping.
func (f *Fleet) AwaitSuccessors(ctx context.Context, channels []string) {
	v, moved := f.view.Load(), map[string][]string{}
	for _, channel := range channels {
		if group := v.placed.Get(channel).value.Origin; group != v.here {
			moved[group] = append(moved[group], channel)
		}
	}
	for channel, err := range f.callGroups(ctx, airings, moved, successorsWithin+2*checkOnAirEvery) {
		if err != nil {
			f.faults.Any("successor").Warn(f.o.Log, "stopping: a channel's next origin has not continued it, so viewers may miss its last segment", "channel", channel, "error", err)
		}
	}
}

// awaitOnAir responds to [Fleet.AwaitSuccessors] for one channel.
func (f *Fleet) awaitOnAir(ctx context.Context, channel string) error {
	ctx, cancel := context.WithTimeout(ctx, successorsWithin)
	defer cancel()
	for !f.o.OnAir(channel) {
		if f.stopping.Load() {
			return errStopping
		}
		if !backoff.Sleep(ctx, checkOnAirEvery) {
			return ctx.Err()
		}
	}
	return nil
}
