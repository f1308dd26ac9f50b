package bench

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// ladderEdge serves a live channel whose variants have 200, 800 and 3200 kbit/s, in segments of 2 s, with separate
// audio. It takes the time of a link whose speed a test may change; 0: no time.
type ladderEdge struct {
	start time.Time
	speed atomic.Int64
	audio atomic.Int64 // segments that were requested
	last  atomic.Int64 // the kbit/s of the latest video segment
	next  atomic.Int64 // the number after it
	jumps atomic.Int64 // segments that did not follow the one before
}

func (e *ladderEdge) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	var kbit, n int64
	if _, err := fmt.Sscanf(req.Path, "/%d/%d.ts", &kbit, &n); err == nil {
		if kbit == 1 {
			e.audio.Add(1)
		} else {
			e.last.Store(kbit)
			expected := e.next.Swap(n + 1)
			if expected != n {
				e.jumps.Add(1)
			}
		}
		if speed := e.speed.Load(); speed > 0 {
			_ = pause(ctx, time.Duration(kbit)*2000*time.Second/time.Duration(speed))
		}
		return web.Text(200, strings.Repeat("x", int(kbit)*250)), nil
	}
	if req.Path == "/index.m3u8" {
		text := "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"a\",NAME=\"a\",DEFAULT=YES,URI=\"1/v.m3u8\"\n"
		for _, kbit := range []int{3200, 200, 800} {
			text += fmt.Sprintf("#EXT-X-STREAM-INF:BANDWIDTH=%d000,AUDIO=\"a\"\n%[1]d/v.m3u8\n", kbit)
		}
		return web.Text(200, text), nil
	}
	first := time.Since(e.start) / (2 * time.Second)
	text := fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n", first)
	for i := range 10 {
		text += fmt.Sprintf("#EXTINF:2,\n%d.ts\n", int(first)+i)
	}
	return web.Text(200, text), nil
}

// watchLadder plays for 21 s, calls then, and plays for 40 s more.
func watchLadder(t *testing.T, o ViewerOptions, then func(*ladderEdge)) (e *ladderEdge, r Report) {
	synctest.Test(t, func(t *testing.T) {
		e = &ladderEdge{start: time.Now()}
		e.next.Store(7)
		o.Edges, o.Path, o.Stats, o.Playlists = []web.Handler{e}, "/index.m3u8", &Stats{}, &Playlists{}
		v, err := NewViewer(o)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 61*time.Second)
		defer cancel()
		time.AfterFunc(21*time.Second, func() { then(e) })
		if err := v.Play(ctx); err != nil {
			t.Error(err)
		}
		r = o.Stats.Report()
	})
	return e, r
}

// A viewer on a slow line gets the best variant that it carries, and misses no segment by the switch. They stall only
// if they cannot switch, or if the line carries no variant.
func TestAViewerAdaptsToTheirLine(t *testing.T) {
	for _, low := range []bool{false, true} {
		for _, c := range []struct {
			line, kbit, switches int64
			adaptive, stalls     bool
		}{{0, 3200, 1, true, false}, {2e6, 800, 1, true, false}, {900e3, 200, 0, true, false}, {100e3, 200, 0, true, true}, {2e6, 3200, 0, false, true}} {
			e, r := watchLadder(t, ViewerOptions{Adaptive: c.adaptive, Line: c.line, Low: Low{On: low}}, func(*ladderEdge) {})
			played := r.Bits / r.Seconds / 1000
			if e.last.Load() != c.kbit || r.Switches != c.switches || (r.Stalls > 0) != c.stalls || (r.Stalled > 0) != c.stalls || len(r.Broken) > 0 ||
				played > float64(c.kbit) || played < 0.85*float64(c.kbit) || !c.stalls && e.jumps.Load() > 0 {
				t.Errorf("low latency %v, %+v: last %d kbit/s, mean %.0f, %d switches, %d jumps: %v", low, c, e.last.Load(), played, r.Switches, e.jumps.Load(), r)
			}
		}
	}
}

// When an edge's link fills up, its viewers go down before their buffers are empty.
func TestAViewerSwitchesDownWhenTheEdgeSlows(t *testing.T) {
	e, r := watchLadder(t, ViewerOptions{Adaptive: true}, func(e *ladderEdge) { e.speed.Store(2e6) })
	if e.last.Load() != 800 || r.Switches != 2 || r.Stalls != 0 || e.jumps.Load() > 0 {
		t.Errorf("last %d kbit/s, %d switches, %d jumps: %v", e.last.Load(), r.Switches, e.jumps.Load(), r)
	}
}

// Separate audio doubles the requests that an edge gets, and its viewer still counts once.
func TestAViewerLoadsSeparateAudio(t *testing.T) {
	for audio, want := range map[bool]int64{false: 0, true: 33} {
		if e, r := watchLadder(t, ViewerOptions{Audio: audio, Rung: 1}, func(*ladderEdge) {}); e.audio.Load() != want || r.Started != 1 || r.Seconds != 66 {
			t.Errorf("audio %v: %d of its segments, %d started, %v s played", audio, e.audio.Load(), r.Started, r.Seconds)
		}
	}
}
