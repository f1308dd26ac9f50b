package hosts

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/bench/tier/manual"
	"weir/internal/base/redact"
	"weir/playlist"
)

// The machines that the recipes of docs/channels.md name.
var recipeHosts = map[string]string{"stadium.example": "198.18.250.1", "backup.example": "198.18.250.2", "partner.example": "198.18.250.3"}

// What FFmpeg sends where the recipes read: video with audio.
var (
	camera  = strings.Fields("-re -f lavfi -i testsrc2=size=320x180:rate=25 -f lavfi -i sine=sample_rate=48000")
	encoded = strings.Fields("-c:v libx264 -preset ultrafast -tune zerolatency -pix_fmt yuv420p -g 25 -b:v 300k -c:a aac")
)

// howToRecipes are config files for tasks that docs/channels.md does by commands. Here their sources are other machines.
var howToRecipes = []manual.Block{
	{Section: "OBS with a ladder", Text: `ingest: {rtmp: ":1935", keys_file: publishers.keys}
channels:
  news: {input: [publish, slate], ladder: 1080p}
`},
	{Section: "Programmes of a satellite by multicast", Text: `channels:
  one: {input: "udp://@239.1.1.1:5000?interface=eth0&program=1", ladder: 1080p}
  two: {input: "udp://@239.1.1.1:5000?interface=eth0&program=2", ladder: 720p}
`},
	{Section: "HLS of another server", Text: `channels:
  news: {input: "http://partner.example:8080/live/feed7/index.m3u8"}
`},
}

// forOrigin turns a config of weir serve into that of a separate origin, which has its media beside that file.
func forOrigin(config string) string {
	section, ok := strings.CutPrefix(config, "origin:")
	if !ok {
		return config
	}
	return strings.NewReplacer("\n  ", "\n", "/srv/media/", "").Replace(section)
}

// Each recipe of docs/channels.md is a config with which its channels play, on a machine where
// there are the sources that it names.
func TestRecipesOfChannelsPlay(test *testing.T) {
	tier.In(test, tier.Docs)
	t := story(test)
	recipes := append(manual.UseAll(test, "docs/channels.md", "yaml", ""), howToRecipes...)
	needHosts(t)
	tier.Need(t, "ffmpeg", "timeout")
	names := "127.0.0.1 localhost\n"
	for name, addr := range recipeHosts {
		names += addr + " " + name + "\n"
	}
	file := filepath.Join(t.TempDir(), "hosts")
	if err := os.WriteFile(file, []byte(names), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(run("mount", "--bind", file, "/etc/hosts"), ip("route add 239.0.0.0/8 dev br0", "addr add "+recipeHosts["stadium.example"]+"/16 dev br0", "addr add "+recipeHosts["backup.example"]+"/16 dev br0")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = run("umount", "/etc/hosts") })

	listen := func(host string) []string {
		return []string{"-f", "mpegts", "srt://" + recipeHosts[host] + ":9000?mode=listener"}
	}
	const obs = "OBS with a ladder"
	sources := map[string]func(w *world){
		obs: func(w *world) {
			w.file("publishers.keys", "studio 4f1c2b9a8e7d news\n")
		},
		"In the config file": func(w *world) {
			w.ffmpeg(camera, encoded, listen("stadium.example"))
			w.ffmpeg(camera, encoded, listen("backup.example"))
		},
		"Programmes of a satellite by multicast": func(w *world) {
			w.ffmpeg(camera, camera, encoded, strings.Fields("-map 0 -map 1 -map 2 -map 3 -s:v:1 160x90 -program program_num=1:st=0:st=1 -program program_num=2:st=2:st=3"),
				[]string{"-f", "mpegts", "udp://239.1.1.1:5000?pkt_size=1316&ttl=2"})
		},
		"A movie as an event": func(w *world) {
			<-w.ffmpeg(camera[1:], encoded, []string{"-t", "8", filepath.Join(w.dir, "sintel.mp4")})
		},
		"HLS of another server": func(w *world) {
			w.file("partner.yaml", "channels: {feed7: {input: 'test:320x180', ladder: [180p], preset: ultrafast}}\n")
			w.recipe("partner", recipeHosts["partner.example"], "partner.yaml")
		},
	}
	if len(recipes) != len(sources) {
		t.Errorf("the page has %d recipes, and there are sources for %d", len(recipes), len(sources))
	}
	for i, r := range recipes {
		r.Text = forOrigin(r.Text)
		t.Run(r.Section, func(test *testing.T) {
			t := recorder{test}
			t.Parallel()
			w := &world{TB: t, dir: t.TempDir(), nth: int(worlds.Add(1))}
			addr := fmt.Sprintf("198.18.251.%d", i+1)
			begin := sources[r.Section]
			if begin == nil {
				t.Fatal("nothing sends what it reads")
			}
			begin(w)
			w.file("recipe.yaml", r.Text)
			origin := w.recipe("recipe", addr, "recipe.yaml")
			if r.Section == obs { // it publishes, and does not try again
				eventually(t, "the origin takes RTMP", func() error {
					c, err := net.DialTimeout("tcp", addr+":1935", time.Second)
					if err != nil {
						return err
					}
					return c.Close()
				})
				w.ffmpeg(camera, encoded, []string{"-f", "flv", "rtmp://" + addr + "/live/4f1c2b9a8e7d"})
			}
			for _, m := range regexp.MustCompile(`(?m)^  (\w+):`).FindAllStringSubmatch(r.Text[strings.Index(r.Text, "channels:"):], -1) {
				w.airs(origin, m[1], r.Text)
				w.plays("http://" + addr + ":8080/live/" + m[1] + "/")
			}
			if strings.Contains(r.Text, "program=2") {
				w.lists("http://"+addr+":8080/live/two/index.m3u8", "RESOLUTION=160x90")
			}
			if strings.Contains(r.Text, "start:") {
				w.lists("http://"+addr+":8080/live/premiere/180p/index.m3u8", "#EXT-X-ENDLIST")
			}
		})
	}
}

// recipe runs an origin with a config on a host of its own, where all its ports are free.
func (w *world) recipe(name, addr, config string) *node {
	w.Helper()
	n := &node{TB: w.TB, name: name, host: fmt.Sprintf("w%d-%s", w.nth, name), addr: addr, args: []string{"origin", "--public", "--config", filepath.Join(w.dir, config)}}
	if err := newHost(n.host, addr); err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() {
		n.kill()
		_ = endHost(n.host)
		if w.Failed() {
			said := n.said()
			w.Logf("---- %s said last:\n%s", name, said[max(0, len(said)-2500):])
		}
	})
	n.start()
	return n
}

// airs waits until a channel's preferred input has been on air: its slate or its backup would play, too.
func (w *world) airs(origin *node, channel, recipe string) {
	w.Helper()
	preferred := regexp.MustCompile(`(?s)  ` + channel + `:.*?input: \[?"?([^",\n]+)`).FindStringSubmatch(recipe)[1]
	line := regexp.MustCompile(`"input is on air" channel=` + channel + ` input=\S*` + regexp.QuoteMeta(redact.Text(preferred)))
	eventually(w, preferred+" on air", func() error {
		if !line.MatchString(origin.said()) {
			return errors.New("the log does not say so")
		}
		return nil
	})
}

// ffmpeg runs an FFmpeg until the test ends. The channel is closed when it has ended by itself.
func (w *world) ffmpeg(args ...[]string) <-chan struct{} {
	cmd := exec.Command("ffmpeg", "-nostdin", "-v", "error")
	for _, a := range args {
		cmd.Args = append(cmd.Args, a...)
	}
	var said bytes.Buffer
	cmd.Stderr, cmd.SysProcAttr = &said, tier.Leash()
	ended := make(chan struct{})
	if err := cmd.Start(); err != nil {
		w.Errorf("ffmpeg: %v", err)
		close(ended)
		return ended
	}
	go func() { _ = cmd.Wait(); close(ended) }()
	w.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		<-ended
		if w.Failed() {
			w.Logf("---- ffmpeg %s said:\n%s", cmd.Args[len(cmd.Args)-1], said.String())
		}
	})
	return ended
}

// plays fails unless FFmpeg plays three seconds of a channel's video and audio without an error. FFmpeg begins three
// segments from the end, so each rendition first gets three new ones: those before may be a slate's.
func (w *world) plays(base string) {
	w.Helper()
	first := map[string]uint64{} // by rendition: the number that was next when it was first read
	eventually(w, "three segments in each rendition of "+base, func() error {
		top, err := readPlaylist(base+"index.m3u8", playlist.ParseMultivariant)
		if err != nil {
			return err
		}
		var uris []string
		for _, v := range top.Variants {
			uris = append(uris, v.URI)
		}
		for _, r := range top.Renditions {
			if r.URI != "" {
				uris = append(uris, r.URI)
			}
		}
		var short error
		for _, uri := range uris {
			m, err := readPlaylist(base+uri, playlist.ParseMedia)
			if err != nil {
				return err
			}
			if _, ok := first[uri]; !ok {
				first[uri] = m.Next()
			}
			if !m.EndList && (m.Next() < first[uri]+3 || len(m.Segments) < 3) {
				short = fmt.Errorf("%s went from %d to %d", uri, first[uri], m.Next())
			}
		}
		return short
	})
	out, err := exec.Command("timeout", fmt.Sprint(patience.Seconds()), "ffmpeg", "-nostdin", "-v", "error", "-xerror", "-i", base+"index.m3u8",
		"-map", "0:v:0", "-map", "0:a:0", "-t", "3", "-f", "null", "-").CombinedOutput()
	if err != nil {
		w.Fatalf("play %s: %v: %s", base, err, out)
	}
}

// readPlaylist gets a playlist and parses it.
func readPlaylist[T any](url string, parse func([]byte) (*T, error)) (*T, error) {
	resp, err := adminClient.Get(url)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s, %v: %s", url, resp.Status, err, text)
	}
	return parse(text)
}

// lists waits until a playlist has a text.
func (w *world) lists(url, want string) {
	w.Helper()
	eventually(w, url, func() error {
		resp, err := adminClient.Get(url)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if text, err := io.ReadAll(resp.Body); err != nil || !bytes.Contains(text, []byte(want)) {
			return fmt.Errorf("%s, %v:\n%s", resp.Status, err, text)
		}
		return nil
	})
}
