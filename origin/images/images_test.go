package images

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/encoder/input"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

func logo() []byte {
	var b bytes.Buffer
	_ = png.Encode(&b, image.NewNRGBA(image.Rect(0, 0, 4, 4)))
	return b.Bytes()
}

// storeOf returns a Store whose catalogue has one image.
func storeOf(t *testing.T, dir string, from Source) *Store {
	t.Helper()
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(Options{Records: db, Dir: dir, Find: func(at string) (Source, bool) { return from, at == lineup.ImagePath(from.URL) }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close(); db.Close() })
	return s
}

func hostOf(t *testing.T, file []byte) (_ Source, requests *atomic.Int32) {
	requests = &atomic.Int32{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Content-Type", "image/png")
		_, _ = w.Write(file)
	}))
	t.Cleanup(s.Close)
	return Source{URL: s.URL + "/News 24.png", Foreign: true, Host: s.Listener.Addr().String()}, requests
}

func TestALogoIsFetchedOnceForAllViewersAndRestarts(t *testing.T) {
	dir := t.TempDir()
	from, requests := hostOf(t, logo())
	for range 2 {
		s := storeOf(t, dir, from)
		var viewers sync.WaitGroup
		for range 10 {
			viewers.Go(func() {
				if file, err := s.Get(t.Context(), lineup.ImagePath(from.URL)); !bytes.Equal(file, logo()) {
					t.Errorf("%q %v", file, err)
				}
			})
		}
		viewers.Wait()
		if _, err := s.Get(t.Context(), lineup.ImagePath(from.URL+"?unlisted")); web.StatusOf(err) != 404 || requests.Load() != 1 {
			t.Errorf("%v after %d requests", err, requests.Load())
		}
	}
}

func TestALogoIsRequestedWithItsListsOptions(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.UserAgent() == "Box" {
			_, _ = w.Write(logo())
		}
	}))
	defer server.Close()
	from := Source{URL: server.URL + "/a.png", Foreign: true, Host: "127.0.0.1"}
	s := storeOf(t, "", from)
	s.opts.Rules = func(string) input.Rules { return input.Rules{Options: "|User-Agent=Box"} }
	if _, err := s.fetch(t.Context(), from); err != nil {
		t.Error(err)
	}
}

func TestWhatIsNoImageIsNeitherServedNorFetchedAgain(t *testing.T) {
	for file, want := range map[string]string{
		`<svg xmlns="http://www.w3.org/2000/svg"><script/></svg>`: "no JPEG",
		"":                                   "no JPEG",
		string(logo()[:45]):                  "damaged",
		"GIF89a\xff\xff\xff\xff\x00\x00\x00": "megapixels",
		string(logo()) + strings.Repeat(" ", maxFetched): "more than 4 MiB",
	} {
		from, requests := hostOf(t, []byte(file))
		s := storeOf(t, "", from)
		for range 2 {
			if _, err := s.Get(t.Context(), lineup.ImagePath(from.URL)); err == nil || !strings.Contains(err.Error(), want) || requests.Load() != 1 {
				t.Errorf("%.20q: %v after %d requests, want %s", file, err, requests.Load(), want)
			}
		}
	}
}

func TestAFailureIsRetriedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeOf(t, "", Source{URL: "no URL"})
		for _, want := range []float64{1, 1, 2, 2} {
			_, err := s.Get(t.Context(), lineup.ImagePath("no URL"))
			if got := testutil.ToFloat64(s.metrics.fetches.WithLabelValues("failed")); got != want {
				t.Errorf("%v after %v fetches, want %v", err, got, want)
			}
			time.Sleep(retryAfter / 2)
		}
	})
}

func TestAnUploadIsServedUntilItIsRemoved(t *testing.T) {
	s, ctx := storeOf(t, "", Source{}), t.Context()
	if _, err := s.Add(ctx, []byte("<html>")); web.ReasonOf(err) != "bad_file" {
		t.Error(err)
	}
	for range 2 {
		at, err := s.Add(ctx, logo())
		if file, _ := s.Get(ctx, at); err != nil || !bytes.Equal(file, logo()) {
			t.Fatalf("%q %v", file, err)
		}
		err = s.Remove(ctx, path.Base(at))
		if file, _ := s.Get(ctx, at); err != nil || file != nil {
			t.Fatalf("%q %v", file, err)
		}
	}
}

func TestAFullFolderDropsItsOldestImages(t *testing.T) {
	f := folder{fs: disk.OS(), dir: t.TempDir(), limit: 10 * blockBytes}
	for _, id := range "abcdefghijkl" {
		if err := f.write(string(id), logo()); err != nil {
			t.Fatal(err)
		}
	}
	if left, _ := os.ReadDir(f.dir); len(left) != 10 || left[0].Name() != "c" {
		t.Error(left)
	}
	f.keepFree = 1 << 62
	if f.write("m", logo()) == nil {
		t.Error("it takes the room of store.keep_free")
	}
}

// Apps showed these images before weir fetched any, so they must go on getting their URLs.
func TestRefusalsAreKnownByTheURLOrAfterAFetch(t *testing.T) {
	f := func(from Source, before, after bool) {
		t.Helper()
		s := storeOf(t, "", from)
		r := s.opts.Refusals
		atFirst := r.Has(from)
		_, err := s.Get(t.Context(), lineup.ImagePath(from.URL))
		if atFirst != before || r.Has(from) != after || r.Revised().IsZero() == after {
			t.Errorf("%+v: refused at first %t, and %t after %v; revised at %v", from, atFirst, r.Has(from), err, r.Revised())
		}
	}
	good, _ := hostOf(t, logo())
	f(good, false, false)
	f(Source{URL: good.URL}, false, false)
	f(Source{URL: good.URL, Foreign: true}, true, true)
	f(Source{URL: strings.Replace(good.URL, "127.0.0.1", "localhost", 1), Foreign: true}, false, true)
	drawing, _ := hostOf(t, []byte("<svg/>"))
	f(drawing, false, true)
	f(Source{URL: drawing.URL + ".SVG?2"}, true, true)
	broken, _ := hostOf(t, []byte("<html>Back soon"))
	f(broken, false, false)
}

// A partner's EPG has its images on a host that accepts connections and never responds.
func TestASilentHostOfProgrammesHoldsUpNeitherViewersNorLogos(t *testing.T) {
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path != "/logo.png" {
			<-req.Context().Done()
		}
		_, _ = w.Write(logo())
	}))
	t.Cleanup(host.Close)
	s := storeOf(t, "", Source{})
	still := func(n int) Source { return Source{URL: fmt.Sprint(host.URL, "/", n), Passing: true} }
	var viewers sync.WaitGroup
	for n := range maxLoads/4 - 1 {
		viewers.Go(func() { _, _ = s.imageOf(t.Context(), still(n)) })
	}
	viewers.Wait()
	time.Sleep(patience / 5) // the fetches have begun a little after the requests
	ctx, cancel := context.WithTimeout(t.Context(), patience*9/10)
	defer cancel()
	if _, err := s.imageOf(ctx, still(-1)); web.StatusOf(err) != 404 || ctx.Err() != nil {
		t.Errorf("a viewer still waits for the host: %v", err)
	}
	if _, err := s.imageOf(t.Context(), Source{URL: host.URL + "/logo.png"}); err != nil {
		t.Errorf("the logo: %v", err)
	}
}
