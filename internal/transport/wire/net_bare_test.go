package wire

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// Whoever sets up an encoder learns from the answer what is wrong with its requests, also where they
// are so wrong that no handler sees them, and the log says it too.
func TestWhatIsRefusedUnreadSaysWhy(t *testing.T) {
	tier.Long(t)
	var book logBook
	addr, _ := startNet(t, NetOptions{MaxHeader: 20 << 10, Log: slog.New(slog.NewTextHandler(&book, nil)),
		Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(200, "read"), nil })})
	f := func(request string, status int, want string) {
		t.Helper()
		c, r := dialRaw(t, addr)
		say(t, c, request)
		resp, err := http.ReadResponse(r, nil)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != status || string(text) != want+"\n" || !resp.Close || resp.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("answered %d %q %v %v, want %d %q", resp.StatusCode, text, resp.Header, err, status, want)
		}
	}
	f("PUT /a HTTP/1.1\nHost: weir\nX: "+strings.Repeat("a", 21<<10)+"\n\n", 431, "header_too_large: request line and header exceed 20480 bytes")
	f("PUT /a HTTP/1.1\n\n", 400, "bad_request: the request is malformed")
	f("PUT /a HTTP/1.1\nHost: weir\nTransfer-Encoding: gzip\n\n", 501, "bad_framing: a Transfer-Encoding other than chunked is not understood")
	f("PUT /a HTTP/3.0\nHost: weir\n\n", 505, "bad_version: HTTP/1.1 and HTTP/1.0 are spoken here")
	f("PUT /a HTTP/1.1\nHost: weir\nExpect: money\nContent-Length: 3\n\nabc", 417, "bad_expectation: of Expect only 100-continue is understood")
	if said := book.String(); !strings.Contains(said, "reason=header_too_large") {
		t.Errorf("the log says\n%s", said)
	}
}

// A file that holds what looks like such an answer is delivered as it is, wherever it is divided.
func TestAnswersWithinAFileStay(t *testing.T) {
	var file string
	addr, _ := startNet(t, NetOptions{Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(200, file), nil })})
	const line = "HTTP/1.1 417 Expectation Failed\r\n"
	for i := range len(line) {
		file = line[i:] + strings.Repeat(line, 1000)
		resp, err := http.Get("http://" + addr + "/file")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || strings.TrimSpace(string(text)) != strings.TrimSpace(file) {
			t.Fatalf("%d of %d bytes, or others: %v", len(text), len(file), err)
		}
	}
}

// Encoders that are refused, and still send, keep no others out.
func TestTheRefusedGiveUpTheirPlaces(t *testing.T) {
	tier.Long(t)
	addr, _ := startNet(t, NetOptions{MaxConns: 3, Handler: web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == "/bad" {
			return nil, web.Errorf(http.StatusForbidden, "no")
		}
		return web.Text(200, "in"), nil
	})})
	ask := func(path, more string, want int) {
		t.Helper()
		c, r := dialRaw(t, addr)
		say(t, c, "PUT "+path+" HTTP/1.1\nHost: weir\n"+more+"Content-Length: 1000000\n\n")
		resp, err := http.ReadResponse(r, nil)
		if err != nil || resp.StatusCode != want {
			t.Fatalf("%s: %v %v, want %d", path, resp, err, want)
		}
		_, _ = io.Copy(io.Discard, r) // the server frees the place before it closes its half
	}
	for _, more := range []string{"", "Connection: close\n"} {
		for range 6 {
			ask("/bad", more, 403)
		}
	}
}
