package film

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
	"weir/origin/film/internal/manifest"
)

const block = manifest.BlockBytes

func TestAnswersHaveTheFieldsOfAssets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, folder := newSite(t, Options{Store: blob.NewMemory()}), short(1)
		folder["poster.jpg"] = &fstest.MapFile{Data: []byte("\xff\xd8\xff")}
		folder["thumbnails.vtt"] = &fstest.MapFile{Data: []byte("WEBVTT\n\n00:00.000 --> 00:01.000\nposter.jpg#xywh=0,0,1,1\n")}
		info := s.add("film", folder)
		f := func(path string, status int, kind, cacheControl, text string) {
			t.Helper()
			a := s.get(path)
			if a.Status != status || !strings.HasPrefix(a.Get("Content-Type"), kind) || a.Get("Cache-Control") != cacheControl || a.Joined(web.AllowOrigin) != "*" || !strings.Contains(a.text, text) {
				t.Errorf("%d %v %q", a.Status, a.Flatten(), a.text)
			}
			if status == 200 && s.get(path, "If-None-Match", a.Get("ETag")).Status != 304 {
				t.Error("no 304")
			}
		}
		f(filmPath, 200, "application/vnd.apple.mpegurl", "max-age=10, stale-if-error=1800", "\n"+info.Version+"/v/index.m3u8\n")
		f(info.Path()+"v/index.m3u8", 200, "application/vnd.apple.mpegurl", "max-age=3600, stale-if-error=1800", "\n5.ts\n")
		f(info.Path()+"v/5.ts", 200, "video/mp2t", "max-age=86400, immutable", "")
		f("/vod/film/poster.jpg", 200, "image/jpeg", "max-age=60, stale-if-error=1800", "\xff\xd8\xff")
		f("/vod/film/thumbnails.vtt", 200, "text/vtt", "max-age=60, stale-if-error=1800", "\n"+info.Version+"/poster.jpg#xywh=0,0,1,1\n")
		for _, path := range []string{"/vod/film/chapters.json", "/vod/film/v/5.ts", "/vod/film", info.Path(), info.Path() + "a", info.Path() + "v/6.ts"} {
			f(path, 404, "text/plain", "max-age=10", "no_such_file")
		}
		f("/vod/film/0123456789abcdef/v/5.ts", 404, "text/plain", "max-age=1", "no_such_version")

		if s.get("/vod/film/poster.jpg").Get("Weir-Catalog") != "1" || s.get("/vod/film/thumbnails.vtt").Get("Weir-Catalog") != "" {
			t.Error("the poster alone belongs to the catalogue")
		}
		zipped, err := gzip.NewReader(strings.NewReader(s.get(filmPath, "Accept-Encoding", "gzip").text))
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := io.ReadAll(zipped); string(text) != s.get(filmPath).text {
			t.Errorf("%q", text)
		}
		tag := s.get(filmPath).Get("ETag")
		s.add("film", short(2))
		if s.get(filmPath, "If-None-Match", tag).Status != 200 {
			t.Error("an edge keeps the old version")
		}
	})
}

func TestRangesOfALargeFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, folder := newSite(t, Options{Store: blob.NewMemory()}), folderOf(1, 1, 3*block+16)
		path, want := s.add("film", folder).Path()+"v/0.ts", string(folder["v/0.ts"].Data)
		for _, r := range [][2]int{{0, 0}, {5, block - 1}, {block - 1, block}, {block, 3 * block}, {3 * block, 3*block + 15}} {
			if a := s.get(path, "Range", fmt.Sprintf("bytes=%d-%d", r[0], r[1])); a.Status != 206 || a.text != want[r[0]:r[1]+1] || a.cut != nil {
				t.Errorf("%v: %d, %d bytes, %v", r, a.Status, len(a.text), a.cut)
			}
		}
		if a := s.get(path, "Range", "bytes=0-15,-16"); a.Status != 206 || !strings.Contains(a.text, want[:16]) || !strings.Contains(a.text, want[3*block:]) {
			t.Errorf("two ranges: %d", a.Status)
		}
		if a := s.get(path, "Range", "bytes=9999999-"); a.Status != 416 {
			t.Error(a.Status)
		}
		// A handler in the same process may view a body instead of draining it.
		resp, err := s.viewers.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: path})
		if err != nil {
			t.Fatal(err)
		}
		if p, err := io.ReadAll(web.NewReader(t.Context(), resp.Body, 0)); err != nil || string(p) != want {
			t.Error(len(p), err)
		}
		resp.Close()
		synctest.Wait()
		if len(s.reader.streams.open) != 0 {
			t.Errorf("%d streams are open", len(s.reader.streams.open))
		}
	})
}

func TestDamageIsNeverDeliveredAndAddRepairsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		way, folder, reg := via(blob.NewMemory()), folderOf(1, 4, 3*block), prometheus.NewRegistry()
		s := newSite(t, Options{Store: way, Registerer: reg})
		info := s.add("film", folder)
		id := versionID{"film", info.Version}
		flip(t, way, id.key("v/0.ts"), 7)
		flip(t, way, id.key("v/1.ts"), -1)
		flip(t, way, id.key("v/index.m3u8"), 30)
		if err := way.Delete(t.Context(), id.key("v/2.ts")); err != nil {
			t.Fatal(err)
		}
		s.answers(503, info.Path()+"v/0.ts", info.Path()+"v/2.ts", info.Path()+"v/index.m3u8")
		if a := s.get(info.Path() + "v/1.ts"); !errors.Is(a.cut, web.ErrAborted) || a.text != string(folder["v/1.ts"].Data[:2*block]) {
			t.Errorf("%d bytes, %v", len(a.text), a.cut)
		}
		if a := s.get(info.Path()+"v/1.ts", "Range", fmt.Sprintf("bytes=%d-%d", 2*block, 2*block+9)); a.Status != 503 {
			t.Errorf("a range of the damaged block: %d", a.Status)
		}
		s.warns("damaged or missing in the videos film")
		if families, _ := reg.Gather(); !strings.Contains(strings.ReplaceAll(fmt.Sprint(families), " ", ""), `value:"damaged"}counter:{value:5`) {
			t.Error(families)
		}

		for _, at := range []int{20, -20} { // its head, and a page
			flip(t, way, id.manifestKey(), at)
			newSite(t, Options{Store: way}).answers(503, info.Path()+"v/3.ts")
			flip(t, way, id.manifestKey(), at)
		}
		way.files.Store(0)
		if again := s.add("film", folder); again.Version != info.Version || way.files.Load() != 4 {
			t.Errorf("version %s, %d uploads", again.Version, way.files.Load())
		}
		s.plays(filmPath, folder)
		s.warns("")
	})
}

// A breakingStore ends each connection after a block and a half.
type breakingStore struct{ blob.Store }

func (s breakingStore) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	r, err := s.Store.Get(ctx, key, off, n)
	if err != nil || n < 2*block {
		return r, err
	}
	broken, w := io.Pipe()
	w.CloseWithError(io.ErrUnexpectedEOF)
	return io.NopCloser(io.MultiReader(io.LimitReader(r, 3*block/2), broken)), nil
}

func TestAResponseOutlivesTheConnectionToTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, folder := newSite(t, Options{Store: breakingStore{blob.NewMemory()}}), folderOf(1, 1, 4*block)
		s.add("film", folder)
		s.plays(filmPath, folder)
		s.warns("")
	})
}

// A viewer costs as much memory in a long film as in a short one, and in a huge file as in a small one.
func TestMemoryDoesNotGrowWithAFilm(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, Options{Store: blob.NewMemory()})
		huge := folderOf(1, 1, 513*block) // more than one row of the manifest has
		for name, folder := range map[string]fstest.MapFS{"long": folderOf(1, 10_000, 16), "huge": huge} {
			path := s.add(name, folder).Path() + "v/0.ts"
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			resp, err := s.viewers.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: path})
			if err != nil {
				t.Fatal(err)
			}
			rest := comparer(folder["v/0.ts"].Data)
			_, err = web.Copy(t.Context(), &rest, resp.Body, 0)
			resp.Close()
			runtime.ReadMemStats(&after)
			if err != nil || len(rest) > 0 || after.TotalAlloc-before.TotalAlloc > 512<<10 {
				t.Errorf("%s: %d bytes allocated, %d not sent: %v", name, after.TotalAlloc-before.TotalAlloc, len(rest), err)
			}
		}
	})
}

// A comparer is the bytes that are still to be written to it.
type comparer []byte

func (c *comparer) Write(p []byte) (int, error) {
	rest, ok := bytes.CutPrefix(*c, p)
	if !ok {
		return 0, errors.New("other bytes")
	}
	*c = rest
	return len(p), nil
}
