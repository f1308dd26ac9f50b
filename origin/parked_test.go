package origin

import (
	"context"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/recording"
)

const manyParked = 10_000

// stage is a channel of low latency whose parts are published by hand: the state that ingest
// leaves, without its cost.
type stage struct {
	*rig
	c *channel
	r packager.Writer
}

func newStage(t testing.TB) *stage { return newStageOf(t, Channel{}) }

func newStageOf(t testing.TB, config Channel) *stage {
	t.Helper()
	s := &stage{rig: newRig(t, Options{Defaults: config})}
	c, err := s.o.create(ingest.Target{Channel: "c"})
	if err != nil {
		t.Fatal(err)
	}
	s.c = c
	c.mu.Lock()
	defer c.mu.Unlock()
	rule := &pair.ChannelUpdate{ChannelState: recording.ChannelState{Target: 2, First: 1, Part: 400 * time.Millisecond}, Names: c.pub.Status().Epoch}
	rule.Block = time.Minute // the clock is real, and the machine may have much else to do
	if err := c.pub.Apply(&pair.Update{Channel: rule}, false, nil, time.Now()); err != nil {
		t.Fatal(err)
	}
	s.r = c.pub.Writer(c.pub.Add("hi", "hi/index.m3u8"))
	c.pub.Add("lo", "lo/index.m3u8")
	for range 15 {
		s.begin()
		for range 5 {
			s.part()
		}
		s.whole()
	}
	s.begin()
	s.part()
	return s
}

// begin opens a segment.
func (s *stage) begin() {
	// Its bytes are there before its parts are.
	u := &pushed.Upload{Path: "x.m4s", Buffer: s.slab.NewBuffer(make([]byte, 500)), Probe: pushed.Probe{Format: pushed.FMP4}, Holders: 1}
	step := sequence.Step{Entry: sequence.Entry{Date: time.Now(), Init: u}, Upload: u}
	s.r.OpenSegment(&step, cmaf.Span{Independent: true}, time.Now())
}

// part publishes a part of the open segment.
func (s *stage) part() {
	n := int64(len(s.r.Status().Parts))
	s.r.AppendParts([]live.Part{{Duration: s.r.Rule().Part, From: 100 * n, To: 100*n + 100, Independent: n == 0}}, false, time.Now())
}

// whole makes the open segment a whole one. It counts as listed a while ago, so that delta updates may skip it.
func (s *stage) whole() { s.r.AppendParts(nil, true, time.Now().Add(-7*time.Second)) }

// publish publishes one more part.
func (s *stage) publish() {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if len(s.r.Status().Parts) == 5 {
		s.whole()
		s.begin()
	}
	s.part()
}

// next is the query that waits for the part that is published next.
func (s *stage) next() string {
	now := s.r.View.Live.Latest()
	msn, part := now.Next, len(now.Parts)
	if part == 5 {
		msn, part = msn+1, 0
	}
	return "_HLS_msn=" + strconv.FormatUint(msn, 10) + "&_HLS_part=" + strconv.Itoa(part)
}

// park has n requests wait with the query, and returns a function that waits until all are
// answered.
func (s *stage) park(n int, query string) (answered func()) {
	h, ctx := s.o.Viewers(), context.Background()
	var wg sync.WaitGroup
	for range n {
		wg.Go(func() {
			resp, err := h.Serve(ctx, &web.Request{Method: "GET", Path: "/live/c/hi/index.m3u8", Query: query})
			if err != nil {
				panic(err)
			}
			resp.Close()
		})
	}
	for s.r.View.Live.Waiting() < n {
		runtime.Gosched()
	}
	return wg.Wait
}

// used is how much memory the heap and all stacks take.
func used() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

// Ten thousand viewers who wait are answered with one playlist, rendered once, cost little
// meanwhile, and sleep while what is published is not what they wait for.
func TestTenThousandWaitForOneRendering(t *testing.T) {
	s := newStage(t)
	defer s.close()
	before, renderings := used(), s.metric("weir_origin_renderings_total")
	now := s.r.View.Live.Latest()
	answered := s.park(manyParked, "_HLS_msn="+strconv.FormatUint(now.Next, 10)+"&_HLS_part=3")
	if each := (used() - before) / manyParked; each >= 10<<10 {
		t.Errorf("%d bytes for each who waits", each)
	}
	if n := s.metric("weir_origin_parked", "playlist"); n != manyParked {
		t.Errorf("%v are parked", n)
	}
	s.publish() // part 1
	s.publish() // part 2
	n, barriers := s.r.View.Live.Parked()
	if w := s.r.View.Live.Waiting(); w != manyParked || n != manyParked {
		t.Errorf("%d still wait, %d of them at %d barriers", w, n, barriers)
	}
	s.publish()
	answered()
	if n := s.metric("weir_origin_renderings_total") - renderings; n != 1 {
		t.Errorf("%v renderings", n)
	}
	if n := s.metric("weir_origin_held_seconds", "playlist"); n != manyParked {
		t.Errorf("%v waits were measured", n)
	}
	if n := s.metric("weir_origin_parked", "playlist"); n != 0 || standing(s.r.Rendition) != 0 {
		t.Errorf("%v are still parked", n)
	}
}

// BenchmarkParkedReload10000 measures, inside one process, from a part's publication to where
// the last of 10,000 viewers who wait for it holds its playlist, and what each of them costs
// meanwhile.
func BenchmarkParkedReload10000(b *testing.B) {
	s := newStage(b)
	var worst, sum, cpu time.Duration
	var bytes int64
	for b.Loop() {
		b.StopTimer()
		before := used()
		answered := s.park(manyParked, s.next())
		bytes = max(bytes, used()-before)
		b.StartTimer()
		start, spent := time.Now(), cpuTime(b)
		s.publish()
		answered()
		took := time.Since(start)
		cpu += cpuTime(b) - spent
		worst, sum = max(worst, took), sum+took
	}
	b.ReportMetric(float64(sum.Microseconds())/1e3/float64(b.N), "ms")
	b.ReportMetric(float64(worst.Microseconds())/1e3, "worst-ms")
	b.ReportMetric(float64(cpu.Microseconds())/1e3/float64(b.N), "cpu-ms")
	b.ReportMetric(float64(bytes)/manyParked, "B/waiter")
}

// cpuTime is what the process has used.
func cpuTime(b testing.TB) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkAnsweredReload is what one answer costs whose playlist is made.
func BenchmarkAnsweredReload(b *testing.B) {
	s := newStage(b)
	now := s.r.View.Live.Latest()
	req := &web.Request{Method: "GET", Path: "/live/c/hi/index.m3u8", Query: "_HLS_msn=" + strconv.FormatUint(now.Next, 10) + "&_HLS_part=0"}
	h := s.o.Viewers()
	b.ReportAllocs()
	for b.Loop() {
		resp, err := h.Serve(b.Context(), req)
		if err != nil {
			b.Fatal(err)
		}
		resp.Close()
	}
}
