package node

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/protocol/api"
	"weir/node/config"
)

// startServe runs weir serve with its defaults, on ports of its own, with the tokens of ann and bob.
func startServe(t *testing.T, change func(*config.Serve)) *running {
	t.Helper()
	flags := []config.Flag{{Key: "state", Values: []string{t.TempDir()}}, {Key: "origin.store.keep_free", Values: []string{"16MiB"}}}
	for _, port := range []string{"http", "rtmp", "srt", "ingest", "admin"} {
		flags = append(flags, config.Flag{Key: "ports." + port, Values: []string{"127.0.0.1:0"}})
	}
	for i := range flags {
		flags[i].Name = "--flag"
	}
	c, _, err := config.CheckServe("", flags...)
	if err != nil {
		t.Fatal(err)
	}
	c.Edge.Admin.Tokens = namedTokens()
	c.Edge.Overload.ProcessorPercent = 0 // the test and all its nodes are one process
	change(c)
	log, reg := new(record), prometheus.NewRegistry()
	n, err := NewServe(Options[config.Serve]{Config: c, Log: log.logger(), Registry: reg})
	if err != nil {
		t.Fatal(err)
	}
	return start(t, n, log, reg)
}

// With a domain, the Internet reaches the admin listener. It learns only whether the node is ready.
func TestServeShowsOtherMachinesNothingWithoutAToken(t *testing.T) {
	t.Parallel()
	n := startServe(t, func(*config.Serve) {})
	afar := []string{"X-Forwarded-For", "192.0.2.7"}
	reader := append([]string{"Authorization", "Bearer " + readerSecret}, afar...)
	f := func(path string, header []string, want int, text string, shown bool) {
		t.Helper()
		if status, body := ask(t, "GET", "http://"+n.Addrs().Admin+path, header...); status != want || strings.Contains(body, text) != shown {
			t.Errorf("%s with %q: %d %.300s, want %d, and %s shown: %v", path, header, status, body, want, text, shown)
		}
	}
	f("/metrics", afar, 401, "weir_", false)
	f("/-/ready", afar, 200, "store", false)
	f("/-/ready", afar, 200, "ready", true)
	f("/-/healthy", afar, 200, "healthy", true)
	for _, header := range [][]string{nil, reader} {
		f("/metrics", header, 200, "weir_", true)
		f("/-/ready", header, 200, "store", true)
	}
}

// An operator who has not chosen store.max learns that it shortens the DVR: where they set a DVR, and in the status.
func TestTheDefaultBoundOfServeIsReported(t *testing.T) {
	t.Parallel()
	n := startServe(t, func(c *config.Serve) { c.Origin.Store.Max, c.Origin.Ingest.RequireKey = 1000, false })
	for dvr, warns := range map[string]bool{"2h": false, "7d": true} {
		called[api.Channel](t, n, 200, "PUT", api.ChannelsPath+"/sport/encoder", `{"input": [], "dvr": "`+dvr+`"}`)
		all := called[api.Definition](t, n, 200, "GET", api.ChannelsPath+"/sport/encoder", "").Warnings
		if strings.Contains(strings.Join(all, ""), "origin.store.max") != warns {
			t.Errorf("dvr %s: %q", dvr, all)
		}
	}
	warns := func() bool {
		_, body := ask(t, "GET", "http://"+n.Addrs().Admin+"/-/ready")
		return strings.Contains(body, "origin.store.max")
	}
	if warns() {
		t.Error("an empty store is reported as full")
	}
	pushClip(t, n.Addrs().Ingest, "", "news")
	eventually(t, "the status says that the DVR is cut", warns)
}

// The edge has a live segment from its own origin without a copy, and still counts it as fetched.
func TestServeSendsNoSegmentOverLoopback(t *testing.T) {
	t.Parallel()
	n := startServe(t, func(c *config.Serve) {
		c.Origin.Ingest.RequireKey = false
		c.Edge.Tokens = config.DefaultEdge().Tokens
		c.Origin.Store.Dir = "" // so that the segments stay in memory
	})
	pushClip(t, n.Addrs().Ingest, "", "news")
	url, body := "http://"+n.Addrs().Viewers+"/live/news/index.m3u8", ""
	eventually(t, "the channel is published", func() bool {
		_, body = ask(t, "GET", url)
		return strings.HasPrefix(body, "#EXTM3U")
	})
	firstURI := regexp.MustCompile(`(?m)^[^#\s]\S+`)
	for strings.HasPrefix(body, "#EXTM3U") {
		url = url[:strings.LastIndex(url, "/")+1] + firstURI.FindString(body)
		_, body = ask(t, "GET", url)
	}
	if segment, err := os.ReadFile("../bench/clip/144p/0.m4s"); body != string(segment) {
		t.Fatalf("%s: %.200q (%v)", url, body, err)
	}
	fetched := n.counter(t, "weir_upstream_response_bytes_total")
	sent := n.counter(t, "weir_http_response_bytes_total", "listener", "origin")
	if size := float64(len(body)); fetched < size || sent >= size {
		t.Errorf("the edge has fetched %v bytes, and the origin has sent %v", fetched, sent)
	}
}
