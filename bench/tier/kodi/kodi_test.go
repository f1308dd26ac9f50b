package kodi

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

var encode = fmt.Sprintf("-f lavfi -i nullsrc=s=4x4:r=10,geq=lum='%d+mod(floor(T),%d)':cb=128:cr=128,scale=160:90,setsar=1 -f lavfi -i sine=r=16000 "+
	"-threads 1 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 10 -c:a aac -aac_coder fast ", darkest, period)

var liveURL = regexp.MustCompile(`^/live/ann/secret/\d+\.ts$`)

func ffmpeg(options string, more ...string) *exec.Cmd {
	return exec.Command("ffmpeg", append(strings.Fields("-nostdin -v error "+options), more...)...)
}

// A witness stands between Kodi and weir, and notes what weir has delivered.
type witness struct {
	mu    sync.Mutex
	paths []string
}

func (w *witness) note(resp *http.Response) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if resp.Request.Method == http.MethodGet && resp.StatusCode < 300 {
		w.paths = append(w.paths, resp.Request.URL.RequestURI())
	}
	return nil
}

// take returns the paths since its last call.
func (w *witness) take() (all []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	all, w.paths = w.paths, nil
	return all
}

// A broadcast is a programme as Kodi has read it from the EPG.
type broadcast struct {
	Broadcastid      int
	Title, Starttime string
}

type channel struct {
	Channelid    int
	Label        string
	Hasarchive   bool
	Broadcastnow broadcast
}

// A subscriber gives Kodi the list of get.php. Kodi shows their channels with the EPG, plays live MPEG-TS and catch-up, and
// pauses and starts over on a scheduled channel.
func TestKodiPlaysLiveAndCatchUpAsASubscriber(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "kodi", "Xvfb", "ffmpeg")
	ctx := t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	n := served.Start(t, served.Options{Weir: os.Getenv(tier.BinaryKey), Config: `
edge: {xtream: {serve: true}}
origin:
  catalog: {max_age: 1s}
  vod: {preset: ultrafast, ladder: [90p], segment: 2s}
  channels: {news: {number: 1, target_duration: 1s, stall: 10m}, premium: {}}
`})
	key, err := n.API.AddPublisher(ctx, api.PublisherRequest{Name: "studio", Channels: []string{"news"}})
	must(key, err)
	start := time.Now().Truncate(time.Second).Add(5 * time.Second)
	tier.Launch(t, ffmpeg("-re "+encode+"-f hls -hls_time 1 -method PUT", n.Ingest+"/ingest/k/"+key.Secret+"/news/index.m3u8"))
	file := filepath.Join(t.TempDir(), "sintel.mp4")
	for _, cmd := range []*exec.Cmd{ffmpeg(encode+fmt.Sprint("-t ", period), file), n.Command("vod", "add", file), n.Command("schedule", "set", "cinema", "sintel", "--dvr", "1h")} {
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", cmd, err, out)
		}
	}
	must(n.API.AddProgrammes(ctx, "news", api.Programme{Title: "At Eight", Start: start, End: start.Add(time.Hour)}))
	must(n.API.Package(ctx, http.MethodPut, "basic", object{"channels": []string{"news", "cinema"}}))
	must(n.API.Subscriber(ctx, http.MethodPut, "ann", api.SubscriberRequest{Password: new("secret"), Packages: &[]string{"basic"}, Streams: new(1)}))

	viewers, err := url.Parse(n.Viewers)
	must(viewers, err)
	w, proxy := &witness{}, httputil.NewSingleHostReverseProxy(viewers)
	proxy.ModifyResponse, proxy.FlushInterval = w.note, -1
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	get := func(path string) string {
		resp, err := http.Get(n.Viewers + path)
		must(resp, err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		must(text, err)
		return string(text)
	}
	const login = "?username=ann&password=secret"
	tier.Await(t, "the subscriber's list and EPG", func() error {
		if text := get("/get.php"+login) + get("/xmltv.php"+login); strings.Count(text, "#EXTINF") != 2 || !strings.Contains(text, "At Eight") || !strings.Contains(text, ">sintel</title>") {
			return fmt.Errorf("%.2000s", text)
		}
		return nil
	})

	k := startKodi(t, front.URL+"/get.php"+strings.ReplaceAll(login, "&", "&amp;"))
	var list struct{ Channels []channel }
	tier.Await(t, "the subscriber's channels", func() error {
		if err := k.Call("PVR.GetChannels", object{"channelgroupid": "alltv", "properties": []string{"hasarchive"}}, &list); len(list.Channels) != 2 {
			return fmt.Errorf("%+v: %v", list, err)
		}
		return nil
	})
	slices.SortFunc(list.Channels, func(a, b channel) int { return strings.Compare(a.Label, b.Label) })
	cinema, news := list.Channels[0], list.Channels[1]

	// startOver has Kodi play the running programme of a channel from its start, once that is published.
	startOver := func(c channel, title string, published time.Duration) {
		t.Helper()
		var found struct{ Channeldetails channel }
		tier.Await(t, title+" in Kodi's EPG", func() error {
			k.Must("PVR.GetChannelDetails", object{"channelid": c.Channelid, "properties": []string{"hasarchive", "broadcastnow"}}, &found)
			c = found.Channeldetails
			if start, err := time.Parse(time.DateTime, c.Broadcastnow.Starttime); err != nil || time.Since(start) < published || !c.Hasarchive || c.Broadcastnow.Title != title ||
				c.Broadcastnow.Broadcastid <= 0 { // it has none until Kodi has saved it
				return fmt.Errorf("%+v", c)
			}
			return nil
		})
		k.Must("Player.Open", object{"item": object{"broadcastid": c.Broadcastnow.Broadcastid}}, nil)
		// Kodi shows nothing for ten seconds while it waits for an audio device.
		if first, _ := k.playsOn(); first > 20 {
			t.Errorf("%s starts over at %d s", title, first)
		}
		k.stop()
	}

	k.Must("Player.Open", object{"item": object{"channelid": news.Channelid}}, nil)
	k.playsOn()
	k.stop()
	if paths := w.take(); !slices.ContainsFunc(paths, liveURL.MatchString) {
		t.Errorf("Kodi has not played MPEG-TS: %q", paths)
	}
	startOver(news, "At Eight", 30*time.Second)
	startOver(cinema, "sintel", time.Minute)

	k.Must("Player.Open", object{"item": object{"channelid": cinema.Channelid}}, nil)
	_, paused := k.playsOn()
	k.Must("Player.PlayPause", object{"playerid": 1, "play": false}, nil)
	time.Sleep(time.Minute) // the viewer is away; after a shorter pause Kodi only plays on from its buffer
	w.take()
	k.Must("Player.PlayPause", object{"playerid": 1, "play": true}, nil)
	var requests []string
	tier.Await(t, "Kodi's request for catch-up", func() error {
		requests = append(requests, w.take()...)
		if len(requests) == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	// Kodi takes the live stream for the clock's time, so it skips as much as the channel is behind that.
	resumed, _ := k.playsOn()
	requests = append(requests, w.take()...)
	t.Logf("paused at %d s, resumed at %d s", paused, resumed)
	if moved := distance(paused, resumed); moved < -2 || moved > 55 || slices.ContainsFunc(requests, liveURL.MatchString) {
		t.Errorf("Kodi has not resumed there, or has gone back to the live stream: %q", requests)
	}
}
