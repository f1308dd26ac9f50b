package records

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// probeLife is for how long a disk that has responded is trusted.
const probeLife = 50 * time.Millisecond

// A probe keeps callers from a mapped file while its disk hangs. A goroutine that waits in a system call delays no other.
// One that waits in a page fault cannot be preempted, so the next garbage collection stops the whole process.
type probe struct {
	read func() error

	mu      sync.Mutex    // guards the rest
	done    chan struct{} // is closed when the last read has ended
	running bool
	ended   time.Time
}

// await returns nil once the disk has responded.
func (p *probe) await(ctx context.Context) error {
	select {
	case <-p.start():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("its disk does not respond: %w", context.Cause(ctx))
	}
}

// start starts a read, unless the last one is recent or still runs.
func (p *probe) start() (done <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running && time.Since(p.ended) > probeLife {
		p.running, p.done = true, make(chan struct{})
		go p.run()
	}
	return p.done
}

func (p *probe) run() {
	_ = p.read() // an error is a response too, and the transaction reports those that matter
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running, p.ended = false, time.Now()
	close(p.done)
}
