package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/internal/fixture/nginxcdn"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// The match has 5 Mbit/s, and its subscribers need five times the edge's bandwidth.
const (
	matchSubscribers = 200
	matchBitrate     = 5e6
	matchBandwidth   = "25MB"
)

// A match is a channel of two renditions with separate audio, at an edge with nginx as its CDN.
type match struct {
	*offloaded
	links []string
}

func serveMatch(t *testing.T) *match {
	t.Helper()
	tier.Need(t, "ffmpeg")
	film := filepath.Join(t.TempDir(), "film")
	cbr := func(stream int, rate string) string {
		return fmt.Sprintf("-b:v:%d %s -maxrate:v:%[1]d %[2]s -bufsize:v:%[1]d %[2]s ", stream, rate)
	}
	args := strings.Fields("-nostdin -v error -f lavfi -i testsrc2=s=320x180:r=25:d=120 -f lavfi -i sine=r=48000 -shortest " +
		"-map 1:a -map 0:v -map 0:v -s:v:1 160x90 -c:a aac -c:v libx264 -preset ultrafast -x264-params nal-hrd=cbr -g 50 " +
		cbr(0, "4900k") + cbr(1, "1M") + "-f hls -hls_time 2 -hls_playlist_type vod -hls_segment_type fmp4 -master_pl_name index.m3u8")
	args = append(args, "-var_stream_map", "a:0,agroup:sound,default:yes v:0,agroup:sound v:1,agroup:sound", filepath.Join(film, "%v", "index.m3u8"))
	plays(t, start(t, "ffmpeg making a film", "ffmpeg", args...), time.Minute, false)

	n := served.Start(t, served.Options{Weir: weirBinary, Config: "edge: {overload: {bandwidth: " + matchBandwidth + "}}", OnlyWarnings: true})
	m := &match{offloaded: &offloaded{n, t, commandsOf(t, n), nginxcdn.For(t, n)}}
	m.weir("vod", "add", film)
	m.weir("schedule", "set", "match", "film")
	for i := range matchSubscribers {
		s, err := n.API.Subscriber(t.Context(), http.MethodPut, fmt.Sprint("fan", i), api.SubscriberRequest{Streams: new(1)})
		if err != nil {
			t.Fatal(err)
		}
		m.links = append(m.links, strings.TrimSuffix(s.Link, "/"))
	}
	m.awaits(m.subscribe("last")+"/live/match/index.m3u8", "#EXTM3U")
	return m
}

// watch lets all subscribers arrive within ten seconds, and returns after half a minute. They
// reach the edge through a relay, which counts what it sends, with all headers.
func (m *match) watch(eachSecond func()) (r bench.Report, fromEdge int64) {
	var sent atomic.Int64
	var stats bench.Stats
	var all sync.WaitGroup
	edge := countingRelay(m.t, strings.TrimPrefix(m.Viewers, "http://"), &sent)
	ctx, cancel := context.WithTimeout(m.t.Context(), 30*time.Second)
	defer cancel()
	for i, link := range m.links {
		all.Go(func() {
			time.Sleep(time.Duration(i) * 10 * time.Second / matchSubscribers)
			client := &bench.Client{Edge: edge}
			defer client.Close()
			v, err := bench.NewViewer(bench.ViewerOptions{Clients: []*bench.Client{client}, Path: link + "/live/match/index.m3u8", Stats: &stats, Audio: true, CMCD: true})
			if err == nil {
				err = v.Play(ctx)
			}
			if err != nil {
				m.t.Error(err)
			}
		})
	}
	for ctx.Err() == nil {
		eachSecond()
		time.Sleep(time.Second)
	}
	all.Wait()
	r = stats.Report()
	if len(r.Failures)+len(r.Broken) > 0 || r.Stalls > 0 || r.Bytes < 20*matchSubscribers*matchBitrate/8 {
		m.t.Errorf("not all have played well in full quality: %+v", r)
	}
	return r, sent.Load()
}

func countingRelay(t *testing.T, to string, sent *atomic.Int64) *url.URL {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	relay := func(viewer net.Conn) {
		defer viewer.Close()
		edge, err := net.Dial("tcp", to)
		if err != nil {
			return // the viewer reports it
		}
		go func() {
			_, _ = io.Copy(edge, viewer)
			_ = edge.Close()
		}()
		_, _ = io.Copy(io.MultiWriter(viewer, byteCounter{sent}), edge)
	}
	go func() {
		for viewer, err := ln.Accept(); err == nil; viewer, err = ln.Accept() {
			go relay(viewer)
		}
	}()
	return &url.URL{Scheme: "http", Host: ln.Addr().String()}
}

type byteCounter struct{ *atomic.Int64 }

func (c byteCounter) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

func TestACDNCarriesNearlyAllBytesOfAMatch(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Edge)
	m := serveMatch(t)
	r, fromEdge := m.watch(func() {})
	pulled, estimated := m.nginx.Metric("weir_cdn_pulled_bytes_total"), m.nginx.Metric("weir_cdn_estimated_bytes_total")
	share := (float64(fromEdge) + pulled) / float64(r.Bytes)
	t.Logf("viewers have received %d bytes, of which weir estimates %.0f; it has sent %d to them and %.0f to the CDN, which is %.2f %%",
		r.Bytes, estimated, fromEdge, pulled, 100*share)
	if share > 0.02 {
		t.Error("more than 2 % of the bytes have left weir")
	}
}

func TestFiveTimesTheUplinkPlaysInFullQuality(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Edge)
	m := serveMatch(t)
	m.nginx.Set("--use", "overflow")
	tier.Await(t, "the setting", func() error {
		if all, err := m.API.CDNs(t.Context(), "", ""); err != nil || all.CDNs[0].Use != "overflow" {
			return fmt.Errorf("%+v, %v", all, err)
		}
		return nil
	})
	var lowered float64
	r, fromEdge := m.watch(func() { lowered = max(lowered, m.nginx.Metric("weir_edge_quality_steps")) })
	onCDN := m.nginx.Metric("weir_cdn_viewers")
	t.Logf("%.0f viewers are on the CDN, and the edge has sent %d of %d bytes", onCDN, fromEdge, r.Bytes)
	if lowered > 0 || onCDN < matchSubscribers*4/5 || fromEdge < r.Bytes/50 {
		t.Errorf("quality was lowered by %v steps, or the edge has not taken the first viewers and the CDN the rest", lowered)
	}
}
