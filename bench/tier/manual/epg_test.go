package manual

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const (
	epgPage     = "docs/epg.md"
	catchUpPage = "docs/catch-up.md"
)

// A channel gets its programmes from a URL, a command and the config file, and apps learn of its details and its DVR.
func TestAChannelGetsItsEPG(t *testing.T) {
	On(t, epgPage, func(m *Machine) {
		m.Sh(`xmltv() {
				printf '<tv><programme channel="news.example" start="%s" stop="%s"><title>%s</title></programme></tv>' \
					"$(date -d -1hour '+%Y%m%d%H%M%S %z')" "$(date -d +1hour '+%Y%m%d%H%M%S %z')" "$1" | gzip
			}
			mount -t tmpfs tmpfs /srv; mkdir /srv/epg; xmltv Interview >/srv/epg/guide.xml.gz`)
		partnerServes(m, map[string]string{"/guide.xml.gz": m.Sh("xmltv Headlines")})
		node := servePublic(m)
		m.Sh("weir channel add news --input publish; weir channel add sport --input publish")
		const epg = "http://edge1:8090/guide.xml"
		m.Run(m.Block("sh", "Add an EPG"))
		m.Get(epg, "Headlines")
		m.Contains(m.Run(m.Block("sh", "catalog programme")), "Headlines", "Election Special")
		m.Run(Read(m, catchUpPage).Block(m, "sh", "dvr="))
		m.Contains(m.Run(Read(m, catchUpPage).Block(m, "sh", "weir vod record")), "election is cut at", "pending", "election is cancelled")
		m.Contains(m.Run(Read(m, "docs/catalogue.md").Block(m, "sh", "--number")), "Around the clock")
		m.Get("http://edge1:8090/playlist.m3u", `tvg-name="News 24" tvg-chno="1" group-title="News"`, `catchup-days="7"`, `catchup-days="2"`)

		m.Configure(m.Block("yaml", "programmes"))
		m.Must(syscall.Kill(node.PID, syscall.SIGHUP))
		m.Get(epg, "Interview", "Weather", "Election Special")
	})
}

// writeGuide writes 200 MB of XMLTV for 1,000 channels, and returns how many programmes that is. Their descriptions
// are random words, which compress worse than real ones.
func writeGuide(m *Machine, name string) (programmes int) {
	f, err := os.Create(name)
	m.Must(err)
	w, random, text := bufio.NewWriter(f), rand.NewChaCha8([32]byte{}), make([]byte, 500)
	size, _ := w.WriteString("<tv>\n")
	for start := time.Now().Truncate(time.Hour); size < 200e6; start = start.Add(time.Hour) {
		for channel := range 1000 {
			random.Read(text)
			for i, b := range text {
				text[i] = "abcdefghijklmnopqrstuvwxyz      "[b%32]
			}
			n, _ := fmt.Fprintf(w, `<programme start="%s" channel="c%d"><title lang="en">Show %d</title><desc lang="en">%s</desc>`+
				`<credits><actor role="Host">A. Player</actor></credits><category lang="en">Talk</category><new/></programme>`+"\n",
				start.Format("20060102150405 -0700"), channel, programmes, text)
			size, programmes = size+n, programmes+1
		}
	}
	w.WriteString("</tv>\n")
	m.Must(w.Flush())
	m.Must(f.Close())
	return programmes
}

// An origin fetches an EPG of 200 MB and serves all of it in little memory, also after a restart while its URL
// responds with a login page.
func TestALargeEPGTakesLittleMemory(t *testing.T) {
	On(t, epgPage, func(m *Machine) {
		programmes := writeGuide(m, "large.xml")
		var expired atomic.Bool
		l, err := net.Listen("tcp", "127.0.0.1:0")
		m.Must(err)
		go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // until the machine ends
			if expired.Load() {
				fmt.Fprint(w, "<!DOCTYPE html><html><body>Your account has expired")
				return
			}
			http.ServeFile(w, r, "large.xml")
		}))
		config := "store: {dir: /var/lib/weir/origin, keep_free: 16MiB}\ncatalog: {guide: 'http://" + l.Addr().String() + "/xmltv.php?password=hunter2'}\nchannels:\n"
		for channel := range 1000 {
			config += fmt.Sprintf("  c%d: {number: %d}\n", channel, channel+1)
		}
		takesLittle := func(p *Process, most int) {
			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID))
			m.Must(err)
			peak, _ := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
			m.Logf("%d programmes take %d MiB", programmes, peak>>10)
			if peak>>10 > most {
				m.Errorf("that is more than %d MiB", most)
			}
		}
		serves := func(origin *Process) {
			m.Eventually("the whole EPG", func() error {
				return missingFrom(m.Sh("curl -fsS --compressed http://origin1:8080/guide.xml | grep -c '<new/></programme>$' || true"), strconv.Itoa(programmes))
			})
			m.Contains(m.Sh("curl -fsS http://origin1:8080/guide.xml | grep -c '^<programme'"), strconv.Itoa(programmes))
			takesLittle(origin, 300)
		}
		origin := m.Origin(config)
		serves(origin)
		edge := m.Edge("origins: [http://origin1:8080]") // it fetches gzip, and decompresses that while it sends it
		m.Contains(m.Sh("curl -fsS http://edge1:8090/guide.xml | grep -c '^<programme'"), strconv.Itoa(programmes))
		m.Contains(m.Sh("curl -fsS -r 9000000-9000999 http://edge1:8090/guide.xml | wc -c"), "1000\n")
		takesLittle(edge, 150)
		expired.Store(true)
		origin.Stop(syscall.SIGTERM)
		origin = m.Origin(config)
		serves(origin)
		if ready := m.Get("http://127.0.0.1:9180/-/ready", "/xmltv.php?***", "this is not XMLTV"); strings.Contains(ready, "hunter2") {
			m.Errorf("%s", ready)
		}
	})
}

// Apps list a live channel without video under Radio, and one with video not.
func TestALiveRadioStationIsMarked(t *testing.T) {
	On(t, epgPage, func(m *Machine) {
		m.Sh("ffmpeg -v error -f lavfi -i sine=r=48000 -t 4 talk.mp3")
		m.Origin("channels: {talk: {input: 'loop:talk.mp3', ladder: audio}}")
		appsPush(m)
		m.Get("http://origin1:8080/live/news/index.m3u8", "avc1")
		m.Get("http://origin1:8080/playlist.m3u", `radio="true",talk`, `tvg-name="news",news`)
	})
}
