package origin

import (
	"context"
	"errors"
	"time"

	"weir/internal/backoff"
	"weir/internal/seglog"
	"weir/internal/web"
)

// reopenWait is how long a viewer waits for the log of a channel that restarts with new settings.
const reopenWait = 2 * time.Second

// readSegment reads a segment of a channel from disk. A restart closes the channel's log while its playlists are still
// served, so the segment may have to come from the channel that replaces it.
func (reg *registry) readSegment(ctx context.Context, c *channel, at seglog.Ref) (web.Body, error) {
	until := time.Now().Add(reopenWait)
	for {
		body, err := reg.reader.Get(ctx, c.recorder, at)
		if !errors.Is(err, seglog.ErrClosed) || !c.leaves.Load() {
			return body, err
		}
		if time.Now().After(until) || !backoff.Sleep(ctx, 10*time.Millisecond) {
			return nil, err
		}
		c = reg.channel(c.name)
		if c == nil || c.recorder == nil {
			return nil, err
		}
	}
}
