package evening

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/internal/base/backoff"
	"weir/internal/format/mpegts/damagetest"
	"weir/internal/protocol/api"
)

const (
	bitRate       = 4e6
	movieLength   = 5 * time.Minute
	trailerLength = 6 * time.Second
	dvr           = 5 * time.Minute // so that a long run deletes as much as it writes
	dvrEvery      = 4               // one in so many channels is always open and has a DVR; the others are on demand
)

// A service is weir serve with a partner's channels, and what its viewers have seen.
type service struct {
	*served.Node
	t       *testing.T
	began   time.Time
	clip    damagetest.Clip
	partner *partner
	source  string // the partner's URL

	ctx   context.Context // ends with the evening
	end   context.CancelFunc
	tasks sync.WaitGroup

	tally   tally
	samples []sample // only the monitor uses them until it has ended
}

// startService starts weir with no settings but those in env, and imports the channels.
func startService(t *testing.T, env ...string) *service {
	s := &service{t: t, began: time.Now(), partner: &partner{recent: []*batch{newBatch()}}}
	// weir copies the video, so small frames of noise cost it as much as large ones.
	options := fmt.Sprintf("-vf noise=alls=60:allf=t -g %d -crf 1 -maxrate %.0f -bufsize 1M", segment/frame, bitRate)
	s.clip = damagetest.Clapper{Size: "320x180", Channels: 2, Length: 4 * segment, Options: options}.Clip(t)
	server := httptest.NewServer(s.partner)
	t.Cleanup(server.Close)
	var feeding sync.WaitGroup
	feeding.Go(func() { s.partner.run(t.Context(), damagetest.Loop(s.clip)) })
	t.Cleanup(feeding.Wait)
	s.source = server.URL
	inheritNoSettings(t)
	s.Node = served.Start(t, served.Options{Weir: *weir, Env: env, OnlyWarnings: true})
	s.ctx, s.end = context.WithCancel(t.Context())
	t.Cleanup(s.stop)

	list := "#EXTM3U\n"
	for i := range *channels {
		list += fmt.Sprintf("#EXTINF:-1 group-title=\"Group %d\",%s\n%s\n", i%5, channel(i), s.input(channel(i)))
	}
	file := filepath.Join(t.TempDir(), "partner.m3u")
	s.must(os.WriteFile(file, []byte(list), 0o600))
	s.must(run(s.Command("channel", "import", file)))
	return s
}

// stop ends the viewers and the monitor.
func (s *service) stop() {
	s.end()
	s.tasks.Wait()
}

func channel(i int) string { return fmt.Sprint("tv", i) }

func (s *service) input(name string) string { return s.source + "/" + name + ".ts" }

// record keeps a channel open, with a DVR.
func (s *service) record(name string) {
	_, err := s.API.Define(s.ctx, name, map[string]any{"input": s.input(name), "dvr": dvr.String()})
	s.must(err)
}

// subscribe adds a subscriber, and returns their app.
func (s *service) subscribe(name string) *app {
	added, err := s.API.Subscriber(s.ctx, http.MethodPut, name, api.SubscriberRequest{})
	s.must(err)
	a := newApp(s.Viewers + added.Link)
	s.t.Cleanup(a.client.CloseIdleConnections)
	return a
}

// addEPG gives each channel two days of programmes.
func (s *service) addEPG() {
	const length = 30 * time.Minute
	first := time.Now().Truncate(length).Add(-2 * time.Hour)
	for i := range *channels {
		all := make([]api.Programme, 96)
		for n := range all {
			start := first.Add(time.Duration(n) * length)
			all[n] = api.Programme{Title: "Show on " + channel(i), Start: start, End: start.Add(length),
				Description: strings.Repeat("This is what it is about. ", 8)}
		}
		_, err := s.API.AddProgrammes(s.ctx, channel(i), all...)
		s.must(err)
	}
}

// addMovie adds a video at the channels' bit rate. It is ready-made HLS, which needs no encoding.
func (s *service) addMovie() {
	dir := s.t.TempDir()
	cmd := ffmpeg(dir, "-i - -c copy -bsf:a aac_adtstoasc -b:v 4M -hls_time 4 -hls_segment_type fmp4 "+
		"-hls_playlist_type vod -master_pl_name index.m3u8 media.m3u8")
	stream := bytes.NewBuffer(make([]byte, 0, len(s.clip.Data)*int(movieLength/s.clip.Length+1)))
	for _, datagram := range damagetest.Loop(s.clip).Until(movieLength) {
		stream.Write(datagram)
	}
	cmd.Stdin = stream
	s.must(run(cmd))
	s.must(run(s.Command("vod", "add", dir, "movie")))
}

// makeTrailer returns a file that weir has to encode.
func (s *service) makeTrailer() string {
	dir := s.t.TempDir()
	s.must(run(ffmpeg(dir, "-f lavfi -i testsrc2=s=1280x720:r=24000/1001 -f lavfi -i sine=r=48000 -t "+
		fmt.Sprint(trailerLength.Seconds())+" -c:v libx264 -preset ultrafast -c:a aac trailer.mkv")))
	return filepath.Join(dir, "trailer.mkv")
}

func ffmpeg(dir, args string) *exec.Cmd {
	cmd := exec.Command("ffmpeg", strings.Fields("-nostdin -v error "+args)...)
	cmd.Dir = dir
	return cmd
}

func run(cmd *exec.Cmd) error {
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, text)
	}
	return nil
}

// await reports whether something comes true in time, and fails the run if not.
func (s *service) await(what string, within time.Duration, holds func() bool) bool {
	began := time.Now()
	for !holds() {
		if time.Since(began) > within || !backoff.Sleep(s.ctx, 2*time.Second) {
			s.fail("not true after %v: %s", within, what)
			return false
		}
	}
	s.say("%s, after %v", what, time.Since(began).Round(time.Second))
	return true
}

func (s *service) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// say prints a line of progress.
func (s *service) say(format string, args ...any) {
	fmt.Printf("%7s  %s\n", time.Since(s.began).Round(time.Second), fmt.Sprintf(format, args...))
}

// fail fails the run, which goes on.
func (s *service) fail(format string, args ...any) {
	s.t.Fail()
	s.say("FAIL "+format, args...)
}
