package publish

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/tier"
)

// soon is how long a test waits for what takes a moment on a quiet machine. It only catches a hang.
const soon = time.Minute

// secret is that of the publisher anna, who may push the channel news alone.
const secret = "s3cret-of.anna"

func admitAnna(k Key, _ string, _ netip.AddrPort) (Session, error) {
	if k.Secret != secret {
		return Session{}, errors.New("no publisher has this secret")
	}
	if k.Channel != "" && k.Channel != "news" {
		return Session{}, errors.New("anna may not push this channel")
	}
	return Session{Channel: "news", Publisher: "anna"}, nil
}

// A testServer accepts streams at a loopback port and records them.
type testServer struct {
	t        *testing.T
	addr     string
	metrics  *metrics
	log      *journal
	sessions chan Session
	streams  chan stream // when they are over
	stop     func()      // returns when Serve has
}

type stream struct {
	media []byte
	err   error
}

// A journal is a log that tests read while it is written.
type journal struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.Write(p)
}

func (j *journal) String() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.text.String()
}

// newTestServer starts to listen. It provides Admit and Take if they are nil. RTMP times out only where a test says when.
func newTestServer(t *testing.T, protocol string, o Options) *testServer {
	t.Helper()
	st := &testServer{t: t, log: &journal{}, sessions: make(chan Session, 10), streams: make(chan stream, 10)}
	o.Log = slog.New(slog.NewTextHandler(st.log, nil))
	o.Registerer = prometheus.NewRegistry()
	if o.Admit == nil {
		o.Admit = admitAnna
	}
	if o.Take == nil {
		o.Take = func(_ context.Context, s Session, r io.Reader) error {
			if _, counts := r.(DatagramCounter); counts != (protocol == "srt") {
				t.Errorf("the stream of %s counts datagrams: %v", protocol, counts)
			}
			st.sessions <- s
			var all bytes.Buffer
			_, err := all.ReadFrom(r)
			st.streams <- stream{all.Bytes(), err}
			return err
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	if protocol == "rtmp" {
		o.HandshakeTimeout, o.StallTimeout = cmp.Or(o.HandshakeTimeout, time.Hour), cmp.Or(o.StallTimeout, time.Hour)
		r, err := NewRTMP(o)
		if err != nil {
			t.Fatal(err)
		}
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		st.addr, st.metrics = ln.Addr().String(), r.metrics
		go func() { done <- r.Serve(ctx, ln) }()
	} else {
		s, err := NewSRT(o)
		if err != nil {
			t.Fatal(err)
		}
		ln, err := s.Listen("127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		st.addr, st.metrics = ln.Addr().String(), s.metrics
		go func() { done <- s.Serve(ctx, ln) }()
	}
	st.stop = sync.OnceFunc(func() {
		cancel()
		select {
		case err := <-done:
			if err != nil {
				t.Error("Serve:", err)
			}
		case <-time.After(soon):
			t.Error("Serve does not return")
		}
	})
	t.Cleanup(func() {
		st.stop()
		if strings.Contains(st.log.String(), secret) {
			t.Error("the log has the secret of a publisher")
		}
		if t.Failed() {
			t.Log(st.log)
		}
	})
	return st
}

// next receives from c, or fails the test after a timeout.
func next[T any](t *testing.T, c <-chan T, what string) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(soon):
		t.Fatalf("no %s within %v", what, soon)
	}
	return v
}

const (
	testVideo = "-f lavfi -i testsrc2=size=320x180:rate=25"
	testAudio = "-f lavfi -i sine=frequency=440:sample_rate=48000"
	x264      = "-c:v libx264 -preset ultrafast -g 25 -bf 2"
	aacAudio  = "-c:a aac -b:a 64k"
)

// ffmpeg returns an FFmpeg that pushes. Its arguments are separated by spaces.
func ffmpeg(t *testing.T, url string, args ...string) *exec.Cmd {
	t.Helper()
	tier.Long(t)
	if strings.HasPrefix(url, "srt:") {
		tier.FFmpegWith(t, "protocol", "srt")
	}
	words := strings.Fields("-nostdin -hide_banner -v warning " + strings.Join(args, " "))
	ctx, cancel := context.WithTimeout(t.Context(), 3*soon)
	t.Cleanup(cancel)
	return exec.CommandContext(ctx, "ffmpeg", append(words, url)...)
}

// push runs an FFmpeg until it ends by itself.
func push(t *testing.T, url string, args ...string) {
	t.Helper()
	if out, err := ffmpeg(t, url, args...).CombinedOutput(); err != nil {
		t.Fatalf("FFmpeg: %v\n%s", err, out)
	}
}

// probe returns what ffprobe says of the streams, a line each: codec, and start time in seconds.
func probe(t *testing.T, media []byte, entries string) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soon)
	defer cancel()
	cmd := exec.CommandContext(ctx, "ffprobe", "-v", "error", "-show_entries", entries, "-of", "csv=p=0", "-f", "mpegts", "-")
	cmd.Stdin = bytes.NewReader(media)
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil || complaints.Len() > 0 {
		t.Errorf("ffprobe: %v\n%s", err, complaints.String())
	}
	var lines []string
	for line := range strings.Lines(string(out)) {
		line = strings.TrimSpace(line)
		if line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}
