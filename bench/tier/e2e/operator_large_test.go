package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"weir/internal/api"
)

// serveLargeCluster returns the URL of a proxy before e2's admin listener, through which the page sees
// 1,000 channels. The edge reads them from a made-up origin; the proxy makes up their viewers, and plays
// news for all of them. To the edge, a browser behind the proxy is on another machine.
func serveLargeCluster(t *testing.T, h *house) string {
	answer := func(mux *http.ServeMux, path string, f func() any) {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(f())
		})
	}
	serve := func(h http.Handler) string {
		s := httptest.NewServer(h)
		t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
		return s.URL
	}
	origin := http.NewServeMux()
	answer(origin, api.ChannelsPath, largeChannels)
	h.setAdminKeys("e2", "origins: ["+serve(origin)+"], origin_token_file: origin.token")

	edge, err := url.Parse(h.admin["e2"])
	if err != nil {
		t.Fatal(err)
	}
	proxy, front := httputil.NewSingleHostReverseProxy(edge), http.NewServeMux()
	proxy.ErrorLog = log.New(io.Discard, "", 0) // the page cancels requests
	front.Handle("/", proxy)
	front.HandleFunc("/page/live/{channel}/{file...}", func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = "/page/live/news/" + r.PathValue("file")
		proxy.ServeHTTP(w, r)
	})
	answer(front, "/api/v1/viewers", largeAudience)
	answer(front, "/api/v1/viewers/history", func() any {
		viewers := make([]int, 360)
		for i := range viewers {
			viewers[i] = int(float64(largeViewers()) * (0.35 + 0.65/(1+math.Exp(float64(200-i)/18)) + 0.006*math.Sin(float64(i)/5)))
		}
		return map[string]any{"step": 10, "start": time.Now().Add(-time.Hour), "viewers": viewers}
	})
	return serve(front)
}

const largeCount = 1000

func largeName(i int) string {
	if first := []string{"final", "news", "tennis", "kids", "music", "weather", "parliament"}; i < len(first) {
		return first[i]
	}
	return fmt.Sprintf("local-%d", i)
}

func largeChannelViewers(i int) int { return 48_000 / (1 + i*i) }

func largeViewers() (n int) {
	for i := range largeCount {
		n += largeChannelViewers(i)
	}
	return n
}

func largeChannels() any {
	var out api.Channels
	for i := range largeCount {
		c := api.Channel{Name: largeName(i), State: api.Live, LastPush: time.Now(), TargetDuration: api.Seconds(2 * time.Second), Bytes: 40 << 20}
		for j, name := range []string{"1080p", "720p", "360p", "audio"} {
			c.Renditions = append(c.Renditions, api.Rendition{Name: name, Codecs: "avc1.640028", Average: 6_000_000 >> (2 * j), Latency: api.Seconds(time.Second), Dead: i == 4 && j == 1})
		}
		if i%3 == 0 {
			c.Encoder = &api.Encoder{State: "on_air", Since: time.Now().Add(-3 * time.Hour), FPS: 50, Speed: 1, Inputs: []api.Input{{Input: "srt://studio.example:9000", State: "on_air"}}}
		}
		if i == 6 {
			c.LastPush, c.Encoder.State, c.Encoder.Error = time.Now().Add(-time.Minute), "failing", pageMarkup
		}
		out.Channels = append(out.Channels, c)
	}
	return out
}

// largeAudience has a quarter of tennis stall on e2.
func largeAudience() any {
	type object = map[string]any
	part := func(key, name string, viewers, stalling int) object {
		return object{key: name, "viewers": viewers, "exact": viewers < 1000, "quality": object{"reporting": viewers, "stalling": stalling, "stalled": stalling, "watched": 60 * viewers,
			"starts": viewers, "slow_starts": viewers / 40, "first_frame": 0.9, "bitrate": 4.2e6, "latency": 6.1}}
	}
	split := func(key, name string, viewers, onE1, onE2 int) object {
		o := part(key, name, viewers, onE1+onE2)
		o["edges"] = []object{part("edge", "e1", viewers/2, onE1), part("edge", "e2", viewers-viewers/2, onE2)}
		return o
	}
	var channels []object
	for i := range largeCount {
		n := largeChannelViewers(i)
		c := split("channel", largeName(i), n, n/900, n/700)
		if i == 2 {
			c = split("channel", largeName(i), n, n/900, n/8)
		}
		c["renditions"], c["countries"] = object{"1080p": n / 2, "720p": n / 3, "360p": n / 6}, object{"DE": n / 2, "AT": n / 4, "CH": n / 4}
		channels = append(channels, c)
	}
	all := split("at", time.Now().Format(time.RFC3339Nano), largeViewers(), 100, 1320)
	all["channels"] = channels
	all["networks"] = []object{split("network", "198.51.0.0/16", 5200, 8, 1190), split("network", "203.0.0.0/16", 31_000, 42, 37), split("network", "2001:db8::/32", 9000, 0, 0)}
	all["errors"] = []object{{"at": time.Now(), "edge": "e2", "channel": "tennis", "network": "198.51.0.0/16", "code": "fragLoadTimeOut"}}
	return all
}
