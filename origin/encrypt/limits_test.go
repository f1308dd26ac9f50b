package encrypt_test

import (
	"bytes"
	"context"
	"io"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
)

// audioFolder returns a folder of packed audio that has n segments with the same bytes.
func audioFolder(n, size int) folder {
	return folder{"a.m3u8": strings.Repeat("#EXTINF:2,\na.aac\n", n), "a.aac": strings.Repeat("a", size)}
}

func TestStalledClientsHoldBoundedMemory(t *testing.T) {
	const n, size = 40, 1 << 20 // more than the cache has
	e, f := encrypter(media.AES128), audioFolder(n, size)
	e.Sending().Limit = 3 * size
	sel, err := e.Protect(t.Context(), media.Selection{Source: f, Whole: f, Title: "/vod/v/1"})
	if err != nil {
		t.Fatal(err)
	}
	var stalled []web.Body
	for _, s := range segments(t, sel, "a.m3u8") {
		file, err := sel.Open(t.Context(), "a.m3u8", s.Name())
		if err != nil {
			t.Fatal(err)
		}
		stalled = append(stalled, file.Body)
	}
	if sent, _, held := e.Sending().Held(); sent != n || held > 3*size {
		t.Errorf("%d responses hold %d bytes", sent, held)
	}
	want, _ := web.ReadAll(t.Context(), stalled[n-1], 2*size)
	if got, err := web.ReadAll(t.Context(), stalled[0], 2*size); err != nil || len(got) <= size || !bytes.Equal(got, want) {
		t.Errorf("a client that goes on receives %d bytes: %v", len(got), err)
	}
	for _, b := range stalled {
		b.Close()
	}
	if sent, _, held := e.Sending().Held(); sent != 0 || held != 0 {
		t.Errorf("%d responses of %d bytes are left", sent, held)
	}
}

// stored is a folder whose files come from storage.
type stored struct {
	folder
	size int64 // that each file claims; 0: its own
	wait func(context.Context) error
	open *atomic.Int64
}

func (s stored) Open(ctx context.Context, track, name string) (media.File, error) {
	data := strings.NewReader(s.folder[name[strings.LastIndex(name, "/")+1:]])
	s.open.Add(1)
	return media.File{Body: &response.Piecewise{Size: max(s.size, data.Size()), Done: func() { s.open.Add(-1) }, ReadAt: func(ctx context.Context, p []byte, off int64) (int, error) {
		if err := s.wait(ctx); err != nil {
			return 0, err
		}
		return data.ReadAt(p, off)
	}}}, nil
}

func TestReadsOfSlowStorageHoldBoundedMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int64
		answer := make(chan struct{})
		src := stored{audioFolder(20, 1), 16 << 20, func(context.Context) error { reads.Add(1); <-answer; return io.ErrUnexpectedEOF }, new(atomic.Int64)}
		sel := protect(t, media.AES128, "/vod/v/1", src)
		for _, s := range segments(t, sel, "a.m3u8") {
			go sel.Open(t.Context(), "a.m3u8", s.Name())
		}
		synctest.Wait()
		if reads.Load() != 8 {
			t.Errorf("%d segments of 16 MiB are read at once", reads.Load())
		}
		close(answer)
		synctest.Wait()
		if reads.Load() != 20 || src.open.Load() != 0 {
			t.Errorf("%d segments were read, and %d are open", reads.Load(), src.open.Load())
		}
	})
}

// A look at the start of a large file neither keeps the file in memory nor closes it twice.
func TestLargeFilesAreClosedOnce(t *testing.T) {
	f := folder{"ts.m3u8": "#EXTINF:2,\n0.ts\n", "0.ts": strings.Repeat("G", 2<<20), "poster.jpg": "\xff\xd8\xff\xe0" + strings.Repeat("p", 1<<20)}
	src := stored{f, 0, context.Cause, new(atomic.Int64)}
	sel := protect(t, media.AES128, "/vod/v/1", src)
	segments(t, sel, "ts.m3u8")
	file, err := sel.Open(t.Context(), "", "poster.jpg")
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := web.ReadAll(t.Context(), file.Body, 2<<20); string(got) != f["poster.jpg"] || src.open.Load() != 1 {
		t.Errorf("the poster has %d bytes, and %d files are open", len(got), src.open.Load())
	}
}

type count struct{ n float64 }

func (c *count) Inc()          { c.n++ }
func (c *count) Add(n float64) { c.n += n }

// past returns segments of a channel, a cache for their playlists, and the count of the segments that it renders.
func past(t *testing.T, n int, duration time.Duration) (list media.Slice, _ *dvr.Cache, rendered *count) {
	init := &media.Init{Location: media.Location{Name: "init-a.mp4"}, Tracks: []cmaf.Track{{Kind: cmaf.Audio, Codec: "mp4a.40.2"}}}
	for i := range n {
		list = append(list, media.Segment{Number: uint64(i), Epoch: "e", Ext: ".m4s", Init: init, Duration: duration, Date: time.Unix(1800, 0).Add(time.Duration(i) * duration).UTC()})
	}
	rendered = new(count)
	cache, err := dvr.NewCache(dvr.Options{Bytes: 64 << 20, Renderings: new(count), Segments: rendered})
	if err != nil {
		t.Fatal(err)
	}
	return list, cache, rendered
}

// Each new segment makes a new listing of an open span. Protecting it copies none of the segments that are alike.
func TestALongSpanIsNotCopied(t *testing.T) {
	list, cache, _ := past(t, 50_000, 10*time.Millisecond)
	index, other := dvr.NewIndex(), *list[0].Init
	other.Name = "init-b.mp4"
	for i := range list {
		if i >= 20_000 {
			list[i].Init = &other
		}
		index.Add(&list[i], seglog.Ref{File: 1, Size: 1}, time.Time{})
	}
	sel := protect(t, media.CBCS, "/live/c", listed{tracks: map[string]*media.Listing{"index": cache.Finished(index, "index", 1, true), "slice": {Segments: list}}})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, err := sel.List(t.Context(), "index", media.Query{})
	runtime.ReadMemStats(&after)
	if err != nil || after.TotalAlloc-before.TotalAlloc > 1<<20 {
		t.Errorf("the listing took %d bytes: %v", after.TotalAlloc-before.TotalAlloc, err)
	}
	want := segments(t, sel, "slice")
	for i, s := range segments(t, sel, "index") {
		if s.Name() != want[i].Name() || s.Init.Name != want[i].Init.Name {
			t.Fatalf("%s with %s, want %s with %s", s.Name(), s.Init.Name, want[i].Name(), want[i].Init.Name)
		}
	}
}

// A new key leaves the text of earlier segments as it is, and a new scheme does not.
func TestSpansShareTheirBlocksAcrossKeys(t *testing.T) {
	list, cache, rendered := past(t, 1200, 2*time.Second)
	for _, c := range []struct {
		scheme  media.Scheme
		n, want int
	}{{media.CBCS, 1100, 1100}, {media.CBCS, 1200, 1200 - 1024}, {media.CENC, 1200, 1200}} {
		src := listed{tracks: map[string]*media.Listing{"a": {Segments: &dvr.List{Slice: list[:c.n], Cache: cache}}}}
		l, _, err := protect(t, c.scheme, "/live/c", src).List(t.Context(), "a", media.Query{})
		if err != nil {
			t.Fatal(err)
		}
		rendered.n = 0
		l.Segments.(hls.Blocks).Playlist(l, false, false)
		if int(rendered.n) != c.want {
			t.Errorf("%v segments were rendered for %+v", rendered.n, c)
		}
	}
}
