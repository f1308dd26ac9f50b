package eventloop

import (
	"bytes"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench/tier"
)

// needPipes skips the test where the kernel refuses large pipes or vmsplice.
func needPipes(t *testing.T) {
	t.Helper()
	var ends [2]int
	if err := unix.Pipe2(ends[:], unix.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
	defer unix.Close(ends[0])
	defer unix.Close(ends[1])
	if _, err := unix.FcntlInt(uintptr(ends[1]), unix.F_SETPIPE_SZ, mostPiped); err != nil {
		tier.Unsupported(t, "this system has no such pipes:", err)
	}
	piece := unix.Iovec{Base: new(byte)}
	piece.SetLen(1)
	if _, err := unix.Vmsplice(ends[1], []unix.Iovec{piece}, unix.SPLICE_F_NONBLOCK); err != nil {
		tier.Unsupported(t, "this system refuses vmsplice:", err)
	}
}

// blockSignals keeps signals from the test's thread. One that arrives during splice, such as the
// runtime's for preemption, ends the call early, and transmit then leaves the rest to sendfile.
func blockSignals(t *testing.T) {
	t.Helper()
	runtime.LockOSThread()
	var all, before unix.Sigset_t
	for i := range all.Val {
		all.Val[i] = ^all.Val[i]
	}
	if err := unix.PthreadSigmask(unix.SIG_BLOCK, &all, &before); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil)
		runtime.UnlockOSThread()
	})
}

// What one viewer's socket does not take must not reach the next viewer.
func TestAPipeKeepsNothingForTheNextSocket(t *testing.T) {
	needPipes(t)
	blockSignals(t)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	var p pipe
	p.open()
	if !p.works {
		t.Fatal("the pipe does not open")
	}
	defer p.close()
	f := func(fill byte, backlog int, wantRefused bool) {
		t.Helper()
		client, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		c, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		s, err := adopt(c, func(int) bool { return false })
		if err != nil {
			t.Fatal(err)
		}
		if s.room() < mostPiped {
			s.close()
			tier.Unsupported(t, "sockets are small here")
		}
		_ = unix.SetsockoptInt(int(s), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, backlog)
		body := bytes.Repeat([]byte{fill}, mostPiped)
		sent, refused := p.transmit(s, body)
		s.close()
		if !p.works {
			t.Fatal("the pipe was given up")
		}
		_ = client.SetReadDeadline(time.Now().Add(time.Minute))
		got, err := io.ReadAll(client)
		if err != nil || sent == 0 || refused != wantRefused || !bytes.Equal(got, body[:sent]) {
			t.Errorf("sent %d, refused %v; %d bytes came, %d of them right, %v", sent, refused, len(got), bytes.Count(got, body[:1]), err)
		}
	}
	f(1, 1024, true)
	f(2, 1<<30, false)
}
