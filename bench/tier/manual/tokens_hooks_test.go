package manual

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/internal/transport/certificate"
)

// hooksShop serves https://shop.example, with a certificate that the machine's programs trust.
func hooksShop(m *Machine, h http.HandlerFunc) {
	cert := &x509.Certificate{DNSNames: []string{"shop.example"}, NotAfter: time.Now().Add(time.Hour)}
	pair, err := certificate.New(cert, nil)
	m.Must(err)
	m.Write("shop.pem", string(pair.CertPEM))
	m.Sh("export SSL_CERT_FILE=$PWD/shop.pem")
	l, err := tls.Listen("tcp", ":443", &tls.Config{Certificates: []tls.Certificate{pair.TLS}})
	m.Must(err)
	go func() { _ = http.Serve(l, h) }() // until the machine ends
}

// A service that is written from the page's samples gets just those fields, and its answers count.
func TestHooksSendWhatThePageShows(t *testing.T) {
	On(t, "docs/hooks.md", func(m *Machine) {
		installWithoutGroup(m)
		m.Run(m.Block("sh", "hooks.secret"))
		secret := strings.TrimSpace(m.read("/etc/weir/hooks.secret"))
		var mu sync.Mutex // guards asked and events
		var asked []string
		var events []map[string]any
		hooksShop(m, func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			if err != nil || r.Header.Get("Authorization") != "Bearer "+secret {
				m.Errorf("%s with %q: %v", r.URL, r.Header.Get("Authorization"), err)
			}
			mu.Lock()
			defer mu.Unlock()
			if r.URL.Path == "/weir/events" {
				var list []map[string]any
				if err := json.Unmarshal(body, &list); err != nil {
					m.Errorf("%s: %v", body, err)
				}
				events = append(events, list...)
			} else {
				asked = append(asked, string(body))
				if strings.Contains(string(body), "bob") {
					http.Error(w, "unpaid bill\nsince May", http.StatusForbidden)
				}
			}
		})
		m.Origin()
		m.Channel("news")
		m.Sh("weir token keygen --out k1")
		// A busy machine may need more than the default second.
		hooks := m.Section("edge", m.Block("yaml", "hooks:"), "edge: {hooks: {timeout: 10s}}")
		edge := m.Edge(hooks, "tokens: {keys: [{id: k1, alg: ES256, file: k1.pub.pem}]}")
		viewer := func(flags string) string {
			return strings.TrimSpace(m.Sh("weir token sign --key k1.pem --path /live/news/ --url http://edge1:8090/live/news/index.m3u8 " + flags))
		}
		ann := viewer("--subject ann --session tv-1")
		m.Get(ann, "#EXTM3U")
		_, refusal := m.Fetch(viewer("--subject bob"))
		m.Contains(refusal, "session_refused", "unpaid bill")
		time.Sleep(1100 * time.Millisecond) // a session of 0 s has no field seconds
		m.Get(ann, "#EXTM3U")

		m.Sh("export WEIR_TOKEN=" + AdminToken)
		m.Contains(m.Run(Read(m, "docs/support.md").Block(m, "sh", "weir sessions")), "ann", "tv-1", "edge1")
		m.Sh("weir sessions end --subject ann")
		_, refusal = m.Fetch(ann)
		m.Contains(refusal, "token_revoked")
		edge.Stop(syscall.SIGTERM) // ends the sessions

		mu.Lock()
		defer mu.Unlock()
		if len(asked) != 2 {
			m.Fatalf("two sessions, and the service was asked: %q", asked)
		}
		question, list := m.Block("json", "Who may watch"), m.Block("json", "Who watches")
		m.Like(question, asked[0])
		all, err := json.Marshal(events)
		m.Must(err)
		m.Like(list, string(all))

		var samples []map[string]any
		var sample, got map[string]any
		m.Must(errors.Join(json.Unmarshal([]byte(list.Text), &samples), json.Unmarshal([]byte(question.Text), &sample), json.Unmarshal([]byte(asked[0]), &got)))
		samples, real := append(samples, sample), append(slices.Clone(events), got)
		if len(samples) != len(real) {
			m.Fatalf("the page shows other events than %s", all)
		}
		fields := func(e map[string]any) []string { return slices.Sorted(maps.Keys(e)) }
		for i, want := range samples {
			if got := real[i]; got["event"] != want["event"] || got["reason"] != want["reason"] || !slices.Equal(fields(got), fields(want)) {
				m.Errorf("the page shows %v, the edge sends %v", want, got)
			}
		}
	})
}
