package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/nginxcdn"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

const testInput = "test:320x180@10"

// captureLength is what a few candidates take, with segments of two seconds.
const captureLength = 70

// A markedService is a weir serve with small channels that get watermarks.
type markedService struct {
	*offloaded
	dir string
}

func serveForMarks(t *testing.T) *markedService {
	t.Helper()
	const config = `origin: {catalog: {max_age: 1s}, encoder: {hardware: "off", capacity: 1000},
  channels: {defaults: {dvr: 1h, preset: ultrafast, segment_duration: 2s, stall: 10m}}}`
	n := served.Start(t, served.Options{Weir: weirBinary, Config: config, OnlyWarnings: true})
	return &markedService{&offloaded{Node: n, t: t, weir: commandsOf(t, n)}, t.TempDir()}
}

func (s *markedService) add(channels ...string) {
	s.t.Helper()
	for _, name := range channels {
		s.weir("channel", "add", name, "--input", testInput)
	}
	for _, name := range channels {
		s.awaitWindow(name)
	}
}

// awaitMarks waits until a player that starts a channel gets only marked segments.
func (s *markedService) awaitMarks(channel string) {
	s.t.Helper()
	first := int64(-1)
	tier.Await(s.t, "the watermark of "+channel, func() error {
		c, err := s.API.Channel(s.t.Context(), channel)
		if err != nil || len(c.Renditions) == 0 || c.Encoder == nil || c.Encoder.Watermark != "on" {
			return fmt.Errorf("%+v: %v", c.Encoder, err)
		}
		last := int64(c.Renditions[0].Last)
		if first < 0 {
			first = last
		}
		if last < first+5 {
			return errors.New("the window has unmarked segments")
		}
		return nil
	})
}

// A restream is an FFmpeg that copies a URL into a file.
type restream struct {
	file string
	*process
}

func (s *markedService) copy(name, url string) restream {
	file := filepath.Join(s.dir, name)
	return restream{file, launch(s.t, "ffmpeg copying "+name, smokeFFmpeg(fmt.Sprintf("-i %s -map 0:v:0 -c copy -t %d", url, captureLength), file))}
}

// finish waits for the capture, which must decode without an error.
func (r restream) finish(t *testing.T) string {
	t.Helper()
	if code := r.wait(3 * captureLength * time.Second); code != 0 {
		t.Errorf("%s: exit code %d: %s", r.name, code, r.tail(2000))
	}
	if said, err := smokeFFmpeg("-xerror -i " + r.file + " -f null -").CombinedOutput(); err != nil || len(said) > 0 {
		t.Errorf("decoding %s: %v\n%s", r.file, err, said)
	}
	return r.file
}

// trace runs weir trace, which must exit with a code.
func (s *markedService) trace(code int, args ...string) string {
	s.t.Helper()
	var said strings.Builder
	cmd := s.Command(append([]string{"trace"}, args...)...)
	cmd.Stderr = &said
	out, _ := cmd.Output() // the exit code says more
	if cmd.ProcessState.ExitCode() != code {
		s.t.Errorf("weir trace %s: exit code %d, want %d\n%s%s", args, cmd.ProcessState.ExitCode(), code, &said, out)
	}
	return string(out) + said.String()
}

// namesOnly fails the test unless the output of weir trace --json names only one viewer.
func namesOnly(t *testing.T, output, kind, name string) {
	t.Helper()
	var got api.Trace
	err := json.NewDecoder(strings.NewReader(output)).Decode(&got)
	t.Logf("%s after %v: %s", got.Source, got.Read.Duration(), got.Text)
	if err != nil || len(got.Suspects) != 1 || got.Suspects[0].Kind != kind || got.Suspects[0].Name != name {
		t.Errorf("%s %s is not the one who is named: %v\n%.1000s", kind, name, err, output)
	}
}

// Channels are marked while they are on air. Restreamers then copy them at the same time, each in another way and by
// another account, and the operator names each from the capture.
func TestATraceNamesEachRestreamer(t *testing.T) {
	story(t, tier.Players, tier.Timing) // an encoder that falls behind gives up its watermark
	tier.Need(t, "ffmpeg")
	s, far := serveForMarks(t), serveForMarks(t)
	far.nginx = nginxcdn.For(t, far.Node)
	s.weir("encryption", "set", "aes-128", "--channel", "locked")
	s.add("news", "locked", "plain")
	far.add("news")
	link := map[string]string{"cdn": far.subscribe("cdn")}
	far.subscribe("innocent")
	for _, name := range []string{"hls", "dash", "ts", "endless", "aes", "late", "live", "Gone", "innocent"} {
		link[name] = s.subscribe(name)
	}
	made, err := s.API.MakeLink(t.Context(), api.LinkRequest{Channel: "news", Subject: "guest"})
	if err != nil {
		t.Fatal(err)
	}
	if out := s.trace(1, link["live"]+"/live/news/index.m3u8"); !strings.Contains(out, "has ever been marked") {
		t.Errorf("before any mark: %s", out)
	}

	// FFmpeg reads only the simple MPD, and no further init segment of it, so this channel has its mark from the start.
	s.weir("channel", "add", "single", "--input", testInput, "--watermark", "--yes")
	s.weir("channel", "set", "news", "--watermark", "--yes")
	s.weir("channel", "set", "locked", "--watermark", "--yes")
	far.weir("channel", "set", "news", "--watermark", "--yes")
	s.awaitMarks("news")
	s.awaitMarks("locked")
	s.awaitMarks("single")
	far.awaitMarks("news")
	began := time.Now().Unix()
	copies := map[string]restream{
		"hls":     s.copy("hls.mp4", link["hls"]+"/live/news/index.m3u8"),
		"dash":    s.copy("dash.mkv", link["dash"]+"/live/single/simple.mpd"),
		"ts":      s.copy("ts.flv", link["ts"]+"/live/news/ts.m3u8"),
		"endless": s.copy("endless.ts", link["endless"]+"/live/news/index.ts"),
		"aes":     s.copy("aes.ts", link["aes"]+"/live/locked/index.m3u8"),
	}
	guest := s.copy("guest.ts", made.URLs.HLS)
	gone := s.copy("gone.ts", link["Gone"]+"/live/news/index.m3u8")
	plain := s.copy("plain.ts", link["hls"]+"/live/plain/index.m3u8")
	var viaCDN string
	far.nginx.Carries(func() {
		copying := far.copy("cdn.ts", link["cdn"]+"/live/news/index.m3u8")
		namesOnly(t, s.trace(0, link["live"]+"/live/news/ts.m3u8|User-Agent=VLC", "--json"), api.SuspectSubscriber, "live")
		viaCDN = copying.finish(t)
	}, `^/live/news/.*\.m4s`)
	for name, c := range copies {
		namesOnly(t, s.trace(0, c.finish(t), "--json"), api.SuspectSubscriber, name)
	}
	namesOnly(t, far.trace(0, viaCDN, "--json"), api.SuspectSubscriber, "cdn")
	namesOnly(t, s.trace(0, guest.finish(t), "--json"), api.SuspectSubject, "guest")
	for _, unmarked := range []string{plain.finish(t), viaCDN} { // the second has the mark of another service
		if out := s.trace(4, unmarked); !strings.Contains(out, "Nobody is named. No mark") {
			t.Errorf("%s: %s", unmarked, out)
		}
	}

	// The mark stays in catch-up after the switch is off, and a snapshot has a subscriber who is removed.
	gone.finish(t)
	s.weir("channel", "set", "news", "--no-watermark")
	span := fmt.Sprintf("%s/live/news/@%d-%d/index.m3u8", link["late"], began-4, began+captureLength-4)
	visitor{address: "127.0.0.1"}.awaits(t, span, http.StatusOK, "#EXTM3U")
	namesOnly(t, s.trace(0, s.copy("late.mp4", span).finish(t), "--json"), api.SuspectSubscriber, "late")
	s.weir("snapshots", "make")
	s.weir("subscribers", "remove", "Gone", "--yes")
	namesOnly(t, s.trace(0, gone.file, "--json"), api.SuspectRemoved, "gone")
	s.traceInThePage(copies["hls"].file, "hls")
}

// traceInThePage uploads a capture, and follows the answer to its subscriber.
func (s *markedService) traceInThePage(capture, name string) {
	p := chromium.Visit(s.t, s.Admin+"/#/piracy?tab=traces")
	p.LogIn(s.Token)
	p.Shows("has since been removed")
	p.Click("Trace")
	p.Shows("Give either a capture or a URL.")
	p.Choose("Capture", capture)
	p.Click("Trace")
	p.Shows("The video comes from subscriber "+name+".", "less than 1 in", "segments that it rests on")
	p.Screenshots("trace")
	p.Accessible()
	p.Click("Open " + name)
	p.Holds(fmt.Sprintf(`location.hash === "#/subscribers/%s"`, name))
	p.Go(s.Admin + "/#/changes")
	p.Shows("Trace a capture or a restream", filepath.Base(capture))
}
