package trial

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// replicationBar is what replication may cost an origin beside the bytes themselves, in per cent
// of a core.
const replicationBar = 10

// steadyAfter is when origins free as much memory as they take. Until then they touch new pages,
// which on a virtual machine costs several times as much as all the rest.
const steadyAfter = 40 * time.Second

// Fifty channels of 8 Mbit/s go into a lone origin, into the first of a pair, and through a bare TLS
// connection each. The lone origin comes first: both loads at once would fill two cores.
//
// The leader's cost is its time less that of the lone origin and of the bare sender. The follower's is
// all its time less that of the bare receiver, which throws the bytes away: so storing and publishing
// them count as replication.
func BenchmarkPair(b *testing.B) {
	b.Run("segments", func(b *testing.B) { replicate(b, false) })
	b.Run("parts", func(b *testing.B) { replicate(b, true) })
}

func replicate(b *testing.B, parts bool) {
	sender, receiver := bareCopy(b, parts)
	alone, stop := loadedOrigins(b, parts, 1)
	lone := shares(alone)[0]
	stop()
	pair, stop := loadedOrigins(b, parts, 2)
	defer stop()
	var leaders, followers []float64
	for b.Loop() {
		l, f, began := pair[0].series(), pair[1].series(), time.Now()
		cpu := shares(pair, sender, receiver)
		l, f = pair[0].series().less(l), pair[1].series().less(f)
		seconds := time.Since(began).Seconds()
		leader, follower := cpu[0]-lone-cpu[2], cpu[1]-cpu[3]
		leaders, followers = append(leaders, leader), append(followers, follower)
		b.Logf("per cent of a core: leader %.1f = %.1f - lone origin %.1f - bare sender %.1f; follower %.1f = %.1f - bare receiver %.1f; %s",
			leader, cpu[0], lone, cpu[2], follower, cpu[1], cpu[3], l.waits())
		// A follower that gets or publishes less would look cheap.
		for name, want := range map[string]float64{
			`weir_origin_peer_bytes_total{direction="received"}`: seconds * loadChannels * loadBits / 8,
			"weir_origin_segments_total":                         seconds * loadChannels * loadRungs / loadSegment.Seconds(),
			"weir_origin_parts_total":                            l.sum("weir_origin_parts_total"),
		} {
			if got := f.sum(name); got < 0.9*want || got > 1.1*want {
				b.Errorf("the follower's %s rose by %.0f, want %.0f", name, got, want)
			}
		}
	}
	leader, follower := slices.Max(leaders), slices.Max(followers)
	b.ReportMetric(leader, "leader-%core")
	b.ReportMetric(follower, "follower-%core")
	b.ReportMetric(0, "ns/op")
	if max(leader, follower) >= replicationBar {
		b.Errorf("beside the bytes, replication costs the leader up to %.1f %% of a core and the follower up to %.1f %%, want less than %d", leader, follower, replicationBar)
	}
}

// loadedOrigins starts a lone origin or a pair, pushes to the first until stop, and returns when they
// are steady.
func loadedOrigins(b *testing.B, parts bool, origins int) (nodes []*node, stop func()) {
	key := filepath.Join(b.TempDir(), "peer.key")
	if err := os.WriteFile(key, []byte(peerKey), 0o600); err != nil {
		b.Fatal(err)
	}
	port := testport.Loopback(b, 2)
	links := []string{port(), port()}
	for i := range origins {
		config := "store: {memory: 8GiB}\nchannels: {defaults: {window: 12s, retention: 12s}}\n"
		if origins > 1 {
			config += fmt.Sprintf("peer: {listen: %s, origins: [%s], key_file: %s}\n", links[i], links[1-i], key)
		}
		n := newNode(b, false, config)
		n.start()
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.ready()
	}
	ctx, cancel := context.WithCancel(b.Context())
	var crew sync.WaitGroup
	for i := range loadChannels {
		crew.Go(func() { nodes[0].push(ctx, i, parts) })
	}
	time.Sleep(steadyAfter)
	return nodes, func() {
		defer crew.Wait()
		for i, n := range nodes {
			if m := n.metrics(); m["weir_origin_gaps_total"] > 0 || parts != (m["weir_origin_parts_total"] > 0) {
				b.Errorf("origin %d of %d published %v gaps and %v parts", i+1, origins, m["weir_origin_gaps_total"], m["weir_origin_parts_total"])
			}
		}
		cancel()
		for _, n := range nodes {
			n.stopped()
		}
	}
}

// The load is that of [BenchmarkIngest50Channels], in the shorter segments that make more updates.
const (
	loadSegment = 5 * bench.Unit
	loadPart    = 9 * frame
)

// push pushes one channel until ctx is done. What fails leaves a gap.
func (n *node) push(ctx context.Context, nth int, parts bool) {
	const every = loadSegment
	time.Sleep(every * time.Duration(nth) / loadChannels) // encoders are not in step
	channel, sources := fmt.Sprintf("ch%02d", nth), []string{"big", "hi", "lo", "hi"}
	if parts {
		f, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: n.uplink(), Channel: channel, Sources: sources, Pad: loadBits / 8 / loadRungs / 25})
		if err != nil {
			n.Error(err)
			return
		}
		_ = f.Run(ctx)
		return
	}
	o := bench.FeedOptions{Channel: channel, TS: true, Units: int(every / bench.Unit), Pad: int64(every.Seconds() * loadBits / 8 / loadRungs)}
	for i, source := range sources {
		o.Rungs = append(o.Rungs, bench.Rung{Path: fmt.Sprint("r", i), Source: source})
	}
	f := n.feed(o)
	paced(ctx, every, func() { _ = f.Step(ctx) })
}

func paced(ctx context.Context, every time.Duration, f func()) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for ctx.Err() == nil {
		f()
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// shares measures for -for how many per cent of a core each origin takes, and each other process.
//
// The origins first collect their garbage, and that counts. Parts lie in Go's heap, which is so large that it would
// take new pages for two more minutes, until the runtime collects by itself.
func shares(origins []*node, others ...int) (cpu []float64) {
	var pids []int
	for _, n := range origins {
		pids = append(pids, n.pid())
	}
	pids = append(pids, others...)
	began := time.Now()
	for _, pid := range pids {
		cpu = append(cpu, cpuOf(pid).Seconds())
	}
	for _, n := range origins {
		if status, _, _, err := n.get(n.admin + "/debug/pprof/heap?gc=1"); err != nil || status != http.StatusOK {
			n.Fatalf("collect garbage: status %d: %v", status, err)
		}
	}
	time.Sleep(*loadFor)
	for i, pid := range pids {
		cpu[i] = 100 * (cpuOf(pid).Seconds() - cpu[i]) / time.Since(began).Seconds()
	}
	return cpu
}

// A scrape has the values of an origin's metrics, by name and labels.
type scrape map[string]float64

func (n *node) series() scrape {
	_, _, body, err := n.get(n.admin + "/metrics")
	if err != nil {
		n.Fatal(err)
	}
	all := scrape{}
	for line := range strings.Lines(string(body)) {
		if f := strings.Fields(line); strings.HasPrefix(line, "weir_origin_") {
			all[f[0]], _ = strconv.ParseFloat(f[1], 64)
		}
	}
	return all
}

// less subtracts an earlier scrape from r, and returns r.
func (r scrape) less(before scrape) scrape {
	for name := range r {
		r[name] -= before[name]
	}
	return r
}

// sum adds up the series that begin with prefix.
func (r scrape) sum(prefix string) (sum float64) {
	for name, v := range r {
		if strings.HasPrefix(name, prefix) {
			sum += v
		}
	}
	return sum
}

// waits says how long publishing waited for the peer.
func (r scrape) waits() string {
	const name = "weir_origin_peer_wait_seconds"
	count := r[name+"_count"]
	within := func(share float64) float64 {
		least := math.Inf(1)
		for series, n := range r {
			var bound float64
			if _, err := fmt.Sscanf(series, name+`_bucket{le="%g`, &bound); err == nil && n >= share*count {
				least = min(least, 1e3*bound)
			}
		}
		return least
	}
	return fmt.Sprintf("%.0f waits for the peer: mean %.2f ms, half within %g ms, 99 %% within %g ms, %.0f expired",
		count, 1e3*r[name+"_sum"]/count, within(0.5), within(0.99), r["weir_origin_peer_waits_expired_total"])
}

// Variables of the environment that make the test binary an end of [bareCopy].
const (
	sinkAddr  = "WEIR_TRIAL_SINK"  // where the receiver connects; the sender has the listener as descriptor 3
	sendEvery = "WEIR_TRIAL_EVERY" // it is the sender, of pieces that last so long
)

// bareCopy has one process send the bytes of the load to another, a segment or part of all renditions
// at a time and by nothing but TLS, until the benchmark ends. It returns their IDs.
func bareCopy(b *testing.B, parts bool) (sender, receiver int) {
	every := loadSegment
	if parts {
		every = loadPart
	}
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	socket, err := l.File()
	if err != nil {
		b.Fatal(err)
	}
	defer socket.Close()
	start := func(env ...string) int {
		cmd := exec.CommandContext(b.Context(), os.Args[0])
		cmd.Env = slices.Concat(os.Environ(), env, []string{sinkAddr + "=" + l.Addr().String()})
		cmd.Stderr, cmd.ExtraFiles, cmd.SysProcAttr = os.Stderr, []*os.File{socket}, tier.Leash()
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			if err := cmd.Wait(); b.Context().Err() == nil {
				b.Errorf("an end of the bare copy has stopped: %v", err)
			}
		}()
		b.Cleanup(func() { <-ended })
		return cmd.Process.Pid
	}
	return start(sendEvery + "=" + every.String()), start()
}

// sink is an end of [bareCopy], and returns an exit code.
func sink(addr string) int {
	certified := httptest.NewTLSServer(http.NotFoundHandler()) // all have the same certificate
	certified.Close()
	var err error
	if every, _ := time.ParseDuration(os.Getenv(sendEvery)); every > 0 {
		err = sendBare(&tls.Config{Certificates: certified.TLS.Certificates}, every)
	} else {
		roots := x509.NewCertPool()
		roots.AddCert(certified.Certificate())
		err = receiveBare(&tls.Config{RootCAs: roots}, addr)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// sendBare sends each channel's pieces over a connection of its own, until the receiver is gone.
func sendBare(config *tls.Config, every time.Duration) error {
	l, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	for range loadChannels {
		socket, err := l.Accept()
		if err != nil {
			return err
		}
		out := batched{socket, bufio.NewWriterSize(socket, 128<<10)}
		c, piece := tls.Server(out, config), bytes.Repeat([]byte{1}, int(every.Seconds()*loadBits/8))
		go paced(ctx, every, func() {
			if _, err := c.Write(piece); err != nil || out.w.Flush() != nil {
				stop()
			}
		})
		time.Sleep(every / loadChannels)
	}
	<-ctx.Done()
	return nil
}

// A batched socket writes as much at a time as an origin does. A system call for each record of TLS
// would make the bytes look dearer, and replication cheaper.
type batched struct {
	net.Conn
	w *bufio.Writer
}

func (b batched) Write(p []byte) (int, error) { return b.w.Write(p) }

func (b batched) Read(p []byte) (int, error) {
	if err := b.w.Flush(); err != nil { // the handshake
		return 0, err
	}
	return b.Conn.Read(p)
}

// receiveBare reads a connection for each channel to its end.
func receiveBare(config *tls.Config, addr string) error {
	var all sync.WaitGroup
	for range loadChannels {
		c, err := tls.Dial("tcp", addr, config)
		if err != nil {
			return err
		}
		all.Go(func() { _, _ = io.CopyBuffer(struct{ io.Writer }{io.Discard}, c, make([]byte, 64<<10)) })
	}
	all.Wait()
	return nil
}
