package origin

import (
	"cmp"
	"context"
	"sync"
	"time"

	"weir/origin/internal/storage/archive"
	"weir/origin/internal/storage/dvr"
)

const (
	// askStartsEvery is how often an origin asks each other one where its recordings begin.
	askStartsEvery = 10 * time.Second
	startsTimeout  = 2 * time.Second
)

// RecordedSince returns when the recording of each channel begins: the earliest of what this origin, its peer, its fleet
// and the bucket have. It may wait for those. It leaves a channel out rather than name a time that is too late.
func (o *Origin) RecordedSince(ctx context.Context) map[string]time.Time {
	starts, known := o.otherStarts.of(ctx, o.startSources())
	if !known {
		return nil
	}
	starts.Merge(o.ownStarts())
	all := map[string]time.Time{}
	for name, start := range starts {
		switch {
		case !start.Archived:
			all[name] = start.At
		case o.opts.Bucket != nil:
			at, err := o.archive.Start(ctx, name, start.At)
			if err == nil { // else the archive warns of its bucket
				all[name] = at
			}
		}
	}
	return all
}

// ownStarts returns where the recordings on this origin's disk begin.
func (o *Origin) ownStarts() dvr.Starts {
	all := dvr.Starts{}
	for name, c := range *o.channels.Load() {
		if at := c.pub.View.RecordedSince(); !at.IsZero() {
			all[name] = dvr.Start{At: at, Archived: c.pub.Config.Archive > 0}
		}
	}
	return all
}

// A startSource asks another origin where its recordings begin.
type startSource func(context.Context) (dvr.Starts, error)

// startSources returns one for each other origin, by its name in the fleet. That of the peer has no name.
func (o *Origin) startSources() map[string]startSource {
	all := map[string]startSource{}
	if link := o.link.Load(); link.Active() {
		all[""] = link.PeerStarts
	}
	if o.opts.Others != nil {
		for name, client := range o.opts.Others() {
			all[name] = func(ctx context.Context) (dvr.Starts, error) { return archive.FetchStarts(ctx, client) }
		}
	}
	return all
}

// otherStarts remembers where the recordings of other origins begin.
type otherStarts struct {
	mu       sync.Mutex // is held while they are asked
	byOrigin map[string]*heardStarts
}

// heardStarts is the last response of an origin. It stands while that is away, since a start only moves on.
type heardStarts struct {
	starts dvr.Starts // nil: it has never responded
	asked  time.Time
}

// of returns the earliest starts of some origins, and reports whether each of them has told its own.
func (s *otherStarts) of(ctx context.Context, sources map[string]startSource) (all dvr.Starts, known bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	heard := map[string]*heardStarts{}
	var asking sync.WaitGroup
	for name, ask := range sources {
		h := cmp.Or(s.byOrigin[name], &heardStarts{})
		heard[name] = h
		if time.Since(h.asked) >= askStartsEvery {
			asking.Go(func() { h.renew(ctx, ask) })
		}
	}
	asking.Wait()
	s.byOrigin = heard
	all = dvr.Starts{}
	for _, h := range heard {
		if h.starts == nil {
			return nil, false
		}
		all.Merge(h.starts)
	}
	return all, true
}

func (h *heardStarts) renew(ctx context.Context, ask startSource) {
	ctx, cancel := context.WithTimeout(ctx, startsTimeout)
	defer cancel()
	h.asked = time.Now()
	starts, err := ask(ctx)
	if err == nil { // else the pair or the fleet reports the origin that is away
		h.starts = starts
	}
}
