package film

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

// With store.dir and store.s3 the disk is asked first, and lacks every film that was added to the bucket.
func TestAFileIsMissingOnlyInAStoreThatShouldHaveIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := blob.NewMemory()
		s := newSite(t, Options{Store: blob.NewMemory(), Former: disk})
		s.add("film", short(1))
		s.plays(filmPath, short(1))
		s.warns("")
		s.stop()

		s = newSite(t, Options{Store: disk, Exclusive: true})
		id := versionID{"film", s.add("film", short(2)).Version}
		s.stop()
		if err := disk.Delete(t.Context(), id.key("v/1.ts")); err != nil {
			t.Fatal(err)
		}
		s = newSite(t, Options{Store: blob.NewMemory(), Former: disk})
		s.answers(503, "/vod/"+id.name+"/"+id.version+"/v/1.ts")
		s.warns("damaged or missing in the videos film:")
	})
}

// A connectedStore counts the reads that are open, as a bucket has a connection for each.
type connectedStore struct {
	blob.Store
	open, gets atomic.Int64
}

type connection struct {
	io.ReadCloser
	store *connectedStore
}

func (s *connectedStore) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	r, err := s.Store.Get(ctx, key, off, n)
	if err != nil {
		return nil, err
	}
	s.open.Add(1)
	s.gets.Add(1)
	return connection{r, s}, nil
}

func (c connection) Close() error {
	c.store.open.Add(-1)
	return c.ReadCloser.Close()
}

// A pausedClient takes nothing until resume is closed.
type pausedClient struct {
	resume chan struct{}
	want   comparer
}

func (c *pausedClient) Write(p []byte) (int, error) {
	<-c.resume
	return c.want.Write(p)
}

func heapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// However many clients stall, another viewer gets the film at once, and so do they when they go on.
func TestStalledReadersHoldNothingThatOthersNeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stalled = 4 * maxStreams
		store, folder := &connectedStore{Store: blob.NewMemory()}, folderOf(1, 2, 2*block+16)
		s := newSite(t, Options{Store: store})
		path, resume, before := s.add("film", folder).Path(), make(chan struct{}), heapBytes()
		mayPause := s.get(path + "v/0.ts").MayPause
		if !mayPause() {
			t.Error("a player may not pause at an idle origin")
		}
		var clients sync.WaitGroup
		for range stalled {
			clients.Go(func() {
				resp, err := s.viewers.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: path + "v/0.ts"})
				if err != nil {
					t.Error(err)
					return
				}
				defer resp.Close()
				c := &pausedClient{resume, folder["v/0.ts"].Data}
				if _, err := web.Copy(t.Context(), c, resp.Body, 0); err != nil || len(c.want) > 0 {
					t.Errorf("%d bytes are missing: %v", len(c.want), err)
				}
			})
		}
		synctest.Wait()
		if open, held := store.open.Load(), heapBytes()-before; open != maxStreams || held > maxStreams*block+stalled*12<<10 {
			t.Errorf("stalled clients hold %d connections and %d MiB", open, held>>20)
		}

		if mayPause() {
			t.Error("paused players keep all streams")
		}

		started, gets, want := time.Now(), store.gets.Load(), string(folder["v/1.ts"].Data)
		if a := s.get(path + "v/1.ts"); a.text != want || time.Since(started) > 0 || store.gets.Load()-gets != 3 {
			t.Errorf("status %d and %d bytes after %v, by %d reads", a.Status, len(a.text), time.Since(started), store.gets.Load()-gets)
		}
		if a := s.get(path+"v/1.ts", "Range", fmt.Sprintf("bytes=%d-%d", block-5, 2*block)); a.text != want[block-5:2*block+1] {
			t.Errorf("a range: status %d, %d bytes", a.Status, len(a.text))
		}
		close(resume)
		clients.Wait()
		if store.open.Load() != 0 || len(s.reader.streams.open) != 0 {
			t.Errorf("%d connections and %d streams are left", store.open.Load(), len(s.reader.streams.open))
		}
	})
}

// When the store hangs, requests do not pile up without end.
func TestOnlySoManyReadsWaitForTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, Options{Store: blob.NewMemory()})
		path := s.add("film", short(1)).Path() + "v/0.ts"
		for _, slots := range []chan struct{}{s.reader.streams.open, s.reader.streams.loads} {
			for range cap(slots) {
				slots <- struct{}{}
			}
		}
		started := time.Now()
		if a := s.get(path); a.Status != 503 || !strings.Contains(a.text, reasonBusy) || time.Since(started) != readTimeout {
			t.Error(a.Status, a.text)
		}
		<-s.reader.streams.loads
		s.answers(200, path)
	})
}
