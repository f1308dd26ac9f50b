package evening

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/base/backoff"
)

const (
	startWith   = 5 * time.Second  // of media in the buffer, which takes three segments
	startWithin = 20 * time.Second // of the first request
	maxAhead    = 15 * time.Second // a player stops reading while it holds more
)

var (
	errLeft    = errors.New("the viewer has left")
	errStalled = errors.New("playback stalls")
	errNoStart = fmt.Errorf("playback does not start within %v", startWithin)
)

// A plan is what a viewer does with one title.
type plan struct {
	kind   string // the row of the table
	path   string
	seek   float64       // where in a video they begin, from 0 to 1
	length time.Duration // of a video
	from   time.Time     // where catch-up begins
	stay   time.Duration // from the first media on
	pause  time.Duration // in the middle of their stay, which it prolongs
	begins func()        // is called at the first media; may be nil
}

// A buffer is that of a player for one track. It ends the viewing when it runs empty.
type buffer struct {
	plan
	fail   context.CancelCauseFunc
	alarm  *time.Timer
	first  time.Time     // when the first media arrived
	loaded time.Duration // of media
	dry    time.Time     // when it runs empty; zero: it does not play yet
	paused bool
}

func newBuffer(p plan, fail context.CancelCauseFunc) *buffer {
	return &buffer{plan: p, fail: fail, alarm: time.AfterFunc(startWithin, func() { fail(errNoStart) })}
}

func (b *buffer) close() { b.alarm.Stop() }

// put adds media of a length. It returns when the player wants more, or with the reason why it wants none.
func (b *buffer) put(ctx context.Context, length time.Duration) error {
	now := time.Now()
	if b.first.IsZero() {
		b.first = now
		if b.begins != nil {
			b.begins()
		}
	}
	b.loaded += length
	switch {
	case now.Sub(b.first) >= b.stay:
		return errLeft
	case b.loaded < startWith:
		return nil
	case b.dry.IsZero():
		b.dry = now.Add(b.loaded)
		b.alarm.Stop()
		b.alarm = time.AfterFunc(b.loaded, func() { b.fail(errStalled) })
	default:
		b.dry = b.dry.Add(length)
	}
	var wait time.Duration
	if ahead := b.dry.Sub(now); ahead > maxAhead {
		wait = ahead - maxAhead + time.Second // it reads in bursts
	}
	if b.pause > 0 && !b.paused && now.Sub(b.first) >= b.stay/2 {
		b.paused = true
		b.dry = b.dry.Add(b.pause)
		b.stay += b.pause
		wait += b.pause
	}
	b.alarm.Reset(b.dry.Sub(now))
	if wait > 0 {
		backoff.Sleep(ctx, wait)
	}
	return context.Cause(ctx)
}
