package manual

import (
	"encoding/json"
	"strings"
	"testing"
)

// With the page's config on two edges, a player learns of both, and is not sent to one that is drained.
func TestSteeringSendsPlayersAwayFromADrainedEdge(t *testing.T) {
	On(t, "docs/steering.md", func(m *Machine) {
		const cluster = `cluster: {secret_file: cluster.key, join: ["edge1:7946"]}`
		m.Origin()
		m.Channel("news")
		config := m.Block("yaml", "steering:")
		m.Edge(config, cluster)
		m.Host("edge2").Edge(strings.ReplaceAll(config.Text, "edge1", "edge2"), cluster)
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
