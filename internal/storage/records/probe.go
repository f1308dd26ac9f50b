package records

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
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

// maxPreloaded is the size of the largest file that is kept in the page cache, since each probe walks all its pages.
const maxPreloaded = 64 << 20

// probeFile returns once the disk of a file has responded. A small file is then in memory, so that the next transactions
// wait in no page fault even if the disk stops.
func probeFile(name string) error { return errors.Join(preload(name), readUncached(name)) }

// preload has the kernel read those pages of a small file that it has not cached. Sending them to the null device copies
// nothing, and unlike mlock needs no privilege.
func preload(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() > maxPreloaded {
		return err
	}
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer null.Close()
	for {
		n, err := unix.Sendfile(int(null.Fd()), int(f.Fd()), nil, maxPreloaded)
		if n <= 0 && !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// readUncached reads the start of a file from the disk itself.
func readUncached(name string) error {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_DIRECT, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	aligned, err := unix.Mmap(-1, 0, os.Getpagesize(), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return err
	}
	_, err = f.Read(aligned)
	return errors.Join(err, unix.Munmap(aligned))
}
