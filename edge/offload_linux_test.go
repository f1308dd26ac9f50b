package edge

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"

	"weir/edge/cdn"
	"weir/internal/protocol/api"
	"weir/internal/transport/wire"
)

// BenchmarkSignedPlaylist has two edges serve a subscriber's steady playlist in turns, one of them with signed URLs. It
// reports their CPU time for a request over plain HTTP, with the kernel's and without the client's.
func BenchmarkSignedPlaylist(b *testing.B) {
	plain, signed := newOffloadRig(b, Options{}, cdn.Options{}), newOffloadRig(b, Options{}, cdn.Options{})
	signed.configure(provider("a", cdn.Always))
	if result, err := signed.cdns.Check(b.Context(), api.CDNCheckRequest{CDN: "a"}); !result.Passed {
		b.Fatal(result, err)
	}
	reloads := []func(){playlistReloader(b, plain), playlistReloader(b, signed)}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var spent [2]time.Duration
	for b.Loop() {
		for i, reload := range reloads {
			before := cpuOfOtherThreads(b)
			for range reloadsInTurn {
				reload()
			}
			spent[i] += cpuOfOtherThreads(b) - before
		}
	}
	requests := float64(b.N * reloadsInTurn * reloadingViewers)
	b.ReportMetric(float64(spent[0])/requests, "ns/plain")
	b.ReportMetric(float64(spent[1])/requests, "ns/signed")
	b.ReportMetric(float64(spent[1])/float64(spent[0]), "ratio")
}

const reloadingViewers, reloadsInTurn = 64, 100

// playlistReloader returns a function that requests the playlist once on each of some connections.
func playlistReloader(b *testing.B, r *offloadRig) func() {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	server, err := wire.NewFast(wire.FastOptions{Handler: r.Edge, Log: slog.New(slog.DiscardHandler)})
	must(err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	go func() { _ = server.Serve(ln) }()
	b.Cleanup(func() { _ = server.Shutdown(context.Background()) })
	conns := make([]net.Conn, reloadingViewers)
	for i := range conns {
		conns[i], err = net.Dial("tcp", ln.Addr().String())
		must(err)
		b.Cleanup(func() { _ = conns[i].Close() })
	}
	v := r.tune(r.ann+"/live/news/steady.m3u8", 1)
	request := []byte("GET " + v.dir + v.uri + " HTTP/1.1\r\nHost: edge.example\r\nUser-Agent: Mozilla/5.0\r\nAccept: */*\r\nAccept-Encoding: gzip\r\n\r\n")
	response := make([]byte, 64<<10)
	return func() {
		for _, conn := range conns {
			_, err := conn.Write(request)
			must(err)
		}
		for _, conn := range conns {
			n, err := conn.Read(response) // it was written at once
			must(err)
			if !bytes.HasPrefix(response[:n], []byte("HTTP/1.1 200")) {
				b.Fatalf("%q", response[:n])
			}
		}
	}
}

func cpuOfOtherThreads(b *testing.B) time.Duration {
	cpu := func(who int) time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(who, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return cpu(syscall.RUSAGE_SELF) - cpu(syscall.RUSAGE_THREAD)
}
