package origin

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/origin/internal/channel/live"
)

// low makes a channel low latency, in real time, and opens the upload of its second segment.
func (r *rig) low(t testing.TB) (src *bench.Source, clock time.Duration, w io.Writer, end func()) {
	t.Helper()
	src, err := bench.NewSource("mute")
	if err != nil {
		t.Fatal(err)
	}
	begin := func(path string) (*io.PipeWriter, chan error) {
		pr, pw := io.Pipe()
		done := make(chan error, 1)
		go func() {
			_, err := r.send("PUT", "/ingest/c/"+path, pr)
			done <- err
		}()
		return pw, done
	}
	push := func(path string, p []byte) {
		f, done := begin(path)
		_, _ = f.Write(p)
		_ = f.Close()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	push("v-init.mp4", src.Init())
	f, done := begin("v-1.m4s")
	for i := range 5 {
		if i > 0 {
			time.Sleep(bench.Unit * 3 / 4) // half of it would be too soon
		}
		_, _ = f.Write(src.MP4(clock, 1))
		clock += bench.Unit
	}
	_ = f.Close()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	push("v.m3u8", []byte(list(1, "map=v-init.mp4", "v-1.m4s")))
	f, done = begin("v-2.m4s")
	return src, clock, f, func() { _ = f.Close(); <-done }
}

// BenchmarkPartDelay measures, inside one process, from the last byte of a part to the snapshot that
// lists it, and what a part allocates, segments that end on the way included.
func BenchmarkPartDelay(b *testing.B) {
	r := newRig(b, Options{Memory: 8 << 30, Defaults: Channel{TargetDuration: 2 * time.Second}})
	defer func() { _ = r.o.Close() }()
	src, clock, w, end := r.low(b)
	defer end()
	chain := r.o.channel("c").pub.Renditions().Named("v").View.Live
	var took []time.Duration
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		p := src.MP4(clock, 1)
		clock += bench.Unit
		_, _ = w.Write(p[:len(p)-1])
		_, _ = w.Write(nil) // is read when what came before is taken in
		was := chain.Latest()
		b.StartTimer()
		at := time.Now()
		_, _ = w.Write(p[len(p)-1:])
		if _, err := chain.Await(b.Context(), live.Goal{MSN: was.Next, Part: len(was.Parts)}, time.Now(), time.Second); err != nil {
			b.Fatal(err)
		}
		took = append(took, time.Since(at))
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-us")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-us")
}

// A part costs few allocations, however many there are of its segment and in the window.
func TestAPartCostsFewAllocations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Options{Defaults: Channel{TargetDuration: 60 * time.Second}})
		defer r.close()
		src, clock, w, end := r.low(t)
		defer end()
		chain := r.o.channel("c").pub.Renditions().Named("v").View.Live
		var chunks [][]byte
		for range 120 {
			chunks = append(chunks, src.MP4(clock, 1))
			clock += bench.Unit
		}
		n := 0
		allocs := testing.AllocsPerRun(100, func() {
			was := chain.Latest()
			_, _ = w.Write(chunks[n])
			_, _ = chain.Await(t.Context(), live.Goal{MSN: was.Next, Part: len(was.Parts)}, time.Now(), time.Second)
			n++
		})
		t.Logf("%v allocations a part", allocs)
		if allocs > 60 {
			t.Errorf("a part costs %v allocations", allocs)
		}
	})
}
