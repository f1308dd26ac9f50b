package manual

import (
	"regexp"
	"strings"
	"syscall"
	"testing"
)

func TestServeFromAnEmptyDirectory(t *testing.T) {
	On(t, "docs/install.md", func(m *Machine) {
		m.Run(m.Block("sh", "weir serve\n"))
		node := m.Processes[0]
		site, code, _ := strings.Cut(m.greeted(node), "/#login=")
		m.Contains(node.Log(), "ssh -N -L 9180:127.0.0.1:9180", "viewers need a link", "/var/lib/weir")
		m.Contains(m.Sh(`curl -fsS `+site+`/api/v1/login -H 'Content-Type: application/json' -d '{"code": "`+code+`"}'`), `"token"`)

		// It is closed.
		m.answers("http://origin1:9180/", 0, "refused")
		origin := regexp.MustCompile(`origin_listen=(127.0.0.1:\d+)`).FindStringSubmatch(node.Log())[1]
		m.answers("http://"+origin+"/playlist.m3u", 403, "")
		m.refuses("timeout 60 " + pushLive + "rtmp://origin1/live/news")
		m.Contains(m.Sh("curl -sS -o /dev/null -w '%{http_code}' -X PUT -d x http://origin1:8081/ingest/news/0.ts"), "40")
		m.Contains(m.Sh("weir channel list --json | jq -c .channels"), "[]")

		s := newService(m)
		s.holds("origin1", "http://edge1:8090")
		m.Get("http://edge1:8090/play/", "<html")
		m.Get("http://127.0.0.1:9180/-/ready", `"store"`, `"origins"`)
		m.Get("http://127.0.0.1:9180/metrics", `weir_http_requests_total{code_class="2xx",listener="origin"`, `weir_http_requests_total{code_class="2xx",listener="viewers"`)
		config := m.getAs("/var/lib/weir/keys/admin.token", "http://127.0.0.1:9180/debug/config")
		m.Contains(config, "origin:")
		for secret := range strings.FieldsSeq(m.Sh("cd /var/lib/weir/keys; cat admin.token; cut -d' ' -f2 pull.key; sed -n 2p links.pem")) {
			if strings.Contains(node.Log(), secret) || strings.Contains(config, secret) {
				m.Errorf("a secret of %d characters is shown", len(secret))
			}
		}

		// Another user learns how to read and to change something.
		m.refuses("sudo -u nobody weir viewers --json", "run it with sudo")
		m.Contains(m.Sh("weir token revoked"), "bob")
		m.refuses("sudo -u nobody weir token revoked", "run it with sudo")
		m.refuses("sudo -u nobody weir channel stop lobby", "run it with sudo")

		m.refuses("weir serve --http 8000", "another weir serve uses the state directory /var/lib/weir")
		m.refuses("weir serve --state second --admin 0 --ingest 0 --rtmp none --srt none", "address already in use", "--http PORT, or ports.http", "ss -ltnp")

		// All of it survives the loss of the disk, by a backup.
		m.Contains(m.Sh("weir backup /var/backups/weir"), "/var/lib/weir is backed up")
		node.Stop(syscall.SIGKILL)
		m.Sh("rm -r /var/lib/weir")
		m.Sh("weir restore /var/backups/weir --state /var/lib/weir")
		m.Start("weir serve")
		s.holds("origin1", "http://edge1:8090")
	})
}

func TestServeAsAnOrdinaryUser(t *testing.T) {
	On(t, "docs/install.md", func(m *Machine) {
		m.Sh("install -d -o nobody /run/ann; export HOME=/run/ann; unset XDG_STATE_HOME; echo 'origin: {encoder: {ffmpeg: /missing}}' >/run/ann/weir.yaml")
		m.refuses("sudo -u nobody weir serve --state /run/desk/weir", "--state DIR", "install -d -m 750 -o nobody")
		m.refuses("sudo -u nobody weir serve --http 80", "--http PORT", "setcap")
		node := m.Start("sudo -u nobody weir serve --config /run/ann/weir.yaml")
		m.greeted(node)
		m.Contains(node.Log(), "/run/ann/.local/state/weir.", "FFmpeg is missing (/missing)", "apt-get install ffmpeg")
		m.Get("http://127.0.0.1:9180/-/ready", "FFmpeg is missing")
		m.Sh("sudo -u nobody weir publisher add studio news")
		m.refuses("weir serve --state /run/ann/.local/state/weir", "belongs to user nobody")

		// The package's token is not for whichever user has the port while the package's origin is stopped.
		m.Keys()
		m.Write("/etc/weir/origin.yaml", "admin: {token_file: admin.token}")
		m.refuses("weir publisher add other news", "found none")
	})
}
