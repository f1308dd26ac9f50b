package reach

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// pulseLasts is for how long a response shows that an edge is alive. It bounds the probes to 20 a second.
	pulseLasts   = 50 * time.Millisecond
	pulseTimeout = time.Second
	// watchedFor is for how long an edge counts as having viewers after one has asked for its pulse.
	watchedFor = 15 * time.Second
)

// A Pulse tells whether an edge is alive at this moment. VLC ends at one segment that it cannot load, and FFmpeg waits for
// a silent host for up to minutes, so a periodic check comes too late for them. A Pulse probes when it is asked, once
// for all who ask together.
type Pulse struct {
	probe func(context.Context) error

	asked     atomic.Int64 // when a viewer last had it probed, in Unix nanoseconds
	responded atomic.Int64 // likewise, when a probe last succeeded
	stopped   atomic.Int64 // likewise, when the first of the probes ended that have failed in a row; 0: the last one has not

	mu      sync.Mutex
	running chan struct{} // guarded by mu; closed when the probe has ended; nil: none runs
}

// NewPulse returns the Pulse of an edge that has just been reached.
func NewPulse(probe func(context.Context) error) *Pulse { return &Pulse{probe: probe} }

// IsFresh reports whether the edge has responded a moment ago. If not, it has the edge probed, and does not wait.
func (p *Pulse) IsFresh(now time.Time) bool {
	if now.UnixNano()-p.responded.Load() < int64(pulseLasts) {
		return !p.HasStopped()
	}
	p.asked.Store(now.UnixNano())
	p.start()
	return false
}

// Await reports whether the edge is alive, within a second.
func (p *Pulse) Await(ctx context.Context) bool {
	if p.IsFresh(time.Now()) {
		return true
	}
	select {
	case <-p.start():
		return !p.HasStopped()
	case <-ctx.Done():
		return false
	}
}

// HasStopped reports whether the last probe has failed.
func (p *Pulse) HasStopped() bool { return p.stopped.Load() != 0 }

// StoppedFor returns for how long the probes have been failing.
func (p *Pulse) StoppedFor(now time.Time) time.Duration {
	if since := p.stopped.Load(); since != 0 {
		return now.Sub(time.Unix(0, since))
	}
	return 0
}

// Watch has an edge probed that has viewers, or whose pulse has stopped. Call it a few times a second. It does not wait.
func (p *Pulse) Watch(now time.Time) {
	if p.HasStopped() || now.UnixNano()-p.asked.Load() < int64(watchedFor) {
		p.start()
	}
}

// start returns a channel that is closed when the running probe, or else a new one, has ended.
func (p *Pulse) start() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil {
		p.running = make(chan struct{})
		go p.run()
	}
	return p.running
}

func (p *Pulse) run() {
	ctx, cancel := context.WithTimeout(context.Background(), pulseTimeout)
	defer cancel()
	if err := p.probe(ctx); err != nil {
		p.stopped.CompareAndSwap(0, time.Now().UnixNano())
	} else {
		p.responded.Store(time.Now().UnixNano())
		p.stopped.Store(0)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.running)
	p.running = nil
}
