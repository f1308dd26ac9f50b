package restream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/internal/transport/outside"
	"weir/origin/internal/output/frames"
)

const (
	timeout = 10 * time.Second // for connecting, and for each write
	// The pause after a failure doubles from firstPause to lastPause, unless the connection has lasted for steadyAfter.
	firstPause, lastPause = time.Second, 15 * time.Second
	steadyAfter           = 10 * time.Second
)

// A sink is a connection to a target.
type sink interface {
	// send sends a chunk whose times are those of the clock, and returns how many bytes that took.
	send(ctx context.Context, c *frames.Chunk, clock *clock) (int, error)
	// Close may be called while send runs, and again.
	Close() error
}

// An output pushes one channel to one target.
type output struct {
	channel, text string
	finder        media.Finder
	log           *slog.Logger
	stop          func() // nil: it does not run; only the Restreamer's goroutine uses it

	mu    sync.Mutex // guards state
	state api.Output
}

func (o *output) status() api.Output {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.state
}

func (o *output) change(f func(*api.Output)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f(&o.state)
}

// enter changes the state, and logs what is new.
func (o *output) enter(state, why string) {
	o.change(func(s *api.Output) {
		if s.State == state && s.Error == why {
			return
		}
		switch {
		case state == api.Failing && s.State != state:
			o.log.Warn("an output cannot push, retrying", "channel", o.channel, "target", s.Target, "error", why)
		case state == api.Pushing:
			o.log.Info("an output pushes", "channel", o.channel, "target", s.Target, "rendition", s.Rendition)
		}
		if s.State != state {
			s.Since = time.Now()
		}
		s.State, s.Error = state, why
	})
}

// turn starts or stops the output, unless it is so already. A stop takes only moments.
func (o *output) turn(ctx context.Context, running *sync.WaitGroup, on bool) {
	switch {
	case on && o.stop == nil:
		ctx, cancel := context.WithCancel(ctx)
		done := make(chan struct{})
		o.stop = func() { cancel(); <-done }
		o.change(func(s *api.Output) { s.Target = harmless(o.text) })
		o.enter(api.Waiting, "")
		running.Go(func() {
			defer close(done)
			o.run(ctx)
		})
	case !on:
		if o.stop != nil {
			o.stop()
		}
		o.stop = nil
		o.change(func(s *api.Output) { s.Target = harmless(o.text) })
		o.enter(api.Elsewhere, "")
	}
}

// run pushes until ctx is done.
func (o *output) run(ctx context.Context) {
	t, err := Parse(o.text)
	if err = cmp.Or(err, outside.Check()); err != nil {
		o.enter(api.Failing, err.Error())
		return
	}
	in := &reader{finder: o.finder, channel: o.channel, target: t}
	for pause := time.Duration(0); backoff.Sleep(ctx, backoff.Jitter(pause)); {
		lasted, err := o.push(ctx, t, in)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errOffAir):
			o.enter(api.Waiting, "")
			pause = firstPause
			continue
		case lasted > steadyAfter:
			pause = 0
		}
		o.change(func(s *api.Output) { s.Failures++ })
		o.enter(api.Failing, t.explain(err))
		pause = backoff.Next(pause, firstPause, lastPause)
	}
}

// push connects once the channel has media, and sends them until either fails. It returns how long it was connected.
func (o *output) push(ctx context.Context, t *Target, in *reader) (_ time.Duration, failed error) {
	defer contain(&failed)
	ctx, cancel := context.WithCancel(ctx)
	var reading sync.WaitGroup
	defer reading.Wait()
	defer cancel()
	if err := in.start(ctx); err != nil {
		return 0, err
	}
	o.change(func(s *api.Output) { s.Rendition = in.track })
	chunks := make(chan arrival) // so one is read while another is sent
	var readErr error
	reading.Go(func() {
		defer close(chunks)
		defer contain(&readErr)
		readErr = in.follow(ctx, chunks)
	})
	var to sink
	var clock clock
	var began time.Time
	for a := range chunks {
		if to == nil {
			var err error
			if to, err = t.dial(ctx); err != nil {
				return 0, err
			}
			defer to.Close()
			defer context.AfterFunc(ctx, func() { _ = to.Close() })()
			began = time.Now()
		}
		n, err := to.send(ctx, clock.admit(a.Chunk, a.behind), &clock)
		o.change(func(s *api.Output) { s.Bytes += int64(n) })
		if err != nil {
			return time.Since(began), err
		}
		if n > 0 { // only now, as some servers refuse a key by closing the connection
			o.enter(api.Pushing, "")
		}
	}
	return 0, readErr
}

// contain is deferred, and makes a panic the failure of one output. Libraries parse what encoders and targets send.
func contain(err *error) {
	if v := recover(); v != nil {
		*err = fmt.Errorf("BUG: the output panicked: %v", v)
	}
}

func (t *Target) dial(ctx context.Context) (sink, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch t.scheme {
	case "srt":
		return dialSRT(ctx, t)
	case "udp":
		return dialUDP(ctx, t)
	}
	return dialRTMP(ctx, t)
}
