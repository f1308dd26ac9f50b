package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quic-go/quic-go/http3"

	"weir/bench/tier"
)

// serviceWithChannel starts a service with the channel tv, and returns the directory of its playlists.
func serviceWithChannel(t *testing.T, flags ...string) (first *member, channel string) {
	first = newMember(t).start(append([]string{"serve"}, flags...)...)
	first.do("channel", "add", "tv", "--input", "test:160x90@10", "--set", "preset=ultrafast", "--set", "target_duration=1s")
	channel = strings.TrimSuffix(first.link(), "playlist.m3u") + "live/tv/"
	first.serves(channel+"index.m3u8", "#EXT-X-STREAM-INF")
	return first, channel
}

// A box watches endless MPEG-TS.
type box struct {
	*member
	body io.ReadCloser
}

func (m *member) tuneIn(channel string) box {
	m.Helper()
	return m.tuneInBy(http.DefaultTransport, "http://"+m.address("viewers")+channel)
}

func (m *member) tuneInBy(transport http.RoundTripper, channel string) box {
	m.Helper()
	resp, err := (&http.Client{Transport: transport}).Get(channel + "index.ts?weir_via=0-0-0") // it is handed on no further
	m.must(err)
	m.Cleanup(func() { resp.Body.Close() })
	if resp.StatusCode != http.StatusOK {
		m.Fatalf("index.ts: %s", resp.Status)
	}
	return box{m, resp.Body}
}

// playsOn fails unless the edge still has the stream, and no other viewer.
func (b box) playsOn() {
	b.Helper()
	b.says("1 viewer left (1 on endless MPEG-TS)", "cluster", "status")
	b.until(`weir_edge_remaining_viewers{reason="endless"} 1`, func() string { return b.get("admin", "/metrics") })
	b.keepsReading()
}

// keepsReading fails unless the edge sends more than the buffers on the way have held.
func (b box) keepsReading() {
	b.Helper()
	for began := time.Now(); time.Since(began) < 2*time.Second; {
		if _, err := io.CopyN(io.Discard, b.body, 188); err != nil {
			b.Errorf("the stream has ended: %v", err)
			return
		}
	}
}

// IPTV viewers watch on through a drain of the only edge, and a script learns when the last one has gone.
func TestADrainCutsNothingAndWaitsUntilTheEdgeIsEmpty(t *testing.T) {
	tier.Long(t)
	first, channel := serviceWithChannel(t)
	viewer := first.tuneIn(channel)
	code, out, errs := first.try("cluster", "drain", "--wait", "3s")
	if code != 1 || !strings.Contains(out, "1 on endless MPEG-TS") || !containsAll(errs, []string{"no other edge", "waiting for", "is not empty after 3s"}) {
		t.Fatalf("%d %s%s", code, out, errs)
	}
	viewer.playsOn()
	late := first.tuneIn(channel)
	first.says("2 on endless MPEG-TS", "cluster", "status")
	viewer.body.Close()
	late.body.Close()
	if out := first.do("cluster", "drain", "--wait", "1m"); !strings.Contains(out, "has no viewers left") {
		t.Error(out)
	}
}

// A balancer of connections can move a player away from a drained edge, while endless MPEG-TS runs on over each version of
// HTTP. It does so through the wait of a stop too.
func TestADrainedEdgeHasPlayersConnectAnew(t *testing.T) {
	tier.Long(t)
	config := configWithCertificate(newMember(t), "first", "")
	if err := os.WriteFile(config, []byte("edge: {tls: {cert_file: tls.pem, key_file: tls.key, http3: true}, drain: {wait: 1h}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	first, channel := serviceWithChannel(t, "--config", config, "--https=127.0.0.1:0")
	secure := "https://" + first.address("viewers_tls") + channel
	quic := &http3.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer quic.Close()
	viewers := []box{
		first.tuneIn(channel),
		first.tuneInBy(&http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, secure),
		first.tuneInBy(quic, secure),
	}
	var dials atomic.Int32
	player := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		dials.Add(1)
		return new(net.Dialer).DialContext(ctx, network, address)
	}}}
	defer player.CloseIdleConnections()
	// lastURI loads a playlist or a segment, and returns the last URI in it.
	lastURI := func(of *url.URL) *url.URL {
		resp, err := player.Get(of.String())
		first.must(err)
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		first.must(err)
		if resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s: %s", of, resp.Status, text)
		}
		last := of
		for line := range strings.Lines(string(text)) {
			if uri, err := of.Parse(strings.TrimSpace(line)); err == nil && line[0] != '#' && line != "\n" {
				last = uri
			}
		}
		return last
	}
	own := strings.TrimSuffix(first.link(), "playlist.m3u")
	first.serves(own+"live/tv/90p/steady.m3u8", "#EXTINF") // the channel has only just begun
	media := lastURI(&url.URL{Scheme: "http", Host: first.address("viewers"), Path: own + "live/tv/steady.m3u8"})
	lastURI(lastURI(media))
	if out := first.do("cluster", "drain"); !strings.Contains(out, "1 with a playlist here") || dials.Load() != 1 {
		t.Fatalf("after %d connections: %s", dials.Load(), out)
	}
	first.until("2 connections", func() string {
		lastURI(lastURI(media))
		return fmt.Sprint(dials.Load(), " connections")
	})
	first.must(first.cmd.Process.Signal(syscall.SIGTERM))
	first.log.await(t, "waiting for viewers")
	var all sync.WaitGroup
	for _, v := range viewers {
		all.Go(v.keepsReading)
	}
	all.Wait()
	first.says("3 on endless MPEG-TS", "cluster", "status")
	for _, v := range viewers {
		v.body.Close()
	}
	first.log.await(t, "msg=stopped")
}

// An autoscaler's shutdown waits for a viewer who cannot move, and no longer.
func TestAnAutoscaledEdgeStopsWhenItIsEmpty(t *testing.T) {
	tier.Long(t)
	first, channel := serviceWithChannel(t)
	edge := newMember(t).start("join", first.invite("edge", "--reusable"), "--name", "peak")
	edge.serves(channel+"index.m3u8?weir_via=0-0-0", "#EXT-X-STREAM-INF")
	first.until("only autoscaled edges are left", func() string { return fmt.Sprint(first.try("cluster", "drain")) })
	first.do("cluster", "undrain")

	viewer := edge.tuneIn(channel)
	edge.must(edge.cmd.Process.Signal(syscall.SIGTERM))
	edge.log.await(t, "waiting for viewers")
	viewer.playsOn()
	first.says("1 on endless MPEG-TS", "cluster", "status")
	viewer.body.Close()
	<-edge.ended
	if log := edge.log.String(); strings.Contains(log, "cut off") {
		t.Error(log)
	}
}

// A machine that leaves serves its viewers until the deadline, and the operator learns who was cut off.
func TestLeavingWaitsForViewersUntilItsDeadline(t *testing.T) {
	tier.Long(t)
	first, channel := serviceWithChannel(t)
	edge := newMember(t).start("join", first.invite("edge", "--reusable"), "--name", "peak")
	edge.serves(channel+"index.m3u8?weir_via=0-0-0", "#EXT-X-STREAM-INF")
	first.says("peak", "cluster", "status")
	edge.tuneIn(channel)
	code, out, errs := first.try("leave", "peak", "--yes", "--wait", "3s")
	if code != exitOK || !containsAll(errs, []string{"waiting for peak", "after 3s", "1 on endless MPEG-TS"}) {
		t.Fatalf("%d %s%s", code, out, errs)
	}
	edge.exitsAsLeft()
	if log := edge.log.String(); strings.Contains(log, "waiting for viewers") {
		t.Errorf("it has waited again, without access to the origins:\n%s", log)
	}
}

// The page and scripts remove a machine by the API, which waits for its viewers too, and for no longer than they stay.
func TestARemovalByTheAPIWaitsForViewers(t *testing.T) {
	tier.Long(t)
	first, channel := serviceWithChannel(t)
	edge := newMember(t).start("join", first.invite("edge"), "--name", "peak")
	edge.serves(channel+"index.m3u8?weir_via=0-0-0", "#EXT-X-STREAM-INF")
	first.says("peak", "cluster", "status")
	viewer := edge.tuneIn(channel)
	token := first.secret("admin.token")
	remove := func(query string) <-chan string {
		req, err := http.NewRequest(http.MethodDelete, "http://"+first.address("admin")+"/api/v1/membership/peak"+query, nil)
		first.must(err)
		req.Header.Set("Authorization", "Bearer "+token)
		status := make(chan string, 1)
		go func() {
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				status <- err.Error()
				return
			}
			resp.Body.Close()
			status <- resp.Status
		}()
		return status
	}
	if status := <-remove("?wait=soon"); status != "400 Bad Request" {
		t.Fatal(status)
	}
	removal := remove("")
	viewer.playsOn()
	first.do("cluster", "undrain", "peak")
	if status := <-removal; status != "409 Conflict" {
		t.Fatalf("after an undrain: %s", status)
	}
	removal = remove("?wait=3600")
	viewer.playsOn()
	viewer.body.Close()
	if status := <-removal; status != "200 OK" {
		t.Fatal(status)
	}
	edge.exitsAsLeft()
}

// A load balancer has an edge for its viewers, however many the operator drains.
func TestTheLastEdgesOfAClusterPassHealthChecksWhileDrained(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	responds := func(m *member, status string) {
		t.Helper()
		m.until(status, func() string { return m.get("admin", "/-/ready") })
	}
	first.do("cluster", "drain")
	responds(first, "503 Service Unavailable")
	first.do("cluster", "undrain")

	edge := newMember(t).start("join", first.invite("edge"), "--name", "second")
	first.says("second", "cluster", "status")
	first.do("cluster", "drain")
	responds(first, "503 Service Unavailable")
	edge.says("no other edge is in service", "cluster", "drain")
	responds(first, "200 OK")
	responds(edge, "200 OK")
	first.says("no other edge can take its viewers", "status")
	edge.do("cluster", "undrain")
	responds(first, "503 Service Unavailable")
	edge.stop()
	responds(first, "200 OK")
}

// An edge is not empty while the player of a file has no request open.
func TestADrainWaitsForTheViewerOfAFile(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	film := filepath.Join(t.TempDir(), "film.mp4")
	first.must(exec.Command("ffmpeg", append(strings.Fields("-v error -f lavfi -i testsrc2=size=160x90:d=2 -preset ultrafast -pix_fmt yuv420p"), film)...).Run())
	first.do("vod", "add", film)
	file := strings.TrimSuffix(first.link(), "playlist.m3u") + "vod/film/video.mp4"
	first.serves(file, "ftyp")
	first.refuses("is not empty after 2s", "cluster", "drain", "--wait", "2s")
	first.says("1 viewer left (1 on a video as one file)", "cluster", "status")
	first.serves(file, "ftyp")
}
