package edge

import (
	"fmt"
	"net"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench/tier"
	"weir/internal/transport/wire"
)

// A viewer who waits for the next version of a playlist, as all do who play with low latency,
// takes less than 2 KiB with their connection, their token and their place among those who wait.
func TestMemoryOfAWaitingViewer(t *testing.T) {
	tier.Long(t)
	const first, many, most = 100, 2000, 2 << 10
	w := newTower(20, 2)
	w.cap = time.Minute
	e, ask := blockingEdge(t, w)
	f, err := wire.NewFast(wire.FastOptions{Handler: e, Loops: 2})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- f.Serve(ln) }()
	at := ln.Addr().(*net.TCPAddr)
	to := &unix.SockaddrInet4{Port: at.Port, Addr: [4]byte{127, 0, 0, 1}}
	fds := make([]int, 0, first+many)
	say := func(target string) { // past Go, which would count its own side as well
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		fds = append(fds, fd)
		req := ask(target)
		text := fmt.Appendf(nil, "GET %s?%s HTTP/1.1\r\nHost: edge.example\r\n", req.Path, req.Query)
		for h := range req.Header.All() {
			if h.Name != "Host" {
				text = fmt.Appendf(text, "%s: %s\r\n", h.Name, h.Value)
			}
		}
		if err := unix.Connect(fd, to); err != nil {
			t.Fatal(err)
		}
		if _, err := unix.Write(fd, append(text, "\r\n"...)); err != nil {
			t.Fatal(err)
		}
	}
	target := up(w.next, w.parts)
	// Viewers come one after another. A burst leaves spare goroutines and buffers, and more of them on a busy machine.
	used := func(viewers int) int64 {
		for len(fds) < viewers {
			say(target)
			for e.opts.Cache.Stats().Blocked < int64(len(fds)) {
				time.Sleep(50 * time.Microsecond)
			}
		}
		for range 4 { // what has a finalizer needs several
			runtime.GC()
			time.Sleep(10 * time.Millisecond)
		}
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc + m.StackInuse)
	}
	before, routines := used(first), runtime.NumGoroutine()
	each := (used(first+many) - before) / many
	t.Logf("%d bytes", each)
	if each > most {
		t.Errorf("a viewer who waits takes %d bytes, at most %d", each, most)
	}
	if n := runtime.NumGoroutine() - routines; n > 10 {
		t.Errorf("%d goroutines more", n)
	}
	w.publish(w.onward)
	buf := make([]byte, 64)
	for i, fd := range fds {
		if n, err := unix.Read(fd, buf); err != nil || string(buf[:min(n, 12)]) != "HTTP/1.1 200" {
			t.Fatalf("viewer %d is told %q, %v", i+1, buf[:max(n, 0)], err)
		}
		_ = unix.Close(fd)
	}
	if err := f.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if err := <-served; err != nil {
		t.Error(err)
	}
}
