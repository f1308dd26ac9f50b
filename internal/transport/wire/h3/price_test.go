package h3

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime/debug"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

// BenchmarkPrice compares HTTP/3 with HTTP/2: the server's processor time a request over 64 connections,
// and its resident memory for each of 2,000 idle connections. The server is a process of its own with one
// thread of Go, and answers from memory.
//
//	go test ./internal/transport/wire/h3 -run '^$' -bench 'Price$' -count 3
func BenchmarkPrice(b *testing.B) {
	for _, protocol := range []string{"h2", "h3"} {
		for _, kib := range []int{2, 512} {
			b.Run(fmt.Sprintf("%s/%dKiB", protocol, kib), func(b *testing.B) {
				s := startPriced(b)
				clients := s.connect(protocol, 64)
				before, _ := s.usage()
				b.ResetTimer()
				var asked atomic.Int64
				var all sync.WaitGroup
				for _, c := range clients {
					all.Go(func() {
						for asked.Add(1) <= int64(b.N) && s.fetch(c, kib<<10) {
						}
					})
				}
				all.Wait()
				b.StopTimer()
				after, _ := s.usage()
				b.ReportMetric(float64(after-before)/1e3/float64(b.N), "server-µs/op")
			})
		}
		b.Run(protocol+"/idle", func(b *testing.B) {
			const n = 2000
			s := startPriced(b)
			s.connect(protocol, 64) // what the first connections cost is not the price of each
			_, before := s.usage()
			s.connect(protocol, n)
			time.Sleep(3 * time.Second)
			_, after := s.usage()
			b.ReportMetric(float64(after-before)/n, "server-B/conn")
			b.ReportMetric(0, "ns/op")
		})
	}
}

const pricedServer = "WEIR_PRICED_SERVER"

// BenchmarkPricedServer is the other process of BenchmarkPrice. It prints its addresses, and then its
// usage for each line that it reads.
func BenchmarkPricedServer(b *testing.B) {
	if os.Getenv(pricedServer) == "" {
		b.ReportMetric(0, "ns/op") // only BenchmarkPrice runs it
		return
	}
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	own, err := selfSigned()
	must(err)
	config, err := wire.ServerConfig(wire.Identity{Certificates: own.Certificates})
	must(err)
	body := make([]byte, 512<<10)
	handler := immediate(func(req *web.Request) *web.Response {
		n, _ := strconv.Atoi(req.Path[1:])
		return web.NewResponse(200, web.Bytes(body[:n]), "Content-Type", "video/mp4", "Cache-Control", "max-age=60")
	})
	overTCP, err := wire.NewTLS(wire.TLSOptions{FastOptions: wire.FastOptions{Handler: handler}, Config: func() *tls.Config { return config }})
	must(err)
	overUDP, err := New(Options{Handler: handler, Config: func() *tls.Config { return config }})
	must(err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(err)
	go func() { _ = overTCP.Serve(ln) }()
	go func() { _ = overUDP.Serve(socket) }()
	out := os.NewFile(3, "usage")
	fmt.Fprintln(out, ln.Addr(), socket.LocalAddr())
	var measuring time.Duration
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		used := processorTime()
		debug.FreeOSMemory()
		debug.FreeOSMemory() // pools are emptied by the second collection
		statm, err := os.ReadFile("/proc/self/statm")
		must(err)
		var size, resident, shared int
		_, err = fmt.Sscan(string(statm), &size, &resident, &shared)
		must(err)
		fmt.Fprintln(out, int64(used-measuring), (resident-shared)*os.Getpagesize())
		measuring += processorTime() - used
	}
	syscall.Exit(0)
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// immediate answers at once, as an edge does what is in its cache.
type immediate func(*web.Request) *web.Response

func (f immediate) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	return f(req), nil
}

func (f immediate) Start(req *web.Request, _ func()) (*web.Response, web.PendingRequest) {
	return f(req), nil
}

// priced is the benchmark's end of the server's process.
type priced struct {
	b        *testing.B
	tcp, udp string
	in       io.Writer
	out      *bufio.Reader
}

func startPriced(b *testing.B) *priced {
	out, theirs, err := os.Pipe()
	if err != nil {
		b.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], "-test.run=^$", "-test.bench=PricedServer")
	cmd.Env, cmd.ExtraFiles = append(os.Environ(), pricedServer+"=1", "GOMAXPROCS=1"), []*os.File{theirs}
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	_ = theirs.Close()
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _, _, _ = in.Close(), cmd.Wait(), out.Close() })
	s := &priced{b: b, in: in, out: bufio.NewReader(out)}
	if _, err := fmt.Fscanln(s.out, &s.tcp, &s.udp); err != nil {
		b.Fatal(err)
	}
	return s
}

// usage returns the server's processor time in nanoseconds and its resident memory in bytes.
func (s *priced) usage() (cpu, memory int64) {
	fmt.Fprintln(s.in)
	if _, err := fmt.Fscanln(s.out, &cpu, &memory); err != nil {
		s.b.Fatal(err)
	}
	return cpu, memory
}

// connect returns n connections, each of which has had one response.
func (s *priced) connect(protocol string, n int) (all []http.RoundTripper) {
	for range n {
		var c http.RoundTripper
		if protocol == "h2" {
			t := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, Protocols: new(http.Protocols)}
			t.Protocols.SetHTTP2(true)
			s.b.Cleanup(t.CloseIdleConnections)
			c = t
		} else {
			qc, err := quic.DialAddr(s.b.Context(), s.udp, clientConfig(), nil)
			if err != nil {
				s.b.Fatal(err)
			}
			s.b.Cleanup(func() { closeWith(qc, http3.ErrCodeNoError) })
			c = new(http3.Transport).NewClientConn(qc)
		}
		if !s.fetch(c, 2<<10) {
			s.b.FailNow()
		}
		all = append(all, c)
	}
	return all
}

// fetch reports whether size bytes came. A connection of HTTP/3 ignores the URL's port.
func (s *priced) fetch(c http.RoundTripper, size int) bool {
	req, _ := http.NewRequest(http.MethodGet, "https://"+s.tcp+"/"+strconv.Itoa(size), nil)
	resp, err := c.RoundTrip(req)
	var n int64
	if err == nil {
		n, err = io.Copy(io.Discard, resp.Body)
		_ = resp.Body.Close()
	}
	if err != nil || n != int64(size) {
		s.b.Errorf("%d bytes of %d: %v", n, size, err)
		return false
	}
	return true
}
