package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/bench/tier"
)

// watchedEdge returns an edge on which players report on 100 channels, and a function that scrapes it and returns the
// compressed size.
func watchedEdge(t testing.TB) (e *running, scrape func() int64) {
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		_, _ = io.WriteString(w, "media")
	}))
	t.Cleanup(origin.Close)
	e = startEdge(t, edgeConfig(origin.URL))
	for i := range 300 {
		url := fmt.Sprintf("http://%s/live/channel%d/720p/1.m4s?CMCD=br%%3D%d,bs,bsd%%3D%[3]d,ltc%%3D%[3]d,msd%%3D%[3]d,sid%%3D%%22%[3]d%%22", e.Addrs().Viewers, i%100, 1+37*i)
		if code, _, err := try("GET", url); code != 200 {
			t.Fatal(code, err)
		}
	}
	return e, func() int64 {
		req, _ := http.NewRequest("GET", "http://"+e.Addrs().Admin+"/metrics", nil)
		req.Header.Set("Accept-Encoding", "gzip")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		n, _ := io.Copy(io.Discard, resp.Body)
		return n
	}
}

// An edge counts viewers without any setting, warns of nothing, and its scrape stays small.
func TestViewersOfAHundredChannelsAreInASmallScrape(t *testing.T) {
	tier.Long(t)
	e, scrape := watchedEdge(t)
	eventually(t, "the viewers are counted", func() bool {
		_, text, _ := try("GET", "http://"+e.Addrs().Admin+"/metrics")
		return strings.Contains(text, `weir_viewers{channel="channel99"} 3`) && strings.Contains(text, `weir_player_stalls_total{channel="channel99"} 3`)
	})
	if n := scrape(); n > 300_000 {
		t.Errorf("%d bytes", n)
	}
	if log := e.log.String(); strings.Contains(log, "countr") {
		t.Error(log)
	}
}

func BenchmarkScrapeOfAHundredChannels(b *testing.B) {
	_, scrape := watchedEdge(b)
	size := scrape()
	for b.Loop() {
		scrape()
	}
	b.ReportMetric(float64(size), "B/scrape")
}
