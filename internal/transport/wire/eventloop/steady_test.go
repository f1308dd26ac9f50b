package eventloop

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// drainAt fills q, and has a line take rate bytes a second until it is low.
func drainAt(q *steadyQueue, rate int) {
	q.filled = q.size
	q.drained(q.low(), q.since.Add(time.Duration(int(q.size)-q.low())*time.Second/time.Duration(rate)))
}

// A steady viewer is sent what their line takes in a moment, within bounds.
func TestASteadyQueueFollowsTheLine(t *testing.T) {
	q := steadyQueue{size: firstSteady}
	f := func(name string, rate, writes int, least, most int32) {
		t.Helper()
		for range writes {
			drainAt(&q, rate)
		}
		if q.size < least || q.size > most || q.draining() {
			t.Errorf("%s: %+v, want %d to %d bytes", name, q, least, most)
		}
	}
	f("15 Mbit/s", 1875e3, 2, mostSteady, mostSteady)
	f("1 Gbit/s", 125e6, 10, mostSteady, mostSteady)
	f("2 Mbit/s", 25e4, 1, 99e3, 101e3)
	f("a burst after a pause", 125e6, 1, 198e3, 202e3)
	f("100 kbit/s", 125e2, 1, leastSteady, leastSteady)
	f("4 Mbit/s", 5e5, 3, 199e3, 201e3)
}

// The kernel's queue is short from a viewer's first sign of low latency until a while after the last.
func TestAConnectionChangesItsQueueBothWays(t *testing.T) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	h := &http2{c: &conn{socket: socket(fd)}, steady: steadyQueue{size: firstSteady}, lead: lead{now: mostLead}}
	f := func(name string, steady bool, limit int) {
		t.Helper()
		got, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
		if err != nil || got != limit || h.backlogLimit() != limit || h.isSteady() != steady || h.steady.draining() {
			t.Errorf("%s: the kernel may have %d bytes, want %d; steady %v, %v", name, got, limit, h.isSteady(), err)
		}
	}
	at := time.Now()
	h.shortenQueue(at)
	f("a line that was never full", false, 2*mostLead)
	h.relaxQueue(at.Add(shortQueueFor + 2*time.Second))
	f("the same, steady", true, firstSteady)

	drainAt(&h.steady, 1e6)
	h.steady.filled = h.steady.size
	h.shortenQueue(at)
	f("8 Mbit/s, with a full queue", false, 2*leastLead)
	h.shortenQueue(at.Add(10 * time.Second))
	h.relaxQueue(at.Add(shortQueueFor + 2*time.Second))
	f("soon after the last part", false, 2*leastLead)
	h.relaxQueue(at.Add(shortQueueFor + 12*time.Second))
	f("long after it", true, 2*leastLead)
	h.shortenQueue(at.Add(time.Minute))
	f("at once in low latency again", false, 2*leastLead)
}
