package demo

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/commandauth"
	"weir/bench/tier"
	"weir/playlist"
)

// safeBuffer is what the demo writes to while the test reads.
type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *safeBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}
func (s *safeBuffer) String() string { s.mu.Lock(); defer s.mu.Unlock(); return s.b.String() }

// ample is how long a test waits for what takes a few seconds on a quiet machine.
const ample = time.Minute

// A show is a demo that runs until it is told to end.
type show struct {
	t    *testing.T
	out  safeBuffer
	stop context.CancelFunc
	done chan error
}

func begin(t *testing.T, o Options) *show {
	t.Helper()
	s := &show{t: t, done: make(chan error, 1)}
	ctx, stop := context.WithCancel(t.Context())
	s.stop = stop
	o.FFmpeg, o.Out = cmp.Or(o.FFmpeg, "no-such-program"), &s.out
	o.portShift = 10_000 // the demos of other packages take the usual ports
	go func() { s.done <- Run(ctx, o) }()
	return s
}

// says waits until the demo has said what the pattern takes, and returns its first group.
func (s *show) says(pattern string) string {
	s.t.Helper()
	for end := time.Now().Add(ample); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if m := regexp.MustCompile(pattern).FindStringSubmatch(s.out.String()); m != nil {
			return m[1]
		}
	}
	s.t.Fatalf("no %s in\n%s", pattern, s.out.String())
	return ""
}

// ends waits for the end.
func (s *show) ends() {
	s.t.Helper()
	select {
	case err := <-s.done:
		if err != nil {
			s.t.Error(err)
		}
	case <-time.After(ample):
		s.t.Fatal("the demo does not end")
	}
}

// On a machine without FFmpeg the demo still shows the whole system: a channel
// that plays, with a discontinuity where the clip begins again, and simulated
// viewers whose requests never fail.
func TestDemoWithoutFFmpegLoopsAClip(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Timing)
	var log safeBuffer
	s := begin(t, Options{Viewers: 20, fetchTimeout: ample, Log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))})
	url := s.says(`(http://\S+/t/\S+/index\.m3u8)`)
	var rules bench.Rulebook
	for end := time.Now().Add(ample); ; time.Sleep(time.Second) {
		m := media(t, url)
		for _, broken := range rules.Check(m) {
			t.Error(broken)
		}
		discontinuities := 0
		for i, s := range m.Segments {
			if s.Discontinuity && i > 0 {
				discontinuities++
			}
		}
		if len(m.Segments) >= 6 && discontinuities > 0 {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("%d segments, %d discontinuities of a clip of 8 s", len(m.Segments), discontinuities)
		}
	}
	s.awaitViewers(20, 2)
	s.stop()
	s.ends()
	text := s.out.String()
	for _, want := range []string{"embedded clip", "no-such-program", "playable", "Ctrl-C", "stopped"} {
		if !strings.Contains(text, want) {
			t.Errorf("it did not say %q:\n%s", want, text)
		}
	}
	timeouts := 0
	for line := range strings.Lines(log.String()) {
		if tooSlow.MatchString(line) {
			timeouts++
		} else {
			t.Errorf("a good day and its end are worth no warning: %s", line)
		}
	}
	tier.AtMost(t, "timeouts between the demo's nodes", timeouts, 0)
	var stalls, failures int
	if _, err := fmt.Sscanf(s.says(`viewers +(.*)`), "stalled %d times, and %d of their", &stalls, &failures); err != nil || failures > 0 {
		t.Errorf("viewers were disturbed (%v):\n%s", err, text)
	}
	tier.AtMost(t, "stalls of the demo's viewers", stalls, 0)
}

// tooSlow is what gossip logs where the machine keeps an edge from answering a probe in time. No setting lengthens that time.
var tooSlow = regexp.MustCompile(`gossip: (Suspect|.*(timeout|deadline exceeded))`)

// In low latency there are parts also without FFmpeg.
func TestLowLatencyDemoWithoutFFmpeg(t *testing.T) {
	tier.Long(t)
	s := begin(t, Options{LowLatency: true})
	url := s.says(`(http://\S+/t/\S+/index\.m3u8)`)
	var m *playlist.Media
	parts := 0
	for end := time.Now().Add(ample); parts == 0 && time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		m = media(t, url)
		for _, s := range append(m.Segments, deref(m.Partial)) {
			parts += len(s.Parts)
		}
	}
	if m.PartTarget == 0 || m.PartTarget > 500*time.Millisecond || parts == 0 || len(m.Hints) != 1 {
		t.Errorf("part target %v, %d parts, hints %v", m.PartTarget, parts, m.Hints)
	}
	s.stop()
	s.ends()
	if said := s.out.String(); !strings.Contains(said, "no-such-program") || !strings.Contains(said, "parts of a third of a second") {
		t.Errorf("it said:\n%s", said)
	}
}

// A link of the demo that is passed on is refused as the second stream, and plays on for whom it
// was made.
func TestALinkOfTheDemoIsOneStream(t *testing.T) {
	tier.Long(t)
	s := begin(t, Options{})
	url := s.says(`(http://\S+/t/\S+/index\.m3u8)`)
	plays := func(from string) (int, string) {
		t.Helper()
		d := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		c := http.Client{Transport: &http.Transport{DialContext: d.DialContext, DisableKeepAlives: true}, Timeout: ample}
		resp, err := c.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		return resp.StatusCode, string(text)
	}
	if status, text := plays("127.0.0.1"); status != 200 {
		t.Fatal(status, text)
	}
	for end := time.Now().Add(ample); ; time.Sleep(100 * time.Millisecond) {
		if status, text := plays("127.0.0.1"); status != 200 {
			t.Fatalf("whom it was made for: %d %s", status, text)
		}
		status, text := plays("127.0.0.2")
		if status == 403 && strings.HasPrefix(text, "token_streams") {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("a second stream: %d %s", status, text)
		}
	}
	s.stop()
	s.ends()
}

func deref(s *playlist.Segment) playlist.Segment {
	if s == nil {
		return playlist.Segment{}
	}
	return *s
}

func TestADemoEndsByItselfAfterItsDuration(t *testing.T) {
	tier.Long(t)
	s := begin(t, Options{Duration: 3 * time.Second})
	s.ends()
	if !strings.Contains(s.out.String(), "stopped") {
		t.Errorf("it said:\n%s", s.out.String())
	}
}

// The origin of the demo encodes its channel as its config says: three sizes, the audio apart, a clock where FFmpeg has
// a font, and parts in low latency.
func TestTheOriginEncodesTheDemosChannel(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	s := begin(t, Options{FFmpeg: "ffmpeg", LowLatency: true})
	if said := s.says(`encoder +(.*)\n`); !strings.HasPrefix(said, "FFmpeg, testsrc2") {
		t.Errorf("it said %s", said)
	}
	url := s.says(`(http://\S+/t/\S+/index\.m3u8)`)
	multi, err := playlist.ParseMultivariant(fetch(t, url))
	if err != nil {
		t.Fatal(err)
	}
	var sizes []string
	for _, v := range multi.Variants {
		sizes = append(sizes, fmt.Sprintf("%dx%d", v.Width, v.Height))
	}
	if got := strings.Join(sizes, " "); got != "640x360 426x240 256x144" || len(multi.Renditions) != 1 || multi.Renditions[0].Type != "AUDIO" {
		t.Errorf("sizes %s, renditions %+v", got, multi.Renditions)
	}
	m := media(t, url)
	for end := time.Now().Add(ample); m.PartTarget == 0 && time.Now().Before(end); m = media(t, url) { // the first segment is a whole one
		time.Sleep(200 * time.Millisecond)
	}
	if m.PartTarget < 300*time.Millisecond || m.PartTarget > 400*time.Millisecond {
		t.Errorf("part target %v", m.PartTarget)
	}
	s.stop()
	s.ends()
}

// A demo that stops cuts uploads and leaves clusters: only errors are worth a
// line then, unless somebody asked for all of them.
func TestStoppingIsNoNews(t *testing.T) {
	for level, lines := range map[slog.Level]int{slog.LevelWarn: 2, slog.LevelDebug: 3} {
		var out safeBuffer
		var stopping atomic.Bool
		log := slog.New(quietStop{slog.NewTextHandler(&out, &slog.HandlerOptions{Level: level}), stopping.Load}).With("node", "x")
		log.Warn("an upload was refused")
		stopping.Store(true)
		log.Warn("an upload was cut")
		log.Error("a listener is gone")
		if got := strings.Count(out.String(), "\n"); got != lines {
			t.Errorf("%v: %s", level, out.String())
		}
	}
}

// media returns the first media playlist of the channel at url.
func media(t *testing.T, url string) *playlist.Media {
	t.Helper()
	multi, err := playlist.ParseMultivariant(fetch(t, url))
	if err != nil {
		t.Fatal(err)
	}
	m, err := playlist.ParseMedia(fetch(t, strings.TrimSuffix(url, "index.m3u8")+multi.Variants[0].URI))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func fetch(t *testing.T, url string) []byte {
	t.Helper()
	resp, err := commandauth.Get(http.DefaultClient, url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	p, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v", url, resp.Status, err)
	}
	return p
}
