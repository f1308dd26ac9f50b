package manual

import (
	"net/http"
	"testing"
)

const nodesPage = "docs/reference/nodes.md"

// An operator fixes a missing pull key by a reload, drains the edge, and restarts it.
func TestAnEdgeIsReloadedDrainedAndRestarted(t *testing.T) {
	On(t, nodesPage, func(m *Machine) {
		const (
			config = "public: true\norigins: [http://origin1:8080]\nadmin: {token_file: admin.token}\n"
			live   = "http://edge1:8090/live/news/index.m3u8"
			ready  = "http://127.0.0.1:9190/-/ready"
		)
		m.Keys()
		m.Sh("(umask 077; echo edges $(openssl rand -hex 32) >/etc/weir/pull.key)")
		origin := m.Origin("access: {mode: pull-key, keys_file: /etc/weir/pull.key}")
		m.Channel("news")
		m.Write("/etc/weir/edge.yaml", config)
		m.Start("weir edge --config /etc/weir/edge.yaml")
		m.Contains(wantStatus(m, live, http.StatusForbidden), "pull_key")
		m.Eventually("the origin's log", func() error { return missingFrom(origin.Log(), "reason=pull_key") })

		m.Write("/etc/weir/edge.yaml", config+"origin_key_file: pull.key\n")
		m.Contains(m.Sh("weir check /etc/weir/edge.yaml"), "origin_key_file")
		m.Sh("curl -fsS -X POST -H 'Authorization: Bearer " + AdminToken + "' http://127.0.0.1:9190/-/reload")
		m.Get(live, "#EXTM3U")

		m.Sh("sudo weir cluster drain --wait 10s")
		m.Contains(wantStatus(m, ready, http.StatusServiceUnavailable), "draining")
		wantStatus(m, live, http.StatusOK)
		m.Sh("sudo weir cluster undrain")
		wantStatus(m, ready, http.StatusOK)

		m.Contains(m.Sh("sudo weir restart --admin http://127.0.0.1:9190"), "serves again")
		wantStatus(m, live, http.StatusOK)
	})
}

// With admin.origins, an edge's page lists the origin's channels, and the edge's own token is enough to act on them.
func TestTheOperatorsPageReachesTheOrigins(t *testing.T) {
	On(t, nodesPage, func(m *Machine) {
		m.Write("origin-admin.token", "b6d767d2f8ed5d21a44b0e5886680cb9\n")
		m.Origin(`admin: {listen: ":9180", token_file: origin-admin.token, hosts: [origin1]}`)
		m.Channel("news")
		m.Edge(`admin: {token_file: admin.token, origins: ["http://origin1:9180"], origin_token_file: origin-admin.token}`)
		for _, port := range []string{"9180", "9190"} {
			m.Contains(m.Sh("curl -fsS -H 'Accept: text/html' http://127.0.0.1:"+port+"/"), "<script")
		}
		m.Get("http://127.0.0.1:9190/api/v1/origins", `"channel": "news"`)
		m.Get("http://127.0.0.1:9190/page/live/news/180p/index.m3u8", "#EXTINF")

		m.Sh(`curl -fsS -X POST -H "Authorization: Bearer $(cat admin.token)" http://127.0.0.1:9190/api/v1/origins/channels/news/resume`)
	})
}
