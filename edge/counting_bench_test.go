package edge

import (
	"bufio"
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/url"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"golang.org/x/sys/unix"

	"weir/edge/audience"
	"weir/internal/transport/certificate"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

// BenchmarkCounting measures what counting viewers adds to a cache hit over HTTP/2: the server's processor time,
// the kernel's part included. Each of 4,000 viewers has a connection and an address, and asks once a second by the
// edge's clock. An edge that counts and one that does not answer them in turns of 20 requests, so that both
// meet the same machine; the result is the median over the pairs of turns.
//
//	go test ./edge -run '^$' -bench Counting -benchtime 3000x
func BenchmarkCounting(b *testing.B) {
	for _, c := range []struct {
		name, file, contentType string
		size                    int
	}{
		{"playlist=2KiB", "index.m3u8", "application/vnd.apple.mpegurl", 2 << 10},
		{"part=2KiB", "seg-00001234.0.m4s", "video/mp4", 2 << 10},
		{"part=64KiB", "seg-00001234.0.m4s", "video/mp4", 64 << 10},
		{"segment=512KiB", "seg-00001234.m4s", "video/mp4", 512 << 10},
	} {
		for _, cmcd := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/cmcd=%v", c.name, cmcd), func(b *testing.B) {
				benchmarkCounting(b, "/live/news/v/"+c.file, c.contentType, c.size, cmcd)
			})
		}
	}
}

func benchmarkCounting(b *testing.B, path, contentType string, size int, cmcd bool) {
	const viewers, perTurn = 4000, 20
	runtime.LockOSThread() // the client's time is this thread's
	defer runtime.UnlockOSThread()
	var server twoEdges
	var req *web.Request
	for i := range server.edges {
		server.edges[i], req = hitCase(b, size, path, contentType)
	}
	counter := audience.New(audience.Options{})
	server.edges[1].router.defaultRoute.viewers.counter.Audience = counter
	port := serveTLS(b, &server)
	clients := make([]*h2Viewer, viewers)
	for i := range clients {
		target := req.Path
		if cmcd {
			target += "?CMCD=" + url.QueryEscape(steadyCMCD(i))
		}
		clients[i] = newH2Viewer(b, i, port, target, &req.Header)
	}

	const pairsPerSecond = viewers / perTurn
	var plain, added []float64
	pair := func(n int) {
		server.ahead.Store(int64(n) * int64(time.Second) / pairsPerSecond)
		var took [2]time.Duration
		for k := range 2 {
			side := (k + n) % 2
			server.side.Store(int32(side))
			turn := clients[(n+side*pairsPerSecond/2)%pairsPerSecond*perTurn:][:perTurn] // as cold for both edges
			before := timeOfOtherThreads()
			for _, c := range turn {
				c.ask(b)
			}
			for _, c := range turn {
				c.read(b, size)
			}
			took[side] = timeOfOtherThreads() - before
		}
		plain, added = append(plain, float64(took[0])/perTurn), append(added, float64(took[1]-took[0])/perTurn)
	}
	n := 0
	for ; n < pairsPerSecond; n++ { // sessions begin
		pair(n)
	}
	plain, added = nil, nil
	for ; b.Loop(); n++ {
		pair(n)
	}

	var counts []float64 // an edge counts every 2 s, and so once for two requests of a viewer
	for range 5 {
		for end := n + pairsPerSecond/4; n < end; n++ { // the sessions leave the processor's caches
			pair(n)
		}
		before := cpuTime(unix.CLOCK_THREAD_CPUTIME_ID)
		if c := counter.Count().Channels[0]; c.Bytes == 0 || contentType == "video/mp4" && c.Viewers != viewers {
			b.Fatalf("%d viewers, %d bytes", c.Viewers, c.Bytes)
		}
		counts = append(counts, float64(cpuTime(unix.CLOCK_THREAD_CPUTIME_ID)-before)/viewers/2)
	}
	median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
	b.ReportMetric(median(plain), "ns/op")
	b.ReportMetric(median(added)+median(counts), "added-ns/op")
	b.ReportMetric(100*(median(added)+median(counts))/median(plain), "added-%")
}

// twoEdges has one of two edges answer, at a later time than the clock says.
type twoEdges struct {
	edges [2]*Edge
	side  atomic.Int32
	ahead atomic.Int64
}

func (t *twoEdges) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	return t.edges[t.side.Load()].Serve(ctx, req)
}

func (t *twoEdges) Start(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	req.Came = req.Came.Add(time.Duration(t.ahead.Load()))
	return t.edges[t.side.Load()].Start(req, wake)
}

func cpuTime(clock int32) time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(clock, &t) // Linux has both clocks
	return time.Duration(t.Nano())
}

func timeOfOtherThreads() time.Duration {
	return cpuTime(unix.CLOCK_PROCESS_CPUTIME_ID) - cpuTime(unix.CLOCK_THREAD_CPUTIME_ID)
}

// serveTLS serves a handler with one event loop, and returns the port.
func serveTLS(b *testing.B, h web.Handler) int {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
	pair, err := certificate.ForKey(key, template, nil)
	if err != nil {
		b.Fatal(err)
	}
	config, err := wire.ServerConfig(wire.Identity{Certificates: []tls.Certificate{pair.TLS}})
	if err != nil {
		b.Fatal(err)
	}
	s, err := wire.NewTLS(wire.TLSOptions{FastOptions: wire.FastOptions{Handler: h, Loops: 1}, Config: func() *tls.Config { return config }})
	if err != nil {
		b.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	go func() { _ = s.Serve(ln) }()
	b.Cleanup(func() { _ = s.Shutdown(context.Background()) })
	return ln.Addr().(*net.TCPAddr).Port
}

// An h2Viewer repeats one request. It does all of its work on the caller's thread.
type h2Viewer struct {
	conn    *tls.Conn
	frames  *http2.Framer
	request []byte // a HEADERS frame, with the fields compressed as browsers do from their second request on
	stream  uint32
}

func newH2Viewer(b *testing.B, i, port int, target string, header *web.Header) *h2Viewer {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM, 0)
	must(err)
	b.Cleanup(func() { _ = unix.Close(fd) })
	must(unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1))
	must(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 1, byte(i >> 8), byte(i)}}))
	must(unix.Connect(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}))
	v := &h2Viewer{stream: 1, conn: tls.Client(blockingSocket{fd: fd},
		&tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}, CurvePreferences: []tls.CurveID{tls.X25519}})}
	_, err = io.WriteString(v.conn, http2.ClientPreface)
	must(err)
	v.frames = http2.NewFramer(v.conn, bufio.NewReader(v.conn))
	v.frames.SetReuseFrames()
	must(v.frames.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 6 << 20}))
	must(v.frames.WriteWindowUpdate(0, 1<<30))
	must(v.frames.WriteSettingsAck())

	var block, frame bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for first := range 2 {
		block.Reset()
		frame.Reset()
		for _, f := range []hpack.HeaderField{{Name: ":method", Value: "GET"}, {Name: ":scheme", Value: "https"},
			{Name: ":authority", Value: "edge.example"}, {Name: ":path", Value: target, Sensitive: true}} {
			must(encoder.WriteField(f))
		}
		for f := range header.All() {
			if f.Name != "Host" {
				must(encoder.WriteField(hpack.HeaderField{Name: string(bytes.ToLower([]byte(f.Name))), Value: f.Value}))
			}
		}
		must(http2.NewFramer(&frame, nil).WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Bytes(), EndStream: true, EndHeaders: true}))
		v.request = frame.Bytes()
		if first == 0 {
			v.ask(b)
			v.read(b, -1)
		}
	}
	return v
}

func (v *h2Viewer) ask(b *testing.B) {
	binary.BigEndian.PutUint32(v.request[5:], v.stream)
	v.stream += 2
	if _, err := v.conn.Write(v.request); err != nil {
		b.Fatal(err)
	}
}

// read reads a response, whose body must have the size unless that is negative.
func (v *h2Viewer) read(b *testing.B, size int) {
	for got := 0; ; {
		f, err := v.frames.ReadFrame()
		if err != nil {
			b.Fatal(err)
		}
		if data, ok := f.(*http2.DataFrame); ok {
			got += len(data.Data())
			if !data.StreamEnded() {
				continue
			}
			if got != size && size >= 0 {
				b.Fatalf("a body of %d bytes", got)
			}
			return
		}
	}
}

// A blockingSocket is a connection that Go's poller knows nothing of.
type blockingSocket struct {
	net.Conn
	fd int
}

func (s blockingSocket) Read(p []byte) (int, error) {
	n, err := unix.Read(s.fd, p)
	if n == 0 && err == nil {
		err = io.EOF
	}
	return max(n, 0), err
}

func (s blockingSocket) Write(p []byte) (int, error) { return unix.Write(s.fd, p) }
