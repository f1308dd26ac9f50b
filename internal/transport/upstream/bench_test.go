package upstream

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// One request after the other over an idle connection: a playlist and a segment.
func BenchmarkClient(b *testing.B) {
	for _, size := range []int{1 << 10, 1 << 20} {
		b.Run(fmt.Sprintf("%dKiB", size>>10), func(b *testing.B) {
			text := fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, strings.Repeat("x", size))
			c := benchClient(b, []byte(text))
			b.SetBytes(int64(size))
			b.ReportAllocs()
			for b.Loop() {
				resp, err := c.Serve(context.Background(), get("/live/a/seg.m4s"))
				if err != nil {
					b.Fatal(err)
				}
				n, err := web.Copy(context.Background(), discard{}, resp.Body, 0)
				resp.Close()
				if err != nil || n != int64(size) {
					b.Fatal(n, err)
				}
			}
		})
	}
}

type discard struct{}

func (discard) Write(p []byte) (int, error) { return len(p), nil }

// benchClient returns a Client of an upstream that answers each read with answer.
func benchClient(b *testing.B, answer []byte) *Client {
	b.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				for in := make([]byte, 4<<10); ; {
					if _, err := conn.Read(in); err != nil {
						return
					}
					if _, err := conn.Write(answer); err != nil {
						return
					}
				}
			}()
		}
	}()
	c, err := New(Options{Base: &url.URL{Scheme: "http", Host: ln.Addr().String()}})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { ln.Close(); c.Close() })
	return c
}
