package proxied

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

const (
	addressesV4 = "\xc0\x00\x02\x01\xc0\x00\x02\x02\x9c\x40\x01\xbb" // 192.0.2.1:40000 to 192.0.2.2:443
	addressV6   = "\x20\x01\x0d\xb8\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01"
	own, bad    = "invalid AddrPort", "bad"
)

var headers = map[string]string{
	"PROXY TCP4 192.0.2.1 192.0.2.2 40000 443\r\n":               "192.0.2.1:40000",
	"PROXY TCP4 192.0.2.1 192.0.2.2 4000 443\r\n":                "192.0.2.1:4000",
	"PROXY TCP6 2001:db8::1 2001:db8::2 40000 443\r\n":           "[2001:db8::1]:40000",
	"PROXY TCP6 ::ffff:192.0.2.1 ::ffff:192.0.2.2 40000 443\r\n": "192.0.2.1:40000",
	"PROXY UNKNOWN\r\n": own,
	"PROXY UNKNOWN " + strings.Repeat("f", 91) + "\r\n":                                             own,
	"PROXY UNKNOWN " + strings.Repeat("f", 92) + "\r\n":                                             bad,
	"PROXY TCP4 192.0.2.1 192.0.2.2 40000 443\n":                                                    bad,
	"PROXY TCP4 192.0.2.1 192.0.2.2 400000 443\r\n":                                                 bad,
	"PROXY TCP4 viewer.example 192.0.2.2 40000 443\r\n":                                             bad,
	"GET / HTTP/1.1\r\n":                                                                            bad,
	"\x16\x03\x01":                                                                                  bad,
	SignatureV2 + "\x21\x11\x00\x0c" + addressesV4:                                                  "192.0.2.1:40000",
	SignatureV2 + "\x21\x21\x00\x24" + addressV6 + addressV6 + "\x9c\x40\x01\xbb":                   "[2001:db8::1]:40000",
	SignatureV2 + "\x21\x11\x10\x00" + addressesV4 + "\x04\x0f\xf1" + strings.Repeat("\x00", 0xff1): "192.0.2.1:40000", // with padding
	SignatureV2 + "\x21\x11\x10\x01" + addressesV4:                                                  bad,
	SignatureV2 + "\x20\x00\x00\x00":                                                                own,
	SignatureV2 + "\x20\x11\x00\x0c" + addressesV4:                                                  own, // LOCAL, whose addresses do not count
	SignatureV2 + "\x21\x12\x00\x0c" + addressesV4:                                                  own, // UDP
	SignatureV2 + "\x31\x11\x00\x0c" + addressesV4:                                                  bad,
	SignatureV2 + "\x21\x11\x00\x04" + addressesV4:                                                  bad,
}

// A header is read in whatever pieces it comes, and the request behind it stays whole.
func TestHeadersAreReadAndNothingElse(t *testing.T) {
	const request = "GET /live/news/index.m3u8 HTTP/1.1\r\n\r\n"
	for header, want := range headers {
		for _, pieces := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader, func(r io.Reader) io.Reader { return r }} {
			r := pieces(strings.NewReader(header + request))
			client, err := readHeader(r)
			rest, _ := io.ReadAll(r)
			if want == bad && !errors.Is(err, ErrNoHeader) || want != bad && (err != nil || client.String() != want || string(rest) != request) {
				t.Errorf("%.60q: %v, %v, then %.20q; want %s", header, client, err, rest, want)
			}
		}
	}
}

// A balancer's health check may connect and leave: that is no mistake. Half a header is one.
func TestOnlyAHeaderThatHasBegunCanBeBad(t *testing.T) {
	for text, want := range map[string]bool{"": false, "PRO": true, SignatureV2 + "\x21\x11\x00\x0c\xc0": true} {
		if _, err := readHeader(strings.NewReader(text)); !errors.Is(err, io.EOF) || errors.Is(err, ErrNoHeader) != want {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// For any input, reading is bounded, and what a header says does not depend on what follows it or on how it arrives.
func FuzzReadHeader(f *testing.F) {
	for header := range headers {
		f.Add(header + "GET")
	}
	f.Fuzz(func(t *testing.T, text string) {
		r := strings.NewReader(text)
		client, err := readHeader(r)
		header := text[:len(text)-r.Len()]
		if len(header) > longestV2 {
			t.Fatalf("%d bytes were read", len(header))
		}
		if err != nil {
			return
		}
		if again, err := readHeader(iotest.OneByteReader(strings.NewReader(header))); again != client || err != nil {
			t.Errorf("%q: %v at once, %v and %v byte by byte", header, client, again, err)
		}
	})
}
