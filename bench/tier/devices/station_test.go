package devices

import (
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

var otherFile = flag.String("file", "", "give all players this file of each title, such as index.ts, and not the one of the table")

func TestMain(m *testing.M) { os.Exit(tier.Offline(m)) }

// A station is a weir serve with default settings, whose viewers need a link.
type station struct {
	*served.Node
	t *testing.T
}

// newStation starts one with these channels, as the entries of a mapping in YAML.
func newStation(t *testing.T, channels string) *station {
	t.Helper()
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	config := fmt.Sprintf("origin: {catalog: {max_age: 1s}, vod: {preset: veryfast}, channels: {%s}}", channels)
	return &station{served.Start(t, served.Options{Weir: os.Getenv(tier.BinaryKey), Config: config, OnlyWarnings: true}), t}
}

func (s *station) run(cmd *exec.Cmd) {
	s.t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", cmd, err, out)
	}
}

// publisher returns an encoder that pushes a source to a channel by RTMP.
func (s *station) publisher(from source, channel string, options ...string) *exec.Cmd {
	s.t.Helper()
	key, err := s.API.AddPublisher(s.t.Context(), api.PublisherRequest{Name: channel + "-" + strings.ToLower(from.String()), Channels: []string{channel}})
	must(s.t, err)
	return from.encoder(true, append(options, "-f", "flv", s.RTMP+"/live/"+key.Secret)...)
}

// addVideo has weir encode so many seconds of a source.
func (s *station) addVideo(name string, from source, seconds int, flags ...string) {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), name+".mp4")
	s.run(from.encoder(false, "-t", fmt.Sprint(seconds), file))
	s.run(s.Command(append([]string{"vod", "add", file}, flags...)...))
}

// awaitWindow waits until a channel has been on air for longer than a player may stall.
func (s *station) awaitWindow(channel string) {
	s.t.Helper()
	s.awaitSegments(channel, 13)
}

// awaitSegments waits until a channel lists so many segments.
func (s *station) awaitSegments(channel string, n uint64) {
	s.t.Helper()
	tier.Await(s.t, "the window of "+channel, func() error {
		c, err := s.API.Channel(s.t.Context(), channel)
		if err != nil || len(c.Renditions) == 0 || c.Renditions[0].Last+1 < c.Renditions[0].First+n {
			return fmt.Errorf("%+v: %v", c.Renditions, err)
		}
		return nil
	})
}

// awaitStandby waits until a channel's second input is ready to take over.
func (s *station) awaitStandby(channel string) {
	s.t.Helper()
	tier.Await(s.t, "the backup of "+channel, func() error {
		c, err := s.API.Channel(s.t.Context(), channel)
		if err != nil || c.Encoder.Inputs[1].State != "ready" {
			return fmt.Errorf("%+v: %v", c.Encoder, err)
		}
		return nil
	})
}

// A title is a channel, a span of one, or a video.
type title struct {
	channel, video string
	from, to       time.Time // of a span; a start-over has no end
}

// url returns what weir hands out for a device. Apps get it from the M3U list, and the others from a link.
func (s *station) url(t *testing.T, of title, d device) (url string) {
	t.Helper()
	link, err := s.API.MakeLink(t.Context(), api.LinkRequest{Channel: of.channel, Video: of.video})
	must(t, err)
	switch d.file {
	case forApps:
		url = listed(t, link.URLs.M3U, of)
	case hls:
		url = of.below(link.URLs.HLS)
	case dash:
		url = of.below(link.URLs.DASH)
	case simple:
		url = strings.TrimSuffix(link.URLs.DASH, dash) + simple
	}
	dir, file := path.Split(url)
	if *otherFile != "" {
		return dir + *otherFile
	}
	if file != d.file {
		t.Errorf("weir hands out %s, and the table says %s", file, d.file)
	}
	return url
}

// below puts a span into a channel's URL, as the manual says.
func (of title) below(url string) string {
	if of.from.IsZero() {
		return url
	}
	const layout = "20060102T150405Z"
	dir, file := path.Split(url)
	if of.to.IsZero() {
		return fmt.Sprintf("%s@%s/%s", dir, of.from.UTC().Format(layout), file)
	}
	return fmt.Sprintf("%s@%s-%s/%s", dir, of.from.UTC().Format(layout), of.to.UTC().Format(layout), file)
}

// listed returns the URL that an app takes from an M3U list with one entry.
func listed(t *testing.T, list string, of title) (url string) {
	t.Helper()
	entry := regexp.MustCompile(`(?m)^(http.*)$`)
	if !of.from.IsZero() {
		entry = regexp.MustCompile(`catchup-source="(.*?)"`)
	}
	tier.Await(t, "the M3U list", func() error {
		resp, err := http.Get(list)
		must(t, err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		must(t, err)
		found := entry.FindSubmatch(text)
		if found == nil {
			return fmt.Errorf("%s: %s", resp.Status, text)
		}
		url = string(found[1])
		return nil
	})
	return strings.NewReplacer("{utc}", fmt.Sprint(of.from.Unix()), "{utcend}", fmt.Sprint(of.to.Unix())).Replace(url)
}
