package trial

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/s3server"
)

// What an older weir has stored opens whole: in a lone origin, in a pair whose other disk is empty, and in a bucket
// that comes later. If the older one can be a pair, that is upgraded one origin after the other.
func TestWhatAnOlderWeirStoredOpensWhole(t *testing.T) {
	story(t)
	upgrade{}.run(t, upgradeMedia)
}

func upgradeMedia(t *testing.T, old string) {
	const channels = "channels: {defaults: {target_duration: 1s, window: 3s, retention: 3s, dvr: 10m%s}}\n"
	plain := fmt.Sprintf(channels, "")
	server := s3server.Start(t) // first, because its build on a new machine can outlast the DVR

	first := newOperable(t, plain)
	first.startAs(old)
	first.ready()
	stored := first.fill()
	first.end(syscall.SIGTERM)
	if *writeSpecimens {
		keepSpecimen(t, mediaSpecimens, os.DirFS(first.data()), stored)
	}
	archived := "store: {s3: " + server.Config() + "}\n" + fmt.Sprintf(channels, ", archive: 10m")
	alone, stranger := newOperable(t, plain), newOperable(t, archived)
	a, b := newPair(t, archived, archived)
	for _, n := range []*node{alone, a} {
		if err := os.CopyFS(n.data(), os.DirFS(first.data())); err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range []*node{alone, a, b, stranger} {
		n.start()
		n.ready()
	}
	stored.demand(alone, "")
	stored.demand(a, "")
	stored.demand(stranger, "/live/")
	b.until("the copy of the asset", func() bool { _, err := os.Stat(filepath.Join(b.data(), "vod", "kept")); return err == nil })
	b.ready()
	// A span begins up to a second before its first segment, and only the bucket can tell b that nothing lies there.
	// Playlists make b remember that. The media must then come from its own disk.
	for dir := range stored.Lists {
		b.until(dir, func() bool { return strings.HasPrefix(b.text(b.view+dir+"index.m3u8"), "#EXTM3U") })
	}
	a.end(syscall.SIGTERM)
	server.Kill()
	stored.demand(b, "")

	if !offers(old, "origin", "--peer") {
		return
	}
	a, b = newPair(t, plain, plain)
	for _, n := range []*node{a, b} {
		n.startAs(old)
		n.ready()
	}
	stored = a.fill()
	b.until("the copy of the asset", func() bool { _, err := os.Stat(filepath.Join(b.data(), "vod", "kept")); return err == nil })
	for _, n := range [][2]*node{{a, b}, {b, a}} {
		n[0].end(syscall.SIGTERM)
		stored.demand(n[1], "")
		n[0].start()
		n[0].ready()
		stored.demand(n[0], "")
	}
	a.end(syscall.SIGTERM)
	stored.demand(b, "")
}

// A stock is what an origin served when it stopped.
type stock struct {
	At    time.Time
	Lists map[string]map[string]uint32 // by the directory of a playlist: the checksums of its files
}

// fill pushes a channel in fragmented MP4 and one in MPEG-TS, and cuts an asset.
func (n *node) fill() *stock {
	n.Helper()
	done := make(chan *witness)
	for _, name := range []string{"mp4", "ts"} {
		f := n.feed(bench.FeedOptions{Channel: name, TS: name == "ts", Units: int(shortSegment / bench.Unit), Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}})
		go func() {
			w := &witness{n: n, channel: name, pushes: 12, sums: map[string]uint32{}}
			w.pushAndWatch(n.Context(), f)
			done <- w
		}()
	}
	all := []*witness{<-done, <-done}
	if n.Failed() {
		n.FailNow()
	}
	n.command("vod", "cut", "mp4", "kept")
	dirs := []string{"/vod/kept/lo/"}
	for _, w := range all {
		dirs = append(dirs, "/live/"+w.channel+"/"+w.span().String()+"/lo/")
	}
	n.command("channel", "end", "ts")
	s := &stock{At: time.Now(), Lists: map[string]map[string]uint32{}}
	for _, dir := range dirs {
		var err error
		s.Lists[dir], err = n.played(dir)
		if len(s.Lists[dir]) < 3 {
			n.Fatalf("%s lists %v (%v)", dir, s.Lists[dir], err)
		}
	}
	return s
}

// demand fails unless the node comes to serve all directories that have a prefix.
func (s *stock) demand(n *node, prefix string) {
	n.Helper()
	for dir, want := range s.Lists {
		var got map[string]uint32
		var err error
		if strings.HasPrefix(dir, prefix) && !eventually(func() bool { got, err = n.played(dir); return maps.Equal(got, want) }) {
			n.Fatalf("%s has %d files for %d, or other bytes (%v)", dir, len(got), len(want), err)
		}
	}
}
