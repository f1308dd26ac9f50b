package manual

import (
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/rtspcam"
)

const channelsPage = "docs/channels.md"

// advises checks that the page's table has a text, and that the channel fails with it.
func advises(m *Machine, text, channel, input string) {
	m.Helper()
	m.Contains(m.Page.Prose, "| `"+text+"`")
	m.Sh("weir channel add " + channel + " --input '" + input + "'")
	channelSays(m, channel, text)
	m.Sh("weir channel stop " + channel)
}

// OBS goes live with the printed key. Its channel is recorded, gets a ladder, and shows the slate while OBS is away.
func TestChannelsGoLiveFromOBS(t *testing.T) {
	On(t, channelsPage, func(m *Machine) {
		node := servePublic(m)
		key := regexp.MustCompile(`(?m)^wk\w+`).FindString(m.Run(m.Block("sh", "publisher add")))
		const obs = `ffmpeg -v error -re -f lavfi -i color=s=%s:r=5 -f lavfi -i sine -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 10 -f flv %s/%s`
		server := regexp.MustCompile("rtmp://[^`]+").FindString(m.Page.Prose)
		push := m.Start(fmt.Sprintf(obs, "160x90", server, key))
		m.Get(viewersLive+"news/index.m3u8", "RESOLUTION=160x90")

		m.Get(viewersLive+"news/90p/index.m3u8", "#EXTINF")
		m.Run(Read(m, catchUpPage).Block(m, "sh", "vod cut"))
		m.Contains(m.Sh("ffmpeg -v error -i http://edge1:8090/vod/bulletin/index.m3u8 -frames:v 5 -f null -progress - -"), "frame=5")

		push.Stop(syscall.SIGKILL)
		m.Run(Read(m, "docs/transcoding.md").Block(m, "sh", "ladder"))
		push = m.Start(fmt.Sprintf(obs, "1280x720", server, key))
		m.Get(viewersLive+"news/index.m3u8", "RESOLUTION=1280x720", "RESOLUTION=640x360")
		push.Stop(syscall.SIGKILL)

		m.Run(Read(m, "docs/failover.md").Block(m, "sh", "slate"))
		m.Eventually("the slate on air", func() error { return hasText(node.Log(), "input=slate renditions=") })
	})
}

func TestChannelsReadACameraAndMulticast(t *testing.T) {
	On(t, channelsPage, func(m *Machine) {
		servePublic(m)
		m.Sh(`sed -i 's/.* camera.example$/127.0.0.1 camera.example/' /etc/hosts
			ffmpeg -v error -f lavfi -i testsrc2=s=160x90:r=10:d=60 -c:v libx264 -preset ultrafast -g 10 -muxrate 1M camera.ts`)
		const url = "rtsp://viewer:secret@camera.example/stream"
		advises(m, "Connection refused", "off", url)
		(&rtspcam.Camera{Media: []byte(m.read("camera.ts")), Password: "viewer:secret", Path: "/stream"}).Serve(m, 554)
		advises(m, "401 Unauthorized", "password", strings.Replace(url, "secret", "guess", 1))
		advises(m, "404 Not Found", "path", strings.Replace(url, "stream", "other", 1))
		add := m.Block("sh", "channel add gate")
		m.Run(add)
		m.Get(viewersLive+"gate/index.m3u8", "RESOLUTION=160x90")
		if out := m.Run(m.Block("sh", "Check a channel")); !strings.Contains(out, "viewer:***@") || strings.Contains(out+m.Processes[0].Log(), ":secret") {
			m.Errorf("the password is not masked:\n%s", out)
		}
		m.Sh("weir channel stop gate")
		if out, _ := m.Try(strings.Replace(add.Text, "gate", "yard --on-demand", 1)); strings.Contains(out, "warning") {
			m.Error(out)
		}
		channelSays(m, "yard", "idle")
		m.Get(viewersLive+"yard/index.m3u8", "RESOLUTION=160x90")
		m.Sh("weir channel stop yard")

		advises(m, "timed out waiting for a frame", "silent", "udp://@239.1.1.1:5000?interface=eth0")
		m.Start(`ffmpeg -v error -re -f lavfi -i testsrc2=s=160x90:r=25 -f lavfi -i sine -map 0 -map 1 -map 0 -map 1 -s:v:1 128x72 -c:v mpeg2video -c:a mp2 \
			-program program_num=1:st=0:st=1 -program program_num=2:st=2:st=3 -f mpegts 'udp://239.1.1.1:5000?pkt_size=1316'`)
		advises(m, "is not in the multiplex", "third", "udp://@239.1.1.1:5000?interface=eth0&program=3")
		m.Run(m.Block("sh", "channel add one"))
		m.Get(viewersLive+"one/index.m3u8", "RESOLUTION=160x90", "avc1", "mp4a")
		m.Get(viewersLive+"two/index.m3u8", "RESOLUTION=128x72", "avc1", "mp4a")
		channelSays(m, "one", "bit/s, PCR jitter")
	})
}

// A reload starts a channel of the config file, and commands add and stop another. Both configs play in bench/tier/hosts.
func TestChannelsStartAndStop(t *testing.T) {
	On(t, channelsPage, func(m *Machine) {
		ffmpegFilm(m)
		m.Sh("mount -t tmpfs tmpfs /srv; mkdir /srv/media; mv film.mp4 /srv/media/sintel.mp4")
		m.Check("serve", m.Block("yaml", "stadium"))
		node := servePublic(m)
		m.Configure(m.Block("yaml", "A movie as an event"))
		m.Program("systemctl", fmt.Sprint(`[ "$*" = "reload weir" ] && kill -HUP `, node.PID))
		m.Contains(m.Run(m.Block("sh", "weir check")), "premiere", "96x54")
		m.Get(viewersLive+"premiere/index.m3u8", "RESOLUTION=96x54")

		m.Contains(m.Run(m.Block("sh", "channel add lobby")), "lobby", "ffmpeg")
		m.Contains(m.Sh("weir channel show lobby; weir channel set lobby"), "stopped", "title: Lobby")
		if out, code := m.Try("weir channel remove premiere --yes"); code == 0 {
			m.Errorf("a channel of the config file was removed: %s", out)
		}
	})
}
