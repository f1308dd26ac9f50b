package trial

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/testport"
)

// A relay is the network on the way to one listener. While it is cut, packets are lost without a
// word: no connection is made or refused, and those that exist wait for TCP to send again.
type relay struct {
	t        testing.TB
	addr, to string
	crew     sync.WaitGroup

	mu    sync.Mutex       // guards what follows
	ln    *net.TCPListener // nil: connections are refused
	conns map[*net.TCPConn]bool
	cuts  int // two faults may cut one way
}

// newRelay returns a relay that refuses connections until it is opened.
func newRelay(t testing.TB, addr, to string) *relay {
	r := &relay{t: t, addr: addr, to: to, conns: map[*net.TCPConn]bool{}}
	t.Cleanup(func() {
		r.refuse()
		r.mu.Lock()
		for c := range r.conns {
			_ = c.Close()
		}
		r.conns = nil
		r.mu.Unlock()
		r.crew.Wait()
	})
	return r
}

func (r *relay) open() {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	var plain net.ListenConfig
	plain.SetMultipathTCP(false) // Go's default, which has no packet filters
	l, err := plain.Listen(r.t.Context(), "tcp", r.addr)
	if err != nil {
		r.t.Fatal(err)
	}
	ln := l.(*net.TCPListener)
	r.ln = ln
	r.filter()
	r.crew.Go(func() {
		for {
			c, err := ln.AcceptTCP()
			if err != nil {
				return
			}
			r.crew.Go(func() { r.carry(c) })
		}
	})
}

// refuse is what a machine does when nothing listens.
func (r *relay) refuse() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ln != nil {
		_ = r.ln.Close()
		r.ln = nil
	}
}

// cut loses all packets until mend is called.
func (r *relay) cut() (mend func()) {
	count := func(n int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.cuts += n
		r.filter()
	}
	count(1)
	return func() { count(-1) }
}

// filter has all sockets drop packets, or none. The caller holds mu.
func (r *relay) filter() {
	if r.ln != nil {
		if err := dropPackets(r.ln, r.cuts > 0); err != nil {
			r.t.Errorf("filter the packets of %s: %v", r.addr, err)
		}
	}
	for c := range r.conns {
		_ = dropPackets(c, r.cuts > 0) // it may have been closed
	}
}

func (r *relay) carry(in *net.TCPConn) {
	defer in.Close()
	c, err := net.DialTimeout("tcp", r.to, 10*time.Second)
	if err != nil {
		_ = in.SetLinger(0)
		return
	}
	out := c.(*net.TCPConn)
	defer out.Close()
	r.mu.Lock()
	if r.conns == nil {
		r.mu.Unlock()
		return
	}
	for _, c := range []*net.TCPConn{in, out} {
		r.conns[c] = true
		_ = dropPackets(c, r.cuts > 0)
	}
	r.mu.Unlock()
	var both sync.WaitGroup
	both.Go(func() { forward(out, in) })
	forward(in, out)
	both.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.conns, in)
	delete(r.conns, out)
}

// forward copies one direction, with its end. FFmpeg hangs up without reading the answer: what it has
// sent is passed on all the same.
func forward(to, from *net.TCPConn) {
	_, err := io.Copy(struct{ io.Writer }{to}, struct{ io.Reader }{from})
	_ = to.CloseWrite()
	if failed := new(net.OpError); errors.As(err, &failed) && failed.Op == "write" {
		_ = from.SetWriteDeadline(time.Now())
		time.AfterFunc(time.Second, func() { _, _ = from.SetLinger(0), from.Close() })
	}
}

// An origin that is cut off must learn it from silence alone, and get late what was sent meanwhile.
func TestPairIsCutInSilence(t *testing.T) {
	story(t)
	port := testport.Loopback(t, 2)
	r := newRelay(t, port(), port())
	l, err := net.Listen("tcp", r.to)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	r.open()
	client, err := net.Dial("tcp", r.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	arrives := func(within time.Duration) bool {
		_ = server.SetReadDeadline(time.Now().Add(within))
		_, err := server.Read(make([]byte, 1))
		return err == nil
	}
	// The relay accepts and dials before it can filter a connection. Once a byte has passed, it can.
	_, _ = client.Write([]byte{0})
	if !arrives(time.Minute) {
		t.Fatal("no byte passed before the cut")
	}
	mend := r.cut()
	_, _ = client.Write([]byte{1})
	if arrives(100 * time.Millisecond) {
		t.Error("a byte crossed the cut")
	}
	var failed net.Error
	if _, err := net.DialTimeout("tcp", r.addr, 100*time.Millisecond); !errors.As(err, &failed) || !failed.Timeout() {
		t.Errorf("a connection across the cut: %v, want a timeout", err)
	}
	mend()
	if !arrives(time.Minute) {
		t.Error("the byte was not sent again")
	}
}

// dropPackets has the kernel drop all packets that come for a socket, or deliver them again. It
// takes no privilege.
func dropPackets(c syscall.Conn, drop bool) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	keep := ^uint32(0) // bytes of each packet
	if drop {
		keep = 0
	}
	var refused error
	err = raw.Control(func(fd uintptr) {
		//lint:ignore SA1019 one instruction needs no assembler
		refused = syscall.AttachLsf(int(fd), []syscall.SockFilter{{Code: syscall.BPF_RET | syscall.BPF_K, K: keep}})
	})
	return errors.Join(err, refused)
}
