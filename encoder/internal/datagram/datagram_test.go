package datagram

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"weir/bench/tier"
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

// inOwnNetwork runs the test again in a network namespace, where the links a0 and b0 have two addresses of each IP
// version and groups are routed to a0. It reports whether this is that run.
func inOwnNetwork(t *testing.T) bool {
	const key = "WEIR_TEST_OWN_NETWORK"
	if os.Getenv(key) != "" {
		script := "link set lo up\n"
		for i, name := range []string{"a", "b"} {
			script += fmt.Sprintf("link add %[1]s0 type veth peer %[1]s1\nlink set %[1]s0 up\nlink set %[1]s1 up\n", name)
			for host := 1; host <= 2; host++ {
				script += fmt.Sprintf("addr add 10.0.%[2]d.%[3]d/24 dev %[1]s0\naddr add fd00:%[2]d::%[3]d/64 dev %[1]s0 nodad\n", name, i, host)
			}
		}
		ip := exec.Command("ip", "-batch", "-")
		ip.Stdin = strings.NewReader(script + "route add 224.0.0.0/4 dev a0\nroute add multicast ff00::/8 dev a0 table local metric 1\n" +
			"route add multicast ff00::/8 dev b0 table local metric 2\n")
		if out, err := ip.CombinedOutput(); err != nil {
			t.Fatalf("ip: %v: %s", err, out)
		}
		return true
	}
	tier.Long(t)
	tier.Need(t, "ip")
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), key+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}, GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}}
	if out, err := cmd.CombinedOutput(); cmd.ProcessState == nil {
		tier.Unsupported(t, "no network namespace: ", err)
	} else if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

// A path is the address of a sender, its link, and where it sends.
type path struct{ from, link, to string }

func (p path) sender(t *testing.T, port int) func([]byte) {
	c := listenAt(t, p.from)
	link, err := net.InterfaceByName(p.link)
	if err == nil && strings.Contains(p.from, ":") {
		err = ipv6.NewPacketConn(c).SetMulticastInterface(link)
	} else if err == nil {
		err = ipv4.NewPacketConn(c).SetMulticastInterface(link)
	}
	if err != nil {
		t.Fatal(err)
	}
	return sendBy(t, c, p.to, port)
}

// Headends send all their groups to one port, and a main and a backup feed may differ only by sender or by link. A
// channel never shows the packets of another.
func TestEachReceiverGetsOnlyItsOwnDatagrams(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	a, b := path{"10.0.0.1", "a0", "239.1.1.1"}, path{"10.0.1.1", "b0", "239.1.1.1"}
	a6, b6 := path{"fd00::1", "a0", "ff15::1"}, path{"fd00:1::1", "b0", "ff15::1"}
	type input struct {
		address string
		path
	}
	for name, inputs := range map[string][2]input{
		"two groups":            {{"239.1.1.1:5000", a}, {"239.1.1.2:5000", path{"10.0.0.1", "a0", "239.1.1.2"}}},
		"two groups of IPv6":    {{"[ff15::1]:5000", a6}, {"[ff15::2]:5000", path{"fd00::1", "a0", "ff15::2"}}},
		"a group and unicast":   {{"239.1.1.1:5000?localport=1", a}, {":5000?localaddr=b0&reuse", path{"10.0.0.1", "a0", "10.0.1.1"}}},
		"two links":             {{"239.1.1.1:5000?localaddr=10.0.0.2", a}, {"239.1.1.1:5000?localaddr=b0", b}},
		"two links of IPv6":     {{"[ff15::1]:5000?localaddr=fd00::2", a6}, {"[ff15::1]:5000?localaddr=b0", b6}},
		"link-local groups":     {{"[ff12::1%25a0]:5000", path{"fd00::1", "a0", "ff12::1"}}, {"[ff12::1]:5000?localaddr=b0", path{"fd00:1::1", "b0", "ff12::1"}}},
		"two senders":           {{"239.1.1.1:5000?sources=10.0.0.9,10.0.0.1", a}, {"239.1.1.1:5000?block=10.0.0.1", path{"10.0.0.2", "a0", "239.1.1.1"}}},
		"two senders of IPv6":   {{"[ff15::1]:5000?sources=fd00::1", a6}, {"[ff15::1]:5000?block=fd00::1", path{"fd00::2", "a0", "ff15::1"}}},
		"unicast, two versions": {{"[::1]:5000?localaddr=lo", path{"::1", "lo", "::1"}}, {"0.0.0.0:5000", path{"127.0.0.1", "lo", "127.0.0.1"}}},
	} {
		t.Run(name, func(t *testing.T) {
			var receivers [2]*receiver
			var senders [2]func([]byte)
			for i, in := range inputs {
				receivers[i], senders[i] = receive(t, "udp://%s", in.address), in.sender(t, 5000)
				receivers[i].await(senders[i])
			}
			for n := range 6 {
				senders[n%2](ts(n, 7))
			}
			receivers[0].expect(0, 2, 4)
			receivers[1].expect(1, 3, 5)
		})
	}
	t.Run("a shared group", func(t *testing.T) {
		send, one, two := a.sender(t, 5000), receive(t, "udp://239.1.1.1:5000"), receive(t, "rtp://239.1.1.1:5000")
		one.await(send)
		two.await(send)
		send(ts(1, 7))
		one.expect(1)
		two.expect(1)
	})
	t.Run("the senders of unicast", func(t *testing.T) {
		for port, options := range map[int]string{5000: "sources=10.0.0.1,::1", 5001: "block=10.0.0.2"} {
			r, send := receive(t, "udp://:%d?%s", port, options), path{"10.0.0.1", "a0", "10.0.0.1"}.sender(t, port)
			r.await(send)
			path{"10.0.0.2", "a0", "10.0.0.1"}.sender(t, port)(ts(1, 7))
			send(ts(2, 7))
			r.expect(2)
			path{"::1", "lo", "::1"}.sender(t, port)(ts(3, 7))
			r.expect(3)
		}
	})
	t.Run("a switch learns of the source", func(t *testing.T) {
		receive(t, "udp://239.1.1.1:5000?sources=10.0.0.1").await(a.sender(t, 5000))
		if filters, err := os.ReadFile("/proc/net/mcfilter"); !bytes.Contains(filters, []byte("0xef010101 0x0a000001")) {
			t.Errorf("the kernel's filters are %s, %v", filters, err)
		}
	})
}

// An operator sees that the machine was too slow, and PCR jitter does not include the time in the socket's buffer.
func TestTheKernelsDropsAndTimesOfArrivalAreReported(t *testing.T) {
	const sent = 200
	port := freePort(t)
	r, send := receive(t, "udp://127.0.0.1:%d?buffer_size=65536", port), sendBy(t, listenAt(t, "127.0.0.1"), "127.0.0.1", port)
	r.await(send)
	// Linux starts to stamp datagrams a moment after the first socket has requested it.
	for deadline := time.Now().Add(hang); ; {
		before := time.Now()
		send(ts(0, 1))
		after := time.Now()
		if at := r.next().at; at.After(before) && at.Before(after) {
			break
		} else if after.After(deadline) {
			t.Fatalf("sent from %v to %v, arrived at %v", before, after, at)
		}
	}
	for n := range sent { // write blocks meanwhile
		send(ts(n, 7))
	}
	after, got := time.Now(), int64(0)
	for deadline := after.Add(hang); got+r.lost.Load() < sent && time.Now().Before(deadline); {
		select {
		case a := <-r.got:
			got++
			if a.at.After(after) {
				t.Fatalf("a datagram arrived %v after the last was sent", a.at.Sub(after))
			}
		case <-time.After(time.Millisecond):
		}
	}
	if lost := r.lost.Load(); lost == 0 || got+lost != sent {
		t.Errorf("of %d datagrams %d arrived and %d are counted as lost", sent, got, lost)
	}
	if n := r.overflows.Load(); n != sent-got {
		t.Errorf("%d overflows are counted, want %d", n, sent-got)
	}
}

func TestADatagramCostsNoAllocation(t *testing.T) {
	tier.Unraced(t)
	const rounds, each = 4, 100
	port := freePort(t)
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	got := make(chan int, rounds*each)
	go func() {
		defer close(got)
		_ = Receive(ctx, fmt.Sprintf("udp://127.0.0.1:%d", port), new(atomic.Int64),
			func(b []byte, _ time.Time) { got <- numberOf(b) }, func(_, _ int64) {})
	}()
	defer func() {
		for cancel(); <-got != 0; {
		}
	}()
	send, packet := sendBy(t, listenAt(t, "127.0.0.1"), "127.0.0.1", port), rtp(1, 1)
	for ; len(got) == 0 && ctx.Err() == nil; time.Sleep(time.Millisecond) {
		send(packet)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for n := 2; n < 2+rounds*each; n++ {
		packet[2], packet[3] = byte(n>>8), byte(n)
		send(packet)
		for n%each == 0 && len(got) < n && ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
	}
	runtime.ReadMemStats(&after)
	if n := after.Mallocs - before.Mallocs; n > rounds*each/8 || ctx.Err() != nil {
		t.Errorf("%d allocations for %d datagrams (%v)", n, len(got), ctx.Err())
	}
}
