package encoder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/encoder/input"
	"weir/internal/base/backoff"
	"weir/internal/protocol/presence"
)

// keepPreloaded is how long a preloaded input waits for its channel.
const keepPreloaded = 15 * time.Second

// A preloaded is a channel that has opened its inputs and does not run yet. Encoder.mu guards it.
type preloaded struct {
	*running
	expiry *time.Timer
}

// CanShare reports whether a channel is on air with an input that another machine may read at the same time. A publisher
// has only one connection, and an account or a host with a limit may have none to spare.
func (e *Encoder) CanShare(channel string) bool {
	e.mu.Lock()
	c := e.channels[channel]
	e.mu.Unlock()
	isLimited := func(in input.Input) bool { return e.env.hosts.allowanceOf(channel, &in).limit > 0 }
	if c == nil || slices.ContainsFunc(c.Inputs, isLimited) {
		return false
	}
	on := c.status().Input
	return on >= 0 && isPreloadable(on, c.Inputs[on])
}

// isPreloadable reports whether weir itself reads the programme from the input at an index. A slate, and a test pattern
// behind another input, only stand in for that.
func isPreloadable(index int, in input.Input) bool {
	return in.Kind != input.Publish && in.Kind != input.Slate && (in.Kind != input.Test || index == 0)
}

// Preload opens the inputs of a channel that another machine still publishes, and returns when one of them could go on
// air. If [Encoder.Replace] adds the channel within some seconds, it starts at once. Otherwise the inputs are closed.
func (e *Encoder) Preload(ctx context.Context, c Channel) error {
	for {
		last := ctx.Err() != nil
		if done, err := e.preloadStep(c, last); done {
			return err
		}
		backoff.Sleep(ctx, tick)
	}
}

// preloadStep opens the inputs that are due, and reports whether the outcome is known. last: the caller waits no longer.
func (e *Encoder) preloadStep(c Channel, last bool) (done bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.channels[c.Name] != nil {
		return true, nil
	}
	if e.ctx == nil {
		return last, errors.New("the encoder does not run")
	}
	p := e.preloaded[c.Name]
	if p == nil || !p.adjust(c) {
		if p, err = e.startPreload(c); err != nil {
			return true, err
		}
	}
	p.expiry.Reset(keepPreloaded)
	opening, err := p.openAhead(e.ctx, time.Now())
	if err != nil && !opening { // one that is only slow stays open, because a node that stops hands its channels over anyway
		e.dropPreloaded(c.Name)
	}
	return last || !opening, err
}

// startPreload replaces the preloaded channel of a name. The caller holds e.mu.
func (e *Encoder) startPreload(c Channel) (*preloaded, error) {
	e.dropPreloaded(c.Name)
	x, err := e.make(c)
	if err != nil {
		return nil, err
	}
	x.began = time.Now()
	p := &preloaded{running: x}
	p.expiry = time.AfterFunc(keepPreloaded, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		if e.preloaded[c.Name] == p {
			e.dropPreloaded(c.Name)
		}
	})
	e.preloaded[c.Name] = p
	return p, nil
}

// dropPreloaded closes the inputs of a channel that has not come. The caller holds e.mu.
func (e *Encoder) dropPreloaded(name string) {
	if p := e.preloaded[name]; p != nil {
		delete(e.preloaded, name)
		p.expiry.Stop()
		p.closeSources()
		e.all.Go(p.workers.Wait)
	}
}

// makeOrPreloaded returns a channel that is ready to start. The caller holds e.mu.
func (e *Encoder) makeOrPreloaded(c Channel) (*running, error) {
	if p := e.preloaded[c.Name]; p != nil && p.adjust(c) {
		return p.running, nil
	}
	return e.make(c)
}

// endPreload lets a channel that starts keep its inputs, if it is the one that was preloaded. The caller holds e.mu.
func (e *Encoder) endPreload(c *running) {
	p := e.preloaded[c.Name]
	if p == nil || p.running != c {
		e.dropPreloaded(c.Name)
		return
	}
	delete(e.preloaded, c.Name)
	p.expiry.Stop()
	now := time.Now()
	c.seen = now         // the other machine has published what the inputs have buffered
	if c.demand != nil { // its viewers come with it
		c.demand.setOpened(now)
		c.demand.note(now, Request{Cache: presence.Unnamed})
	}
}

// openAhead opens inputs as a channel does that has none on air. It returns why none is usable, and whether one still may
// become so.
func (c *channel) openAhead(ctx context.Context, now time.Time) (opening bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := make([]condition, len(c.sources))
	for i, s := range c.sources {
		state[i] = s.condition(now)
	}
	c.open(ctx, now, -1, state, &c.workers)
	for i, s := range c.sources {
		if !isPreloadable(i, s.in) {
			continue
		}
		if c.isUsable(state[i]) {
			return false, nil
		}
		opening = opening || !state[i].failing
		if err == nil {
			err = fmt.Errorf("%s: %s", s.in.String(), cmp.Or(s.refused, s.status().Error, "it has sent no key frame in time"))
		}
	}
	return opening, err
}
