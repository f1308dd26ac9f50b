package origin

import (
	"errors"
	"io"

	"weir/internal/storage/seglog"
)

// A channelLog reads a channel's media from disk. A restart with new settings closes the log under its readers: viewers,
// the archive and the other origin of a pair. They go on with the channel that has reopened it.
type channelLog struct{ c *channel }

// ReadBody implements [weir/origin/internal/storage/recording.Source]. It waits for a restart, which needs the channel's lock,
// so the caller must not hold that.
func (l channelLog) ReadBody(at seglog.Ref, w io.Writer) error {
	c := l.c
	for {
		err := c.recorder.ReadBody(at, w) // a closed log writes nothing
		if !errors.Is(err, seglog.ErrClosed) || !c.leaves.Load() {
			return err
		}
		<-c.left
		c = c.successor.Load()
		if c == nil {
			return err
		}
	}
}
