package manual

import (
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
)

const operations = "docs/operations.md"

func wantStatus(m *Machine, url string, want int) (body string) {
	m.Helper()
	status, body := m.Fetch(url)
	if status != want {
		m.Errorf("%s: got %d, want %d: %.300s", url, status, want, body)
	}
	return body
}

// An operator fixes a missing pull key by a reload, drains the edge, and has a new process take over its port.
func TestAnEdgeIsReloadedDrainedAndReplaced(t *testing.T) {
	On(t, operations, func(m *Machine) {
		const (
			config = "origins: [http://origin1:8080]\nshare_port: true\nadmin: {token_file: admin.token}\n"
			live   = "http://edge1:8090/live/news/index.m3u8"
			ready  = "http://127.0.0.1:9190/-/ready"
		)
		m.Keys()
		m.Sh("(umask 077; echo edges $(openssl rand -hex 32) >/etc/weir/pull.key)")
		origin := m.Origin("access: {mode: pull-key, keys_file: /etc/weir/pull.key}")
		m.Channel("news")
		m.Write("/etc/weir/edge.yaml", config)
		old := m.Start("weir edge --config /etc/weir/edge.yaml")
		m.Contains(wantStatus(m, live, http.StatusForbidden), "pull_key")
		m.Eventually("the origin's log", func() error { return missingFrom(origin.Log(), "reason=pull_key") })

		m.Write("/etc/weir/edge.yaml", config+"origin_key_file: pull.key\n")
		m.Contains(m.Run(m.Block("sh", "Check and reload")), "share_port: true", "origin_key_file")
		m.Get(live, "#EXTM3U")

		block := m.Block("sh", "weir cluster drain")
		drain, _, _ := strings.Cut(block.Text, "\n")
		m.Sh(drain)
		m.Contains(wantStatus(m, ready, http.StatusServiceUnavailable), "draining")
		wantStatus(m, live, http.StatusOK)
		m.Run(block)
		wantStatus(m, ready, http.StatusOK)

		m.Sh(fmt.Sprint("OLD=", old.PID))
		m.Run(m.Block("sh", "Several edges on one port"))
		m.Eventually("the end of the old edge", func() error {
			wantStatus(m, live, http.StatusOK)
			if _, ended := old.Ended(); !ended {
				return fmt.Errorf("it runs:\n%s", old.Log())
			}
			return nil
		})
		wantStatus(m, live, http.StatusOK)
		wantStatus(m, ready, 0)
	})
}

// missingFrom returns an error unless text has the piece in it.
func missingFrom(text, piece string) error {
	if !strings.Contains(text, piece) {
		return fmt.Errorf("%q is not in:\n%s", piece, text)
	}
	return nil
}

// The page's publisher may begin four channels of its pattern, and a removed one still counts.
func TestAPublisherGetsTheLimitsOfItsLine(t *testing.T) {
	On(t, operations, func(m *Machine) {
		origin := m.Origin("ingest: {keys_file: /etc/weir/publishers.keys}")
		m.Run(m.Block("sh", "Limits of publishers"))
		m.Must(syscall.Kill(origin.PID, syscall.SIGHUP))
		m.Film("a.ts", 1)
		push := func(channel string) string {
			return m.Sh(`curl -s -w ' %{http_code}' -T a.ts -u "x:$(awk '/^sport /{print $2}' /etc/weir/publishers.keys)" http://127.0.0.1:8081/ingest/` + channel + "/a.ts")
		}
		m.Eventually("the reload", func() error { return missingFrom(push("sport-1"), " 20") })
		// Without a listed segment, a removed channel has nothing left to serve, and goes at once.
		m.Sh(`printf '#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\na.ts\n' | curl -fsS -T - -u "x:$(awk '/^sport /{print $2}' /etc/weir/publishers.keys)" http://127.0.0.1:8081/ingest/sport-1/index.m3u8`)
		for _, channel := range []string{"sport-2", "sport-3", "sport-4"} {
			m.Contains(push(channel), " 20")
		}
		m.Contains(push("news"), "publish_channel", " 403")
		m.Contains(push("sport-5"), "publisher_channels", " 503")
		m.Sh("weir channel remove sport-1 --yes --admin-token admin.token")
		m.Contains(push("sport-5"), "publisher_channels", " 503")
	})
}
