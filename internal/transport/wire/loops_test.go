package wire

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"weir/bench/tier"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// What the kernel sends from our memory lies in the queue of a socket when the body is long gone,
// until its client reads it. Nothing that is kept meanwhile may show through.
func TestWhatIsSentWithoutACopyIsNeverWrittenTo(t *testing.T) {
	tier.Long(t)
	slab := spool.NewSlab(spool.SlabOptions{Sendable: 16 << 20})
	if !slab.Sends() {
		t.Fatal("this system has no such memory")
	}
	const size = 1 << 20
	gone := make(chan struct{})
	f := newFast(t, FastOptions{Loops: 1, WriteStall: time.Minute, Handler: immediateHandler(func(req *web.Request) *web.Response {
		n, _ := strconv.Atoi(req.Path[1:])
		body := slab.NewBuffer(bytes.Repeat([]byte{byte(n)}, size))
		if _, _, _, ok := body.File(0); !ok {
			t.Error("it is in no file")
		}
		return web.NewResponse(200, &told{body, gone})
	})})
	addr, stop := run(t, f)
	defer stop()
	for i := range 8 {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_ = c.(*net.TCPConn).SetReadBuffer(4 << 20)
		if _, err := io.WriteString(c, "GET /"+strconv.Itoa(i+1)+" HTTP/1.1\r\nHost: weir\r\nConnection: close\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		select {
		case <-gone: // all of it is in the kernel, and the body was given back
		case <-time.After(2 * time.Second): // there was no room for all: it is read below, while others come
		}
		for range 8 {
			b := slab.NewBuffer(bytes.Repeat([]byte{0xFF}, size))
			b.Close()
		}
		got, err := io.ReadAll(c)
		_, body, _ := bytes.Cut(got, []byte("\r\n\r\n"))
		if err != nil || len(body) != size || bytes.Count(body, []byte{byte(i + 1)}) != size {
			t.Fatalf("connection %d: %d bytes, %d of them right, %v", i, len(body), bytes.Count(body, []byte{byte(i + 1)}), err)
		}
	}
}

type told struct {
	web.Body
	gone chan struct{}
}

func (b *told) Close() {
	b.Body.Close()
	select {
	case b.gone <- struct{}{}:
	default:
	}
}

// Most viewers' connections are idle most of the time: each costs a few hundred bytes, and no
// goroutine.
func TestIdleConnectionsCostLittle(t *testing.T) {
	tier.Long(t)
	const many, most = 2000, 512
	f := newFast(t, FastOptions{Loops: 2, Handler: immediateHandler(func(*web.Request) *web.Response { return web.Text(200, "here") })})
	addr, stop := run(t, f)
	defer stop()
	at, err := net.ResolveTCPAddr("tcp4", addr)
	if err != nil {
		t.Fatal(err)
	}
	to := &unix.SockaddrInet4{Port: at.Port, Addr: [4]byte{127, 0, 0, 1}}
	ask := []byte("GET /a HTTP/1.1\r\nHost: weir\r\nUser-Agent: " + strings.Repeat("x", 200) + "\r\n\r\n")
	fds := make([]int, 0, 2*many)
	defer func() {
		for _, fd := range fds {
			_ = unix.Close(fd)
		}
	}()
	open := func(n int) { // past Go, which would count its own side as well
		buf := make([]byte, 1024)
		for range n {
			fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
			if err != nil {
				t.Fatal(err)
			}
			fds = append(fds, fd)
			if err := unix.Connect(fd, to); err != nil {
				t.Fatal(err)
			}
			_, _ = unix.Write(fd, ask)
			if n, err := unix.Read(fd, buf); n <= 0 {
				t.Fatal(err)
			}
		}
	}
	used := func() int64 {
		for range 4 { // what has a finalizer needs several
			runtime.GC()
			time.Sleep(10 * time.Millisecond)
		}
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc + m.StackInuse)
	}
	open(100)
	before, routines := used(), runtime.NumGoroutine()
	open(many)
	each := (used() - before) / many
	t.Logf("%d bytes", each)
	if each > most {
		t.Errorf("an idle connection takes %d bytes, at most %d", each, most)
	}
	if n := runtime.NumGoroutine() - routines; n > 10 {
		t.Errorf("%d goroutines more", n)
	}
}

// The time that an answer takes is told, be it large or small.
func TestTheTimeOfAnAnswerIsMeasured(t *testing.T) {
	for _, size := range []int{100, 300_000} {
		reg := prometheus.NewRegistry()
		f := newFast(t, FastOptions{Loops: 1, Registerer: reg, Handler: immediateHandler(func(*web.Request) *web.Response {
			return web.NewResponse(200, web.Bytes(make([]byte, size)))
		})})
		addr, stop := run(t, f)
		for range 20 {
			resp, err := http.Get("http://" + addr + "/a")
			if err != nil {
				t.Fatal(err)
			}
			if n, err := io.Copy(io.Discard, resp.Body); err != nil || n != int64(size) {
				t.Error(n, err)
			}
			_ = resp.Body.Close()
		}
		stop()
		all, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range all {
			if h := m.GetMetric()[0].GetHistogram(); m.GetName() == "weir_http_request_seconds" && (h.GetSampleCount() != 20 || h.GetSampleSum() <= 0) {
				t.Errorf("%d bytes: %d answers took %v s", size, h.GetSampleCount(), h.GetSampleSum())
			}
		}
	}
}

// A plain request costs the loops one allocation, for what was asked.
func TestAPlainRequestMakesLittleGarbage(t *testing.T) {
	here := web.NewResponse(200, web.String("here"), "Content-Type", "text/plain")
	f := newFast(t, FastOptions{Loops: 1, Handler: immediateHandler(func(*web.Request) *web.Response { return here })})
	addr, stop := run(t, f)
	defer stop()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ask, buf := []byte("GET /some/path HTTP/1.1\r\nHost: weir\r\nUser-Agent: x\r\n\r\n"), make([]byte, 4096)
	n := testing.AllocsPerRun(2000, func() {
		if _, err := c.Write(ask); err != nil {
			t.Fatal(err)
		}
		if n, err := c.Read(buf); err != nil || !bytes.HasSuffix(buf[:n], []byte("here")) {
			t.Fatalf("%q %v", buf[:n], err)
		}
	})
	t.Logf("%v allocations", n)
	if n > 1 {
		t.Errorf("%v allocations, at most 1", n)
	}
}
