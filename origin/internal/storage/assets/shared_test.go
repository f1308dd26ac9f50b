package assets

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
	"weir/origin/internal/storage/recording"
)

// Viewers get the same playlists, names and bytes from both origins, wherever an asset was made or removed. A copy has
// no segments but its own, and the store counts its files.
func TestAssetsAreTheSameOnBothOrigins(t *testing.T) {
	twoNodes(t, 1, func(a, b *node) {
		info := a.make("final", 300, 100)
		b.make("other", 4, 100)
		want := a.served()
		got := a.meet()
		for file := range want {
			if got[file] != want[file] || len(want) < 600 || len(got) <= len(want) {
				t.Fatalf("%s is %.200q, and was %.200q; %d files of %d", file, got[file], want[file], len(got), len(want))
			}
		}
		p := b.get("final")
		log, _, err := p.readLog()
		if err != nil {
			t.Fatal(err)
		}
		if n := len(log.Segments("hi", math.MaxUint64)); n != 300 || p.dir != "/data/vod/final" || info.Gaps != 2 {
			t.Errorf("the copy in %s has %d segments of a rendition, the asset %d gaps", p.dir, n, info.Gaps)
		}
		time.Sleep(3 * time.Second)
		if _, bytes := b.onDisk("/data"); b.opts.Store.Status().Bytes != bytes {
			t.Errorf("the store counts %d bytes of %d", b.opts.Store.Status().Bytes, bytes)
		}
		a.powerCut()
		b.powerCut()
		if requests := a.requests + b.requests; !maps.Equal(a.meet(), got) || a.requests+b.requests != requests {
			t.Errorf("after a power cut the assets differ, or took %d requests", a.requests+b.requests-requests)
		}
		b.remove("final")
		b.remove("other")
		b.powerCut()
		if left := a.meet(); len(left) > 0 {
			t.Errorf("%d files of removed assets are served", len(left))
		}
		for file := range want {
			if status, _ := a.fetch(file); strings.HasSuffix(file, "/index.m3u8") && status != 410 || strings.Contains(file, "-101.") && status != 200 {
				t.Errorf("%s of a removed asset is %d", file, status)
			}
		}
		time.Sleep(info.Duration + 3*time.Second)
		if names, _ := a.onDisk("/data/vod"); len(names) > 0 || a.opts.Store.Status().Bytes != 0 {
			t.Errorf("%q are left on disk, and %d bytes are counted", names, a.opts.Store.Status().Bytes)
		}
	})
}

// mediaStay demands that the media among files are served as they were.
func (n *node) mediaStay(files map[string]string) {
	n.Helper()
	for file, was := range files {
		if _, body := n.fetch(file); strings.HasSuffix(file, ".m4s") && !strings.Contains(file, "-102.") && body != was {
			n.Errorf("%s is %.40q, and was %.40q", file, body, was)
		}
	}
}

// redate changes when an asset says that it was made, as another clock would have.
func (n *node) redate(name, year string) {
	n.Helper()
	if err := n.disk.Edit(n.get(name).dir+"/asset.json", func(p []byte) []byte {
		return bytes.Replace(p, []byte(`"Made": "2000`), []byte(`"Made": "`+year), 1)
	}); err != nil {
		n.Fatal(err)
	}
	n.powerCut()
}

// An asset is removed and its name is used again while the other origin is away, under a clock that is behind.
func TestNameIsUsedAgainWhileThePeerIsAway(t *testing.T) {
	twoNodes(t, 2, func(a, b *node) {
		b.make("final", 4, 100)
		old := a.meet()
		a.remove("final")
		time.Sleep(time.Minute)
		a.make("final", 5, 100)
		a.redate("final", "1999")
		want := a.served()
		if !maps.Equal(b.meet(), want) {
			t.Error("the new asset is not served")
		}
		b.mediaStay(old)
		if strings.Contains(a.log.String()+b.log.String(), "both origins") {
			t.Errorf("it is no conflict:\n%s%s", &a.log, &b.log)
		}
		b.powerCut()
		if names, _ := b.onDisk("/data/vod"); !maps.Equal(b.served(), want) || len(names) != 1 {
			t.Errorf("after a restart %q are on disk", names)
		}
	})
}

// An asset of a release that knew no IDs is the same asset after each restart.
func TestAssetWithoutAnID(t *testing.T) {
	twoNodes(t, 6, func(a, b *node) {
		a.make("final", 4, 100)
		_ = a.disk.Edit("/data/vod/final/asset.json", func(p []byte) []byte { return regexp.MustCompile(`"id": "\w+",`).ReplaceAll(p, nil) })
		a.downgrade()
		if len(a.meet()) == 0 {
			t.Fatal("it is not served")
		}
		a.powerCut()
		b.remove("final")
		if len(a.meet()) > 0 {
			t.Error("it is not removed")
		}
	})
}

// cutOff is a body that the network delivers in pieces, and cuts off if there is an error.
type cutOff struct {
	web.Body
	err error
}

func (c cutOff) Drain(ctx context.Context, w io.Writer) (n int64, err error) {
	p, _ := web.ReadAll(ctx, c.Body, 1<<30)
	if c.err != nil {
		p = p[:len(p)/2]
	}
	for piece := range slices.Chunk(p, 50) {
		if _, err := w.Write(piece); err != nil {
			return n, err
		}
		n += int64(len(piece))
	}
	return n, c.err
}

// A link that fails after every few segments still gets a long asset across. What is given up leaves no files.
func TestCopyIsResumed(t *testing.T) {
	twoNodes(t, 7, func(a, b *node) {
		a.make("final", 20, 1000)
		media := 0
		b.link = func(path string, resp *web.Response) (*web.Response, error) {
			if strings.Contains(path, "/media/") {
				body := cutOff{Body: resp.Body}
				media++
				if media%5 == 0 {
					body.err = io.ErrUnexpectedEOF
				}
				resp.Body = body
			}
			return resp, nil
		}
		for err := b.pull(); err != nil; err = b.pull() {
			time.Sleep(3 * time.Second)
			if _, bytes := b.onDisk("/data"); len(b.List()) > 0 || media > 50 || b.opts.Store.Status().Bytes != bytes {
				t.Fatalf("after %d requests for media %v are served, and %d bytes of %d are counted: %v", media, b.List(), b.opts.Store.Status().Bytes, bytes, err)
			}
		}
		a.meet()
		for i, giveUp := range []func(){b.powerCut, func() { time.Sleep(pausedFor + time.Minute) }, func() { a.remove("long"); _ = b.pull() }} {
			if i == 0 {
				a.make("long", 20, 1000)
			}
			b.fails(b.pull(), "asset long", "unexpected EOF")
			giveUp()
			if names, _ := b.onDisk("/data/vod"); len(names) != 1 || b.copying.Load() != 0 {
				t.Errorf("%d: %q are on disk, and %d bytes are counted", i, names, b.copying.Load())
			}
		}
	})
}

// A removal does not wait for the end of a long copy.
func TestRemovalOvertakesACopy(t *testing.T) {
	twoNodes(t, 8, func(a, b *node) {
		a.make("old", 4, 100)
		a.meet()
		a.make("long", 10, 100)
		b.edit("/lo/media/", func(body string) string {
			if a.get("old") != nil {
				a.remove("old")
				b.hear()
				time.Sleep(3 * time.Second)
			} else if b.get("old") != nil {
				t.Error("the removed asset is still served")
			}
			return body
		})
		b.meet()
	})
}

// Where an asset does not fit, the error names it and the knob, nothing is left of it, and smaller ones are copied.
func TestCopyRespectsTheBoundsOfTheStore(t *testing.T) {
	f := func(knob string, bound func(b *node)) {
		t.Helper()
		twoNodes(t, 9, func(a, b *node) {
			a.make("large", 10, 50_000)
			a.make("small", 4, 100)
			bound(b)
			b.fails(b.pull(), "asset large", knob)
			if names, _ := b.onDisk("/data/vod"); !slices.Equal(names, []string{"small"}) || len(b.List()) != 1 {
				t.Errorf("%s: %q are on disk", knob, names)
			}
			b.disk.Full(0)
			b.remove("small")
			b.config.Max, b.config.KeepFree, b.link = 0, 1, nil
			b.powerCut()
			a.meet()
			if len(b.List()) != 1 || b.get("large") == nil {
				t.Errorf("%s: %v are served", knob, b.List())
			}
		})
	}
	f("store.max", func(b *node) { b.config.Max = 500_000; b.powerCut() })
	f("store.keep_free", func(b *node) { b.config.KeepFree = 600_000; b.powerCut(); b.disk.Full(1_000_000) })
	f("store.keep_free", func(b *node) { // another program fills the disk meanwhile
		b.edit("/hi/media/105", func(body string) string { b.disk.Full(30_000); return body })
	})
	f("store.keep_free", func(b *node) {
		b.edit("/hi/media/105", func(body string) string { b.disk.Full(80_000); return body })
	})
}

// A store that its channels keep full gives their oldest media up for a copy, and never exceeds its bound.
func TestOldMediaMakeRoomForACopy(t *testing.T) {
	twoNodes(t, 10, func(a, b *node) {
		a.make("final", 10, 200_000)
		b.config.Max = 8 << 20
		b.powerCut()
		b.record(18, 200_000)
		time.Sleep(3 * time.Second)
		b.edit("/media/", func(body string) string {
			synctest.Wait() // for removals that have begun
			if _, bytes := b.onDisk("/data"); bytes+int64(len(body)) > b.config.Max {
				t.Errorf("%d bytes are on disk, and more come", bytes)
			}
			return body
		})
		a.meet()
		if _, live := b.onDisk("/data/live"); live < 3<<20 {
			t.Errorf("the channel has only %d bytes left", live)
		}
		a.make("huge", 10, 300_000)
		_, was := b.onDisk("/data/live")
		if err := b.pull(); !errors.Is(err, recording.ErrNoRoom) {
			t.Error(err)
		}
		time.Sleep(3 * time.Second)
		if _, live := b.onDisk("/data/live"); live != was {
			t.Errorf("the channel has given up %d bytes for a copy that cannot fit", was-live)
		}
	})
}

// A segment that the disk has damaged is a gap on both origins. A disk that fails for a while leaves none.
func TestCopyFromAFaultyDisk(t *testing.T) {
	twoNodes(t, 11, func(a, b *node) {
		a.make("final", 6, 100)
		names, _ := a.onDisk("/data/vod/final")
		_ = a.disk.Edit("/data/vod/final/"+names[0], func(p []byte) []byte { return bytes.Replace(p, []byte("-104.m4s..."), []byte("-104.m4s..!"), 1) })
		a.disk.FailSome(disktest.Open, names[0], 1, syscall.EIO)
		b.fails(b.pull(), "asset final", "store.dir")
		if all := b.meet(); strings.Count(all["final/hi/index.m3u8"], "#EXT-X-GAP") != 2 || strings.Count(all["final/lo/index.m3u8"], "#EXT-X-GAP") != 1 {
			t.Errorf("the gaps are wrong:\n%s%s", all["final/hi/index.m3u8"], all["final/lo/index.m3u8"])
		}
	})
}

// Nothing of an answer that no origin would give is published.
func TestInvalidAnswersAreRefused(t *testing.T) {
	twoNodes(t, 12, func(a, b *node) {
		a.make("final", 4, 100)
		refused := func(what, want string) {
			t.Helper()
			b.fails(b.pull(), want)
			b.powerCut()
			if len(b.List()) > 0 {
				t.Fatalf("%s is taken", what)
			}
		}
		f := func(word, pattern, with, want string) {
			t.Helper()
			b.edit(word, func(body string) string { return regexp.MustCompile(pattern).ReplaceAllString(body, with) })
			refused(with, want)
		}
		f("/asset/", `^`, strings.Repeat(" ", maxMessage), "more than")
		f("/asset/", `^`, "<html>", "invalid")
		f("/asset/", `"Asset":"final"`, `"Asset":"../lock"`, "another asset")
		f("/asset/", `"news"`, `"news\r\nSet-Cookie: a"`, "invalid")
		f("/asset/", `"lo`, `"../lo`, "invalid")
		f("/asset/", `"lo`, `"hi`, "invalid")
		f("/asset/", `"lo/index`, `"https://example.com/index`, "invalid")
		f("/asset/", `"target":2`, `"target":0`, "invalid")
		f("/asset/", `"segments":8`, `"segments":7`, "more segments or bytes")
		f("/asset/", `"segments":8`, `"segments":9`, "missing")
		f("/asset/", `"bytes":\d+`, `"bytes":200`, "more segments or bytes")
		f("/asset/", `"bytes":\d+`, `"bytes":-1`, "invalid")
		f("/list/", `"number":103`, `"number":101`, "invalid")
		f("/list/", `"number":104`, `"number":105`, "invalid")
		f("/list/", `"epoch":"`, `"epoch":"/`, "invalid")
		f("/list/", `"ext":".m4s`, `"ext":".m4s\n#EXT-X-ENDLIST`, "invalid")
		f("/list/", `"init":"init-`, `"init":"init-/../`, "invalid")
		f("/list/", `"size":`, `"size":-`, "invalid")
		f("/list/", `skd://key`, strings.Repeat("k", 1<<16), "too large")
		f("/init/", `^`, strings.Repeat("i", 1<<20), "more than")
		f("/media/", `\.$`, "!", "checksum")
		f("/media/", `\.$`, "", "checksum")
		f("/media/", `\.$`, "..", "checksum")
		b.link = func(_ string, resp *web.Response) (*web.Response, error) {
			resp.Header.Set(checksumField, "0")
			return resp, nil
		}
		refused("a wrong checksum", "checksum")
		for _, path := range []string{"/", "/changes/a", "/asset/final", "/asset/final/" + a.get("final").is.ID + "/hi/media/x", "/asset/final/" + a.get("final").is.ID + "/no/list/0"} {
			if _, err := a.shared.Serve(a.Context(), &web.Request{Method: "GET", Path: path}); web.StatusOf(err) != 404 {
				t.Errorf("GET %s: %v", path, err)
			}
		}
	})
}
