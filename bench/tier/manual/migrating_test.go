package manual

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

// Each config starts without a warning, and its channel plays at the URLs of its section.
func TestTheConfigsForOtherServersPlay(t *testing.T) {
	On(t, "docs/reference/other-servers.md", func(m *Machine) {
		hints := map[string]string{"flussonic": "dvr: 7d", "mediamtx": "rtsp://", "nginx-rtmp": "publish, ladder"}
		begin := func(server string) *Process {
			m.Helper()
			m.Save(m.Block("yaml", hints[server]), "/etc/weir/"+server+".yaml")
			if out, code := m.Try("weir check /etc/weir/" + server + ".yaml"); code != 0 || strings.Contains(out, "warning") {
				m.Errorf("%s: %s", server, out)
			}
			return m.Start("weir serve --config /etc/weir/" + server + ".yaml --state " + server)
		}
		partnerServes(m, nil)
		node := begin("flussonic") // nothing is sent to the group, so the backup takes over
		signed := "http://edge1:8090/t/" + strings.TrimSpace(m.Sh("weir token sign --key flussonic/keys/links.pem --path /live/"))
		m.Get(signed+"/live/news/index.m3u8", "#EXT-X-STREAM-INF")
		m.Get("http://edge1:8090/embed/live/news", "<html")
		m.Eventually("the archive's URL", func() error {
			out, _ := m.Try("curl -sS " + signed + "/live/news/@$(date -d -1min +%s)-$(date +%s)/index.m3u8")
			return missingFrom(out, "#EXT-X-STREAM-INF")
		})
		node.Stop(syscall.SIGKILL)

		for server, target := range map[string]string{"mediamtx": "-f mpegts 'srt://origin1:9710?streamid=publish:%s'", "nginx-rtmp": "-f flv rtmp://origin1/live/%s"} {
			node := begin(server)
			key := m.Sh("WEIR_STATE=" + server + " weir publisher add studio news --json | jq -ej .secret")
			push := m.Start(strings.TrimSuffix(pushLive, "-f flv ") + fmt.Sprintf(target, key))
			m.Get(viewersLive+"news/index.m3u8", "RESOLUTION=160x90")
			m.Get("http://edge1:8090/play/live/news", "<html")
			push.Stop(syscall.SIGKILL)
			node.Stop(syscall.SIGKILL)
		}
	})
}
