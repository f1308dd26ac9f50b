package origin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/recording"
)

// maxAhead is how long a channel without a log waits so that its numbers do not go back.
const maxAhead = 6 * time.Second

// Reconfigure puts what [Origin.Configure] says of a live channel in force now. If the channel has started with other
// settings, it alone restarts as it would with its origin: its DVR stays, and viewers get one discontinuity.
func (o *Origin) Reconfigure(name string) {
	c := o.channel(name)
	if c == nil || c.in.State() != StateLive || c.yielded() || fixed(c.pub.Config) == fixed(o.channelConfig(name)) {
		return
	}
	wasLeaving := c.leaves.Swap(true)
	if wasLeaving {
		return
	}
	o.restarts.Add(1)
	done, left := make(chan struct{}), sync.OnceFunc(func() { close(c.left) })
	go func() {
		defer close(done)
		defer time.AfterFunc(maxAhead+recording.CloseTimeout, left).Stop() // the disk may hang
		goesOn := o.restart(c)
		left()
		if goesOn {
			o.Reconfigure(name) // it may have been configured again meanwhile
		}
	}()
	wait(done, time.After(recording.CloseTimeout))
}

// viewed returns a channel for a viewer, who waits while it restarts: its playlists would be 410 and its segments 404.
func (reg *registry) viewed(ctx context.Context, name string) *channel {
	c := reg.channel(name)
	if c == nil || !c.leaves.Load() {
		return c
	}
	select {
	case <-c.left:
	case <-ctx.Done():
	}
	return reg.channel(name)
}

// A responder responds to a viewer.
type responder = func(context.Context, *web.Request) (response.Kind, *web.Response, error)

// acrossRestarts repeats a request that is 404 or 410 if a channel has begun to restart meanwhile: it may have read the old one.
func (reg *registry) acrossRestarts(respond responder) responder {
	return func(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
		before := reg.restarts.Load()
		kind, resp, err := respond(ctx, req)
		if reg.restarts.Load() == before || err != nil || resp.Status != http.StatusNotFound && resp.Status != http.StatusGone {
			return kind, resp, err
		}
		resp.Close()
		return respond(ctx, req)
	}
}

// fixed returns the settings that a channel reads only when it starts.
func fixed(c Channel) string {
	c.Encoders, c.ReturnAfter, c.Silent = nil, 0, 0
	return fmt.Sprint(c)
}

// restart replaces a channel with what its log on disk has. It reports false if the origin has stopped.
func (reg *registry) restart(c *channel) bool {
	c.seal(time.Now())
	c.pub.View.Dismiss()
	tenure, checkpoint := c.in.Tenure(), Moves{reg}.Checkpoint(c.name)
	var from *recording.Restored
	if c.recorder != nil {
		var err error
		if from, err = reg.store.Reopen(c.recorder, reg.recording(c.name, "")); errors.Is(err, recording.ErrEnded) {
			return false
		}
		reg.noteLost(c.name, err)
	}
	if from == nil && tenure == nil { // short segments may have used the numbers that follow from the clock
		c.mu.Lock()
		ahead := packager.AheadOfClock(c.pub.Renditions().Next(), time.Now())
		c.mu.Unlock()
		time.Sleep(min(ahead, maxAhead))
	}
	reg.mu.Lock()
	reg.release(c)
	reg.memory.Reserve(c.name, &c.memory.Ticket, time.Now())
	var failed error
	switch {
	case from == nil && tenure == nil:
		reg.replaceChannels(func(m map[string]*channel) { delete(m, c.name) })
	case from == nil: // in one step, or an upload or the fleet would start it without its checkpoint
		next := reg.startChannel(c.name, byFleet)
		failed = reg.continueFrom(next, tenure.Generation, checkpoint, false)
		reg.replaceChannels(func(m map[string]*channel) { m[c.name] = next })
	default:
		if c.pub.Config.PartTarget != reg.channelConfig(c.name).PartTarget {
			from.Channel.Part = 0 // it is learned anew
		}
		if c.pub.Config.DVR != reg.channelConfig(c.name).DVR {
			from.Depth = recording.DepthState{} // an operator has confirmed the new one
		}
		next := reg.restoreFrom(c.name, from, time.Now())
		next.by = c.by
		if reg.link.Load() != nil {
			next.mu.Lock()
			reg.assignRole(next, time.Now())
			next.mu.Unlock()
		}
		reg.replaceChannels(func(m map[string]*channel) { m[c.name] = next })
		c.successor.Store(next)
	}
	reg.mu.Unlock()
	c.pub.Log.Info("channel restarts with new settings")
	if failed != nil {
		c.pub.Log.Warn("channel cannot continue where it was before its restart", "error", failed)
	}
	return true
}
