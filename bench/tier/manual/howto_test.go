package manual

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"weir/bench/fixture/rtspcam"
	"weir/bench/tier"
)

// The how-tos that need systemd or apt run in bench/tier/install.

const (
	serveConfig = "/etc/weir/weir.yaml"
	viewersLive = "http://edge1:8090/live/"
)

// servePublic starts weir serve as the package does, for viewers without links.
func servePublic(m *Machine) *Process {
	m.Helper()
	m.Sh("mkdir -p /etc/weir; touch " + serveConfig)
	return m.Start("weir serve --public --config " + serveConfig)
}

// channelSays waits until weir channel show prints each text.
func channelSays(m *Machine, channel string, texts ...string) {
	m.Helper()
	for _, text := range texts {
		m.Eventually("channel "+channel, func() error { return missingFrom(m.Sh("weir channel show "+channel), text) })
	}
}

// advises checks that a page's table has a text, and that the channel fails with it.
func advises(m *Machine, page Page, text, channel, input string) {
	m.Helper()
	m.Contains(page.Prose, "| `"+text+"`")
	m.Sh("weir channel add " + channel + " --input '" + input + "'")
	channelSays(m, channel, text)
	m.Sh("weir channel stop " + channel)
}

func TestHowToGoLiveAndOfferVideos(t *testing.T) {
	On(t, "docs/how-to/obs.md", func(m *Machine) {
		videos := Read(m, "docs/how-to/videos.md")
		m.Save(videos.Block(m, "yaml", "library"), serveConfig)
		m.Sh("mount -t tmpfs tmpfs /srv; mkdir /srv/videos")
		servePublic(m)
		m.smallFilm("sintel.mp4", 2)
		m.Sh("cp sintel.mp4 /srv/videos/spring.mp4")
		key := regexp.MustCompile(`(?m)^wk\w+`).FindString(m.Run(m.Block("sh", "publisher add")))
		const obs = `ffmpeg -v error -re -f lavfi -i color=s=%s:r=5 -f lavfi -i sine -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 10 -f flv %s/%s`
		server := regexp.MustCompile("rtmp://[^`]+").FindString(m.Page.Prose)
		push := m.Start(fmt.Sprintf(obs, "160x90", server, key))
		m.Get(viewersLive+"news/index.m3u8", "RESOLUTION=160x90")

		m.Run(videos.Block(m, "sh", "vod add"))
		m.Get("http://edge1:8090/vod/sintel/index.m3u8", "RESOLUTION=160x90")
		m.Get(viewersLive+"news/90p/index.m3u8", "#EXTINF")
		m.Run(videos.Block(m, "sh", "vod cut"))
		m.Contains(m.Sh("ffmpeg -v error -i http://edge1:8090/vod/bulletin/index.m3u8 -frames:v 5 -f null -progress - -"), "frame=5")

		push.Stop(syscall.SIGKILL)
		m.Run(m.Block("sh", "ladder"))
		push = m.Start(fmt.Sprintf(obs, "1280x720", server, key))
		m.Get(viewersLive+"news/index.m3u8", "RESOLUTION=1280x720", "RESOLUTION=640x360")
		push.Stop(syscall.SIGKILL)

		m.Get("http://edge1:8090/vod/spring/index.m3u8", "RESOLUTION=160x90")
	})
}

func TestHowToReadACameraAndMulticast(t *testing.T) {
	On(t, "docs/how-to/camera.md", func(m *Machine) {
		servePublic(m)
		m.Sh(`sed -i 's/.* camera.example$/127.0.0.1 camera.example/' /etc/hosts
			ffmpeg -v error -f lavfi -i testsrc2=s=160x90:r=10:d=60 -c:v libx264 -preset ultrafast -g 10 -muxrate 1M camera.ts`)
		const url = "rtsp://viewer:secret@camera.example/stream"
		advises(m, m.Page, "Connection refused", "off", url)
		(&rtspcam.Camera{Media: []byte(m.read("camera.ts")), Password: "viewer:secret", Path: "/stream"}).Serve(m, 554)
		advises(m, m.Page, "401 Unauthorized", "password", strings.Replace(url, "secret", "guess", 1))
		advises(m, m.Page, "404 Not Found", "path", strings.Replace(url, "stream", "other", 1))
		add := m.Block("sh", "channel add")
		m.Run(add)
		m.Get(viewersLive+"gate/index.m3u8", "RESOLUTION=160x90")
		if out := m.Run(m.Block("sh", "channel show")); !strings.Contains(out, "viewer:***@") || strings.Contains(out+m.Processes[0].Log(), ":secret") {
			m.Errorf("the password is not masked:\n%s", out)
		}
		m.Sh("weir channel stop gate")
		if out, _ := m.Try(strings.Replace(strings.TrimSpace(add.Text), "gate", "yard", 1) + " --on-demand"); strings.Contains(out, "warning") {
			m.Error(out)
		}
		channelSays(m, "yard", "idle")
		m.Get(viewersLive+"yard/index.m3u8", "RESOLUTION=160x90")
		m.Sh("weir channel stop yard")

		multicast := Read(m, "docs/how-to/multicast.md")
		advises(m, multicast, "timed out waiting for a frame", "silent", "udp://@239.1.1.1:5000?interface=eth0")
		m.Start(`ffmpeg -v error -re -f lavfi -i testsrc2=s=160x90:r=25 -f lavfi -i sine -map 0 -map 1 -map 0 -map 1 -s:v:1 128x72 -c:v mpeg2video -c:a mp2 \
			-program program_num=1:st=0:st=1 -program program_num=2:st=2:st=3 -f mpegts 'udp://239.1.1.1:5000?pkt_size=1316'`)
		advises(m, multicast, "is not in the multiplex", "third", "udp://@239.1.1.1:5000?interface=eth0&program=3")
		m.Run(multicast.Block(m, "sh", "channel add"))
		m.Get(viewersLive+"one/index.m3u8", "RESOLUTION=160x90", "avc1", "mp4a")
		m.Get(viewersLive+"two/index.m3u8", "RESOLUTION=128x72", "avc1", "mp4a")
		show := multicast.Block(m, "sh", "channel show")
		m.Eventually("the feed's health", func() error { return missingFrom(m.Run(show), "bit/s, PCR jitter") })
	})
}

// partnerServes serves files and the endless stream news.ts on port 80, and counts the connections to that stream.
func partnerServes(m *Machine, files map[string]string) (connections *atomic.Int32) {
	connections = new(atomic.Int32)
	l, err := net.Listen("tcp", ":80")
	m.Must(err)
	go func() { // until the machine ends
		_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/news.ts" {
				fmt.Fprint(w, files[r.URL.Path])
				return
			}
			connections.Add(1)
			feed := exec.CommandContext(r.Context(), "ffmpeg", strings.Fields("-re -f lavfi -i testsrc2=s=160x90:r=10 -c:v libx264 -preset ultrafast -g 10 -f mpegts -")...)
			feed.Stdout = w
			_ = feed.Run() // it ends when weir disconnects
		}))
	}()
	return connections
}

func TestHowToImportAPartnersList(t *testing.T) {
	On(t, "docs/how-to/partner-list.md", func(m *Machine) {
		connections := partnerServes(m, map[string]string{
			"/list.m3u": `#EXTM3U
#EXTINF:-1 tvg-id="news.partner" tvg-chno="7" tvg-logo="http://partner.example/news.png" group-title="News",News
http://partner.example/news.ts
#EXTINF:-1 radio="true" group-title="News",Talk
http://partner.example/talk.mp3
#EXTINF:-1 group-title="Sport",Sport
http://partner.example/sport.ts
`,
			"/epg.xml": strings.TrimSpace(m.Sh(`printf '<tv><programme channel="news.partner" start="%s" stop="%s"><title>Headlines</title></programme></tv>' \
				"$(date -d -1hour '+%Y%m%d%H%M%S %z')" "$(date -d +1hour '+%Y%m%d%H%M%S %z')"`)),
		})
		node := servePublic(m)
		m.Contains(m.Run(m.Block("sh", "channel import")), "sport")
		list := m.Get("http://edge1:8090/playlist.m3u", `tvg-chno="7"`, `tvg-logo="http://edge1:8090/catalog/images/`, `group-title="News",News`, `radio="true",Talk`)
		if strings.Contains(list, "Sport") || connections.Load() != 0 {
			m.Errorf("%d connections without a viewer, and this list:\n%s", connections.Load(), list)
		}

		m.Save(m.Block("yaml", "source_hosts"), serveConfig)
		m.Program("systemctl", `[ "$*" = "restart weir" ]`) // the next lines do that
		m.Run(m.Block("sh", "systemctl restart"))
		node.Stop(syscall.SIGTERM)
		servePublic(m)
		m.Get("http://edge1:8090/guide.xml", "Headlines")
		m.Get(viewersLive+"news/index.m3u8", "RESOLUTION=160x90")
		if n := connections.Load(); n != 1 {
			m.Errorf("%d connections to the partner", n)
		}
	})
}

// Each config of docs/coming-from starts without a warning, and its channel plays at the URLs of that page.
func TestTheConfigsForOtherServersPlay(t *testing.T) {
	On(t, "docs/coming-from/flussonic.md", func(m *Machine) {
		begin := func(page string) *Process {
			m.Helper()
			m.Save(Read(m, "docs/coming-from/"+page+".md").Block(m, "yaml", ""), "/etc/weir/"+page+".yaml")
			if out, code := m.Try("weir check /etc/weir/" + page + ".yaml"); code != 0 || strings.Contains(out, "warning") {
				m.Errorf("%s: %s", page, out)
			}
			return m.Start("weir serve --config /etc/weir/" + page + ".yaml --state " + page)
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

		for page, target := range map[string]string{"mediamtx": "-f mpegts 'srt://origin1:9710?streamid=publish:%s'", "nginx-rtmp": "-f flv rtmp://origin1/live/%s"} {
			node := begin(page)
			key := m.Sh("WEIR_STATE=" + page + " weir publisher add studio news --json | jq -ej .secret")
			push := m.Start(strings.TrimSuffix(pushLive, "-f flv ") + fmt.Sprintf(target, key))
			m.Get(viewersLive+"news/index.m3u8", "RESOLUTION=160x90")
			m.Get("http://edge1:8090/play/live/news", "<html")
			push.Stop(syscall.SIGKILL)
			node.Stop(syscall.SIGKILL)
		}
	})
}

// A module beside a clone imports a package of weir, with the modules that this machine has already.
func TestTheReadmeImportsWeirIntoAModule(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	dir := t.TempDir()
	if err := os.Symlink(Root(), filepath.Join(dir, "weir")); err != nil {
		t.Fatal(err)
	}
	const program = `package main
import ("fmt"; "weir/playlist")
func main() { fmt.Printf("%T", playlist.Media{}) }`
	cmd := exec.Command("bash", "-euc", `mkdir shop; cd shop; go mod init shop; echo "$0" >main.go`+"\n"+Use(t, "README.md", "sh", "go mod edit")+"go run .", program)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOPROXY=off", "GOSUMDB=off")
	if out, err := cmd.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), "playlist.Media") {
		t.Errorf("%v:\n%s", err, out)
	}
}
