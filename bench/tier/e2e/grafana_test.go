package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// An operator who opens the dashboards sees data in every panel: a real Prometheus with the shipped config and rules
// scrapes `weir demo`, and is asked what Grafana would ask.
func TestEveryPanelShowsDataOfTheDemo(t *testing.T) {
	story(t, tier.Deploy)
	tier.Need(t, "ffmpeg", "prometheus")
	demo := startDemo(t, exec.Command(weirBinary, "demo", "--low-latency", "--viewers", "6"))
	h := nodesWithDisksAndTLS(t)
	var playlist string
	eventually(t, 30*time.Second, "the demo", func() error {
		m := regexp.MustCompile(`ffplay (\S+)\n`).FindStringSubmatch(demo.tail(1 << 20))
		if m == nil {
			return errors.New("it has printed no playlist")
		}
		playlist = m[1]
		return nil
	})
	// The demo's viewers play whole segments; this one has requests held at the origin.
	start(t, "viewer", weirBinary, "bench", "viewers", "--low-latency", "--count", "1", "--for", "10m", playlist)
	admins := map[string]string{}
	for _, m := range regexp.MustCompile(`http://(\S+)/ (origin|edge\d)\b`).FindAllStringSubmatch(demo.tail(1<<20), -1) {
		admins[m[2]] = m[1]
	}
	p := startPrometheus(t, h, admins)
	eventually(t, 30*time.Second, "six nodes up in Prometheus", func() error {
		_, err := p.ask(`count(up == 1) == 6`)
		return err
	})

	// Each query with All for its variables, and with their values chosen one by one.
	var open []panelQuery
	for _, d := range dashboards(t) {
		all, chosen := []string{}, []string{}
		for _, v := range d.Templating.List {
			all = append(all, "$"+v.Name, v.AllValue)
			eventually(t, 30*time.Second, "values of "+v.Name+" in "+d.Title, func() error {
				values, err := p.choices(v.Query)
				if err == nil {
					chosen = append(chosen, "$"+v.Name, values)
				}
				return err
			})
		}
		open = append(append(open, d.queries(all)...), d.queries(chosen)...)
	}
	if len(open) < 200 {
		t.Fatalf("only %d queries", len(open))
	}
	t.Logf("%d queries", len(open))
	viewer := 0
	eventually(t, 30*time.Second, "data in every panel", func() error {
		viewer++
		startAndStall(t, playlist, viewer)
		var missing []error
		open = slices.DeleteFunc(open, func(q panelQuery) bool {
			err := p.shows(q)
			if err != nil {
				missing = append(missing, fmt.Errorf("%s: %s: %w", q.panel, q.expr, err))
			}
			return err == nil
		})
		return errors.Join(missing...)
	})

	var rules struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError string }
		}
	}
	eventually(t, 15*time.Second, "every rule is evaluated", func() error {
		if err := p.api("rules", &rules); err != nil || len(rules.Groups) < 2 {
			t.Fatalf("%d groups of rules: %v", len(rules.Groups), err)
		}
		for _, g := range rules.Groups {
			for _, r := range g.Rules {
				if r.Health == "unknown" {
					return fmt.Errorf("%s is not", r.Name)
				}
				if r.Health != "ok" {
					t.Fatalf("rule %s is %s: %s", r.Name, r.Health, r.LastError)
				}
			}
		}
		return nil
	})
}

// Bookmarks and links lead to a dashboard by its uid, and Grafana moves panels that overlap.
func TestDashboardsAreWellFormed(t *testing.T) {
	story(t, tier.Deploy)
	var uids []string
	for _, d := range dashboards(t) {
		uids = append(uids, d.UID)
		for i, p := range d.Panels {
			a := p.GridPos
			if p.Type != "row" && (len(p.Targets) == 0 || p.Datasource.UID != "prometheus") || a.X+a.W > 24 {
				t.Errorf("%s: %s has no query, another data source, or is too wide", d.Title, p.Title)
			}
			for _, other := range d.Panels[:i] {
				if b := other.GridPos; p.ID == other.ID || a.X < b.X+b.W && b.X < a.X+a.W && a.Y < b.Y+b.H && b.Y < a.Y+a.H {
					t.Errorf("%s: %s has the id or the place of %s", d.Title, p.Title, other.Title)
				}
			}
		}
	}
	slices.Sort(uids)
	if want := []string{"weir", "weir-edge", "weir-encoders", "weir-origin", "weir-overview", "weir-quality"}; !slices.Equal(uids, want) {
		t.Errorf("the dashboards are %q, want %q", uids, want)
	}
}

// onlyBesideTheDemo are the metrics of what the demo has not switched on.
const onlyBesideTheDemo = `weir_(encoder_input_(errors|bits)|store|cache_disk|tls_certificate|publish|fleet|database)_.+|weir_origin_(channels|channel_state|(peer|encoder)_.+|lead.+|failovers_total)|weir_edge_origins_up`

// nodesWithDisksAndTLS starts an origin and an edge that have onlyBesideTheDemo, the origin's peer, and a fleet of one.
func nodesWithDisksAndTLS(t *testing.T) *house {
	port := testport.Loopback(t, 13)
	key := filepath.Join(t.TempDir(), "peer.key")
	if err := os.WriteFile(key, []byte(strings.Repeat("k", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	first, second := port(), port()
	pair := func(listen string) string {
		return fmt.Sprintf("peer: {listen: %s, origins: [%s, %s], key_file: %s}\n", listen, first, second, key)
	}
	h := site{
		ingest: fmt.Sprintf(", rtmp: %s, srt: {listen: %s}", port(), port()),
		origin: "store: {dir: store, keep_free: 16MiB}\nchannels: {kept: {input: 'test:160x90', ladder: [90p]}, measured: {input: 'args: -re -f lavfi -i testsrc2=s=64x36'}}\nencoder: {name: a}\n" + pair(first),
	}.build(t)
	admin := port()
	h.admin["peer"] = "http://" + admin
	h.file("peer.yaml", fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s}\n", port(), port(), admin)+pair(second))
	h.run("peer", "origin", "--config", filepath.Join(h.dir, "peer.yaml"))
	admin = port()
	h.admin["fleet"] = "http://" + admin
	h.file("fleet.yaml", fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s}\nfleet: {listen: %s}\ndatabase: %s\n", port(), port(), admin, port(), pgserver.Start(t).URL))
	h.run("fleet", "origin", "--config", filepath.Join(h.dir, "fleet.yaml"))
	h.selfSigned("edge", "edge.example")
	admin = port()
	h.admin["edge"] = "http://" + admin
	h.file("edge.yaml", fmt.Sprintf(`
listen: none
tls: {listen: %s, cert_file: edge.pem, key_file: edge.key}
origins: [%s]
origin_key_file: pull.key
cache: {memory: 256MiB, disk: {dir: cache, keep_free: 16MiB}}
admin: {listen: %s}
`, port(), h.origin, admin))
	h.run("edge", "edge", "--config", filepath.Join(h.dir, "edge.yaml"))
	return h
}

// startAndStall reports as a player that starts, stalls and recovers. The demo's viewers have started before the
// first scrape, and do not stall.
func startAndStall(t *testing.T, playlist string, n int) {
	t.Helper()
	report := fmt.Sprintf("v=2,e=ps,sta=p,sid=\"panels-%d\",ts=%d,msd=700,bs,bsd=(400)\n", n, time.Now().UnixMilli())
	client := http.Client{Timeout: patience(time.Second)}
	resp, err := client.Post(strings.TrimSuffix(playlist, "index.m3u8")+"_cmcd", "application/cmcd", strings.NewReader(report))
	if err != nil {
		t.Fatal(maskedText(err.Error()))
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusNoContent {
		t.Fatalf("a report is answered with %s", resp.Status)
	}
}

type dashboard struct {
	UID, Title string
	Templating struct {
		List []struct{ Name, Query, AllValue string }
	}
	Panels []struct {
		ID          int
		Type, Title string
		Datasource  struct{ UID string }
		GridPos     struct{ X, Y, W, H int }
		Targets     []struct{ Expr, LegendFormat string }
	}
}

func dashboards(t *testing.T) (all []dashboard) {
	t.Helper()
	names, err := filepath.Glob("../../../deploy/grafana/dashboards/*.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		var d dashboard
		text, err := os.ReadFile(name)
		if err == nil {
			err = json.Unmarshal(text, &d)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		all = append(all, d)
	}
	return all
}

type panelQuery struct{ panel, expr, legend string }

// queries returns those of all panels. Variables are pairs of a name and its value.
func (d dashboard) queries(variables []string) (all []panelQuery) {
	fill := strings.NewReplacer(append(variables, "$__rate_interval", "20s", "$__range", "30m")...)
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			all = append(all, panelQuery{d.Title + ", " + p.Title, fill.Replace(target.Expr), target.LegendFormat})
		}
	}
	return all
}

// A prometheusServer is a running Prometheus.
type prometheusServer struct {
	t   *testing.T
	url string
}

// startPrometheus runs deploy/prometheus.yml at a faster pace, with the demo's admin listeners as targets. Of the
// house's nodes it keeps only what the demo cannot have.
func startPrometheus(t *testing.T, h *house, demo map[string]string) prometheusServer {
	t.Helper()
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join("../../../deploy", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	h.file("alerts.yml", read("alerts.yml"))
	h.file("rules.yml", read("rules.yml"))
	config := strings.NewReplacer("interval: 5s", "interval: 1s", "/run/secrets/prometheus.token", "admin.token",
		`origin1:9180", "origin2:9180`, demo["origin"], `"encoder:9180"`, "", "edge1:9190", demo["edge1"], `edge2:9190", "edge3:9190`, demo["edge2"]).Replace(read("prometheus.yml"))
	for node, job := range map[string]string{"origin": "origin", "fleet": "origin", "edge": "edge"} {
		config += fmt.Sprintf(`  - job_name: beside-%s
    static_configs: [{targets: [%q], labels: {job: weir-%s}}]
    metric_relabel_configs: [{source_labels: [__name__], regex: %q, action: keep}]
`, node, strings.TrimPrefix(h.admin[node], "http://"), job, onlyBesideTheDemo)
	}
	h.file("prometheus.yml", config)
	address := testport.Loopback(t, 1)()
	start(t, "prometheus", "prometheus", "--config.file", filepath.Join(h.dir, "prometheus.yml"),
		"--storage.tsdb.path", filepath.Join(h.dir, "tsdb"), "--web.listen-address", address)
	return prometheusServer{t, "http://" + address}
}

func (p prometheusServer) api(path string, data any) error {
	body, err := get(p.t.Context(), p.url+"/api/v1/"+path)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(body), &struct{ Data any }{data})
}

// ask returns the labels of each series for which a query has a number now. None is an error.
func (p prometheusServer) ask(expr string) (series []map[string]string, err error) {
	var data struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any
		}
	}
	if err := p.api("query?query="+url.QueryEscape(expr), &data); err != nil {
		return nil, err
	}
	for _, r := range data.Result {
		if value := r.Value[1]; value != "NaN" && value != "+Inf" && value != "-Inf" {
			series = append(series, r.Metric)
		}
	}
	if len(series) == 0 {
		return nil, errors.New("no data")
	}
	return series, nil
}

// shows checks that a query has data, with all labels that its legend names.
func (p prometheusServer) shows(q panelQuery) error {
	series, err := p.ask(q.expr)
	for _, labels := range series {
		for _, m := range regexp.MustCompile(`\{\{ *(\w+) *\}\}`).FindAllStringSubmatch(q.legend, -1) {
			if labels[m[1]] == "" {
				return fmt.Errorf("the legend names %s, and a series has only %v", m[1], labels)
			}
		}
	}
	return err
}

// choices returns what a variable stands for when each of its values is chosen.
func (p prometheusServer) choices(query string) (string, error) {
	m := regexp.MustCompile(`^label_values\((\w+), (\w+)\)$`).FindStringSubmatch(query)
	if m == nil {
		p.t.Fatalf("this test cannot read the variable %s", query)
	}
	series, err := p.ask(fmt.Sprintf(`group by (%s) (%s{%[1]s!=""})`, m[2], m[1]))
	var values []string
	for _, labels := range series {
		values = append(values, strings.Trim(strconv.Quote(regexp.QuoteMeta(labels[m[2]])), `"`))
	}
	return "(" + strings.Join(values, "|") + ")", err
}
