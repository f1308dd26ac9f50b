package origin

import (
	"net"
	"net/url"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/transport/upstream"
	"weir/internal/transport/wire"
)

// BenchmarkIngestOverSockets is what a byte of media costs from an encoder's socket to where viewers
// may ask for it, the encoder's side included. 10 Gbit/s are 1,250 MB/s.
func BenchmarkIngestOverSockets(b *testing.B) {
	const size = 4 << 20
	r := newRig(b, Options{Defaults: Channel{Window: 20 * time.Second}, Memory: 4 << 30})
	n, err := wire.NewNet(wire.NetOptions{Handler: r.o.Ingest(), MaxBody: 64 << 20})
	if err != nil {
		b.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- n.Serve(ln) }()
	c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: ln.Addr().String()}})
	if err != nil {
		b.Fatal(err)
	}
	f, err := bench.NewFeed(bench.FeedOptions{Ingest: c, Channel: "c", TS: true, Pad: size, Rungs: []bench.Rung{{Path: "hi", Source: "hi"}}})
	if err != nil {
		b.Fatal(err)
	}
	b.SetBytes(size)
	spent := cpuTime(b)
	for b.Loop() {
		if err := f.Step(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(1e3*float64((cpuTime(b)-spent).Microseconds())/float64(b.N)/size, "cpu-s/GB")
	c.Close()
	if err := n.Shutdown(b.Context()); err != nil {
		b.Error(err)
	}
	<-served
	_ = r.o.Close()
}
