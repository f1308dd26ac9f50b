package manual

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"
)

// The page's commands show a viewer and the day's totals, and a copy of the directory restores those.
func TestViewersAreCountedAndTheirTotalsRestored(t *testing.T) {
	On(t, "docs/monitoring.md", func(m *Machine) {
		directory := Read(m, "docs/reference/audience.md").Block(m, "yaml", "viewers:")
		config := m.Merged(directory, m.Studio(), "public: true")
		node := m.Serve(config)
		m.Channel("news")
		watchOnce(m, "http://127.0.0.1:8090/live/news/180p/index.m3u8")
		m.Get("http://127.0.0.1:9180/api/v1/viewers", `"viewers": 1`)
		m.Contains(m.Run(m.Block("sh", "weir status")), "1 live")
		m.Contains(m.RunAll(), "news", "edge1", "180p", `"days"`)

		node.Stop(syscall.SIGTERM)
		m.Contains(m.Sh("zcat /var/lib/weir/viewers/????-??-??.*.*.json.gz"), `"news"`)
		m.Sh("mv /var/lib/weir/viewers backup; mkdir /var/lib/weir/viewers; cp -r backup/* /var/lib/weir/viewers")
		m.Serve(config)
		m.Get("http://127.0.0.1:9180/api/v1/viewers/days", `"channel": "news"`)
		m.Contains(m.Sh("weir viewers --days"), "news")
	})
}

// The target of the page's prometheus.yml needs no token, and the rules that it names select its job.
func TestTheConfigOfPrometheusFitsWeirServe(t *testing.T) {
	On(t, "docs/monitoring.md", func(m *Machine) {
		var config struct {
			Rules []string `yaml:"rule_files"`
			Jobs  [1]struct {
				Name   string                         `yaml:"job_name"`
				Static [1]struct{ Targets [1]string } `yaml:"static_configs"`
			} `yaml:"scrape_configs"`
		}
		text := m.Merged(m.Block("yaml", "scrape_configs"))
		m.Must(yaml.Unmarshal([]byte(text), &config))
		job := config.Jobs[0]
		m.Serve()
		m.Get("http://"+job.Static[0].Targets[0]+"/metrics", "weir_edge_", "weir_origin_")

		var rules []byte
		for _, name := range config.Rules {
			file, err := os.ReadFile(filepath.Join(Root(), "deploy", strings.TrimPrefix(name, "/usr/share/weir/")))
			m.Must(err)
			rules = append(rules, file...)
		}
		m.Contains(string(rules), `job="`+job.Name+`"`)
	})
}
