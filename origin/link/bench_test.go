package link

import (
	"bytes"
	"context"
	"io"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/internal/transport/web"
)

// benchPair returns a function that posts size bytes to the other origin.
func benchPair(b *testing.B, size int) func() {
	a, _ := pair(b, func(_ context.Context, req *web.Request) (*web.Response, error) {
		buf := buffers.Get().(*[]byte)
		defer buffers.Put(buf)
		_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, req.Body, *buf)
		return web.NewResponse(204, nil), err
	})
	media := make([]byte, size)
	return func() {
		if _, err := a.ask(ample, post(bytes.NewReader(media), size)); err != nil {
			b.Error(err)
		}
	}
}

var buffers = sync.Pool{New: func() any { return new(make([]byte, 64<<10)) }}

// cpu returns the processor time of both ends so far.
func cpu() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for other arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkPost posts one body after the other.
func BenchmarkPost(b *testing.B) {
	for _, c := range []struct {
		name string
		size int
	}{{"1KiB", 1 << 10}, {"80KiB", 80 << 10}, {"8MiB", 8 << 20}} {
		b.Run(c.name, func(b *testing.B) {
			send := benchPair(b, c.size)
			b.SetBytes(int64(c.size))
			b.ReportAllocs()
			began := cpu()
			for b.Loop() {
				send()
			}
			b.ReportMetric(float64(cpu()-began)/float64(b.N), "cpu-ns/op")
		})
	}
}

// BenchmarkFiftyChannels posts 12 parts a second for each of 50 channels, for a second: without media, and with
// 8 Mbit/s a channel. It reports the cores that both ends take together, and as "none" those of the benchmark itself.
func BenchmarkFiftyChannels(b *testing.B) {
	const channels, parts = 50, 12
	for _, c := range []struct {
		name string
		size int
	}{{"none", 0}, {"bare", 1 << 10}, {"media", 1_000_000 / parts}} {
		b.Run(c.name, func(b *testing.B) {
			send := func() {}
			if c.size > 0 {
				send = benchPair(b, c.size)
			}
			began := cpu()
			for b.Loop() {
				var all sync.WaitGroup
				tick := time.NewTicker(time.Second / channels / parts)
				for range channels * parts {
					<-tick.C
					all.Go(send)
				}
				tick.Stop()
				all.Wait()
			}
			b.ReportMetric((cpu()-began).Seconds()/float64(b.N), "cores")
		})
	}
}
