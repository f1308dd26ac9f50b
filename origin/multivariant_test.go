package origin

import (
	"testing"
	"time"

	"weir/bench"
	"weir/origin/internal/input/ingest"
	"weir/playlist"
)

// An operator names the renditions of a channel: viewers never see it with fewer of them
// when it begins, and when one of them does not come, not for ever, and the log says which.
func TestTheMultivariantPlaylistWaitsForTheRenditionsThatAreConfigured(t *testing.T) {
	push := func(r *rig, name string) {
		r.put(name+"/x0.ts", name)
		r.put(name+"/index.m3u8", list(0, "x0.ts"))
	}
	o := Options{Channels: map[string]Channel{"c": {Renditions: []string{"hi", "lo", "main"}}}}
	underClock(t, o, func(r *rig) {
		push(r, "hi")
		// Another one that the encoder knows, and one that nobody does, are not waited for.
		r.put("master.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nnever/index.m3u8\n")
		time.Sleep(5 * time.Second)
		push(r, "lo")
		if a := r.get("/live/c/index.m3u8"); a.status != 404 {
			t.Errorf("published without main: %s", a.body)
		}
		r.put("x0.ts", "m")
		r.put("index.m3u8", list(0, "x0.ts"))
		if m := r.multi(); len(m.Variants) != 3 {
			t.Errorf("%+v", m)
		}
	})
	underClock(t, o, func(r *rig) {
		push(r, "hi")
		time.Sleep(6*time.Second - 1)
		if a := r.get("/live/c/index.m3u8"); a.status != 404 {
			t.Error("published too early")
		}
		time.Sleep(2 * ingest.TickEvery)
		if m := r.multi(); len(m.Variants) != 1 {
			t.Errorf("%+v", m)
		}
		r.logged("level=WARN", "multivariant", "renditions=\"lo main\"", "channel=c", "channels.*.renditions")
		push(r, "lo")
		if m := r.multi(); len(m.Variants) != 2 {
			t.Errorf("%+v", m)
		}
	})
	if _, err := New(Options{Defaults: Channel{Renditions: []string{"a/b"}}}); err == nil {
		t.Error("a name that no rendition can have is taken")
	}
}

// Over a low-latency stream the multivariant playlist is built when what it says changes, not for each
// chunk or part, and players that ask for it get one rendering of each version.
func TestLowLatencyPartsDoNotRebuildTheMultivariantPlaylist(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		all := []*chunker{r.chunker("v", "hi"), r.chunker("w", "lo")}
		for _, e := range all {
			e.init()
		}
		const segments = 60
		versions := map[*playlist.Multivariant]bool{}
		for range segments {
			open := []*flow{all[0].open(), all[1].open()}
			for range 5 {
				time.Sleep(bench.Unit)
				for i, e := range all {
					open[i].send(e.src.MP4(e.clock, 1))
					e.clock += bench.Unit
				}
				if m := r.o.channel("c").pub.View.Multivariant(); m != nil {
					versions[m] = true
					r.multi()
				}
			}
			for i, e := range all {
				e.close(open[i], 5)
			}
		}
		c := r.o.channel("c")
		c.mu.Lock()
		defer c.mu.Unlock()
		t.Logf("%d parts: built %d times, %d versions", 2*5*segments, c.pub.Status().Described, len(versions))
		if c.pub.Status().Described > 10 || len(versions) > c.pub.Status().Described {
			t.Errorf("%d parts of %d segments: built %d times, %d versions", 2*5*segments, 2*segments, c.pub.Status().Described, len(versions))
		}
	})
}
