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

const mediaChannels = "channels: {defaults: {target_duration: 1s, window: 3s, retention: 3s, dvr: 10m%s}}\n"

func writeMedia(t *testing.T, weir, dir string) any {
	s3server.Program(t) // first, because its build on a new machine can outlast the DVR
	n := newOperable(t, fmt.Sprintf(mediaChannels, ""))
	n.startAs(weir)
	n.ready()
	stored := n.fill()
	n.end(syscall.SIGTERM)
	copyFiles(t, dir, n.data())
	return stored
}

// openMedia opens a store in a lone origin, in a pair whose other disk is empty, and in a bucket that comes later.
func openMedia(t *testing.T, s specimen) {
	var stored stock
	s.readNotes(&stored)
	server := s3server.Start(t)
	plain := fmt.Sprintf(mediaChannels, "")
	archived := "store: {s3: " + server.Config() + "}\n" + fmt.Sprintf(mediaChannels, ", archive: 10m")
	alone, stranger := newOperable(t, plain), newOperable(t, archived)
	a, b := newPair(t, archived, archived)
	for _, n := range []*node{alone, a} {
		copyFiles(t, n.data(), s.dir)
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
}

// A pair keeps its DVR and its asset while it is upgraded one origin after the other.
func TestAnOlderWeirsPairKeepsItsMedia(t *testing.T) {
	story(t)
	old, _ := released(t)
	plain := fmt.Sprintf(mediaChannels, "")
	a, b := newPair(t, plain, plain)
	for _, n := range []*node{a, b} {
		n.startAs(old)
		n.ready()
	}
	stored := a.fill()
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
	return n.stockOf(dirs, 3)
}

// stockOf returns what the playlists in some directories list. Each must have at least so many files.
func (n *node) stockOf(dirs []string, files int) *stock {
	n.Helper()
	s := &stock{At: time.Now(), Lists: map[string]map[string]uint32{}}
	for _, dir := range dirs {
		var err error
		s.Lists[dir], err = n.played(dir)
		if len(s.Lists[dir]) < files {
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
