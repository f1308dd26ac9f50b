package assets

import (
	"encoding/json"
	"fmt"
	"iter"
	"log/slog"
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/storage/disk"
	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

type counter struct{}

func (counter) Inc()        {}
func (counter) Add(float64) {}

// open returns an empty library.
func open(b *testing.B) *Library {
	m := recording.NewMetrics(nil, nil)
	list, err := dvr.NewCache(dvr.Options{Bytes: 32 << 20, Renderings: counter{}, Segments: counter{}})
	if err != nil {
		b.Fatal(err)
	}
	store, err := recording.Open(recording.Options{Config: recording.Config{Dir: b.TempDir()}, Metrics: m, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = store.Close() })
	l, err := Open(Options{Store: store, Reader: recording.NewReader(spool.NewSlab(spool.SlabOptions{}), 1<<30, m), Playlists: list, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	return l
}

// The first viewer of a recording of many hours has its segments read from disk.
func BenchmarkRecordingFirstViewer(b *testing.B) {
	for _, hours := range []int{1, 10, 78} {
		b.Run(fmt.Sprintf("%dh", hours), func(b *testing.B) {
			lib := open(b)
			defer lib.Close()
			n, dir := uint64(hours*1800), lib.dir("x")
			if err := disk.OS().MkdirAll(dir); err != nil {
				b.Fatal(err)
			}
			l, _, err := seglog.Open(seglog.Options{FS: disk.OS(), Dir: dir})
			if err != nil {
				b.Fatal(err)
			}
			var body iter.Seq[[]byte] = func(yield func([]byte) bool) { yield(make([]byte, 100)) }
			at, init := time.Now().Add(-time.Duration(hours)*time.Hour), []byte("an init segment")
			for i := range n {
				date := at.Add(time.Duration(i) * 2 * time.Second)
				meta, err := json.Marshal(recording.SegmentState{Timeline: 1, Ext: ".m4s", Start: date.Sub(at), Timed: true, Listed: date.UnixMilli()})
				if err != nil {
					b.Fatal(err)
				}
				e := seglog.Entry{Stream: "hi", Number: i + 1, Date: date, Duration: 2 * time.Second, Blob: "init-1.mp4", Meta: meta, Promised: true}
				if err := l.Announce(nil, []seglog.Entry{e}, map[string][]byte{"init-1.mp4": init}); err != nil {
					b.Fatal(err)
				}
				if _, err := l.Body("hi", i+1, 100, body); err != nil {
					b.Fatal(err)
				}
			}
			if err := l.Close(); err != nil {
				b.Fatal(err)
			}
			p := lib.newProgramme(dir, description{Info: Info{Asset: "x"}, Epoch: "1aBcDeF", Target: 2, Renditions: []renditionDescription{{Name: "hi", First: 1, Last: n}}})
			for b.Loop() {
				p.unload()
				resp, _, err := hls.Serve(b.Context(), &web.Request{Method: "GET"}, media.Selection{Source: &asset{programme: p}, Track: "hi"}, nil)
				if err != nil || resp.Status != 200 || resp.Body.Len() < int64(n)*80 {
					b.Fatal(resp, err)
				}
			}
		})
	}
}
