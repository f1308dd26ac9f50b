package node

import (
	"strings"
	"testing"

	"weir/internal/protocol/directory"
	"weir/node/config"
	"weir/origin"
)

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
		_, body := ask(t, "GET", url, origin.PullKeyHeader, key)
		return body == `{"channels":{"news":{}},"rights":[],"rights_versions":{},"reports":true}`
	})

	ec := edgeConfig("http://" + o.Addrs().Viewers)
	ec.OriginKey = key
	if status, body := ask(t, "GET", "http://"+startEdge(t, ec).Addrs().Viewers+directory.Path); status != 404 || strings.Contains(body, "news") {
		t.Errorf("through an edge: %d %q", status, body)
	}
}
