package eventloop

import (
	"bufio"
	"bytes"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// What a plain request is, and what is left to fasthttp.
func TestPlainRequests(t *testing.T) {
	const line, host, end = "GET /live/a.ts?x=1 HTTP/1.1\r\n", "Host: weir\r\n", "\r\n"
	for text, want := range map[string]reading{
		line + host + end: plain,
		"HEAD /a HTTP/1.1\r\nAccept: */*\r\nHOST:\tweir:80 \r\nConnection: Keep-Alive\r\n\r\n": plain,
		"OPTIONS /a HTTP/1.1\r\nHost: 192.0.2.1:80\r\nConnection: close\r\n\r\nGET ":           plain,
		"":                                  partial,
		"GE":                                partial,
		line + host:                         partial,
		line + host + "\r":                  partial,
		line + end:                          unusual, // nobody says for whom it is
		line + host + host + end:            unusual,
		"POST /a HTTP/1.1\r\n":              unusual,
		"get /a HTTP/1.1\r\n" + host:        unusual,
		"GET  /a HTTP/1.1\r\n" + host + end: unusual,
		"GET /a HTTP/1.1 \r\n" + host + end: unusual,
		"GET /a HTTP/1.0\r\n" + host + end:  unusual,
		"GET /a HTTP/1.1\n" + host + end:    unusual,
		"GET http://weir/a HTTP/1.1\r\n" + host + end:        unusual,
		"GET /a#b HTTP/1.1\r\n" + host + end:                 unusual,
		"GET /a?ä HTTP/1.1\r\n" + host + end:                 unusual,
		line + "Host: a/b\r\n" + end:                         unusual,
		line + "Host: [::1]\r\n" + end:                       unusual,
		line + "Host: a:b\r\n" + end:                         unusual,
		line + "Host: a:80:90\r\n" + end:                     unusual,
		line + "Host: a:\r\n" + end:                          unusual,
		line + "Host: \r\n" + end:                            unusual,
		line + host + "Content-Length: 0\r\n" + end:          unusual,
		line + host + "Transfer-Encoding: chunked\r\n" + end: unusual,
		line + host + "Expect: 100-continue\r\n" + end:       unusual,
		line + host + "Upgrade: h2c\r\n" + end:               unusual,
		line + host + "Connection: keep-alive, X\r\n" + end:  unusual,
		line + host + "X : a\r\n" + end:                      unusual,
		line + host + " folded\r\n" + end:                    unusual,
		line + host + "X: a\nContent-Length: 5\r\n" + end:    unusual,
		line + host + "X: a\rY: b\r\n" + end:                 unusual,
		line + host + "X: \x00\r\n" + end:                    unusual,
		line + host + "no colon\r\n" + end:                   unusual,
		line + host + strings.Repeat("X: a\r\n", 300) + end:  unusual,
		line + host + "X-\u017fomething: a\r\n" + end:        unusual,
	} {
		h, is := readPlain([]byte(text))
		if is == plain && new(fieldBook).of(h.fields) == nil {
			is = unusual
		}
		if is != want {
			t.Errorf("%q: %d, want %d", text, is, want)
		}
	}
}

// Whatever our parser takes, fasthttp's reads in the same way: nothing can be smuggled past
// whoever looks at requests with the one before they are served by the other.
func FuzzPlainIsWhatFasthttpReads(f *testing.F) {
	f.Add([]byte("GET /live/a.ts?x=1 HTTP/1.1\r\nHost: weir\r\nRange: bytes=0-\r\n\r\nGET /"))
	f.Add([]byte("OPTIONS /a HTTP/1.1\r\nHost:weir:80\r\nA:\r\nA: b\t\r\nConnection: close\r\n\r\n"))
	f.Add([]byte("GET /a HTTP/1.1\r\nHost: weir\r\nTE: trailers\r\nKeep-Alive: 5\r\nCookie: a=b; c\r\n\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, is := readPlain(b)
		if is != plain {
			return
		}
		fields := parsePlain(h.fields)
		if _, err := (adapter.TargetReader{AnyPath: true}).Read(h.method, string(h.target)); fields == nil || err != nil {
			return // left to fasthttp
		}
		var theirs fasthttp.Request
		r := bufio.NewReaderSize(bytes.NewReader(b), len(b)+1)
		if err := theirs.Read(r); err != nil {
			t.Fatalf("%q: fasthttp refuses it: %v", b, err)
		}
		if left := len(b) - h.length; r.Buffered() != left || len(theirs.Body()) > 0 {
			t.Errorf("%q: %d bytes are left to fasthttp, %d to us", b, r.Buffered(), left)
		}
		want := web.Request{}
		if err := adapter.ParseFields(string(theirs.Header.RawHeaders()), &want); err != nil {
			t.Fatalf("%q: %v", b, err)
		}
		if string(theirs.Header.Method()) != h.method || string(theirs.Header.RequestURI()) != string(h.target) || want.Host != fields.host {
			t.Errorf("%q: fasthttp reads %s %s of %s", b, theirs.Header.Method(), theirs.Header.RequestURI(), want.Host)
		}
		if string(theirs.Header.Host()) != fields.host || theirs.Header.ConnectionClose() != fields.closes {
			t.Errorf("%q: fasthttp reads host %q, closing %v", b, theirs.Header.Host(), theirs.Header.ConnectionClose())
		}
		ours := fields.header
		if ours.Len() != want.Header.Len() {
			t.Fatalf("%q: %d fields, and %d for fasthttp", b, ours.Len(), want.Header.Len())
		}
		next := make([]web.Field, 0, want.Header.Len())
		for one := range want.Header.All() {
			next = append(next, one)
		}
		for one := range ours.All() {
			if one != next[0] {
				t.Errorf("%q: %v, and %v for fasthttp", b, one, next[0])
			}
			next = next[1:]
		}
	})
}
