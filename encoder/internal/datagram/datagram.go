// Package datagram receives MPEG-TS by UDP and RTP, unicast and multicast.
//
// It promises that a receiver gets only what was sent to its own group, that RTP comes out in order and without
// duplicates, and that a datagram costs no allocation and no wake-up of its own.
package datagram

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// ErrNotTS says that RTP arrives whose payload is not MPEG-TS.
var ErrNotTS = errors.New("the payload of the RTP packets is not MPEG-TS")

const (
	maxDatagram = 1 << 16
	idleWait    = 100 * time.Millisecond // how often a silent socket checks its context and its timeout
)

// Receive reads from a udp:// or rtp:// URL with FFmpeg's options until the socket fails, or until ctx is done, whose
// error it then returns.
//
// It calls write with the MPEG-TS of each datagram, which is valid until write returns. A sender of plain UDP may cut
// the stream anywhere, so a payload need not start with a transport packet. It calls count with the datagrams that
// were lost since the last call, and with those that came after it had stopped waiting for them. Those that the
// kernel dropped at the socket are also added to overflows.
func Receive(ctx context.Context, address string, overflows *atomic.Int64,
	write func(payload []byte, arrived time.Time), count func(lost, late int64)) error {
	e, err := resolve(ctx, address)
	if err != nil {
		return err
	}
	file, err := e.listen()
	if err != nil {
		return err
	}
	defer file.Close()
	fd := int(file.Fd())
	r, err := newReader(fd)
	if err != nil {
		return fmt.Errorf("UDP port %d: %w", e.port, err)
	}
	defer r.close()

	u := unwrapper{window: window{write: write, count: count}}
	g := gatherer{peak: assumedRate, at: time.Now()}
	lastSeen := g.at
	readable := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for slept := false; ctx.Err() == nil; {
		now := time.Now()
		used, size, dropped := r.queue()
		overflows.Add(dropped)
		u.window.overflowed(dropped)
		if slept {
			g.measure(used, now)
		}
		n, err := r.read()
		if err != nil && err != unix.EAGAIN && err != unix.EINTR {
			return fmt.Errorf("receiving on UDP port %d: %w", e.port, err)
		}
		for i := range n {
			if b, from, arrived := r.datagram(i, now); e.admits(from) {
				lastSeen = now
				if err := u.take(b, arrived); err != nil {
					return err
				}
			}
		}
		slept = false
		if e.timeout > 0 && now.Sub(lastSeen) > e.timeout {
			return fmt.Errorf("nothing arrived on UDP port %d for %v (timeout=%d)", e.port, e.timeout, e.timeout.Microseconds())
		}
		if n == batch {
			continue
		}
		u.window.expire(now)
		if pause := g.pause(size, now); n > 0 && pause > 0 {
			// All sockets wake at the same ticks of the clock, so that they share one wake-up of a thread.
			time.Sleep(time.Until(now.Add(pause).Truncate(pause)))
			slept = true
		} else if _, err := unix.Poll(readable, int(idleWait.Milliseconds())); err != nil && err != unix.EINTR {
			return fmt.Errorf("waiting on UDP port %d: %w", e.port, err)
		}
	}
	return ctx.Err()
}

const (
	maxPause     = 64 * time.Millisecond
	assumedRate  = 25e6            // what 100 Mbit/s take of a socket's buffer in a second
	peakHalfLife = 5 * time.Second // longer than the time between the bursts that key frames cause
)

// A gatherer decides how long datagrams gather in the socket's buffer. At the highest rate seen lately they fill a
// quarter of it, which leaves the rest for larger bursts and for a busy machine.
type gatherer struct {
	peak float64   // in bytes of the buffer a second
	at   time.Time // of the last call of pause
	last time.Duration
}

// pause returns how long to sleep with a buffer of that size; 0 means that the reader waits for the next datagram.
func (g *gatherer) pause(size int, now time.Time) time.Duration {
	g.peak *= math.Exp2(-now.Sub(g.at).Seconds() / peakHalfLife.Seconds())
	g.at = now
	for g.last = maxPause; g.last >= time.Millisecond; g.last /= 2 {
		if g.peak*g.last.Seconds() < float64(size/4) {
			return g.last
		}
	}
	return 0
}

// measure notes how much of the buffer was used after a pause.
func (g *gatherer) measure(used int, now time.Time) {
	g.peak = max(g.peak, float64(used)/max(g.last, now.Sub(g.at)).Seconds())
}
