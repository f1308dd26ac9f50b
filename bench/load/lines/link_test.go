package lines

import (
	"context"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/base/backoff"
)

const (
	queueLength = 100                   // packets that wait for the line before one is dropped
	mostInAir   = 10_000                // packets that have been sent, and have yet to arrive
	tooLate     = 50 * time.Millisecond // a packet that the machine delays by more counts as late
)

// A link carries TCP between two TUN devices. It delays both directions by half the round trip, and limits the one
// towards the viewer to the trace's rate. The trace starts with the viewer's first packet.
type link struct {
	trace          *trace
	server, viewer *os.File
	start          func() time.Time // returns when it was first called

	dead            atomic.Bool // all packets are lost
	delivered, late atomic.Int64
}

type packet struct {
	data []byte
	at   time.Time // when it joined the queue, or when it is to arrive
}

func newLink(t *trace, server, viewer *os.File) *link {
	return &link{trace: t, server: server, viewer: viewer, start: sync.OnceValue(time.Now)}
}

// run carries packets until ctx ends, and then closes the devices.
func (l *link) run(ctx context.Context) {
	up := make(chan packet, mostInAir)
	queue := make(chan packet, queueLength)
	down := make(chan packet, mostInAir)
	var tasks sync.WaitGroup
	tasks.Go(func() { l.receive(l.viewer, up, l.arrival) })
	tasks.Go(func() { l.receive(l.server, queue, func(now time.Time) time.Time { return now }) })
	tasks.Go(func() { l.limit(ctx, queue, down) })
	tasks.Go(func() { l.deliver(ctx, up, l.server) })
	tasks.Go(func() { l.deliver(ctx, down, l.viewer) })
	<-ctx.Done()
	l.server.Close()
	l.viewer.Close()
	tasks.Wait()
}

// arrival returns when a packet arrives that is sent at a time.
func (l *link) arrival(sent time.Time) time.Time {
	s, _ := l.trace.at(max(0, sent.Sub(l.start())))
	return sent.Add(s.roundTrip / 2)
}

// receive passes on a device's packets of TCP over IPv4 while there is room for them.
func (l *link) receive(device *os.File, to chan<- packet, stamp func(now time.Time) time.Time) {
	defer close(to)
	for {
		data := make([]byte, 1600)
		n, err := device.Read(data)
		if err != nil {
			return
		}
		isTCP := n > 20 && data[0]>>4 == 4 && data[9] == unix.IPPROTO_TCP
		if !isTCP || l.dead.Load() {
			continue
		}
		select {
		case to <- packet{data[:n], stamp(time.Now())}:
		default:
		}
	}
}

// limit sends the queue's packets at the trace's rate.
func (l *link) limit(ctx context.Context, queue <-chan packet, to chan<- packet) {
	defer close(to)
	var free time.Duration // since the start: when the line has sent the last packet
	for p := range queue {
		free = l.trace.send(max(free, p.at.Sub(l.start())), len(p.data))
		sent := l.start().Add(free)
		sleepUntil(ctx, sent)
		to <- packet{p.data, l.arrival(sent)}
	}
}

func (l *link) deliver(ctx context.Context, packets <-chan packet, device *os.File) {
	for p := range packets {
		sleepUntil(ctx, p.at)
		_, _ = device.Write(p.data) // a device that is down or closed loses the packet
		l.delivered.Add(1)
		if time.Since(p.at) > tooLate {
			l.late.Add(1)
		}
	}
}

// lateShare returns the share of packets that the machine has delayed.
func (l *link) lateShare() float64 {
	return float64(l.late.Load()) / float64(max(1, l.delivered.Load()))
}

func sleepUntil(ctx context.Context, at time.Time) {
	if wait := time.Until(at); wait > 0 {
		backoff.Sleep(ctx, wait)
	}
}
