package manual

import (
	"syscall"
	"testing"
)

// The morning after, here after a restart, each command of the page has last night's viewer.
func TestReports(t *testing.T) {
	On(t, "docs/reports.md", func(m *Machine) {
		config := m.Merged(m.Studio(), "public: true")
		node := m.Serve(config)
		m.Channel("news")
		watchOnce(m, "http://127.0.0.1:8090/live/news/180p/index.m3u8")
		node.Stop(syscall.SIGTERM)
		m.Serve(config)
		m.Get("http://127.0.0.1:9180/api/v1/viewers/report?channel=news", `"viewers": 1`, `"value": "127.0.0.0/16"`)
		m.Contains(m.RunAll(), "All titles", "(Europe/Berlin)", "127.0.0.0/16", "news")
		m.Contains(m.Sh("cat titles.csv"), "name,title,cost,viewers", "news,news,,1,")
		m.Get("http://127.0.0.1:9180/api/v1/viewers/report?format=csv&table=network", "127.0.0.0/16,,1,")
	})
}
