package datagram

import (
	"bytes"
	"context"
	"fmt"
	"net"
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
