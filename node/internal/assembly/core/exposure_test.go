package core

import (
	"net"
	"strings"
	"testing"

	"weir/node/config"
)

func TestPublicURLs(t *testing.T) {
	for _, c := range []struct{ public, acme, scheme, addr, want string }{
		{"", "", "rtmp", "", ""},
		{"", "", "rtmp", "[::]:1935", "rtmp://edge1:1935"},
		{"", "", "http", "127.0.0.1:80", "http://edge1"},
		{"", "", "srt", "[2001:db8::1]:443", "srt://[2001:db8::1]:443"},
		{"", "tv.example.com", "https", "10.0.0.1:443", "https://tv.example.com"},
		{"https://in.example.com:8443", "tv.example.com", "rtmps", "[::]:1936", "rtmps://in.example.com:1936"},
	} {
		x := Exposure{tls: &config.TLS{ACME: config.ACME{Names: strings.Fields(c.acme)}}, publicURL: c.public}
		if got := x.listenerURL(c.scheme, c.addr, "edge1"); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestTheOuterAddressIsPublicIfItCanBe(t *testing.T) {
	for list, want := range map[string]string{
		"127.0.0.1 169.254.0.1 2001:db8::1": "", "127.0.0.1 10.0.0.1 172.17.0.1": "10.0.0.1", "10.0.0.1 203.0.113.1": "203.0.113.1",
	} {
		var all []net.Addr
		for ip := range strings.FieldsSeq(list) {
			all = append(all, &net.IPNet{IP: net.ParseIP(ip)})
		}
		if got := outerAddress(all); got != want {
			t.Errorf("%s: %q", list, got)
		}
	}
}
