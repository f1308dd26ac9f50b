package edge

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/live"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/schedule"
	"weir/internal/transport/web"
)

// flowing is a body that can be read once, in pieces, and whose length nobody knows.
type flowing struct {
	text   string
	cut    bool
	closed chan struct{}
}

func (f *flowing) Len() int64                               { return -1 }
func (f *flowing) View(int64) ([]byte, web.State)           { panic("not that way") }
func (f *flowing) File(int64) (uintptr, int64, int64, bool) { return 0, 0, 0, false }
func (f *flowing) Watch(int64, func()) func()               { panic("not that way") }
func (f *flowing) Close()                                   { close(f.closed) }
func (f *flowing) Drain(ctx context.Context, w io.Writer) (int64, error) {
	n := int64(0)
	for rest := f.text; rest != ""; {
		piece := rest[:min(len(rest), 10_000)]
		rest = rest[len(piece):]
		m, err := w.Write([]byte(piece))
		n += int64(m)
		if err != nil {
			return n, err
		}
		if ctx.Err() != nil {
			return n, context.Cause(ctx)
		}
	}
	if f.cut {
		return n, web.ErrAborted
	}
	return n, nil
}

func flow(text string, cut bool) (web.Handler, *flowing) {
	f := &flowing{text: text, cut: cut, closed: make(chan struct{})}
	return web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(200, f, "Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "max-age=1"), nil
	}), f
}

// A playlist of 10 MB is a file: it goes through byte by byte, however it comes.
func TestATooLargePlaylistGoesThrough(t *testing.T) {
	tier.LongIfRaced(t)
	large := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n" + strings.Repeat("#EXTINF:2,\nsegment.ts\n", 500_000)
	s := newStudio()
	s.put("/v/index.m3u8", large, "Cache-Control", "max-age=1")
	once, body := flow(large, false)
	for name, h := range map[string]web.Handler{"of known length": s, "flowing": once} {
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, h)
		says(t, e, "/v/index.m3u8", 200, large)
		want(t, name, e.opts.Aware.Kind("/v/segment.ts"), schedule.Unknown)
	}
	<-body.closed
}

func TestALargePlaylistThatIsCutIsCut(t *testing.T) {
	for _, size := range []int{10, 90_000, 300_000} {
		h, body := flow("#EXTM3U\n"+strings.Repeat("#EXTINF:2,\na.ts\n", size), true)
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, h)
		g := get(t, e, "/v/index.m3u8")
		if g.Status == 200 && g.err == nil {
			t.Errorf("a cut playlist of %d segments was whole", size)
		}
		<-body.closed
	}
}

// Whoever asked for what is too large leaves before it is read.
func TestATooLargePlaylistThatNobodyReadsIsLetGo(t *testing.T) {
	h, body := flow("#EXTM3U\n"+strings.Repeat("#EXTINF:2,\na.ts\n", 1_000_000), false)
	resp, _ := h.Serve(t.Context(), nil)
	raw, resp, err := new(playlistio.Reader).Whole(t.Context(), resp, schedule.MaxBytes)
	if raw != nil || err != nil {
		t.Fatal(len(raw), err)
	}
	resp.Close()
	<-body.closed
	h, _ = flow("#EXTM3U\n"+strings.Repeat("#EXTINF:2,\na.ts\n", 1_000_000), false)
	resp, _ = h.Serve(t.Context(), nil)
	_, resp, _ = new(playlistio.Reader).Whole(t.Context(), resp, schedule.MaxBytes)
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("left"))
	if _, err := web.Copy(ctx, io.Discard, resp.Body, 0); err == nil {
		t.Error("the whole body was copied for somebody who had left")
	}
	resp.Close()
}

func TestPlaylistsThatAreNoneGoThrough(t *testing.T) {
	tier.Long(t)
	f := func(text string, pairs ...string) {
		t.Helper()
		s := newStudio()
		s.put("/v/index.m3u8", text, append(pairs, "Cache-Control", "max-age=10")...)
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
		says(t, e, "/v/index.m3u8", 200, text)
		says(t, e, "/v/index.m3u8", 200, text)
		want(t, fmt.Sprintf("%.40q asked", text), s.total(), 1)
		if n := e.opts.Aware.Stats().Renditions; n != 0 {
			t.Errorf("%.40q is a rendition", text)
		}
	}
	f("hello")
	f("#EXTM3U\n#EXT-X-TARGETDURATION:99999999999999\n")
	f(packed(windowOf(1, 5))[:60], "Content-Encoding", "gzip")
	f(packed("#EXTM3U\n#EXT-X-TARGETDURATION:2\n"+strings.Repeat(" ", 64<<20)), "Content-Encoding", "gzip") // a bomb
	f("br...", "Content-Encoding", "br")
}

// A playlist may name anything; only what is on its own host is ever asked for.
func TestWhatLeadsElsewhereIsNeverFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
		text := func(n int) string {
			return fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXTINF:2,\nseg%d.ts\n#EXTINF:2,\n", n, n) + strings.Join([]string{
				"http://169.254.169.254/latest/meta-data", "//evil.example/a.ts", "\\\\evil.example\\a.ts", "/\\evil.example/a.ts", "file:///etc/passwd",
				"{$host}/a.ts", "../../../../etc/passwd", "index.m3u8", "/v/index.m3u8?_HLS_msn=99999",
			}, fmt.Sprintf("?%d\n#EXTINF:2,\n", n)) + "\n"
		}
		for i := range 5 {
			s.put("/v/index.m3u8", text(10+i), "Cache-Control", "max-age=1")
			s.cut("/v", 10+i, 1)
			get(t, e, "/v/index.m3u8")
			get(t, e, fmt.Sprintf("/v/seg%d.ts", 10+i))
			wait(2 * time.Second)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		for path := range s.asked {
			if !strings.HasPrefix(path, "/v/") && path != "/etc/passwd" {
				t.Errorf("%q was asked for", path)
			}
		}
	})
}
