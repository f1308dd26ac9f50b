package archive_test

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/specimens"
	"weir/internal/format/mpegts/streamtest"
	"weir/origin"
	"weir/playlist"
)

// What older releases have stored opens whole: in a lone origin, in a pair whose other disk is empty, and in a bucket
// that comes later. Each file in testdata is from `make upgrade ARGS=-specimen`.
func TestWhatOlderReleasesStoredOpensWhole(t *testing.T) {
	files, _ := filepath.Glob("testdata/*" + specimens.Extension)
	if len(files) < 2 {
		t.Fatalf("the stores are %q", files)
	}
	for _, file := range files {
		z := specimens.Open(t, file)
		var stock struct {
			At    time.Time
			Lists map[string]map[string]uint32
		}
		if err := json.Unmarshal([]byte(z.Comment), &stock); err != nil || len(stock.Lists) != 3 {
			t.Fatalf("%s: %v", file, err)
		}
		inWorldAt(t, stock.At.Add(minute), origin.Channel{DVR: time.Hour, Archive: time.Hour}, func(w *world) {
			demand := func(n *node, prefix string) {
				w.Helper()
				for dir, want := range stock.Lists {
					if got := n.sums(dir); strings.HasPrefix(dir, prefix) && !maps.Equal(got, want) {
						w.Errorf("%s: %s has %v for %v", file, dir, got, want)
					}
					if !strings.HasPrefix(dir, "/live/") {
						continue
					}
					got := n.file(dir)
					if v := streamtest.Judge([]byte(got.body)); got.header.Get("Accept-Ranges") != "bytes" || v.Faults != nil || v.Lasts < 8*time.Second {
						w.Errorf("%s: %s as a file is %d: %+v", file, dir, got.status, v)
					}
				}
			}
			alone, a, b := w.machine(), w.machine(), w.machine()
			alone.opts.Bucket = nil
			demand(alone.unpack(z).start(), "")
			w.link(a.unpack(z), b)
			time.Sleep(10 * time.Second)
			demand(a, "")
			a.stop()
			b.bucket.Outage(true)
			time.Sleep(5 * time.Second)
			demand(b, "")
			demand(w.origin(), "/live/")
		})
	}
}

// unpack puts the files of a store on the node's disk.
func (n *node) unpack(z *zip.Reader) *node {
	fs := n.disk.FS()
	for _, f := range z.File {
		name := path.Join("/data", f.Name)
		dirErr := fs.MkdirAll(path.Dir(name))
		from, openErr := f.Open()
		to, err := fs.Create(name)
		if err = errors.Join(dirErr, openErr, err); err == nil {
			_, err = io.Copy(to, from)
			err = errors.Join(err, to.Close(), from.Close())
		}
		if err != nil {
			n.w.Fatal(err)
		}
	}
	return n
}

// sums returns the checksums of all that the playlist in a directory lists, by name.
func (n *node) sums(dir string) map[string]uint32 {
	m, err := playlist.ParseMedia([]byte(n.get(dir + "index.m3u8").body))
	if err != nil {
		return nil
	}
	all := map[string]uint32{}
	for _, s := range m.Segments {
		all[path.Base(s.URI)] = sum(n.get(path.Join(dir, s.URI)).body)
		if s.Map != nil {
			all[path.Base(s.Map.URI)] = sum(n.get(path.Join(dir, s.Map.URI)).body)
		}
	}
	return all
}

// The archive that each release has uploaded plays at an origin with an empty disk.
func TestWhatOlderReleasesUploadedOpensWhole(t *testing.T) {
	for _, s := range specimens.Buckets(t, "../../../..") {
		inWorldAt(t, s.Archive.At.Add(minute), origin.Channel{DVR: time.Hour, Archive: time.Hour}, func(w *world) {
			s.Fill(w.T, w.bucket)
			n := w.origin()
			for dir, want := range s.Archive.Lists {
				if got := n.sums(dir); strings.HasPrefix(dir, "/live/") && !maps.Equal(got, want) {
					w.Errorf("%s: %s has %v for %v", s.Name, dir, got, want)
				}
			}
		})
	}
}
