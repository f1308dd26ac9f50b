package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"text/template"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	"sigs.k8s.io/yaml"
)

// scrape asks the ServiceMonitor's targets as Prometheus does, and returns each pod's metrics.
func (c *cluster) scrape(t *testing.T) map[*pod]string {
	t.Helper()
	m := each[*monitoring.ServiceMonitor](c.objects)[0]
	service, port := monitored(t, c.objects, m)
	texts := map[*pod]string{}
	for _, p := range c.behind(service) {
		text, err := get(clientAt(prometheusAddr), "http://"+p.at(port)+m.Spec.Endpoints[0].Path)
		check(t, err)
		texts[p] = text
		if job := jobOf(p, m.Spec.Endpoints[0]); job != p.name {
			t.Errorf("%s is in the job %q; rules and dashboards look for %s", p.host, job, p.name)
		}
	}
	if len(texts) != len(c.pods) {
		t.Errorf("%d of %d pods are scraped", len(texts), len(c.pods))
	}
	return texts
}

// jobOf returns the job that an endpoint's relabelings make of a pod's labels.
func jobOf(p *pod, e monitoring.Endpoint) string {
	for _, r := range e.RelabelConfigs {
		for name, value := range p.Labels {
			discovered := "__meta_kubernetes_pod_label_" + regexp.MustCompile(`\W`).ReplaceAllString(name, "_")
			if r.TargetLabel == "job" && string(r.SourceLabels[0]) == discovered {
				return strings.ReplaceAll(*r.Replacement, "$1", value)
			}
		}
	}
	return ""
}

// An adapterRule is a rule of prometheus-adapter.
type adapterRule struct {
	SeriesQuery, MetricsQuery string
	Name                      struct{ Matches, As string }
	Resources                 struct {
		Overrides map[string]struct{ Resource string }
	}
}

var sample = regexp.MustCompile(`(?m)^(weir_viewers)(?:\{(.*)\})? (\S+)$`)

// checkAutoscaler has promtool evaluate the adapter's query over what the pods export. Each edge must have a
// value, also the idle one: the autoscaler takes a pod without one for busy, and does not scale down.
func (c *cluster) checkAutoscaler(t *testing.T, dir string, idle *pod) {
	var values struct {
		Rules struct{ Custom []adapterRule }
	}
	check(t, yaml.UnmarshalStrict([]byte(read(t, dir, "components/autoscaling/adapter-values.yaml")), &values))
	rule, scaler := values.Rules.Custom[0], each[*autoscaling.HorizontalPodAutoscaler](c.objects)[0]
	found, _, _ := strings.Cut(rule.SeriesQuery, "{")
	if name := regexp.MustCompile(rule.Name.Matches).ReplaceAllString(found, rule.Name.As); name != scaler.Spec.Metrics[0].Pods.Metric.Name {
		t.Errorf("the adapter offers %s, the autoscaler asks for %s", name, scaler.Spec.Metrics[0].Pods.Metric.Name)
	}

	type object = map[string]any
	var series, want []object
	var edges []string
	eventually(t, "edges count their viewers", func() error {
		series, want, edges = nil, nil, nil
		all := 0.0
		for p, text := range c.scrape(t) {
			viewers := 0.0
			for _, s := range sample.FindAllStringSubmatch(text, -1) {
				series = append(series, object{"series": fmt.Sprintf("%s{namespace=%q,pod=%q,%s}", s[1], scaler.Namespace, p.host, s[2]), "values": s[3]})
				n, err := strconv.ParseFloat(s[3], 64)
				check(t, err)
				viewers += n
			}
			if p == idle && viewers > 0 {
				t.Fatalf("%s has %v viewers before it got a request", p.host, viewers)
			}
			if p.name == scaler.Spec.ScaleTargetRef.Name {
				want = append(want, object{"labels": fmt.Sprintf("{pod=%q}", p.host), "value": viewers})
				edges, all = append(edges, p.host), all+viewers
			}
		}
		if all == 0 {
			return fmt.Errorf("no viewers in %v", series)
		}
		return nil
	})

	var query strings.Builder
	parsed, err := template.New("").Delims("<<", ">>").Parse(rule.MetricsQuery)
	check(t, err)
	check(t, parsed.Execute(&query, object{"Series": found, "GroupBy": "pod",
		"LabelMatchers": fmt.Sprintf("namespace=%q,pod=~%q", scaler.Namespace, strings.Join(edges, "|"))}))
	text, err := yaml.Marshal(object{"tests": []object{{"interval": "1m", "input_series": series,
		"promql_expr_test": []object{{"expr": query.String(), "eval_time": "0m", "exp_samples": want}}}}})
	check(t, err)
	check(t, os.WriteFile(filepath.Join(c.dir, "adapter.yaml"), text, 0o600))
	shell(t, c.dir, "promtool test rules adapter.yaml")
}
