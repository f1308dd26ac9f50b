package manual

import (
	"strings"
	"testing"
)

// The nginx recipe starts as the page says, and passes the page's own checks.
func TestNginxInFrontOfAnOriginPassesTheChecks(t *testing.T) {
	On(t, "docs/cache.md", func(m *Machine) {
		m.Sh("mkdir /var/log/nginx") // Debian's package makes this folder
		m.Serve(m.Block("yaml", "listen:"), m.Studio())
		key := strings.Fields(m.read("/var/lib/weir/keys/pull.key"))[1]
		m.Channel("news")
		recipe := m.read(Root() + "/deploy/cdn/nginx.conf")
		m.Write("/etc/nginx/nginx.conf", strings.NewReplacer("192.0.2.10", "10.0.0.1", "PULL-KEY", key).Replace(recipe))
		m.Run(m.Block("sh", "nginx -c"))

		segment := newestSegment(m, "http://tv.example.com")
		for range 5 {
			m.Get("http://tv.example.com" + segment)
		}
		out := m.Run(m.Block("sh", "Check it"))
		m.Contains(out, "200 OK", "max-age=", "#EXTM3U", "weir_origin_segments_total", `kind="segment"} 1`+"\n")
		if strings.Count(out, "Access-Control-Allow-Origin: *") != 1 || strings.Contains(out, key) {
			m.Errorf("want one CORS header, and no pull key:\n%s", out)
		}
	})
}
