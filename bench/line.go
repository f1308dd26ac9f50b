package bench

import (
	"context"
	"io"
	"sync"
	"time"
)

// A line is a viewer's slow access line, which all their downloads share. A nil line has no limit.
type line struct {
	speed int64 // bit/s

	mu   sync.Mutex
	free time.Time // when it has carried all that it was given
}

// pace returns a writer to w that takes as long as the line would. The body is read no faster, so an edge sees a
// slow client.
func (l *line) pace(ctx context.Context, w io.Writer) io.Writer {
	if l == nil {
		return w
	}
	return writerFunc(func(p []byte) (int, error) {
		if len(p) == 0 {
			return 0, nil
		}
		now := time.Now()
		l.mu.Lock()
		// A timer that fires a little late must not make the line slower.
		if now.Sub(l.free) > time.Millisecond {
			l.free = now
		}
		l.free = l.free.Add(time.Duration(len(p)) * 8 * time.Second / time.Duration(l.speed))
		wait := l.free.Sub(now)
		l.mu.Unlock()
		if err := pause(ctx, wait); err != nil {
			return 0, err
		}
		return w.Write(p)
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
