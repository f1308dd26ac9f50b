package edge

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
	"weir/cache"
	"weir/edge/internal/live"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
	"weir/playlist"
)

// pastOf returns a playlist of that many hours of recording, as weir's origin writes it.
func pastOf(hours, seconds int) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-TARGETDURATION:%d\n#EXT-X-MEDIA-SEQUENCE:62302396\n#EXT-X-PLAYLIST-TYPE:EVENT\n#EXT-X-MAP:URI=\"../../v/init.mp4\"\n", seconds)
	start := time.Date(2026, 12, 1, 0, 0, 0, 640e6, time.UTC)
	for i := range hours * 3600 / seconds {
		b.WriteString("#EXT-X-PROGRAM-DATE-TIME:")
		b.Write(start.Add(time.Duration(i*seconds)*time.Second).AppendFormat(b.AvailableBuffer(), "2006-01-02T15:04:05.000Z"))
		fmt.Fprintf(&b, "\n#EXTINF:%d.000,\n../../v/mxzfvbcocze-%d.m4s\n", seconds, 62302396+i)
	}
	return b.Bytes()
}

// recorder is an origin that has one long playlist, which a test may change.
type recorder struct {
	mu     sync.Mutex
	n      int
	plain  []byte
	packed []byte
	pairs  []string
}

func (r *recorder) put(text []byte) {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	_, _ = w.Write(text)
	_ = w.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.n++
	r.plain, r.packed = text, b.Bytes()
}

func (r *recorder) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	body, coding := r.plain, "identity"
	if web.AcceptsGzip(&req.Header) {
		body, coding = r.packed, "gzip"
	}
	return web.NewResponse(200, web.Bytes(body), append([]string{"Content-Type", playlist.MIMEType, "Content-Encoding", coding, "Vary", "Accept-Encoding",
		"ETag", fmt.Sprintf(`"%d-%s"`, r.n, coding), "Cache-Control", "max-age=1"}, r.pairs...)...), nil
}

func plainOf(t testing.TB, g got) string {
	t.Helper()
	if g.Get("Content-Encoding") != "gzip" {
		return g.text
	}
	r, err := gzip.NewReader(strings.NewReader(g.text))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The playlist of a recording of many hours is rewritten like one of a single hour: with the token in
// the query, in the path or in a cookie, compressed and not, stored or not.
func TestTokenIsAddedToPlaylistsOfAnyLength(t *testing.T) {
	tier.Long(t)
	src, sign := signer(t)
	tok := sign(time.Hour, "/live/")
	text := pastOf(4, 2)
	const path = "/live/a/@20261201T000000Z/v/index.m3u8"
	for _, aware := range []bool{false, true} {
		for _, kept := range []string{"max-age=1", "no-store"} {
			for _, variables := range []bool{false, true} {
				o := &recorder{pairs: []string{"Cache-Control", kept}}
				o.put(text)
				opts := Options{Tokens: src, QueryVariables: func() bool { return variables }}
				var e *Edge
				e = newEdge(t, opts, o)
				if aware {
					e = awareEdge(t, live.PlaylistsOptions{}, opts, o)
				}
				want := rewrite.AppendQuery(nil, text, "token="+tok)
				if variables {
					want, _ = rewrite.Define(nil, text, "token")
				}
				for _, coding := range []string{"gzip", "identity"} {
					name := fmt.Sprintf("aware %v, %s, variables %v, %s", aware, kept, variables, coding)
					g := get(t, e, path+"?token="+tok, "Accept-Encoding", coding)
					if got := plainOf(t, g); g.Status != 200 || g.err != nil || got != string(want) || (g.Get("Content-Encoding") == "gzip") != (coding == "gzip") {
						t.Errorf("%s: %d %v, %d bytes, want %d: %v %.200s", name, g.Status, g.Flatten(), len(got), len(want), g.err, got)
					}
					for _, other := range []*web.Request{newRequest("GET", "/t/"+tok+path, "Accept-Encoding", coding), newRequest("GET", path, "Accept-Encoding", coding, "Cookie", "weir_token="+tok)} {
						if g := ask(t, e, other); plainOf(t, g) != string(text) {
							t.Errorf("%s, without it in the query: %d", name, g.Status)
						}
					}
				}
			}
		}
	}
}

// After a new segment, a hundred viewers cause one compression of the playlist, and of the next version
// only the new end is compressed.
func TestLongPlaylistIsCompressedOnce(t *testing.T) {
	tier.LongIfRaced(t)
	src, sign := signer(t)
	o := &recorder{}
	text := pastOf(12, 2)
	cut := len(text) - 2000
	cut -= len(text[:cut]) - bytes.LastIndexByte(text[:cut], '\n') - 1
	o.put(text[:cut])
	e := newEdge(t, Options{Tokens: src}, o)
	everybody := func() float64 {
		before := counted(e, "weir_edge_packed_bytes_total")
		var toks [40]string
		lengths := map[int]bool{}
		for i := range toks {
			toks[i] = sign(time.Hour, "/live/")
			lengths[len(toks[i])] = true
		}
		for i, g := range crowd(e, len(toks), func(i int) *web.Request {
			return newRequest("GET", "/live/a/@1/v/index.m3u8?token="+toks[i], "Accept-Encoding", "gzip")
		}) {
			if g.Status != 200 || g.err != nil || i == 0 && strings.Count(plainOf(t, g), toks[i]) < 20_000 {
				t.Errorf("%d %v", g.Status, g.err)
			}
		}
		return (counted(e, "weir_edge_packed_bytes_total") - before) / float64(len(lengths))
	}
	if n := everybody(); n > float64(cut) {
		t.Errorf("%v bytes were packed for a playlist of %d", n, cut)
	}
	o.put(text)
	e.opts.Cache.Invalidate("/live/a/@1/v/index.m3u8")
	if n := everybody(); n == 0 || n > 2*rewrite.MostStretch {
		t.Errorf("%v bytes were packed for a few segments more", n)
	}
}

// A thousand viewers of a long playlist need little memory of their own, however slowly they read.
func TestLongPlaylistIsSharedInMemory(t *testing.T) {
	tier.Long(t)
	src, sign := signer(t)
	o := &recorder{}
	o.put(pastOf(24, 2))
	e := newEdge(t, Options{Tokens: src}, o)
	shared, own, size := map[*byte]int{}, 0, int64(0)
	tok := sign(time.Hour, "/live/")
	for _, coding := range []string{"gzip", "identity"} {
		for range 500 {
			resp, err := e.Serve(t.Context(), newRequest("GET", "/live/a/v/index.m3u8?token="+tok, "Accept-Encoding", coding))
			if err != nil || resp.Status != 200 {
				t.Fatal(resp, err)
			}
			defer resp.Body.Close()
			size += resp.Body.Len()
			b := resp.Body
			if u, ok := b.(interface{ Packed() web.Body }); ok {
				b = u.Packed()
			}
			own += int(unsafe.Sizeof(rewrite.Answer{})) + len(tok) + 6
			for off := int64(0); ; {
				p, st := b.View(off)
				if len(p) == 0 {
					if st != web.Complete || off != b.Len() {
						t.Fatal(st, off)
					}
					break
				}
				off += int64(len(p))
				if len(p) > 1000 { // else it is the query, or an end
					shared[unsafe.SliceData(p)] = len(p)
				}
			}
		}
	}
	held := own
	for _, n := range shared {
		held += n
	}
	if held > 4<<20 || size < 5<<30 {
		t.Errorf("%d bytes are held for answers of %d", held, size)
	}
}

// Ranges, conditions and HEAD work for a long playlist that is rewritten for one viewer.
func TestLongPlaylistWithConditionsAndRanges(t *testing.T) {
	tier.LongIfRaced(t)
	src, sign := signer(t)
	tok, text := sign(time.Hour, "/live/"), pastOf(4, 1)
	o := &recorder{}
	o.put(text)
	e := newEdge(t, Options{Tokens: src}, o)
	target := "/live/a/v/index.m3u8?token=" + tok
	want := string(rewrite.AppendQuery(nil, text, "token="+tok))
	for _, coding := range []string{"identity", "gzip"} {
		whole := get(t, e, target, "Accept-Encoding", coding)
		if plainOf(t, whole) != want {
			t.Errorf("%s: %d bytes", coding, len(whole.text))
		}
		head, err := e.Serve(t.Context(), newRequest("HEAD", target, "Accept-Encoding", coding))
		if err != nil || head.Status != 200 || head.Body.Len() != int64(len(whole.text)) {
			t.Errorf("HEAD: %v, %v", head, err)
		}
		head.Close()
		if g := get(t, e, target, "Accept-Encoding", coding, "Range", "bytes=100000-100999"); g.Status != 206 || g.text != whole.text[100000:101000] {
			t.Errorf("a range: %d, %d bytes", g.Status, len(g.text))
		}
		for _, tag := range []string{`"1-gzip"`, `"1-identity"`} {
			if g := get(t, e, target, "Accept-Encoding", coding, "If-None-Match", tag); g.Status != 200 {
				t.Errorf("the validator of another text: %d", g.Status)
			}
		}
	}
}

// A live playlist with a window of a day does not go backwards when an origin lags. One of a recording
// has few viewers, and is passed on without being parsed.
func TestLongLivePlaylistNeverGoesBackwards(t *testing.T) {
	tier.LongIfRaced(t)
	for _, path := range []string{"/live/a/v/index.m3u8", "/live/a/@20261201T000000Z/v/index.m3u8"} {
		o := &recorder{pairs: []string{"Cache-Control", "max-age=0"}}
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, o)
		text := pastOf(12, 2)
		older := text[:len(text)-50*len("#EXT-X-PROGRAM-DATE-TIME:2026-12-01T00:00:00.640Z\n#EXTINF:2.000,\n../../v/mxzfvbcocze-62302396.m4s\n")]
		read := !strings.Contains(path, "@")
		for i, version := range [][]byte{older, text, older} {
			o.put(version)
			e.opts.Cache.Evict(path)
			want := version
			if read && i == 2 {
				want = text
			}
			for _, coding := range []string{"gzip", "identity"} {
				if g := get(t, e, path, "Accept-Encoding", coding); plainOf(t, g) != string(want) {
					t.Errorf("%s, version %d, %s: %d, %d bytes, want %d", path, i, coding, g.Status, len(plainOf(t, g)), len(want))
				}
			}
		}
		if n := counted(e, "weir_edge_playlists_total", "newer"); (n > 0) != read {
			t.Errorf("%s: %v newer versions were seen", path, n)
		}
	}
}

// A playlist beyond the limits is refused, and the log names it and the limit.
func TestTooLongPlaylistIsLogged(t *testing.T) {
	src, sign := signer(t)
	o := &recorder{}
	o.put(append([]byte("#EXTM3U\n#"), make([]byte, 3*rewrite.MostStretch)...))
	e := newEdge(t, Options{Tokens: src}, o)
	for range 2 {
		g := get(t, e, "/live/a/v/index.m3u8?token="+sign(time.Hour, "/live/"), "Accept-Encoding", "gzip")
		if g.Status != 502 || !strings.Contains(g.text, "/live/a/v/index.m3u8 has more than 1024 KiB in a line") {
			t.Errorf("%d %q", g.Status, g.text)
		}
	}
}

// What a viewer's answer of 78 hours costs (14 MB, 140,000 segments) once it was gzipped for another,
// gzipped and plain; and for who comes first, and first after a new segment.
func BenchmarkLongPlaylist(b *testing.B) {
	src, sign := signer(b)
	tok, text := sign(time.Hour, "/live/"), pastOf(78, 2)
	o := &recorder{}
	o.put(text)
	newOne := func() *Edge {
		c, err := cache.New(cache.Options{Bytes: 256 << 20})
		if err != nil {
			b.Fatal(err)
		}
		return newEdge(b, Options{Tokens: src, Cache: c, Registerer: prometheus.NewRegistry()}, o)
	}
	e := newOne()
	first := func(e *Edge, coding string) *web.Response {
		resp, err := e.Serve(context.Background(), newRequest("GET", "/live/a/v/index.m3u8?token="+tok, "Accept-Encoding", coding))
		if err != nil || resp.Status != 200 {
			b.Fatal(resp, err)
		}
		return resp
	}
	for _, coding := range []string{"gzip", "identity"} {
		first(e, coding).Close()
		b.Run(coding+"/first-byte", func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				first(e, coding).Close()
			}
		})
		b.Run(coding+"/all", func(b *testing.B) {
			b.ReportAllocs()
			n := int64(0)
			for b.Loop() {
				resp := first(e, coding)
				n, _ = web.Copy(context.Background(), io.Discard, resp.Body, 0)
				resp.Close()
			}
			b.ReportMetric(float64(n), "B/answer")
		})
	}
	b.Run("packed-anew", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			first(newOne(), "gzip").Close()
		}
	})
	b.Run("grown", func(b *testing.B) {
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			b.StopTimer()
			end := len(text) - 100*(i%1000) // of the last line
			o.put(text[:end])
			e.opts.Cache.Invalidate("/live/a/v/index.m3u8")
			b.StartTimer()
			first(e, "gzip").Close()
		}
	})
}
