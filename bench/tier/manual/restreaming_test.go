package manual

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// FFmpeg receives the three outputs of the page. Each decodes without an error while the channel's encoder
// restarts, and a target that has gone is pushed to again.
func TestRestreaming(t *testing.T) {
	On(t, "docs/restreaming.md", func(m *Machine) {
		m.Sh(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=live.example -addext subjectAltName=DNS:live.example -keyout live.key -out live.pem 2>&1
			export SSL_CERT_FILE=$PWD/live.pem
			ffmpeg -v error -f lavfi -i testsrc2=s=1280x720:r=5:d=4 -f lavfi -i sine=d=4 -map 0 -map 1 -map 1 -metadata:s:a:0 language=eng -metadata:s:a:1 language=ger \
				-c:v libx264 -preset ultrafast -bf 2 -g 5 -c:a aac news.mp4`)
		terminateTLS(m, ":443", "127.0.0.1:1936")
		m.Serve()
		m.Sh("weir channel add news --input udp://@239.0.0.1:1234")
		m.Run(m.Block("sh", "outputs"))
		const feed = "ffmpeg -nostdin -v error -re -stream_loop -1 -i news.mp4 -map 0 -c copy -f mpegts 'udp://239.0.0.1:1234?pkt_size=1316'"
		encoder := m.Start(feed)
		show := func(want ...string) (out string) {
			for _, text := range want {
				m.Eventually("the state of an output", func() error { out = m.Sh("weir channel show news"); return missingFrom(out, text) })
			}
			return out
		}
		out := show("rtmps://live.example/app/*** is failing", "passphrase=*** is failing", "audio=de is pushing")
		m.Contains(m.Get("http://127.0.0.1:9180/metrics"), `weir_output_failing{channel="news",output="1"} 1`, `weir_output_failing{channel="news",output="3"} 0`)

		inputs := map[string]string{
			"rtmps": "-listen 1 -i rtmp://127.0.0.1:1936/app/KEY",
			"srt":   "-i 'srt://:9000?mode=listener&passphrase=0123456789'",
			"udp":   "-i udp://239.1.1.1:5000",
		}
		// A receiver of UDP joins between key frames, which are a second apart, and must analyse up to the next one.
		receivers := map[string]*Process{}
		for name, input := range inputs {
			receivers[name] = m.Start(fmt.Sprintf("ffmpeg -nostdin -v warning -analyzeduration 3M %s -map 0:v -map 0:a -t 14 -c copy %s.mkv", input, name))
		}
		show("*** is pushing", "passphrase=*** is pushing")
		encoder.Stop(syscall.SIGKILL)
		m.Start(feed)
		for name, p := range receivers {
			if code := p.Wait(); code != 0 || strings.Contains(p.Log(), "DTS") || strings.Contains(p.Log(), "orrupt") {
				m.Fatalf("%s: FFmpeg has exited with %d:\n%s", name, code, p.Log())
			}
			frames, _ := strconv.Atoi(strings.TrimSpace(m.Sh("ffmpeg -nostdin -v error -xerror -i " + name + ".mkv -map 0:a -f null - -map 0:v -vf scale=1:1 -fps_mode passthrough -pix_fmt gray -f rawvideo - | wc -c")))
			audio := m.Sh("ffprobe -v error -select_streams a -show_entries stream_tags=language -of csv=p=1 " + name + ".mkv")
			if tracks := strings.Count(audio, "stream"); frames < 30 || tracks != map[string]int{"rtmps": 1, "srt": 2, "udp": 1}[name] || name == "udp" && strings.Contains(audio, "eng") {
				m.Errorf("%s: %d frames, and the audio %q", name, frames, audio)
			}
		}
		show("app/*** is failing")
		again := m.Start("ffmpeg -nostdin -v error " + inputs["rtmps"] + " -t 1 -f null -")
		if code := again.Wait(); code != 0 {
			m.Errorf("after a new start FFmpeg has exited with %d:\n%s", code, again.Log())
		}
		all := out + m.Get("http://127.0.0.1:9180/metrics") + m.Sh("curl -s -H \"Authorization: Bearer $(cat /var/lib/weir/keys/admin.token)\" http://127.0.0.1:9180/{debug/config,api/v1/channels,api/v1/channels/news/encoder}")
		if code := m.Processes[0].Stop(syscall.SIGTERM); code != 0 {
			m.Errorf("the origin has exited with %d", code)
		}
		all += m.Processes[0].Log()
		if strings.Contains(all, "app/KEY") || strings.Contains(all, "0123456789&") || strings.Contains(all, "=0123456789") {
			m.Errorf("a secret is shown:\n%s", all)
		}
	})
}

// terminateTLS passes connections on, with the certificate live.pem.
func terminateTLS(m *Machine, listen, to string) {
	certificate, err := tls.X509KeyPair([]byte(m.read("live.pem")), []byte(m.read("live.key")))
	m.Must(err)
	l, err := tls.Listen("tcp", listen, &tls.Config{Certificates: []tls.Certificate{certificate}})
	m.Must(err)
	go func() { // until the machine ends
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", to)
			if err != nil {
				_ = in.Close()
				continue
			}
			forward := func(to, from net.Conn) { _, _ = io.Copy(to, from); _ = to.Close() }
			go forward(in, out)
			go forward(out, in)
		}
	}()
}
