package manual

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A query that is written from the page selects something: what real nodes export has the type and the labels of its row.
// That the page has a row for each metric of the source, internal/lint checks.
func TestMetricsHaveTheTypesAndLabelsOfTheirRows(t *testing.T) {
	On(t, "docs/reference/metrics.md", func(m *Machine) {
		m.Sh("mkdir watched; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=edge1 -addext subjectAltName=DNS:edge1 -keyout key.pem -out cert.pem")
		m.Sh("umask 077; openssl rand -hex 32 >subscribers.secret")
		const subscribers = "subscribers: {secret_file: subscribers.secret}"
		m.Origin("store: {dir: /var/lib/weir/origin, keep_free: 16MiB}", `ingest: {keys_file: publishers.keys, rtmp: ":1935", watch: {dir: watched}}`,
			"channels: {trial: {input: [publish]}}", subscribers)
		m.Channel("news")
		m.Edge(`tls: {listen: ":8443", cert_file: cert.pem, key_file: key.pem, http3: true}`, "cache: {disk: {dir: /var/cache/weir}}",
			"cluster: {secret_file: cluster.key}", "hooks: {sessions: true}")
		m.Edge("name: subscribed", `listen: ":8095"`, `admin: {listen: ":9195", token_file: admin.token}`, subscribers)
		watchOnce(m, "http://127.0.0.1:8090/live/news/180p/index.m3u8")
		exported := m.Get("http://127.0.0.1:9180/metrics") + m.Get("http://127.0.0.1:9190/metrics", `weir_viewers{channel="news"}`) +
			m.Get("http://127.0.0.1:9195/metrics")

		rows := regexp.MustCompile("(?m)^\\| `(weir_\\w+)(?:\\{(.*)\\})?` \\| (\\w+) \\|")
		common := regexp.MustCompile("All have the label `(\\w+)`")
		label := regexp.MustCompile(`(\w+)="[^"]*"`)
		compared := 0
		for section := range strings.SplitSeq(m.Page.Text, "\n## ") {
			for _, row := range rows.FindAllStringSubmatch(section, -1) {
				name, want, kind := row[1], strings.Fields(strings.ReplaceAll(row[2], ",", " ")), row[3]
				series := regexp.MustCompile(`(?m)^` + name + `(?:_count)?[{ ].*`).FindString(exported)
				if series == "" {
					continue // of a feature that these nodes have switched off
				}
				compared++
				if !strings.Contains(exported, "# TYPE "+name+" "+kind+"\n") {
					m.Errorf("%s is no %s", name, kind)
				}
				if all := common.FindStringSubmatch(section); all != nil {
					want = append(want, all[1])
				}
				var got []string
				for _, l := range label.FindAllStringSubmatch(series, -1) {
					got = append(got, l[1])
				}
				slices.Sort(want)
				if !slices.Equal(got, want) {
					m.Errorf("%s has the labels %v, and the page says %v", name, got, want)
				}
			}
		}
		if all := len(rows.FindAllString(m.Page.Text, -1)); compared*10 < all*8 {
			m.Errorf("only %d of %d rows were compared", compared, all)
		}
	})
}
