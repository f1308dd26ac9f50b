package personal

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"strings"
	"testing"

	"weir/edge/internal/playlistio"
	"weir/internal/transport/web"
	"weir/token"
)

const multivariant = "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=5000000,RESOLUTION=1920x1080\nhd/index.m3u8\n" +
	"#EXT-X-STREAM-INF:BANDWIDTH=2000000,RESOLUTION=1280x720\nsd/index.m3u8\n"

// A multivariant playlist that is cut on its way, or of which only the beginning is there, is no
// playlist with fewer renditions: that it is for lesser ones must not make it look whole.
func TestFilterRenditionsFailsOnTruncatedPlaylist(t *testing.T) {
	w := New("", "", 0, nil)
	long := multivariant + strings.Repeat("#"+strings.Repeat("x", 30<<10)+"\n", 18) + "#EXT-X-STREAM-INF:BANDWIDTH=1000000,RESOLUTION=640x360\nld/index.m3u8\n"
	f := func(name string, body web.Body, want string, pairs ...string) {
		t.Helper()
		resp := web.NewResponse(200, body, append(pairs, "Content-Type", "application/vnd.apple.mpegurl")...)
		defer func() { resp.Close() }()
		_, err := w.Personalise(t.Context(), resp, &Viewer{Path: "/a/index.m3u8", Playlist: true, MaxQuality: token.Quality{Height: 720}})
		if want == "" {
			if err == nil {
				text, _ := web.ReadAll(t.Context(), resp.Body, 1<<20)
				t.Errorf("%s: 200 with %d bytes", name, len(text))
			}
			return
		}
		if text, _ := web.ReadAll(t.Context(), resp.Body, 1<<20); err != nil || string(text) != want {
			t.Errorf("%s: %v %q", name, err, text)
		}
	}
	packed := gzipped(multivariant)
	f("packed and cut", web.String(packed[:len(packed)-12]), "", "Content-Encoding", "gzip")
	f("packed, without its checksum", web.String(packed[:len(packed)-8]), "", "Content-Encoding", "gzip")
	f("too long", web.String(long), "")
	f("too long, from the network", pieceByPiece{once{web.String(long)}}, "")
	f("too long, packed", web.String(gzipped(long)), "", "Content-Encoding", "gzip")
	few := "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=2000000,RESOLUTION=1280x720\nsd/index.m3u8\n"
	f("from the network", pieceByPiece{once{web.String(multivariant)}}, few)
	w.reader.Taken.Store(playlistio.MaxReading - 100) // others read so much at the moment
	f("from the network, among many", pieceByPiece{once{web.String(multivariant)}}, few)
	w.reader.Taken.Store(0)
}

// A response that may not be stored is streamed, and its playlist is rewritten for the viewer all the same.
func TestPersonaliseStreamedPlaylist(t *testing.T) {
	w := New("", "", 0, nil)
	v := &Viewer{Playlist: true, Token: "T", Parameter: token.QueryName, Variables: true, MaxQuality: token.Quality{Height: 1}}
	for _, text := range []string{"#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:2\n#EXT-X-MAP:URI=\"init.mp4\"\n#EXTINF:2,\nseg1.m4s\n", "#EXTM3U\n#EXTINF:2,\nhttps://other.example/a.ts\n"} {
		resp := web.NewResponse(200, once{web.String(text)}, "Content-Type", "application/vnd.apple.mpegurl")
		if _, err := w.Personalise(t.Context(), resp, v); err != nil {
			t.Fatal(err)
		}
		if got, err := web.ReadAll(t.Context(), resp.Body, 1<<20); err != nil || len(got) < len(text) {
			t.Errorf("%v %q", err, got)
		}
	}
}

// A hostile upstream with a new multivariant playlist for every request fills no memory.
func TestRewriteCacheIsBounded(t *testing.T) {
	w := New("steering.json", "entry", 0, nil)
	for i := range 3 * maxRewritten {
		if made := w.steered.get([]byte(multivariant+strings.Repeat("#\n", i)), ""); made.text == nil {
			t.Fatal("not steered")
		}
	}
	w.steered.get([]byte(multivariant+strings.Repeat("#\n", maxRewrittenText)), "")
	size := 0
	for _, made := range w.steered.byHash {
		size += len(made.text)
	}
	if len(w.steered.byHash) > maxRewritten || size > maxRewritten*2000 {
		t.Errorf("%d are remembered, %d bytes", len(w.steered.byHash), size)
	}
}

// once is a body that can be drained, and then no more.
type once struct{ web.Body }

func (o once) Drain(ctx context.Context, w io.Writer) (int64, error) {
	n, err := web.Copy(ctx, w, o.Body, 0)
	return n, err
}

func (once) View(int64) ([]byte, web.State) { panic("View of a body that is drained") }

// pieceByPiece is a body that comes in pieces, as from a network.
type pieceByPiece struct{ once }

func (p pieceByPiece) Drain(ctx context.Context, w io.Writer) (n int64, err error) {
	text, err := web.ReadAll(ctx, p.Body, 1<<20)
	for len(text) > 0 && err == nil {
		var m int
		m, err = w.Write(text[:min(len(text), 64)])
		n, text = n+int64(m), text[m:]
	}
	return n, err
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.String()
}
