package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A subscriber's app plays what its list names as HLS in MPEG-TS: a channel with aes-128 while its publisher leaves and
// returns with another size, the catch-up of that, and a video. When the video gets cbcs, the same URL leads to that.
func TestAnAppPlaysHLSInMPEGTS(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg")
	ctx := t.Context()
	s := &service{t: t, Node: served.Start(t, served.Options{Weir: weirBinary, Config: `
origin:
  catalog: {max_age: 1s}
  encoder: {hardware: "off"}
  vod: {preset: ultrafast, ladder: [90p]}
  channels: {news: {input: [publish], encryption: aes-128, target_duration: 1s, stall: 10m}}
`})}
	clip := filepath.Join(t.TempDir(), "clip.mp4")
	if out, err := smokeFFmpeg(smokeSource("", "160x90")+"-t 6", clip).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if out, err := s.Command("vod", "add", clip, "sintel").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	key, err := s.API.AddPublisher(ctx, api.PublisherRequest{Name: "studio", Channels: []string{"news"}})
	s.must(key, err)
	publish := func(size string) *process {
		return launch(t, "ffmpeg publishing", smokeFFmpeg(smokeSource("-re", size)+"-f flv", s.RTMP+"/live/"+key.Secret))
	}
	ann, err := s.API.Subscriber(ctx, http.MethodPut, "ann", api.SubscriberRequest{Password: new(annsPassword), Packages: &[]string{"all"}, Streams: new(20)})
	s.must(ann, err)
	s.link = s.Viewers + ann.Link[strings.Index(ann.Link, "/s/"):]
	news, sintel, began := s.link+"/live/news/ts.m3u8", s.link+"/vod/sintel/ts.m3u8", time.Now()
	publisher := publish("160x90")
	var list string
	variantOf := func(address string) (string, error) {
		top, err := get(ctx, address)
		if err != nil {
			return "", err
		}
		variant, err := url.JoinPath(address, "..", regexp.MustCompile(`(?m)^[^#\n].*`).FindString(top))
		if err != nil {
			return "", err
		}
		return get(ctx, variant)
	}
	eventually(t, smokeBound, "both titles in the list, and three segments", func() error {
		list, _ = get(ctx, s.link)
		media, err := variantOf(news)
		if !strings.Contains(list, "\n"+news+"\n") || !strings.Contains(list, "\n"+sintel+"\n") || strings.Count(media, ".ts\n") < 3 || !strings.Contains(media, "METHOD=AES-128") {
			return fmt.Errorf("%v\n%s\n%s", err, list, media)
		}
		return nil
	})

	// Without scaling, the bytes of a frame tell its size.
	const decode = " -map 0:v:0 -map 0:a:0 -autoscale 0 -fps_mode passthrough -flush_packets 1 -f framecrc -"
	shows := func(p *process, width, height int) bool {
		_, after, _ := strings.Cut(p.tail(4<<20), fmt.Sprintf(" %d, 0x", width*height*3/2))
		return strings.Count(after, fmt.Sprintf(" %d, 0x", width*height*3/2)) > 2*smokeRate && strings.Count(after, "\n1,") > 40
	}
	player := launch(t, "ffmpeg playing", smokeFFmpeg("-analyzeduration 500000 -i "+news+decode))
	awaitVideo := func(width, height int) {
		eventually(t, smokeBound, fmt.Sprintf("video of %dx%d with audio", width, height), func() error {
			if !shows(player, width, height) {
				return fmt.Errorf("the player says %s", player.tail(500))
			}
			return nil
		})
	}
	awaitVideo(160, 90)
	publisher.kill()
	publish("128x72")
	awaitVideo(128, 72)

	_, template, _ := strings.Cut(list, `catchup-source="`)
	template, _, _ = strings.Cut(template, `"`)
	catchUp := strings.NewReplacer("{utc}", fmt.Sprint(began.Unix()), "{utcend}", fmt.Sprint(began.Unix()+3600)).Replace(template)
	eventually(t, smokeBound, "the catch-up of both sizes", func() error {
		p := launch(t, "ffmpeg playing catch-up", smokeFFmpeg("-i "+catchUp+decode))
		if code := p.wait(smokeBound); code != 0 {
			t.Fatalf("exit code %d: %s", code, p.tail(500))
		} else if !shows(p, 160, 90) || !shows(p, 128, 72) {
			return fmt.Errorf("the player says %s", p.tail(500))
		}
		return nil
	})
	if media, err := variantOf(catchUp); !strings.HasSuffix(catchUp, "/ts.m3u8") || strings.Count(media, "#EXT-X-DISCONTINUITY\n") != 1 {
		t.Errorf("%s: %v\n%s", catchUp, err, media)
	}

	decodedAll(t, launch(t, "ffmpeg playing the video", smokeFFmpeg("-xerror -i "+sintel+decode)), 6*smokeRate)
	s.must(s.API.SetEncryption(ctx, "videos", "sintel", "cbcs"))
	eventually(t, smokeBound, "the video in cbcs", func() error {
		if media, err := variantOf(sintel); !strings.Contains(media, "METHOD=SAMPLE-AES") || strings.Contains(media, ".ts\n") {
			return fmt.Errorf("%v %s", err, media)
		}
		return nil
	})
}
