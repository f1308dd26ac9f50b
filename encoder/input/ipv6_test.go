package input

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
)

// An encoder that has only IPv6 reaches an FFmpeg that listens on IPv4.
func TestAnSRTListenerTakesCallersByIPv6(t *testing.T) {
	caller, err := net.ListenPacket("udp6", "[::1]:0")
	if err != nil {
		tier.Unsupported(t, "the machine has no IPv6:", err)
	}
	defer caller.Close()
	free, err := net.ListenUDP("udp", nil) // on both families
	if err != nil {
		t.Fatal(err)
	}
	port := free.LocalAddr().(*net.UDPAddr).Port
	free.Close()
	in, err := Parse(fmt.Sprint("srt://:", port))
	if err != nil {
		t.Fatal(err)
	}
	process := ffmpeg.Options{Args: in.Relay()}
	o, err := in.Open(t.Context(), &process)
	if err != nil || !slices.Contains(process.Args, fmt.Sprintf("srt://0.0.0.0:%d?mode=listener", port)) {
		t.Fatal(process.Args, err)
	}
	defer o.Close()
	listener, err := net.ListenUDP("udp4", &net.UDPAddr{Port: port})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	pass := func(from, to net.PacketConn, address net.Addr, text string) net.Addr {
		t.Helper()
		if _, err := from.WriteTo([]byte(text), address); err != nil {
			t.Fatal(err)
		}
		to.SetDeadline(time.Now().Add(soon))
		packet := make([]byte, maxSRTPacket)
		n, sender, err := to.ReadFrom(packet)
		if string(packet[:n]) != text {
			t.Fatalf("%q, %v", packet[:n], err)
		}
		return sender
	}
	called := &net.UDPAddr{IP: net.IPv6loopback, Port: port}
	first := pass(caller, listener, called, "call")
	replier := pass(listener, caller, first, "reply")
	if second := pass(caller, listener, called, "media"); second.String() != first.String() || replier.String() != called.String() {
		t.Errorf("the caller is %v and then %v, and %v replies", first, second, replier)
	}
}
