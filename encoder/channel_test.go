package encoder

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/ladder"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// soon is how long a test waits for what takes some seconds of media. It only catches a hang.
const soon = 2 * time.Minute

// quickStall is the stall timeout of a test in which something must be found to have stalled.
const quickStall = 1800 * time.Millisecond

// A house is an origin whose channels weir encodes.
type house struct {
	t      *testing.T
	origin *origin.Origin
	e      *Encoder
}

func newHouse(t *testing.T) *house {
	t.Helper()
	tier.Long(t)
	tools, _, err := ffmpeg.Detect(t.Context(), "ffmpeg", "off", ffmpeg.Sandbox{})
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelInfo}))
	o, err := origin.New(origin.Options{Defaults: origin.Channel{Window: 30 * time.Second, Retention: time.Minute}, MaxChannels: 20, MaxUpload: 64 << 20, Memory: 256 << 20, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	e, err := New(Options{Tools: tools, Ingest: []web.Handler{o.LocalIngest()}, Log: log})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { _ = o.Run(ctx) }()
	go func() { defer close(done); _ = e.Run(ctx) }()
	t.Cleanup(func() { stop(); <-done; _ = o.Close() })
	return &house{t, o, e}
}

func (h *house) channel(inputs string, words ...string) Channel {
	h.t.Helper()
	c := Channel{Name: "c", Codec: "h264", Preset: "ultrafast", Segment: 2 * time.Second, Stall: time.Hour, Return: 3 * time.Second}
	if strings.Contains(inputs, "://") { // a file or a test pattern stalls only on a busy machine
		c.Stall = quickStall
	}
	for text := range strings.SplitSeq(inputs, " ") {
		in, err := input.Parse(text)
		if err != nil {
			h.t.Fatal(err)
		}
		c.Inputs = append(c.Inputs, in)
	}
	l, err := ladder.Parse(words)
	if err != nil {
		h.t.Fatal(err)
	}
	c.Ladder = l
	return c
}

func (h *house) get(path string) (int, string) {
	h.t.Helper()
	resp, err := h.origin.Viewers().Serve(h.t.Context(), &web.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return web.StatusOf(err), err.Error()
	}
	defer resp.Close()
	text, err := web.ReadAll(h.t.Context(), resp.Body, 1<<20)
	if err != nil {
		h.t.Error(err)
	}
	return resp.Status, string(text)
}

func (h *house) media(rendition string) *playlist.Media {
	h.t.Helper()
	if status, text := h.get("/live/c/" + rendition + "/index.m3u8"); status == 200 {
		m, err := playlist.ParseMedia([]byte(text))
		if err != nil {
			h.t.Fatal(err)
		}
		return m
	}
	return nil
}

// A camera is an FFmpeg that sends a transport stream to a port of this machine.
type camera struct {
	cmd *exec.Cmd
	url string
}

// port returns a port that no other test uses.
func (h *house) port() int {
	h.t.Helper()
	return testport.Reserve(h.t, "127.0.0.1", 1)[0]
}

func (h *house) camera(port int, args ...string) *camera {
	h.t.Helper()
	c := &camera{url: fmt.Sprintf("udp://127.0.0.1:%d", port)}
	all := []string{"-nostdin", "-v", "error", "-re", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25", "-f", "lavfi", "-i", "sine=sample_rate=48000",
		"-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-pix_fmt", "yuv420p", "-g", "50", "-c:a", "aac"}
	c.cmd = exec.Command("ffmpeg", append(append(all, args...), "-f", "mpegts", c.url+"?pkt_size=1316")...)
	if err := c.cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(c.kill)
	return c
}

func (c *camera) kill() {
	_ = c.cmd.Process.Signal(syscall.SIGCONT)
	_ = c.cmd.Process.Kill()
	_ = c.cmd.Wait()
}

func (c *camera) freeze() { _ = c.cmd.Process.Signal(syscall.SIGSTOP) }
func (c *camera) thaw()   { _ = c.cmd.Process.Signal(syscall.SIGCONT) }

// set has the encoder run these channels.
func (h *house) set(channels ...Channel) {
	h.t.Helper()
	if err := h.e.Set(channels); err != nil {
		h.t.Fatal(err)
	}
}

// until waits until a condition holds.
func (h *house) until(what string, holds func() bool) {
	h.t.Helper()
	for end := time.Now().Add(soon); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			h.t.Fatalf("timed out waiting until %s: %+v", what, h.e.All())
		}
	}
}

// shows waits until the channel has an input on air, and returns its status.
func (h *house) shows(what string, index int) Status {
	h.t.Helper()
	var s Status
	for end := time.Now().Add(soon); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		s, _ = h.e.Status("c")
		if s.Input == index {
			return s
		}
	}
	h.t.Fatalf("%s: not input %d: %+v", what, index, s)
	return s
}

// publishes waits until a rendition has n segments more, and returns its playlist.
func (h *house) publishes(name string, n int) *playlist.Media {
	h.t.Helper()
	var from uint64
	for end := time.Now().Add(soon); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		m := h.media(name)
		if m == nil {
			continue
		}
		if from == 0 {
			from = m.Next()
		}
		if m.Next() >= from+uint64(n) {
			return m
		}
	}
	h.t.Fatalf("%s does not go on", name)
	return nil
}

// Viewers see the preferred input that brings video, and no discontinuity at any change: when an input dies,
// when the next one freezes, and when each of them comes back.
func TestTheNextInputTakesOver(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	port := h.port()
	a, b := h.camera(port), h.camera(h.port())
	if err := h.e.Set([]Channel{h.channel(a.url+" "+b.url+" slate", "180p", "90p")}); err != nil {
		t.Fatal(err)
	}
	h.shows("at first", 0)
	first := h.publishes("180p", 2)
	a.kill()
	h.shows("a is dead", 1)
	h.publishes("180p", 2)
	b.freeze()
	h.shows("b is frozen", 2)
	h.publishes("180p", 2)
	b.thaw()
	h.shows("b is back", 1)
	h.publishes("180p", 1)
	h.camera(port)
	s := h.shows("a is back", 0)
	m := h.publishes("180p", 2)
	n := int(m.DiscontinuitySequence)
	for _, x := range m.Segments {
		if x.Discontinuity {
			n++
		}
		if x.Gap {
			t.Errorf("segment %s is a gap", x.URI)
		}
	}
	if s.Switches != 4 || len(s.Inputs) != 3 {
		t.Errorf("%+v", s)
	}
	if n != int(first.DiscontinuitySequence) {
		t.Errorf("%d discontinuities for 4 changes", n-int(first.DiscontinuitySequence))
	}
}

// An encoder that stalls is ended, and another one goes on.
func TestAnEncoderThatHangsIsReplaced(t *testing.T) {
	tier.In(t, tier.Timing)
	t.Parallel()
	h := newHouse(t)
	c := h.channel("test:320x180", "180p")
	c.Stall = quickStall
	h.set(c)
	h.shows("at first", 0)
	h.publishes("180p", 1)
	h.e.mu.Lock()
	r := h.e.channels["c"].current
	h.e.mu.Unlock()
	r.mu.Lock()
	pid := r.process.PID()
	r.mu.Unlock()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	var s Status
	h.until("the encoder is gone and another one is on air", func() bool {
		gone := syscall.Kill(pid, 0) != nil
		s, _ = h.e.Status("c")
		return gone && s.Restarts > 0 && s.State == OnAir
	})
	tier.AtMost(t, "restarts for one encoder that hangs", s.Restarts, 1) // on a busy machine others stall too
	h.publishes("180p", 1)
}

// A source that changes the size of its video is read anew, so that players and the ladder know.
func TestASourceMayChangeItsSize(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	port := h.port()
	a := h.camera(port)
	if err := h.e.Set([]Channel{h.channel(a.url, "copy")}); err != nil {
		t.Fatal(err)
	}
	h.shows("at first", 0)
	h.publishes("180p", 1)
	a.kill()
	h.camera(port, "-s", "160x90")
	h.until("the rendition continues in the new size", func() bool {
		m := h.publishes("180p", 1)
		return strings.HasPrefix(h.decodes("180p", m.Segments[len(m.Segments)-1]), "h264,160,90,")
	})
}

// A film that stands in for a camera is seen from its first frame on, however long it had to wait.
func TestAFilmBeginsWhenItIsWanted(t *testing.T) {
	for _, seconds := range []int{2, 8} {
		t.Run(fmt.Sprint(seconds, "s"), func(t *testing.T) {
			t.Parallel()
			filmInWaiting(t, time.Duration(seconds)*time.Second)
		})
	}
}

func filmInWaiting(t *testing.T, length time.Duration) {
	h := newHouse(t)
	name := flash(t, "film.mp4", int(length/time.Second), 1, 50)
	a := h.camera(h.port())
	if err := h.e.Set([]Channel{h.channel(a.url+" "+name, "180p")}); err != nil {
		t.Fatal(err)
	}
	h.shows("at first", 0)
	h.publishes("180p", 3)
	a.kill()
	var film time.Duration
	for end := time.Now().Add(soon); (film - length).Abs() > 100*time.Millisecond; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%v of a film of %v were published", film, length)
		}
		film = 0
		for _, s := range h.media("180p").Segments {
			// The film is plain black or white, which takes 2 KB a second, and the camera's pattern many times that.
			if _, media := h.get("/live/c/180p/" + s.URI); float64(len(media)) < 8000*s.Duration.Seconds() && !h.isFill("c", "180p", s) {
				film += s.Duration
			}
		}
	}
}

// A film goes on where it was when its encoder dies: its viewers do not wait for as long as it had played.
func TestAFilmGoesOnWhenItsEncoderDies(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel(flash(t, "film.mp4", 60, 1, 50), "90p"))
	h.publishes("90p", 8)
	h.e.mu.Lock()
	c := h.e.channels["c"].channel
	h.e.mu.Unlock()
	zero := func() time.Time {
		film := c.sources[0].feed
		film.mu.Lock()
		defer film.mu.Unlock()
		return film.fanout.resumedZero
	}
	before := zero()
	c.mu.Lock()
	c.current.process.Kill()
	c.mu.Unlock()
	h.until("the film resumes, or goes on without a pause", func() bool {
		s, _ := h.e.Status("c")
		return !zero().Equal(before) || s.Restarts > 0 && s.State == OnAir
	})
	if played := time.Since(zero()); played < 10*time.Second { // of 16 s and more, and a slow machine only adds to that
		t.Errorf("the film is paced as if it had begun %v ago", played)
	}
	m := h.publishes("90p", 4)
	if s, _ := h.e.Status("c"); s.Restarts != 1 {
		t.Errorf("restarts %d, want 1: %+v", s.Restarts, m)
	}
}

// Players that chose AC-3 keep playing when the next input has none.
func TestAC3GoesOnWithoutItsSource(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	a := h.camera(h.port(), "-c:a", "ac3", "-ac", "6")
	if err := h.e.Set([]Channel{h.channel(a.url+" slate", "90p")}); err != nil {
		t.Fatal(err)
	}
	h.shows("at first", 0)
	h.publishes("audio-ac3", 1)
	a.kill()
	h.shows("the camera is dead", 1)
	h.publishes("audio-ac3", 3)
}
