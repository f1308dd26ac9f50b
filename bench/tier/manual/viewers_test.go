package manual

import (
	"syscall"
	"testing"
)

// The page's commands show a viewer and the day's totals, and a copy of the directory restores those.
func TestViewersAreCountedAndTheirTotalsRestored(t *testing.T) {
	On(t, "docs/viewers.md", func(m *Machine) {
		m.Origin()
		m.Channel("news")
		config := m.Block("yaml", "Day totals")
		edge := m.Edge(config)
		watchOnce(m, "http://127.0.0.1:8090/live/news/180p/index.m3u8")
		m.Get("http://127.0.0.1:9190/api/v1/viewers", `"viewers": 1`)
		m.Contains(m.RunAll(), "news", "edge1", "180p", `"days"`)

		edge.Stop(syscall.SIGTERM)
		m.Contains(m.Sh("zcat /var/lib/weir/viewers/????-??-??.*.*.json.gz"), `"news"`)
		m.Sh("mv /var/lib/weir/viewers backup; mkdir /var/lib/weir/viewers; cp backup/* /var/lib/weir/viewers")
		m.Edge(config)
		m.Get("http://127.0.0.1:9190/api/v1/viewers/days", `"channel": "news"`)
		m.Contains(m.Sh("weir viewers --days"), "news")
	})
}
