package uplink

import (
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
)

// inOwnNetwork reports whether the test is in a network namespace of its own. If not, it runs the test in one.
func inOwnNetwork(t *testing.T) bool {
	const key = "WEIR_TEST_OWN_NETWORK"
	if os.Getenv(key) != "" {
		return true
	}
	tier.Long(t)
	tier.Need(t, "tc")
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

func TestAShaperIsKnownBeforeTheFirstViewer(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	f := func(script string, want int64) {
		t.Helper()
		if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		m := New(Options{Written: func() int64 { return 0 }, Log: slog.New(slog.DiscardHandler)})
		m.measure(time.Now())
		if got := m.Read().Speed; got != want {
			t.Errorf("%s: %d, want %d", script, got, want)
		}
	}
	f("ip link set lo up; tc qdisc add dev lo root tbf rate 8mbit burst 80k latency 50ms", 0)
	f("ip link add v0 up type veth peer name v1; ip link set v1 up; ip addr add 10.0.0.1/24 dev v0", 0)
	f("tc qdisc add dev v0 root tbf rate 8mbit burst 80k latency 50ms", 1e6)
	f("tc qdisc replace dev v0 root tbf rate 80gbit burst 8m latency 5ms", 1e10)
	f("tc qdisc replace dev v0 root handle 1: htb default 2; tc class add dev v0 parent 1: classid 1:1 htb rate 16mbit", 0)
	f("tc class add dev v0 parent 1:1 classid 1:2 htb rate 1mbit ceil 16mbit", 2e6)
}

func TestTheKernelCountsAViewersBytes(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	for _, pair := range [][2]net.Conn{{server, client}, {client, server}} { // the reply acknowledges
		_, _ = pair[0].Write(make([]byte, 1000))
		_, _ = io.CopyN(io.Discard, pair[1], 1000)
	}
	var all []socket
	if _, err := eachSocket([]uint16{ln.Addr().(*net.TCPAddr).AddrPort().Port()}, func(s socket) { all = append(all, s) }); err != nil {
		tier.Unsupported(t, "no sock_diag: ", err)
	}
	if len(all) != 1 || all[0].delivered != 1000 || !new(links).isOwn(all[0].remote) {
		t.Errorf("%+v", all)
	}
}
