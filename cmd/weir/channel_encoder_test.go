package main

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/node"
	"weir/node/config"
)

// operate starts an origin, and returns its [channelCommand].
func operate(t *testing.T, change func(*config.Origin)) (a node.Addrs, f func(command string, want ...string)) {
	n, err := node.NewOrigin(node.Options[config.Origin]{Config: originConfig(change)})
	a = running(t, n, err)
	return a, channelCommand(t, a)
}

func originConfig(change func(*config.Origin)) *config.Origin {
	c := config.DefaultOrigin()
	c.Listen, c.Ingest.Listen, c.Admin.Listen, c.Admin.Token = "127.0.0.1:0", "127.0.0.1:0", "127.0.0.1:0", adminToken
	c.Store.Memory, c.Drain = 64*config.MiB, config.Drain{Timeout: 5 * time.Second}
	change(c)
	return c
}

// channelCommand returns a function that runs weir channel until its output matches the first of the regular
// expressions, and then demands the others.
func channelCommand(t *testing.T, a node.Addrs) func(command string, want ...string) {
	token := adminTokenFile(t)
	return func(command string, want ...string) {
		t.Helper()
		args := append(strings.Split(command, " "), "--admin", "http://"+a.Admin, "--admin-token", token)
		said := ""
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
			_, out, errs := weir(t, "", append([]string{"channel"}, args...)...)
			said = out + errs
			if regexp.MustCompile(want[0]).MatchString(said) {
				break
			}
		}
		for _, w := range want {
			if !regexp.MustCompile(w).MatchString(said) {
				t.Errorf("weir channel %s: no %q in\n%s", command, w, said)
			}
		}
	}
}

// hasMetrics demands that a node's metrics match the regular expressions.
func hasMetrics(t *testing.T, a node.Addrs, want ...string) {
	t.Helper()
	resp, err := http.Get("http://" + a.Admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	for _, w := range want {
		if !regexp.MustCompile(`(?m)^` + w + `$`).Match(text) {
			t.Errorf("no metric %s", w)
		}
	}
}

// An operator adds a channel without the config file, and sees how it does and what FFmpeg runs for it.
func TestAnAddedChannelGoesOnAir(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	a, f := operate(t, func(c *config.Origin) { c.Encoder.Hardware, c.Channels.Defaults.Preset = "off", "ultrafast" })
	f("add news --input test:160x90 --input slate --ladder 90p:100kbit/s", "news is added")
	f("show news", `speed +\d\.\d\dx, \d+\.\d frames/s`, `encoder +on air since`, `frames +\d+, 0 dropped`, `restarts +0`, `test:160x90 +on air`)
	f("show news", `(?m)^90p +.*avc1`)
	f("show news --command", `# checks test:160x90 .*\n.*blackdetect`, `# reads test:160x90\n\S*ffmpeg .*testsrc2`, `# encodes\n\S*ffmpeg .*libx264`)
	hasMetrics(t, a, `weir_encoder_on_air{channel="news"} 1`, `weir_encoder_input{channel="news"} 1`, `weir_encoder_input_faulty{channel="news"} 0`,
		`weir_encoder_inputs_ready{channel="news"} [12]`, `weir_encoder_speed{channel="news"} [\d.]+`, `weir_encoder_restarts_total{channel="news"} 0`)
	f("stop news", "news is stopped")
	f("show news --command", "no FFmpeg runs for channel news now: its encoder is stopped")
	f("start news", "news is started")
	f("show news", "encoder +on air")
	f("remove news", "removed")
	f("show news --command", "weir runs no FFmpeg for channel news")
}

// An operator at night, on a machine without FFmpeg: each answer names the channel, and what to change.
func TestMistakesWithChannelsThatWeirEncodes(t *testing.T) {
	a, f := operate(t, func(c *config.Origin) {
		c.Encoder.FFmpeg = "/nonexistent"
		news := c.Channels.Defaults
		news.Input = []string{"test"}
		c.Channels.Named = map[string]config.Channel{"news": news}
	})
	f("list", "waiting, encoder failing", "news")
	f("show news", `no program /nonexistent \(encoder.ffmpeg\)`, "closed", "test")
	f("show news --command", "no FFmpeg runs for channel news now: FFmpeg is missing")
	hasMetrics(t, a, `weir_encoder_on_air{channel="news"} 0`)
	f("show sport", `"sport"`, "weir channel add")
	f("add news --input test", "channel news", "channels.news")
	f("remove news", "channel news", "channels.news.input")
	f("add sport --input tset", "channel sport: input", "did you mean test?")
	f("add sport --input /etc/hosts", "channel sport: input: files", "config file alone")
	f("add sport --input test --ladder 4k", "channel sport: ladder", "did you mean 2160p?")
	f("add sport --input test --codec h265", "channel sport: codec", "did you mean hevc?")
	f("add sport --input test --end 2020-01-01T00:00:00Z", "channel sport: end", "is over")
	f("add Sport:x --input test", `"Sport:x" is not a channel name`, "a-z")
	f("stop sport", "channel sport", "weir channel add sport")
	f("add sport --input test --ladder 720p:3Mbit/s", "sport is added")
	f("stop sport", "sport is stopped", "weir channel start sport")
	f("start sport", "sport is started")
}

// Before a config goes on air, an operator reads for each input what is wrong with it, under its key.
func TestCheckReadsInputs(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	dir := t.TempDir()
	for name, text := range map[string]string{
		"ffmpeg": "#!/bin/sh\ncase \"$*\" in *-encoders) ffmpeg \"$@\" | grep -v libx265 ;; *) exec ffmpeg \"$@\" ;; esac\n",
		"origin.yaml": "public: true\nencoder: {ffmpeg: " + dir + `/ffmpeg}
channels:
  news: {input: ["test:160x90", gone.mp4, "args: -f lavfi -i sine", "args: -f lavfi -i testsrc2", publish], ladder: 240p}
  slow: {input: long-gop.mp4, ladder: 240p}
  film: {input: "test:160x90", ladder: 240p, codec: hevc}
`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	film := append(strings.Fields("-v error -f lavfi -i testsrc2=size=160x90:d=5 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 100"), filepath.Join(dir, "long-gop.mp4"))
	if out, err := exec.Command("ffmpeg", film...).CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	code, out, errs := weir(t, "", "check", "-q", "--inputs", filepath.Join(dir, "origin.yaml"))
	for _, want := range []string{
		`news.input\[0\]: test:160x90: avc1.* 160x90, 25 .*the ladder specifies 240p, but the source has 90p`,
		`news.input\[1\]: .*gone.mp4: .*No such file`,
		`news.input\[2\]: .*has no video.*ladder: audio`,
		`news.input\[3\]: .*has no audio`,
		`news.input\[4\]: publish: waits for its publisher`,
		`slow.input\[0\]: .*encoded, not copied .*key frames are more than 2s apart \(target_duration\)`,
		`film.input\[0\]: .*codec: hevc: .*no encoder libx265.*encoder.ffmpeg`,
	} {
		if code != 1 || !regexp.MustCompile(want).MatchString(out+errs) {
			t.Errorf("exit code %d, and no line %s in\n%s", code, want, out+errs)
		}
	}
}

func TestSetChangesAndRemovesOnlyKeysThatExist(t *testing.T) {
	_, f := operate(t, func(*config.Origin) {})
	f("add news --input udp://127.0.0.1:9 --on-demand --title News", "news is added")
	f("set news linger=1m title=", "news is changed")
	f("set news", `^input:\n.*\n(.*\n)*linger: 1m\non_demand: true\n$`)
	f("set news lingr=", "lingr is not a key of a channel")
}
