package edge

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// restarts returns a function that starts an edge before origin, each time with the same disk cache.
func restarts(t *testing.T, origin web.Handler) func(Options) *Edge {
	files := disktest.NewFake()
	return func(o Options) *Edge {
		a := NewAware(AwareOptions{})
		c, err := cache.New(cache.Options{Bytes: 64 << 20, Slab: spool.NewSlab(spool.SlabOptions{}), Judge: a.Judge,
			Disk: &cache.Disk{Dir: "/cache", Max: 64 << 20, FS: files.FS()}})
		if err != nil {
			t.Fatal(err)
		}
		o.Cache, o.Aware = c, a
		return newEdge(t, o, origin)
	}
}

// A playlist that was cached on disk before steering was turned on is steered after the next
// revalidation, even if it has not changed.
func TestSteeringAppliesToPlaylistsCachedBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		s.put("/a/index.m3u8", ladder, "ETag", `"up"`, "Cache-Control", "max-age=60", "Content-Type", "application/vnd.apple.mpegurl")
		start := restarts(t, s)
		before := start(Options{})
		get(t, before, "/a/index.m3u8")
		get(t, before, "/a/index.m3u8")
		before.opts.Cache.Close()
		e := start(Options{Steering: steeringOf(threeEdges())})
		s.total()
		get(t, e, "/a/index.m3u8")
		want(t, "asked for what is on disk", s.total(), 0)
		for range 3 {
			wait(61 * time.Second)
			if g := get(t, e, "/a/index.m3u8"); !strings.Contains(g.text, "STEERING") {
				t.Errorf("not steered: %q", g.text)
			}
		}
	})
}

// A multivariant playlist that was cached on disk while content steering was on is served as upstream
// sent it once steering is off: players would ask for a steering manifest that is gone.
func TestPlaylistsOnDiskAreNotSteeredOnceSteeringIsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		s.put("/a/index.m3u8", ladder, "ETag", `"up"`, "Cache-Control", "max-age=60", "Content-Type", "application/vnd.apple.mpegurl")
		start := restarts(t, s)
		before := start(Options{Steering: steeringOf(threeEdges())})
		get(t, before, "/a/index.m3u8")
		get(t, before, "/a/index.m3u8")
		before.opts.Cache.Close()
		e := start(Options{})
		s.total()
		g := get(t, e, "/a/index.m3u8")
		want(t, "asked for what is on disk", s.total(), 0)
		if g.text != ladder || g.Get(request.SteerableField) != "" {
			t.Errorf("%q %v", g.text, flat(g))
		}
	})
}
