package datagram

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const hang = 20 * time.Second

// A receiver runs Receive for a test.
type receiver struct {
	t               *testing.T
	got             chan arrival
	lost, overflows atomic.Int64
	done            chan error
}

type arrival struct {
	payload []byte
	at      time.Time
}

// receive starts a receiver. Its write blocks until the test takes the payload.
func receive(t *testing.T, format string, args ...any) *receiver {
	r := &receiver{t: t, got: make(chan arrival), done: make(chan error, 1)}
	ctx, stopped := t.Context(), make(chan struct{})
	go func() {
		defer close(stopped)
		r.done <- Receive(ctx, fmt.Sprintf(format, args...), &r.overflows, func(b []byte, at time.Time) {
			select {
			case r.got <- arrival{bytes.Clone(b), at}:
			case <-ctx.Done():
			}
		}, func(lost, _ int64) { r.lost.Add(lost) })
	}()
	t.Cleanup(func() { <-stopped })
	return r
}

// await sends probes until one arrives, which shows that the socket is open.
func (r *receiver) await(send func([]byte)) {
	r.t.Helper()
	for deadline := time.Now().Add(hang); time.Now().Before(deadline); {
		send(ts(probe, 1))
		select {
		case <-r.got:
			return
		case err := <-r.done:
			r.t.Fatal(err)
		case <-time.After(5 * time.Millisecond):
		}
	}
	r.t.Fatal("nothing arrives")
}

const probe = 0xffff

// next returns the next payload that is no probe.
func (r *receiver) next() arrival {
	r.t.Helper()
	for {
		select {
		case a := <-r.got:
			if numberOf(a.payload) != probe {
				return a
			}
		case err := <-r.done:
			r.t.Fatal(err)
		case <-time.After(hang):
			r.t.Fatal("nothing arrives")
		}
	}
}

func (r *receiver) expect(numbers ...int) {
	r.t.Helper()
	for _, want := range numbers {
		if got := numberOf(r.next().payload); got != want {
			r.t.Fatalf("got datagram %d, want %d", got, want)
		}
	}
}

// ts returns transport packets that carry a number.
func ts(number, packets int) []byte {
	p := make([]byte, packetSize)
	p[0], p[4], p[5] = syncByte, byte(number>>8), byte(number)
	return bytes.Repeat(p, packets)
}

func numberOf(b []byte) int { return int(b[4])<<8 | int(b[5]) }

func listenAt(t *testing.T, host string) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(host)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func portOf(c *net.UDPConn) int { return c.LocalAddr().(*net.UDPAddr).Port }

func sendBy(t *testing.T, c *net.UDPConn, to string, port int) func([]byte) {
	return func(b []byte) {
		if _, err := c.WriteToUDPAddrPort(b, netip.AddrPortFrom(netip.MustParseAddr(to), uint16(port))); err != nil {
			t.Error(err)
		}
	}
}

func freePort(t *testing.T) int {
	c := listenAt(t, "")
	defer c.Close()
	return portOf(c)
}

// The URLs that FFmpeg read go on working, and the scheme does not decide whether RTP is read.
func TestUnicastArrivesWholeAndInOrder(t *testing.T) {
	for _, address := range []string{
		"udp://127.0.0.1:%d?fifo_size=100000&overrun_nonfatal=1&pkt_size=1316",
		"rtp://:%d?buffer_size=-1",
		"udp://localhost:%d?sources=localhost",
		"udp://127.0.0.1:9?localport=%d&localaddr=127.0.0.1",
	} {
		port := freePort(t)
		r, send := receive(t, address, port), sendBy(t, listenAt(t, "127.0.0.1"), "127.0.0.1", port)
		r.await(send)
		for i, packets := range []int{7, 1, 48} {
			send(ts(i, packets))
			if got := r.next().payload; !bytes.Equal(got, ts(i, packets)) {
				t.Errorf("%s: %d packets arrive as %d bytes", address, packets, len(got))
			}
		}
		for _, n := range []int{10, 12, 11, 11, 14} { // 14 is written when the wait for 13 is over
			send(rtp(1, n))
		}
		r.expect(10, 11, 12, 14)
		if r.lost.Load() != 1 {
			t.Errorf("%s: %d datagrams are counted as lost, want 1", address, r.lost.Load())
		}
	}
}

// An operator reads what to change.
func TestErrorsNameTheObjectAndTheOption(t *testing.T) {
	taken := portOf(listenAt(t, "127.0.0.1"))
	for address, want := range map[string]string{
		fmt.Sprintf("udp://127.0.0.1:%d", taken):                     fmt.Sprintf("UDP port %d is taken", taken),
		fmt.Sprintf("udp://127.0.0.1:%d?timeout=20000", freePort(t)): "for 20ms (timeout=20000)",
		"udp://239.1.1.1:5000?localaddr=nowhere0":                    "interface=nowhere0: ",
		"udp://239.1.1.1:5000?localaddr=192.0.2.77":                  "interface=192.0.2.77: ",
		"udp://:5000?localaddr=nowhere0":                             "interface=nowhere0: ",
		"udp://:5000?localport=70000":                                "from 1 to 65535",
	} {
		select {
		case err := <-receive(t, "%s", address).done:
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q in it", address, err, want)
			}
		case <-time.After(hang):
			t.Errorf("%s is read", address)
		}
	}
}

// A channel that is started again finds its port free.
func TestReceiveFreesItsPortWhenTheContextIsDone(t *testing.T) {
	port := freePort(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 2 {
		if err := Receive(ctx, fmt.Sprintf("udp://127.0.0.1:%d", port), nil, nil, nil); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
}

// A simulated socket never overflows, and is read as seldom as its buffer allows.
func TestDatagramsGatherAsLongAsTheBufferAllows(t *testing.T) {
	const charge, small, large = 2304, 2 * 212992, 8 << 20 // what Linux books for a datagram; its usual buffers
	for _, c := range []struct {
		name          string
		size          int
		perMs, burst  float64 // datagrams; a burst lasts 5 ms and comes every 2 s
		least, utmost time.Duration
	}{
		{"a channel", small, 0.38, 0, 64 * time.Millisecond, 64 * time.Millisecond},
		{"a multiplex", small, 7.6, 0, 4 * time.Millisecond, 4 * time.Millisecond},
		{"a multiplex with a large buffer", large, 7.6, 0, 64 * time.Millisecond, 64 * time.Millisecond},
		{"key frames larger than the buffer", small, 0.38, 200, 0, 2 * time.Millisecond},
	} {
		start := time.Unix(0, 0)
		g := gatherer{peak: assumedRate, at: start}
		var pause time.Duration
		for ms := 0; ms < 120_000; {
			pause = g.pause(c.size, start.Add(time.Duration(ms)*time.Millisecond))
			used := 0.0
			for range max(1, pause.Milliseconds()) {
				used += c.perMs * charge
				if ms%2000 >= 1995 {
					used += c.burst / 5 * charge
				}
				ms++
			}
			if int(used) > c.size {
				t.Fatalf("%s: the buffer overflows after %d ms, in a pause of %v", c.name, ms, pause)
			}
			if pause > 0 {
				g.measure(int(used), start.Add(time.Duration(ms)*time.Millisecond))
			}
		}
		if pause < c.least || pause > c.utmost {
			t.Errorf("%s: the pause is %v, want %v to %v", c.name, pause, c.least, c.utmost)
		}
	}
}
