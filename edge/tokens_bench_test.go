package edge

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

type tokenCase struct {
	name, target, coding string
	e                    *Edge
}

// tokenCases are hits on a live playlist of ten segments: without tokens, with one in the path,
// and with one in the query, for which each answer is written anew, plain and gzipped. The MPD has the URL
// of a licence server.
func tokenCases(b *testing.B) []tokenCase {
	text := windowOf(100, 10)
	src, sign := signer(b)
	origin := &fake{answer: answering(200, text, "Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "max-age=31536000")}
	raw := sign(time.Hour, "/live/")
	mpd := &fake{answer: answering(200, withLicense(mpdOf(10)), "Cache-Control", "max-age=31536000")}
	return []tokenCase{
		{"mpd-path-gzip", "/t/" + raw + newsMPD, "gzip", newEdge(b, Options{Tokens: src}, mpd)},
		{"mpd-query", newsMPD + "?token=" + raw, "identity", newEdge(b, Options{Tokens: src}, mpd)},
		{"mpd-query-gzip", newsMPD + "?token=" + raw, "gzip", newEdge(b, Options{Tokens: src}, mpd)},
		{"none", "/live/news/v/index.m3u8", "identity", newEdge(b, Options{}, origin)},
		{"path", "/t/" + raw + "/live/news/v/index.m3u8", "identity", newEdge(b, Options{Tokens: src}, origin)},
		{"query", "/live/news/v/index.m3u8?token=" + raw, "identity", newEdge(b, Options{Tokens: src}, origin)},
		{"query-gzip", "/live/news/v/index.m3u8?token=" + raw, "gzip", newEdge(b, Options{Tokens: src}, origin)},
	}
}

func BenchmarkTokens(b *testing.B) {
	for _, c := range tokenCases(b) {
		b.Run(c.name, func(b *testing.B) {
			e := c.e
			req := newRequest("GET", c.target, "Host", "edge.example", "User-Agent", strings.Repeat("Mozilla/5.0 ", 8), "Accept", "*/*", "Accept-Encoding", c.coding, "Origin", "https://player.example")
			req.Host = "edge.example"
			b.ReportAllocs()
			for b.Loop() {
				var resp *web.Response
				var ok bool
				if resp, ok = atOnce(e, req); !ok {
					var err error
					if resp, err = e.Serve(context.Background(), req); err != nil {
						b.Fatal(err)
					}
				}
				if resp.Status != 200 || resp.Body.Len() < 100 {
					b.Fatal(resp)
				}
				resp.Body.Close()
			}
		})
	}
}

// BenchmarkTokensOverSockets is the same through a listener, with a client that hardly costs
// anything: what a viewer's request costs in all.
func BenchmarkTokensOverSockets(b *testing.B) {
	for _, c := range tokenCases(b) {
		b.Run(c.name, func(b *testing.B) {
			f, err := wire.NewFast(wire.FastOptions{Handler: c.e, Log: slog.New(slog.DiscardHandler)})
			if err != nil {
				b.Fatal(err)
			}
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				b.Fatal(err)
			}
			go func() { _ = f.Serve(ln) }()
			defer func() { _ = f.Shutdown(context.Background()) }()
			conn, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				b.Fatal(err)
			}
			defer conn.Close()
			req := []byte("GET " + c.target + " HTTP/1.1\r\nHost: edge.example\r\nUser-Agent: Mozilla/5.0\r\nAccept: */*\r\nAccept-Encoding: " + c.coding + "\r\n\r\n")
			buf := make([]byte, 64<<10)
			size := 0
			ask := func() {
				if _, err := conn.Write(req); err != nil {
					b.Fatal(err)
				}
				for got := 0; ; {
					n, err := conn.Read(buf[got:])
					if err != nil {
						b.Fatal(err)
					}
					got += n
					if size == 0 {
						time.Sleep(100 * time.Millisecond) // the first: all of it comes at once
						_ = conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
						n, _ = conn.Read(buf[got:])
						_ = conn.SetReadDeadline(time.Time{})
						size = got + n
						return
					}
					if got >= size {
						return
					}
				}
			}
			ask()
			size = 0
			ask()
			b.ReportMetric(float64(size), "B/answer")
			for b.Loop() {
				ask()
			}
		})
	}
}
