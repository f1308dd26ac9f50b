package lines

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// A service is weir serve over HTTPS, which anybody may watch.
type service struct {
	*served.Node
	t           testing.TB
	certificate certificate
}

// startService starts weir. Its live playlists list a window of time.
func startService(t testing.TB, window time.Duration) *service {
	s := &service{t: t, certificate: newCertificate(t)}
	config := fmt.Sprintf(`public: true
domain: %s
origin:
  ingest: {require_key: false}
  drain: {delay: 0s, timeout: 1s}
  channels: {defaults: {window: %v, retention: %v}}
edge: {tls: {cert_file: %q, key_file: %q}}
`, domain, window, max(window, defaultRetention), s.certificate.file, s.certificate.keyFile)
	s.Node = served.Start(t, served.Options{
		Weir:         os.Getenv(tier.BinaryKey),
		Config:       config,
		Args:         []string{"--https", serverAddress + ":0", "--rtmps", "none"},
		OnlyWarnings: true,
	})
	return s
}

// The defaults of channels.*.window and channels.*.retention.
const (
	defaultWindow    = 30 * time.Second
	defaultRetention = time.Minute
)

// pushOutput returns FFmpeg's arguments that push a channel with low latency. FFmpeg requires one aspect ratio of all
// variants, which their rounded widths would miss.
func (s *service) pushOutput(channel string) []string {
	args := strings.Fields("-map 0:v -map 1:a -c copy -aspect 16:9 -f dash -streaming 1 -ldash 1 -seg_duration 2 " +
		"-frag_type duration -frag_duration 0.333 -use_timeline 0 -window_size 10 -ignore_io_errors 1 -method PUT")
	return append(args, "-adaptation_sets", "id=0,streams=v id=1,streams=a", s.Ingest+"/ingest/"+channel+"/x.mpd")
}

// broadcast has one FFmpeg loop a ladder and audio in real time into outputs. It ends with the test, or by stop.
func (s *service) broadcast(ladder string, outputs ...[]string) (stop func()) {
	inputs := []string{ladder, "-re", "-stream_loop", "-1", "-i", noise(s.t)}
	cmd := ffmpegCommand("-re -stream_loop -1 -i", append(inputs, slices.Concat(outputs...)...)...)
	var log strings.Builder
	cmd.Stderr = &log
	cmd.SysProcAttr = tier.Leash()
	must(s.t, cmd.Start())
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // it was killed
		if s.t.Failed() && log.Len() > 0 {
			s.t.Logf("FFmpeg logged:\n%.2000s", &log)
		}
	})
	s.t.Cleanup(stop)
	return stop
}

// awaitPast returns once a channel has been on air for a time, so that players can start that far behind.
func (s *service) awaitPast(channel string, past time.Duration) {
	s.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for !s.isOnAir(channel) {
		if time.Now().After(deadline) {
			s.t.Fatalf("the channel %s is not on air", channel)
		}
		time.Sleep(200 * time.Millisecond)
	}
	time.Sleep(past)
}

func (s *service) isOnAir(channel string) bool {
	client := s.certificate.client()
	defer client.CloseIdleConnections()
	response, err := client.Get(s.ViewersTLS + "/live/" + channel + "/index.m3u8")
	must(s.t, err)
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// addVideo adds the padded ladder as a video of ready-made HLS, in segments of the length that weir makes by default.
func (s *service) addVideo(name string, length time.Duration) {
	dir := s.t.TempDir()
	inputs := []string{paddedLadder(s.t), "-stream_loop", "-1", "-i", noise(s.t), "-t", fmt.Sprint(length.Seconds())}
	output := filesOutput(s.t, filepath.Join(dir, name), "-hls_time 4 -hls_playlist_type vod")
	must(s.t, run(ffmpegCommand("-stream_loop -1 -i", append(inputs, output...)...)))
	must(s.t, run(s.Command("vod", "add", filepath.Join(dir, name), name)))
	must(s.t, os.RemoveAll(dir))
}

// embedded returns the URL of weir's player for a title, such as live/tv.
func (s *service) embedded(title string) string { return s.ViewersTLS + "/embed/" + title }
