package rawsocket

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

func rawPair(t *testing.T) (raw net.Conn, far *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err == nil {
		far, err = l.AcceptTCP()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return Wrap(near).(*rawSocket), far
}

// A write that is larger than the kernel's buffers arrives whole, and the end is io.EOF.
func TestARawSocketCarriesAllBytes(t *testing.T) {
	raw, far := rawPair(t)
	want := make([]byte, 32<<20)
	rand.Read(want)
	sent := make(chan error, 1)
	go func() { _, err := raw.Write(want); sent <- err }()
	go func() { _, _ = io.CopyN(far, far, int64(len(want))); far.Close() }()
	_ = raw.SetDeadline(time.Now().Add(time.Minute))
	if got, err := io.ReadAll(raw); err != nil || <-sent != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes came back: %v", len(got), err)
	}
}

// net/http and crypto/tls tell a timeout from a reset and from a closed connection.
func TestARawSocketFailsAsATCPConnDoes(t *testing.T) {
	f := func(op string, err, want error) {
		t.Helper()
		if e, ok := err.(*net.OpError); !ok || e.Op != op || !errors.Is(err, want) || e.Timeout() != (want == os.ErrDeadlineExceeded) {
			t.Errorf("%v, want %s: %v", err, op, want)
		}
	}
	raw, far := rawPair(t)
	p := make([]byte, 64<<20)
	_ = raw.SetDeadline(time.Now().Add(50 * time.Millisecond))
	_, err := raw.Write(p)
	f("write", err, os.ErrDeadlineExceeded)
	_, err = raw.Read(p)
	f("read", err, os.ErrDeadlineExceeded)
	_ = raw.SetDeadline(time.Now().Add(time.Minute))
	_ = far.SetLinger(0)
	far.Close()
	_, err = raw.Read(p)
	f("read", err, syscall.ECONNRESET)
	_, err = raw.Write(p)
	f("write", err, syscall.EPIPE)
	raw.Close()
	_, err = raw.Read(p)
	f("read", err, net.ErrClosed)
}
