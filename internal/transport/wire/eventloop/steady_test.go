package eventloop

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/transport/wire/h2"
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
	f("15 Mbit/s", 1875e3, 3, mostSteady, mostSteady)
	f("1 Gbit/s", 125e6, 10, mostSteady, mostSteady)
	f("2 Mbit/s", 25e4, 1, 62e3, 63e3)
	f("a burst after a pause", 125e6, 1, 124e3, 126e3)
	f("100 kbit/s", 125e2, 1, leastSteady, leastSteady)
	f("4 Mbit/s", 5e5, 3, 199e3, 201e3)
}

// overSocket returns a steady connection over a socket of loopback, and the client's end of that.
func overSocket(t *testing.T) (*http2, net.Conn) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	accepted, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	s, err := adopt(accepted, func(int) bool { return false })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.close)
	return &http2{loop: new(loop), c: &conn{socket: s, tls: new(Session)}, steady: steadyQueue{size: firstSteady}, lead: lead{now: mostLead}}, client
}

// A client that opens its windows after every frame wakes the loop once for a write, and is heard when that is due.
func TestAClientIsNotHeardWhileItsQueueDrains(t *testing.T) {
	f := func(name string, then func(*http2)) {
		t.Helper()
		h, client := overSocket(t)
		isTold := func(wait time.Duration) bool {
			for {
				n, err := unix.Poll([]unix.PollFd{{Fd: int32(h.c.socket), Events: unix.POLLIN}}, int(wait.Milliseconds()))
				if err != unix.EINTR {
					return n > 0
				}
			}
		}
		h.steady.filled = h.steady.size
		if _, err := client.Write([]byte("the next WINDOW_UPDATE")); err != nil || !isTold(time.Minute) {
			t.Fatalf("%s: nothing came: %v", name, err)
		}
		h.Conn = h2.NewServer(h2.Options{}).NewConn(h)
		h.heard(false)
		if isTold(0) {
			t.Errorf("%s: the kernel tells of every frame", name)
		}
		then(h)
		if !isTold(0) {
			t.Errorf("%s: the client stays unheard", name)
		}
	}
	f("the queue is low", func(h *http2) { h.awaitsRefill() })
	f("the queue is shortened", func(h *http2) { h.shortenQueue(time.Now()) })
}

// The kernel's queue is short from a viewer's first sign of low latency until a while after the last.
func TestAConnectionChangesItsQueueBothWays(t *testing.T) {
	h, _ := overSocket(t)
	f := func(name string, steady bool, limit int) {
		t.Helper()
		got, err := unix.GetsockoptInt(int(h.c.socket), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT)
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
