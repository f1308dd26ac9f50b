package node

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/cmd/weir/config"
	"weir/cmd/weir/logqueue"
)

// selectors are the series that alerts and dashboards ask for.
func selectors(t *testing.T) []string {
	t.Helper()
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join("../../../deploy", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	selector := regexp.MustCompile(`weir_\w+(?:\{[^}]*\})?`)
	all := selector.FindAllString(read("alerts.yml"), -1)
	for _, quoted := range regexp.MustCompile(`"expr": *("(?:[^"\\]|\\.)*")`).FindAllStringSubmatch(read("grafana/dashboards/weir.json"), -1) {
		var expr string
		if err := json.Unmarshal([]byte(quoted[1]), &expr); err != nil {
			t.Fatal(err)
		}
		all = append(all, selector.FindAllString(expr, -1)...)
	}
	if len(all) < 100 {
		t.Fatalf("only %d", len(all))
	}
	return all
}

// each returns the selector for each value that a regular expression of its labels lists: the alert
// is for the first event of any.
func each(selector string) []string {
	listed := regexp.MustCompile(`=~"(\w+(?:\|\w+)+)"`).FindStringSubmatchIndex(selector)
	if listed == nil {
		return []string{selector}
	}
	var all []string
	for _, value := range strings.Split(selector[listed[2]:listed[3]], "|") {
		all = append(all, each(selector[:listed[0]]+`="`+value+`"`+selector[listed[1]:])...)
	}
	return all
}

// picks reports whether a series has the labels that a selector asks for, but for those that Prometheus
// adds.
func picks(selector string, series map[string]string) bool {
	for _, m := range regexp.MustCompile(`(\w+)(=~|!=|!~|=)"([^"]*)"`).FindAllStringSubmatch(selector, -1) {
		value := series[m[1]]
		same := value == m[3]
		if strings.HasSuffix(m[2], "~") {
			same = regexp.MustCompile("^(?:" + m[3] + ")$").MatchString(value)
		}
		if m[1] != "job" && m[1] != "instance" && same == strings.HasPrefix(m[2], "!") {
			return false
		}
	}
	return true
}

// An alert sees the first outage: increase() knows nothing of the value with which a series appears,
// and so all counters, and all that alerts and the dashboard ask for, are there before anything happened.
func TestMetricsOfAlertsExistFromTheStart(t *testing.T) {
	dir := t.TempDir()
	a := newAuthority(t, dir, "ca")
	a.pair("node", "node.example", time.Now().Add(time.Hour))
	tls := func(c *config.TLS) {
		c.Listen, c.CertFile, c.KeyFile = "127.0.0.1:0", filepath.Join(dir, "node.pem"), filepath.Join(dir, "node.key")
	}
	oc := originConfig()
	oc.Store.Dir, oc.Store.KeepFree = filepath.Join(dir, "store"), 0
	oc.Ingest.Watch.Dir = t.TempDir()
	tls(&oc.TLS)
	if err := os.Mkdir(filepath.Join(oc.Ingest.Watch.Dir, "news"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"x0.ts": "a segment", "index.m3u8": "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\nx0.ts\n"} {
		write(t, filepath.Join(oc.Ingest.Watch.Dir, "news", name), text)
	}
	encoded := oc.Channels.Defaults
	encoded.Input, encoded.Ladder = []string{"test:160x90", "slate"}, []string{"90p"}
	oc.Channels.Named = map[string]config.Channel{"encoded": encoded}
	oc.Ingest.RTMP, oc.Ingest.SRT.Listen = "127.0.0.1:0", "127.0.0.1:0"
	origin := startOrigin(t, oc)
	lines, err := logqueue.New(logqueue.Options{To: io.Discard, Registerer: origin.reg}) // as a process has it
	if err != nil {
		t.Fatal(err)
	}
	defer lines.Close()
	ec := edgeConfig("http://" + origin.Addrs().Viewers)
	ec.Cluster.Secret = "cluster-secret-16"
	ec.Cache.Disk.Dir, ec.Cache.Disk.KeepFree = filepath.Join(dir, "cache"), 0
	tls(&ec.TLS)
	ec.TLS.HTTP3 = true
	edge := startEdge(t, ec)
	eventually(t, "the channel publishes", func() bool {
		code, _, err := try("GET", "http://"+origin.Addrs().Viewers+"/live/news/main/index.m3u8")
		return err == nil && code == 200
	})

	eventually(t, "the speed of an encoded channel is known", func() bool {
		_, text, err := try("GET", "http://"+origin.Addrs().Admin+"/metrics")
		return err == nil && strings.Contains(text, "weir_encoder_speed{")
	})

	nodes := map[string]map[string][]map[string]string{} // by node and metric: the labels of each series
	for name, n := range map[string]*running{"origin": origin, "edge": edge} {
		families, err := n.reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		nodes[name] = map[string][]map[string]string{}
		for _, f := range families {
			for _, m := range f.Metric {
				labels := map[string]string{}
				for _, l := range m.Label {
					labels[l.GetName()] = l.GetValue()
				}
				nodes[name][f.GetName()] = append(nodes[name][f.GetName()], labels)
			}
		}
	}
	page, err := os.ReadFile("../../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := regexp.MustCompile(`^weir_(tokens?|hook|log)_`) // what neither of them has switched on
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)[^|]*\\| counter").FindAllStringSubmatch(string(page), -1) {
		if counter := row[1]; nodes["edge"][counter] == nil && nodes["origin"][counter] == nil && !elsewhere.MatchString(counter) {
			t.Errorf("%s appears with its first event: begin it at 0 in metrics.go", counter)
		}
	}
	for _, all := range selectors(t) {
		metric, _, _ := strings.Cut(all, "{")
		metric = strings.TrimSuffix(metric, "_bucket")
		for _, selector := range each(all) {
			known := false
			for name, metrics := range nodes {
				if all := metrics[metric]; all != nil {
					known = true
					if !slices.ContainsFunc(all, func(series map[string]string) bool { return picks(selector, series) }) {
						t.Errorf("a fresh %s has no series for %s", name, selector)
					}
				}
			}
			if !known {
				t.Errorf("neither a fresh origin nor a fresh edge has a series for %s", selector)
			}
		}
	}
}
