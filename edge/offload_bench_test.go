package edge

import (
	"net/http"
	"testing"

	"weir/edge/cdn"
	"weir/internal/protocol/api"
)

// BenchmarkSignedPlaylist serves a subscriber's steady playlist at an edge without a CDN, and with signed URLs.
func BenchmarkSignedPlaylist(b *testing.B) {
	for _, name := range []string{"plain", "signed"} {
		r := newOffloadRig(b, Options{}, cdn.Options{})
		if name == "signed" {
			r.configure(provider("a", cdn.Always))
			if result, err := r.cdns.Check(b.Context(), api.CDNCheckRequest{CDN: "a"}); !result.Passed {
				b.Fatal(result, err)
			}
		}
		v := r.tune(r.ann+"/live/news/steady.m3u8", 1)
		req := newRequest(http.MethodGet, v.dir+v.uri, "User-Agent", "Mozilla/5.0", "Accept", "*/*", "Accept-Encoding", "gzip")
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				resp, err := r.Serve(b.Context(), req)
				if err != nil || resp.Status != http.StatusOK {
					b.Fatal(resp, err)
				}
				resp.Close()
			}
		})
		b.Run(name+"-over-sockets", func(b *testing.B) { overSockets(b, r.Edge, v.dir+v.uri, "gzip") })
	}
}
