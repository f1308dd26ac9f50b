package wire

import (
	"crypto/tls"
	"io"
	"net/http"
	"testing"

	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// BenchmarkTLS is a cache hit over TLS, the client's part included.
func BenchmarkTLS(b *testing.B) {
	cert := identity(b, Identity{Certificates: []tls.Certificate{certificate(b, "weir.example", nil)}})
	for name, h2 := range map[string]bool{"http1": false, "http2": true} {
		b.Run(name, func(b *testing.B) {
			stored := spool.NewSlab(spool.SlabOptions{}).NewBuffer(make([]byte, 2<<10))
			base := web.NewHeader("Content-Type", "video/mp4", "ETag", `"1"`, "Date", "Sun, 06 Nov 1994 08:49:37 GMT")
			_, addr := startTLS(b, TLSOptions{Config: cert, FastOptions: FastOptions{Handler: hit{stored, &base}}})
			tr := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: h2}
			defer tr.CloseIdleConnections()
			b.ReportAllocs()
			for b.Loop() {
				resp, err := (&http.Client{Transport: tr}).Get("https://" + addr + "/a")
				if err != nil {
					b.Fatal(err)
				}
				_, _ = io.Copy(io.Discard, resp.Body)
				_ = resp.Body.Close()
			}
		})
	}
}
