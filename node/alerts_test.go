package node

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"go.yaml.in/yaml/v3"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/testca"
	"weir/bench/tier"
	"weir/node/config"
	"weir/node/system/logqueue"
)

// deployed returns the text of the files under deploy that match the patterns.
func deployed(t *testing.T, patterns ...string) string {
	t.Helper()
	var all []byte
	for _, pattern := range patterns {
		names, err := filepath.Glob(filepath.Join("../deploy", pattern))
		if err != nil || len(names) == 0 {
			t.Fatalf("no file is %s: %v", pattern, err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, text...)
		}
	}
	return string(all)
}

// selectors are the series that alerts, recording rules and dashboards ask for. A dashboard's variables select all.
func selectors(t *testing.T) []string {
	t.Helper()
	selector, variable := regexp.MustCompile(`weir_\w+(?:\{[^}]*\})?`), regexp.MustCompile(`"\$\w+"`)
	all := selector.FindAllString(deployed(t, "alerts.yml", "rules.yml"), -1)
	for _, quoted := range regexp.MustCompile(`"expr": *("(?:[^"\\]|\\.)*")`).FindAllStringSubmatch(deployed(t, "grafana/dashboards/*.json"), -1) {
		var expr string
		if err := json.Unmarshal([]byte(quoted[1]), &expr); err != nil {
			t.Fatal(err)
		}
		all = append(all, selector.FindAllString(variable.ReplaceAllString(expr, `".*"`), -1)...)
	}
	if len(all) < 200 {
		t.Fatalf("only %d", len(all))
	}
	return all
}

// An alert that nobody has seen firing may never fire, and one without an action leaves the operator guessing.
func TestEveryRuleHasAUnitTestAndEveryAlertAnAction(t *testing.T) {
	var rules struct {
		Groups []struct {
			Rules []struct {
				Alert, Record       string
				Labels, Annotations map[string]string
			}
		}
	}
	for _, name := range []string{"alerts", "rules"} {
		if err := yaml.Unmarshal([]byte(deployed(t, name+".yml")), &rules); err != nil || len(rules.Groups) == 0 {
			t.Fatalf("%s.yml has no rules: %v", name, err)
		}
		tests := deployed(t, name+"_test.yml")
		for _, g := range rules.Groups {
			for _, r := range g.Rules {
				if r.Record != "" {
					if !strings.Contains(tests, r.Record) {
						t.Errorf("%s_test.yml does not look at %s", name, r.Record)
					}
					continue
				}
				if !regexp.MustCompile(`alertname: ` + r.Alert + `\s+eval_time: \w+\s+exp_alerts:\s+- `).MatchString(tests) {
					t.Errorf("%s_test.yml does not show %s firing", name, r.Alert)
				}
				if r.Annotations["summary"] == "" || r.Annotations["action"] == "" || r.Labels["severity"] == "" {
					t.Errorf("%s needs a summary, an action and a severity", r.Alert)
				}
			}
		}
	}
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
// and so all counters, and all that rules and dashboards ask for, are there before anything happened.
func TestMetricsOfAlertsExistFromTheStart(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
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
	encoded, measured, scheduled := oc.Channels.Defaults, oc.Channels.Defaults, oc.Channels.Defaults
	measured.Input = []string{"args: -re -f lavfi -i testsrc2=s=64x36"} // a test pattern is not measured
	scheduled.Schedule, scheduled.Outputs = []string{"film"}, []string{"udp://127.0.0.1:9"}
	encoded.Input, encoded.Ladder = []string{"test:160x90", "slate"}, []string{"90p"}
	oc.Channels.Named = map[string]config.Channel{"encoded": encoded, "measured": measured, "scheduled": scheduled}
	oc.Store.S3 = config.S3{Bucket: "media", Endpoint: "http://127.0.0.1:1", CredentialsFile: filepath.Join(dir, "none")} // without keys it is never asked
	oc.Ingest.RTMP, oc.Ingest.SRT.Listen = "127.0.0.1:0", "127.0.0.1:0"
	origin := startOrigin(t, oc)
	lines, err := logqueue.New(logqueue.Options{To: io.Discard, Registerer: origin.reg}) // as a process has it
	if err != nil {
		t.Fatal(err)
	}
	defer lines.Close()
	ec := edgeConfig("http://" + origin.Addrs().Viewers)
	ec.Cluster.Secret, ec.Subscribers.Secret = "cluster-secret-16", strings.Repeat("s", 32)
	ec.Cache.Disk.Dir, ec.Cache.Disk.KeepFree = filepath.Join(dir, "cache"), 0
	tls(&ec.TLS)
	ec.TLS.HTTP3 = true
	ec.CDN.Providers = []config.CDNProvider{awayCDN(t)}
	away := testca.Start(t, testca.Options{Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }})
	away.Away.Store(true)
	ec.TLS.ACME = config.ACME{Names: []string{tv}, Email: "ops@example.com", AgreeTerms: true, CA: away.URL}
	edge := startEdge(t, ec)
	eventually(t, "the channel publishes", func() bool {
		code, _, err := try("GET", "http://"+origin.Addrs().Viewers+"/live/news/main/index.m3u8")
		return err == nil && code == 200
	})

	eventually(t, "the speed of an encoded channel, the health of an input and the state of a scheduled one are known", func() bool {
		_, text, err := try("GET", "http://"+origin.Addrs().Admin+"/metrics")
		return err == nil && strings.Contains(text, "weir_encoder_speed{") && strings.Contains(text, "weir_encoder_input_errors_total{") &&
			strings.Contains(text, "weir_playout_skipped_programmes{")
	})

	// One of a pair, whose peer is away, with the same channel. Its encoder a has not come yet.
	pc := originConfig()
	pc.Peer = config.Peer{Listen: "127.0.0.1:0", Origins: []string{unusedAddr(t)}, Keys: []string{strings.Repeat("k", 32)}}
	pc.Ingest.Watch.Dir, pc.Channels.Defaults.Encoders = oc.Ingest.Watch.Dir, []string{"a"}
	paired := startOrigin(t, pc)
	eventually(t, "the paired origin publishes and reports its encoders", func() bool {
		_, text, err := try("GET", "http://"+paired.Addrs().Admin+"/metrics")
		return err == nil && strings.Contains(text, `encoder="a"`) && strings.Contains(text, `weir_origin_leader{channel="news"} 1`) && strings.Contains(text, "weir_origin_last_publish")
	})

	fc := originConfig()
	fc.Database, fc.Fleet.Listen = pgserver.Start(t).URL, "127.0.0.1:0"
	member := startOrigin(t, fc)
	eventually(t, "the origin of a fleet has joined it", func() bool {
		_, text, err := try("GET", "http://"+member.Addrs().Admin+"/metrics")
		return err == nil && strings.Contains(text, "weir_fleet_nodes{")
	})

	both := startUnder(newContract(t), serveConfigIn(t), NewServe)

	nodes := map[string]map[string][]map[string]string{} // by node and metric: the labels of each series
	for name, n := range map[string]*running{"origin": origin, "paired origin": paired, "origin of a fleet": member, "edge": edge, "serve": both} {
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
				add := func(suffix string, labels map[string]string) {
					nodes[name][f.GetName()+suffix] = append(nodes[name][f.GetName()+suffix], labels)
				}
				add("", labels)
				if m.Histogram != nil {
					add("_sum", labels)
					add("_count", labels)
				}
				for _, b := range m.Histogram.GetBucket() {
					bucket := maps.Clone(labels)
					bucket["le"] = strconv.FormatFloat(b.GetUpperBound(), 'g', -1, 64)
					add("_bucket", bucket)
				}
			}
		}
	}
	page, err := os.ReadFile("../docs/reference/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := regexp.MustCompile(`^weir_(tokens?|hook|log)_`) // what none of them has switched on
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)[^|]*\\| counter").FindAllStringSubmatch(string(page), -1) {
		if counter := row[1]; nodes["edge"][counter] == nil && nodes["origin"][counter] == nil && nodes["paired origin"][counter] == nil && nodes["origin of a fleet"][counter] == nil && nodes["serve"][counter] == nil && !elsewhere.MatchString(counter) {
			t.Errorf("%s appears with its first event: begin it at 0 in metrics.go", counter)
		}
	}
	for _, all := range selectors(t) {
		metric, _, _ := strings.Cut(all, "{")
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

// counters returns the series of a node's counters.
func (r *running) counters(t *testing.T) map[string]bool {
	t.Helper()
	families, err := r.reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]bool{}
	for _, f := range families {
		for _, m := range f.Metric {
			if m.Counter != nil && !slices.ContainsFunc(m.Label, func(l *dto.LabelPair) bool { return l.GetName() == "channel" }) {
				all[fmt.Sprint(f.GetName(), m.Label)] = true
			}
		}
	}
	return all
}

// Rules that sum over a label name none of its values. So the first refusals and the first loss of the origin must
// move only series that were there before; those of a channel begin with the channel.
func TestTheFirstOutageAddsNoSeries(t *testing.T) {
	oc := originConfig()
	oc.Ingest.Publishers = []config.Publisher{{Name: "encoder", Secret: "the-key-of-the-encoder", Channels: []string{"news"}}}
	origin := startOrigin(t, oc)
	ec := edgeConfig("http://" + origin.Addrs().Viewers)
	public, private := tokenKey(t, "k1")
	ec.Tokens.Keys = []config.TokenKey{public}
	edge := startEdge(t, ec)
	fresh := map[*running]map[string]bool{origin: origin.counters(t), edge: edge.counters(t)}

	ingest, viewers := "http://"+origin.Addrs().Ingest+"/ingest/", "http://"+edge.Addrs().Viewers
	for path, key := range map[string]string{"news/a.ts": "", "news/b.ts": "wrong", "sport/a.ts": "the-key-of-the-encoder", "news/a.m3u8": "the-key-of-the-encoder"} {
		if status := push(t, ingest+path, key, []byte("no playlist")); status < 400 {
			t.Errorf("%s with the key %q: %d", path, key, status)
		}
	}
	signed := "/t/" + tokenFor(t, private, "/live/news/")
	for _, path := range []string{"/live/news/index.m3u8", "/t/x/live/news/index.m3u8", signed + "/live/sport/index.m3u8",
		signed + "/live/news/index.m3u8", signed + "/live/news/main/index.m3u8?_HLS_msn=x", signed + "/live/news/a%2fb.ts"} {
		for _, method := range []string{"GET", "PATCH"} {
			if status, _ := ask(t, method, viewers+path); status < 400 {
				t.Errorf("%s %s: %d", method, path, status)
			}
		}
	}
	origin.stop()
	if err := origin.wait(t); err != nil {
		t.Fatal(err)
	}
	if status, _ := ask(t, "GET", viewers+signed+"/live/news/other/index.m3u8"); status < 500 {
		t.Errorf("without an origin: %d", status)
	}

	for node, before := range fresh {
		for series := range node.counters(t) {
			if !before[series] {
				t.Errorf("%s appears with its first event: begin it at 0 in metrics.go", series)
			}
		}
	}
}
