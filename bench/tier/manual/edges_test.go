package manual

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
)

// With the page's config on two edges, a player learns of both, and is not sent to one that is drained.
func TestSteeringSendsPlayersAwayFromADrainedEdge(t *testing.T) {
	On(t, "docs/steering.md", func(m *Machine) {
		const cluster = `cluster: {secret_file: cluster.key, join: ["edge1:7946"]}`
		m.Origin()
		m.Channel("news")
		config := m.Section("edge", m.Block("yaml", "steering:"))
		m.Edge(config, cluster)
		m.Host("edge2").Edge(strings.ReplaceAll(config, "edge1", "edge2"), cluster)
		m.Get("http://edge1:8090/live/news/index.m3u8", "#EXT-X-CONTENT-STEERING", "weir-steering.json")

		// Pathways are named after their edges, the one to play from first.
		pathways := func() []string {
			var manifest struct {
				Priority []string `json:"PATHWAY-PRIORITY"`
			}
			m.Must(json.Unmarshal([]byte(m.Get("http://edge1:8090/live/news/weir-steering.json")), &manifest))
			return manifest.Priority
		}
		m.Get("http://edge1:8090/live/news/weir-steering.json", "edge1.example.com", "edge2.example.com")
		first, other := "edge1", "edge2"
		if strings.Contains(pathways()[0], other) {
			first, other = other, first
		}
		m.Host(first).Sh("weir cluster drain --admin-token admin.token")
		m.Eventually("players to leave "+first, func() error { return missingFrom(pathways()[0], other) })
	})
}

func TestAnInvitedEdgeIsInTheCluster(t *testing.T) {
	On(t, "docs/edges.md", func(m *Machine) {
		m.Serve("public: true")
		m.joins("edge2", m.Sh("weir invite edge"))
		m.succeedsSoon("weir cluster status --check && weir cluster status | grep edge2")
		m.Contains(m.Run(m.Block("sh", "weir cluster status")), "edge2")
		// The first machine is in a cluster now, so the zones have an effect.
		m.Contains(m.Check("serve", m.Merged("state: /var/lib/weir", m.Block("yaml", "shield:"))), "zone: ams", "shield: fra")
	})
}

// The route opens the web site, and leaves the channels closed.
func TestServeHasARouteBesideItsChannels(t *testing.T) {
	On(t, "docs/other-origins.md", func(m *Machine) {
		ln, err := net.Listen("tcp", ":8000")
		m.Must(err)
		site := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, r.URL.Path)
		})}
		go site.Serve(ln) // until Close
		defer site.Close()
		m.Serve(m.Block("yaml", "routes:"))
		m.Get("http://www.example.com:8090/a.html", "/site/a.html")
		m.Contains(m.Sh("curl -sS http://tv.example.com:8090/live/news/index.m3u8"), "token_missing")
	})
}
