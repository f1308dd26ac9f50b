package swarm

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"syscall"
	"time"

	"weir/internal/base/backoff"
	"weir/node/system/machine"
)

// A Machine is one load generator, and how busy it was.
type Machine struct {
	Name      string
	Share     Share
	Cores     int
	Offset    int             // the second of the result in which it started
	Early     time.Duration   // how long before its last viewer was to leave it stopped
	CPU       []float64       // each second: the part of its cores that the generator used
	Lag       []time.Duration // each second: the longest that a viewer who could run waited for a core
	Link      []float64       // each second: the part of its link's speed that the machine received; 0 if that is not known
	PeakBytes int64           // the most that it received in a second
	NoSockets int64           // connections that failed for want of open files or ports
}

// From these levels on, a generator's own delays are a large part of what it measures.
const (
	busyCPU  = 0.9
	busyLag  = 250 * time.Millisecond
	busyLink = 0.9
)

// warnings returns how the machine was the bottleneck, if it was.
func (m Machine) warnings() (all []string) {
	if busy, worst := m.secondsAtFullCPU(0, len(m.CPU)); busy > 0 {
		all = append(all, fmt.Sprintf("the load generator %s was short of CPU for %d s, and delayed viewers by up to %s: slow starts and stalls may be its own; spread the viewers over more machines (--share)",
			m.Name, busy, ms(worst)))
	}
	if full := m.secondsAtFullLink(0, len(m.Link)); full > 0 {
		all = append(all, fmt.Sprintf("the link of the load generator %s was full for %d s: slow starts and stalls may be its own; spread the viewers over more machines (--share)",
			m.Name, full))
	}
	if m.NoSockets > 0 {
		all = append(all, fmt.Sprintf("the load generator %s had no open file or port for %d connections: raise ulimit -n and net.ipv4.ip_local_port_range, or use more machines (--share)",
			m.Name, m.NoSockets))
	}
	return all
}

// secondsAtFullCPU returns in how many of its seconds from one to before another the machine was short of CPU, and the
// longest wait for a core in them.
func (m Machine) secondsAtFullCPU(from, to int) (n int, worst time.Duration) {
	for i := max(0, from); i < min(to, len(m.CPU), len(m.Lag)); i++ {
		if m.CPU[i] >= busyCPU || m.Lag[i] >= busyLag {
			n++
		}
		worst = max(worst, m.Lag[i])
	}
	return n, worst
}

func (m Machine) secondsAtFullLink(from, to int) (n int) {
	for i := max(0, from); i < min(to, len(m.Link)); i++ {
		if m.Link[i] >= busyLink {
			n++
		}
	}
	return n
}

// A gauge measures the load generator itself.
type gauge struct {
	at   time.Time     // of the last reading
	used time.Duration // CPU time until then

	network *machine.Sampler
	link    float64 // the part of its speed that was in use at the last reading

	mu        sync.Mutex
	lag       time.Duration // guarded by mu; the longest since the last reading
	noSockets int64         // guarded by mu
}

// start probes how long a goroutine waits for a core, whether viewers or other processes have it. It stops with ctx,
// or at the plan's end, when all viewers close their connections at once and nothing is measured any more.
func (g *gauge) start(ctx context.Context, end time.Time) {
	const every = 50 * time.Millisecond
	g.at, g.used = time.Now(), cpuTime()
	g.network = machine.NewSampler("/", "")
	go func() {
		for {
			due := time.Now().Add(every)
			backoff.Sleep(ctx, every)
			runtime.Gosched() // a timer's goroutine skips the queue in which viewers wait
			if ctx.Err() != nil || time.Now().After(end) {
				return
			}
			g.waited(time.Since(due))
		}
	}()
}

func (g *gauge) waited(d time.Duration) { g.mu.Lock(); g.lag = max(g.lag, d); g.mu.Unlock() }

// failed notes a request that failed, if this machine was the reason.
func (g *gauge) failed(err error) {
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, syscall.EADDRNOTAVAIL) {
		g.mu.Lock()
		g.noSockets++
		g.mu.Unlock()
	}
}

// readLink measures what the machine receives, for the next call of read.
func (g *gauge) readLink() {
	if use := g.network.Use(); use.Link > 0 {
		g.link = float64(use.Received) / float64(use.Link)
	}
}

// read brings m up to so many seconds, in the last of which it received bytes.
func (g *gauge) read(m *Machine, seconds int, bytes int64) {
	now, used := time.Now(), cpuTime()
	over := max(now.Sub(g.at), time.Second).Seconds()
	cpu := (used - g.used).Seconds() / over / float64(m.Cores)
	g.at, g.used = now, used
	g.mu.Lock()
	defer g.mu.Unlock()
	for len(m.CPU) < seconds {
		m.CPU, m.Lag = append(m.CPU, cpu), append(m.Lag, g.lag)
		m.Link = append(m.Link, g.link)
	}
	g.lag, m.NoSockets, m.PeakBytes = 0, g.noSockets, max(m.PeakBytes, int64(float64(bytes)/over))
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for wrong arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
