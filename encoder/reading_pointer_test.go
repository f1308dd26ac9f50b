package encoder

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"weir/encoder/input"
)

// Listeners get a station whose URL is that of a .pls or an .m3u, from the first of its servers that responds.
func TestPointerFilesLeadToTheStream(t *testing.T) {
	t.Parallel()
	hls := "#EXTM3U\n" + strings.Repeat("# a comment\n", 200) + "#EXT-X-TARGETDURATION:2\n"
	files := map[string]string{
		"/listen": "[playlist]\nFile1=/dead\nFile2=dir/b.m3u\nFile3=/second", "/dir/b.m3u": "first", "/dir/first": "ID3 first", "/second": "ID3 second",
		"/hls": hls, "/bare": "#EXTM3U\nhls", "/loop.m3u": strings.Repeat("loop.m3u\n", 9), "/dead.m3u": "dead",
		"/long": "#EXTM3U\n" + strings.Repeat("#EXTINF:-1,A\nsecond\n", 9000),
	}
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if files[r.URL.Path] == "" || r.UserAgent() != "Box" {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, files[r.URL.Path])
	}))
	defer server.Close()
	f := func(path string, turn int, want string) {
		t.Helper()
		requests.Store(0)
		in, _ := input.Parse(server.URL + path + "|User-Agent=Box")
		o, err := (&opener{turn: turn}).open(t.Context(), in, 0)
		got := fmt.Sprint(err)
		if err == nil {
			defer o.close()
			body, _ := io.ReadAll(o.resp.Body)
			got = string(body)
		}
		if !strings.HasSuffix(got, want) || requests.Load() > maxOpenings {
			t.Errorf("%s leads to %.200q in %d requests", path, got, requests.Load())
		}
	}
	f("/listen", 0, "ID3 first")
	f("/listen", 2, "ID3 second")
	f("/bare", 0, hls)
	f("/dead.m3u", 0, "no stream of the server's playlist opens: the server responded with 404 Not Found")
	f("/loop.m3u", 0, "more than 4 times")
	f("/long", 0, input.ErrChannels.Error())
}

// A server may repeat the URL that a pointer file has named, whose secrets are not those of the channel's input.
func TestTheSecretsOfAnEntryAreHidden(t *testing.T) {
	t.Parallel()
	const key = "k3yOfTheEntry9x7"
	camera, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = camera.Close() })
	go func() {
		for c, err := camera.Accept(); err == nil; c, err = camera.Accept() {
			_, _ = c.Read(make([]byte, 4<<10))
			fmt.Fprintf(c, "RTSP/1.0 404 No account %s\r\nCSeq: 1\r\n\r\n", key)
			_ = c.Close()
		}
	}()
	station := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "[playlist]\nFile1=rtsp://%s/live?token=%s\n", camera.Addr(), key)
	}))
	t.Cleanup(station.Close)
	h := newHouse(t)
	h.set(h.channel(station.URL+"/a.pls", "copy"))
	var shown string
	h.until("FFmpeg has repeated the response", func() bool {
		s, _ := h.e.Status("c")
		shown = fmt.Sprint(s)
		return strings.Contains(shown, "No account")
	})
	if strings.Contains(shown, key) {
		t.Error(shown)
	}
}
