package edge

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// VLC would lose the audio of a channel with aes-128 after its first segments.
func TestVLCReceivesWhollyEncryptedSegmentsWithoutALength(t *testing.T) {
	const vlc, bytes = "VLC/3.0.24 LibVLC/3.0.24", "one block of AES"
	id := strings.Repeat("0", 32)
	e := newEdge(t, Options{}, &fake{answer: func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(http.StatusOK, web.String(bytes), "Cache-Control", "max-age=60"), nil
	}})
	f := func(want int64, method, name string, header ...string) {
		t.Helper()
		resp, err := e.Serve(t.Context(), newRequest(method, "/live/news/audio/"+name, header...))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Close()
		if got, err := web.ReadAll(t.Context(), resp.Body, 1<<10); resp.Body.Len() != want || err != nil || want < 0 && string(got) != bytes {
			t.Errorf("%s %v has the length %d and %q: %v", name, header, resp.Body.Len(), got, err)
		}
	}
	f(-1, "GET", "e-1.aes-128-"+id+".m4s", "User-Agent", vlc)
	f(-1, "GET", "e-1.aes-128-"+id+".m4s", "User-Agent", vlc) // from the cache
	f(16, "GET", "e-1.aes-128-"+id+".m4s", "User-Agent", "Lavf/59.27.100")
	f(4, "GET", "e-1.aes-128-"+id+".m4s", "User-Agent", vlc, "Range", "bytes=0-3")
	f(16, "GET", "e-1.aes-128-"+id+".ts", "User-Agent", vlc)
	f(16, "GET", "e-1.cbcs-"+id+".m4s", "User-Agent", vlc)
	f(16, "GET", "e-1.m4s", "User-Agent", vlc)
}
