package trial

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"math"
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
)

// replicationBar is what replication may cost an origin beside the bytes themselves, in per cent
// of a core.
const replicationBar = 10

// Fifty channels of 8 Mbit/s go into a lone origin, into the first of a pair, and through a bare TLS
// connection each, in turns.
func BenchmarkPair(b *testing.B) {
	b.Run("segments", func(b *testing.B) { replicate(b, false) })
	b.Run("parts", func(b *testing.B) { replicate(b, true) })
}

func replicate(b *testing.B, parts bool) {
	var leaders, followers []float64
	for b.Loop() {
		lone, pair := underLoad(b, parts, 1), underLoad(b, parts, 2)
		send, receive := bareCopy(b, parts)
		b.Logf("per cent of a core: lone origin %.1f; leader %.1f, follower %.1f; bare TLS %.1f to send, %.1f to receive; %.0f Mbit/s to the peer; %s",
			lone.cpu[0], pair.cpu[0], pair.cpu[1], send, receive, pair.mbit, pair.waits())
		leaders, followers = append(leaders, pair.cpu[0]-lone.cpu[0]-send), append(followers, pair.cpu[1]-receive)
		if pair.mbit < 0.9*loadChannels*loadBits/1e6 {
			b.Errorf("only %.0f Mbit/s reached the peer", pair.mbit)
		}
	}
	median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
	leader, follower := median(leaders), median(followers)
	b.ReportMetric(leader, "leader-%core")
	b.ReportMetric(follower, "follower-%core")
	b.ReportMetric(0, "ns/op")
	if max(leader, follower) >= replicationBar {
		b.Errorf("beside the bytes, replication costs the leader %.1f %% of a core and the follower %.1f %%, want less than %d", leader, follower, replicationBar)
	}
}

// A cost is what origins did under the load.
type cost struct {
	cpu    []float64          // of each, in per cent of a core
	mbit   float64            // a second, that the first sent to the second
	series map[string]float64 // by how much those of the first rose
}

// underLoad pushes to the first of one or two origins.
func underLoad(b *testing.B, parts bool, origins int) (c cost) {
	key := filepath.Join(b.TempDir(), "peer.key")
	if err := os.WriteFile(key, []byte(peerKey), 0o600); err != nil {
		b.Fatal(err)
	}
	var nodes []*node
	var pids []int
	port := ports(b, 2)
	links := []string{port(), port()}
	for i := range origins {
		config := "store: {memory: 8GiB}\nchannels: {defaults: {window: 12s, retention: 12s}}\n"
		if origins > 1 {
			config += fmt.Sprintf("peer: {listen: %s, origins: [%s], key_file: %s}\n", links[i], links[1-i], key)
		}
		n := newNode(b, false, config)
		n.start()
		defer n.stopped()
		nodes, pids = append(nodes, n), append(pids, n.pid())
	}
	for _, n := range nodes {
		n.ready(10 * time.Second)
	}
	first := nodes[0]
	ctx, stop := context.WithCancel(b.Context())
	var crew sync.WaitGroup
	defer crew.Wait()
	defer stop()
	for i := range loadChannels {
		crew.Go(func() { first.push(ctx, i, parts) })
	}
	// Until old segments make room for new ones: a playlist keeps six, however short its window.
	time.Sleep(map[bool]time.Duration{false: 55 * time.Second, true: 30 * time.Second}[parts])
	before, began := first.series(), time.Now()
	c.cpu, c.series = shares(pids...), first.series()
	for name := range c.series {
		c.series[name] -= before[name]
	}
	c.mbit = c.series[`weir_origin_peer_bytes_total{direction="sent"}`] * 8 / 1e6 / time.Since(began).Seconds()
	for i, n := range nodes {
		if m := n.metrics(); m["weir_origin_gaps_total"] > 0 || parts != (m["weir_origin_parts_total"] > 0) && i == 0 {
			b.Errorf("origin %d of %d published %v gaps and %v parts", i+1, origins, m["weir_origin_gaps_total"], m["weir_origin_parts_total"])
		}
	}
	return c
}

// The segments of the load are those of [BenchmarkIngest50Channels]; with parts they last 2 s.
const loadPart = 9 * frame

// push pushes one channel until ctx is done. What fails leaves a gap.
func (n *node) push(ctx context.Context, nth int, parts bool) {
	const every = loadUnits * bench.Unit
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
	o := bench.FeedOptions{Channel: channel, TS: true, Units: loadUnits, Pad: segmentBytes}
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

// shares measures for -for how many per cent of a core each process takes.
func shares(pids ...int) (cpu []float64) {
	began := time.Now()
	for _, pid := range pids {
		cpu = append(cpu, cpuOf(pid).Seconds())
	}
	time.Sleep(*loadFor)
	for i, pid := range pids {
		cpu[i] = 100 * (cpuOf(pid).Seconds() - cpu[i]) / time.Since(began).Seconds()
	}
	return cpu
}

// series reads the metrics of the peer, each with its labels.
func (n *node) series() map[string]float64 {
	_, _, body, err := n.get(n.admin + "/metrics")
	if err != nil {
		n.Fatal(err)
	}
	all := map[string]float64{}
	for line := range strings.Lines(string(body)) {
		if f := strings.Fields(line); strings.HasPrefix(line, "weir_origin_peer_") {
			all[f[0]], _ = strconv.ParseFloat(f[1], 64)
		}
	}
	return all
}

// waits says how long publishing waited for the peer.
func (c cost) waits() string {
	const name = "weir_origin_peer_wait_seconds"
	count := c.series[name+"_count"]
	within := func(share float64) float64 {
		least := math.Inf(1)
		for series, n := range c.series {
			var bound float64
			if _, err := fmt.Sscanf(series, name+`_bucket{le="%g`, &bound); err == nil && n >= share*count {
				least = min(least, 1e3*bound)
			}
		}
		return least
	}
	return fmt.Sprintf("%.0f waits for the peer: mean %.2f ms, half within %g ms, 99 %% within %g ms, %.0f expired",
		count, 1e3*c.series[name+"_sum"]/count, within(0.5), within(0.99), c.series["weir_origin_peer_waits_expired_total"])
}

// sinkAddr is the variable of the environment that makes the test binary the far end of [bareCopy].
const sinkAddr = "WEIR_TRIAL_SINK"

// bareCopy sends the bytes of the load to another process, in the same pieces and by nothing but
// TLS, and returns the per cent of a core that each end takes.
func bareCopy(b *testing.B, parts bool) (send, receive float64) {
	every := loadUnits * bench.Unit
	if parts {
		every = loadPart
	}
	certified := httptest.NewTLSServer(http.NotFoundHandler())
	certified.Close()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certified.TLS.Certificates})
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), sinkAddr+"="+l.Addr().String()), os.Stderr
	cmd.Stdin = strings.NewReader(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certified.Certificate().Raw})))
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	ctx, stop := context.WithCancel(b.Context())
	var crew sync.WaitGroup
	defer crew.Wait()
	defer stop()
	crew.Go(func() {
		defer l.Close() // so that Accept does not wait for a sink that has failed
		if err := cmd.Wait(); err != nil {
			b.Errorf("the sink: %v", err)
		}
	})
	for range loadChannels {
		c, err := l.Accept()
		if err == nil {
			err = c.(*tls.Conn).Handshake()
		}
		if err != nil {
			b.Fatal(err)
		}
		piece := make([]byte, int(every.Seconds()*loadBits/8))
		clear(piece) // its pages exist from now on
		crew.Go(func() {
			defer c.Close()
			paced(ctx, every, func() { _, _ = c.Write(piece) })
		})
		time.Sleep(every / loadChannels)
	}
	cpu := shares(os.Getpid(), cmd.Process.Pid)
	return cpu[0], cpu[1]
}

// sink reads a connection for each channel to its end, and returns an exit code.
func sink(addr string) int {
	certificate, _ := io.ReadAll(os.Stdin)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	var all sync.WaitGroup
	for range loadChannels {
		c, err := tls.Dial("tcp", addr, &tls.Config{RootCAs: roots})
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		all.Go(func() { _, _ = io.CopyBuffer(struct{ io.Writer }{io.Discard}, c, make([]byte, 64<<10)) })
	}
	all.Wait()
	return 0
}
