package node

import (
	"net/netip"
	"strings"
	"testing"

	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/origin"
)

// asEdgeWith returns the header fields by which an edge with a secret requests the directory.
func asEdgeWith(secret string) (fields []string) {
	h := web.NewHeader(contentkey.RequestField, "1")
	reports.Prove(&h, secret)
	for f := range h.All() {
		fields = append(fields, f.Name, f.Value)
	}
	return fields
}

// A cache adds its pull key to the request of any stranger, and the directory names hidden titles.
func TestOnlyEdgesGetTheDirectory(t *testing.T) {
	const local, private, public = "127.0.0.1:1", "10.0.0.1:1", "11.0.0.1:1"
	var subscribers config.Subscribers
	f := func(want bool, mode, from string, fields ...string) {
		t.Helper()
		cfg := &config.Origin{Access: config.Access{Mode: mode, Keys: []config.Secret{{Name: "edges", Secret: "e"}, {Name: "cdn", Secret: "c"}, {Name: "akamai", Secret: "a"}}}}
		cfg.Subscribers = subscribers
		if got := reports.IsEdge(&web.Request{Header: web.NewHeader(fields...), Remote: netip.MustParseAddrPort(from)}, cfg); got != want {
			t.Errorf("%s, from %s, with %q: it is an edge: %v", mode, from, fields, got)
		}
	}
	for _, mode := range []string{config.AccessPullKey, config.AccessOpen, config.AccessCIDR, config.AccessMTLS} {
		subscribers = config.Subscribers{SecretFile: "file", Secret: "s"}
		f(true, mode, public, asEdgeWith("s")...)
		f(true, mode, public, asEdgeWith("e")...)
		f(false, mode, local, asEdgeWith("")...)
		subscribers = config.Subscribers{}
		f(true, mode, public, asEdgeWith("e")...)
		f(false, mode, local, origin.PullKeyHeader, "e")
		f(false, mode, local, contentkey.RequestField, "1", "X-Forwarded-For", "11.0.0.1")
		f(mode != config.AccessPullKey, mode, local, asEdgeWith("")...)
		f(mode == config.AccessCIDR || mode == config.AccessMTLS, mode, private, asEdgeWith("")...)
	}
	f(false, config.AccessPullKey, local, asEdgeWith("c")...)
	f(false, config.AccessPullKey, public, asEdgeWith("a")...)
}

func TestAnOriginListsItsChannelsBehindTheAccessCheck(t *testing.T) {
	const key = "0123456789abcdef0123456789abcdef"
	c := originConfig()
	c.Access = config.Access{Mode: config.AccessPullKey, Keys: []config.Secret{{Name: "edges", Secret: key}}}
	o := startOrigin(t, c)
	url := "http://" + o.Addrs().Viewers + directory.Path
	if status, _ := ask(t, "GET", url); status != 401 && status != 403 {
		t.Errorf("without the key: %d", status)
	}
	pushClip(t, o.Addrs().Ingest, "", "news")
	eventually(t, "the channel to be listed", func() bool {
		_, body := ask(t, "GET", url, append(asEdgeWith(key), origin.PullKeyHeader, key)...)
		return body == `{"channels":{"news":{}},"rights":[],"rights_versions":{},"reports":true}`
	})

	ec := edgeConfig("http://" + o.Addrs().Viewers)
	ec.OriginKey = key
	if status, body := ask(t, "GET", "http://"+startEdge(t, ec).Addrs().Viewers+directory.Path); status != 404 || strings.Contains(body, "news") {
		t.Errorf("through an edge: %d %q", status, body)
	}
}
