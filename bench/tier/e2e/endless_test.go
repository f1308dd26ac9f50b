package e2e

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/fixture/testport"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/format/mpegts/streamtest"
)

// A receiver keeps what it receives of an endless stream, as a box would.
type receiver struct {
	process // only its output and its end
	resp    *http.Response
}

// request sends a GET over a protocol: HTTP/1.0, HTTP/1.1, or HTTP/2.0 for a URL with TLS.
func request(t *testing.T, protocol, address string) *http.Response {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Range", "bytes=0-") // as FFmpeg and Kodi send it
	var resp *http.Response
	if protocol == "HTTP/1.0" {
		var c net.Conn
		if c, err = net.Dial("tcp", req.Host); err == nil {
			t.Cleanup(func() { _ = c.Close() })
			fmt.Fprintf(c, "GET %s HTTP/1.0\r\n\r\n", req.URL.Path)
			resp, err = http.ReadResponse(bufio.NewReader(c), req)
		}
	} else {
		resp, err = (&http.Transport{ForceAttemptHTTP2: true, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}).RoundTrip(req)
	}
	if err != nil {
		t.Fatalf("%s: %v", protocol, err)
	}
	if protocol == "HTTP/1.0" && resp.TransferEncoding != nil || protocol != "HTTP/1.0" && resp.Proto != protocol {
		t.Fatalf("%s: the response is %s %v", protocol, resp.Proto, resp.TransferEncoding)
	}
	return resp
}

func receive(t *testing.T, protocol, address string) *receiver {
	t.Helper()
	r := &receiver{process: process{t: t, name: protocol, done: make(chan struct{})}, resp: request(t, protocol, address)}
	want := http.StatusOK
	if strings.Contains(address, "/@") && r.resp.ContentLength > 0 { // catch-up that is over has ranges
		want = http.StatusPartialContent
	}
	if r.resp.StatusCode != want || r.resp.Header.Get("Content-Type") != "video/mp2t" {
		text, _ := io.ReadAll(io.LimitReader(r.resp.Body, 500))
		t.Fatalf("%s: %s %q", protocol, r.resp.Status, text)
	}
	go func() { _, r.err = io.Copy(r, r.resp.Body); close(r.done) }()
	return r
}

// Write keeps the whole stream. A process drops output beyond a limit, which would cut a packet.
func (r *receiver) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.out.Write(b)
}

func (r *receiver) stream() string { return r.tail(math.MaxInt) }

func (r *receiver) verdict() streamtest.Verdict { return streamtest.Judge([]byte(r.stream())) }

// awaitFrames waits for so many more frames of video.
func (r *receiver) awaitFrames(n int) {
	r.t.Helper()
	n += r.verdict().Units[0x100]
	eventually(r.t, 20*time.Second, r.name+" receives frames", func() error {
		if v := r.verdict(); v.Units[0x100] < n && len(v.Faults) < 10 {
			return fmt.Errorf("%+v", v)
		}
		return nil
	})
}

// awaitEnd returns the error with which the stream has ended.
func (r *receiver) awaitEnd() error {
	r.t.Helper()
	select {
	case <-r.done:
	case <-time.After(patience(10 * time.Second)):
		r.t.Fatalf("the stream over %s does not end", r.name)
	}
	return r.err
}

func (r *receiver) isFlawless() streamtest.Verdict {
	r.t.Helper()
	v := r.verdict()
	if v.Faults != nil || v.Flagged > 0 || v.Units[0x101] == 0 {
		r.t.Errorf("%s: %+v", r.name, v)
	}
	return v
}

// decodes starts an FFmpeg that stops at the first error, and says nothing otherwise.
func decodes(t *testing.T, address string) *process {
	t.Helper()
	return launch(t, "ffmpeg playing", smokeFFmpeg("-xerror -err_detect explode -threads 1 -analyzeduration 500000 -i "+address+" -map 0 -enc_time_base:v 1:1000 -f null -"))
}

// evaluate returns the value of a JavaScript expression, or of its promise.
func evaluate[T any](b *browser, expression string) T {
	b.t.Helper()
	v, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		b.t.Fatal(err)
	}
	return v
}

// awaitTruth waits until a JavaScript expression is true. state is shown if it never is.
func (b *browser) awaitTruth(expression, state string) {
	b.t.Helper()
	eventually(b.t, 20*time.Second, expression, func() error {
		if !evaluate[bool](b, "!!("+expression+")") {
			return errors.New(evaluate[string](b, "JSON.stringify("+state+")"))
		}
		return nil
	})
}

// Boxes, FFmpeg and mpegts.js watch one stream while the encoder is killed and started again, one origin of the pair hangs,
// and then the other is killed. The edge's stop ends every stream cleanly.
func TestEndlessMPEGTSRunsOnThroughFailures(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	tier.Need(t, "ffmpeg")
	if _, err := os.Stat("judge-mpegts/node_modules/mpegts.js"); err != nil {
		t.Fatalf("mpegts.js is not installed (make deps): %v", err)
	}
	h := &house{t: t, dir: t.TempDir(), admin: map[string]string{}, nodes: map[string]*process{}}
	port := testport.Loopback(t, 12)
	run := func(kind, name, config string) {
		if config != "" {
			admin := port()
			h.admin[name] = "http://" + admin
			h.file(name+".yaml", config+"admin: {listen: "+admin+"}\n")
		}
		h.run(name, kind, "--config", filepath.Join(h.dir, name+".yaml"))
	}
	ready := func(name string) {
		h.eventually(20*time.Second, name+" ready", func() error { _, err := h.get(h.admin[name] + "/-/ready"); return err })
	}
	h.file("peer.key", "e2e-peer-key-0123456789abcdef0123456789abcdef\n")
	h.selfSigned("edges", "edges.example")
	views, ingests, peers := []string{port(), port()}, []string{port(), port()}, []string{port(), port()}
	for i, name := range []string{"o1", "o2"} {
		run("origin", name, fmt.Sprintf("listen: %s\ningest: {listen: %s}\npeer: {listen: %s, origins: [%s], key_file: peer.key}\n"+
			"channels: {defaults: {target_duration: 1s, window: 1m}}\n", views[i], ingests[i], peers[i], peers[1-i]))
	}
	plain, secure := port(), port()
	run("edge", "edge", fmt.Sprintf("listen: %s\ntls: {listen: %s, cert_file: edges.pem, key_file: edges.key}\norigins: [http://%s, http://%s]\ndrain: {delay: 0s}\n",
		plain, secure, views[0], views[1]))
	for name := range h.nodes {
		ready(name)
	}
	run("encode", "encoder", fmt.Sprintf("encoder: {origins: [http://%s, http://%s], hardware: off}\n"+
		"channels:\n  news: {input: \"test:160x90@25\", ladder: [90p], preset: ultrafast, target_duration: 1s, stall: 1m}\n", ingests[0], ingests[1]))
	address := "http://" + plain + "/live/news/index.ts"
	awaitListed(t, "http://"+views[0]+"/live/news/90p/index.m3u8", 6)
	h.eventually(20*time.Second, "the channel", func() error { _, err := h.get("http://" + plain + "/live/news/index.m3u8"); return err })

	if resp, err := http.Head(address); err != nil || resp.StatusCode != http.StatusOK || h.metric("edge", "weir_edge_endless_streams") != 0 {
		t.Errorf("HEAD: %v, %v", resp, err)
	}
	chunks := func() float64 {
		const sent = `weir_origin_answers_total{code_class="2xx",kind="segment"}`
		return h.metric("o1", sent) + h.metric("o2", sent)
	}
	boxes := []*receiver{receive(t, "HTTP/1.1", address), receive(t, "HTTP/1.0", address), receive(t, "HTTP/2.0", "https://"+secure+"/live/news/90p/index.ts")}
	for range 20 {
		boxes = append(boxes, receive(t, "HTTP/1.1", address))
	}
	boxes[0].awaitFrames(50)
	if n, segments := chunks(), h.metric("o1", "weir_origin_segments_total")/2; n == 0 || n > segments+1 || h.metric("edge", "weir_edge_endless_streams") != 23 {
		t.Errorf("origins sent %v chunks of %v segments to 23 viewers", n, segments)
	}
	alone := receive(t, "HTTP/1.1", "http://"+views[1]+"/live/news/index.ts")
	began := time.Now()
	plays(t, launch(t, "ffmpeg zapping", smokeFFmpeg("-i "+address+" -frames:v 1 -an -f null -")), smokeBound, true)
	tier.AtMost(t, "zapping: FFmpeg has started, shown a frame and ended after", time.Since(began), time.Second)
	ffmpeg := decodes(t, address)
	b := open(t, serve(t, http.FileServer(http.Dir("judge-mpegts")))+"/page.html?src="+url.QueryEscape(address))
	const state = "[weir, video.currentTime, video.buffered.length]"
	b.awaitTruth("weir.firstFrame", state)
	tier.AtMost(t, "zapping: seconds to the first frame in mpegts.js", evaluate[float64](b, "weir.firstFrame"), 1)

	h.nodes["encoder"].kill()
	run("encode", "encoder", "")
	h.eventually(20*time.Second, "the fill before the new encoder's media", func() error {
		if h.metric("o1", "weir_origin_segments_filled_total")+h.metric("o2", "weir_origin_segments_filled_total") == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	boxes[0].awaitFrames(50)
	alone.awaitFrames(25)
	alone.isFlawless()
	for i, harm := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		victim := h.nodes[fmt.Sprint("o", i+1)].cmd.Process
		began = time.Now()
		if err := victim.Signal(harm); err != nil {
			t.Fatal(err)
		}
		boxes[0].awaitFrames(50)
		tier.AtMost(t, fmt.Sprintf("2 s of media after an origin is %v", harm), time.Since(began), 6*time.Second)
		_ = victim.Signal(syscall.SIGCONT)
		if i == 0 {
			ready("o1")
			boxes[0].awaitFrames(50)
		}
	}
	b.awaitTruth(fmt.Sprintf("video.getVideoPlaybackQuality().totalVideoFrames > 100 && video.buffered.end(video.buffered.length-1) - video.currentTime < %d", 4+3*busy), state)
	b.awaitTruth(fmt.Sprintf("video.currentTime > %f", evaluate[float64](b, "video.buffered.end(video.buffered.length-1)")-1), state)
	if errs := evaluate[[]string](b, "weir.errors"); len(errs) > 0 || evaluate[int](b, "video.webkitAudioDecodedByteCount") == 0 {
		t.Errorf("mpegts.js has no audio, or errors: %q", errs)
	}
	b.close()

	h.nodes["edge"].end(10 * time.Second)
	if said := h.nodes["edge"].tail(4 << 20); strings.Contains(said, "were cut off") {
		t.Error("the streams kept the edge from stopping")
	}
	for _, box := range boxes {
		if err := box.awaitEnd(); err != nil || len(box.stream())%188 != 0 {
			t.Errorf("%s ends with %v", box.name, err)
		}
		box.isFlawless()
	}
	plays(t, ffmpeg, smokeBound, true)
}

// commandsOf returns what runs a command against a node, and returns its output.
func commandsOf(t *testing.T, n *served.Node) func(args ...string) string {
	return func(args ...string) string {
		t.Helper()
		out, err := n.Command(args...).CombinedOutput()
		if err != nil {
			t.Fatalf("weir %s: %v\n%s", args, err, out)
		}
		return string(out)
	}
}

// servedVideos starts weir serve with the ready-made videos red and blue, of about 4 s and with different ladders.
func servedVideos(t *testing.T, config string) (n *served.Node, weir func(args ...string) string) {
	t.Helper()
	tier.Need(t, "ffmpeg", "ffprobe")
	n = served.Start(t, served.Options{Weir: weirBinary, Config: config})
	weir = commandsOf(t, n)
	dir := t.TempDir()
	readyMade(t, filepath.Join(dir, "red"), "color=red:r=25:d=4", "320x180", "160x90")
	readyMade(t, filepath.Join(dir, "blue"), "color=blue:r=30:d=3.8", "256x144")
	weir("vod", "add", filepath.Join(dir, "red"))
	weir("vod", "add", filepath.Join(dir, "blue"))
	return n, weir
}

func linkIn(n *served.Node, output string) string {
	return n.Viewers + regexp.MustCompile(`/s/[^/\s]+`).FindString(output)
}

// A subscriber watches a schedule from one programme into the next, and catches up on it. Their suspension ends the stream.
func TestASubscriberWatchesAScheduleAsMPEGTS(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	n, weir := servedVideos(t, "")
	weir("schedule", "set", "tv", "red", "blue", "--dvr", "1h", "--segment-duration", "2s")
	ann, bob := linkIn(n, weir("subscribers", "add", "ann")), linkIn(n, weir("subscribers", "add", "bob", "--max-height", "100"))
	for _, address := range []string{ann + "/live/tv/index.m3u8", bob + "/vod/red/index.m3u8"} {
		eventually(t, 20*time.Second, "the playlists", func() error { _, err := get(t.Context(), address); return err })
	}
	began := time.Now().Unix()
	live := receive(t, "HTTP/1.1", ann+"/live/tv/index.ts")

	for path, want := range map[string]string{"/vod/red/index.ts": "90", "/vod/red/video.mp4": "90", "/live/tv/320x180/index.ts": "403", "/vod/blue/video.mp4": "403",
		"/vod/blue/index.ts": "403", "/live/tv/weir-ts.json": "403", "/live/tv/320x180/weir-1-1.ts": "403", "/live/none/index.ts": "404"} {
		p := start(t, "ffprobe", "ffprobe", "-v", "error", "-select_streams", "v", "-show_entries", "stream=height", "-of", "csv=p=0", bob+path)
		p.wait(smokeBound)
		if !regexp.MustCompile(`(^|returned )` + want).MatchString(p.tail(500)) {
			t.Errorf("%s for at most 100 lines: %s, want %s", path, p.tail(500), want)
		}
	}

	running := fmt.Sprintf("%s/live/tv/@%d/index.ts", ann, began-4)
	eventually(t, 20*time.Second, "start-over", func() error { _, err := get(t.Context(), strings.TrimSuffix(running, "ts")+"m3u8"); return err })
	over := receive(t, "HTTP/1.0", running)
	over.awaitFrames(150)
	span := fmt.Sprintf("%s/live/tv/@%d-%d/index.ts", ann, began-4, began+5)
	eventually(t, 20*time.Second, "catch-up", func() error { _, err := get(t.Context(), span); return err })
	past := receive(t, "HTTP/1.1", span)
	if err, v := past.awaitEnd(), past.isFlawless(); err != nil || v.Lasts < 5*time.Second || v.Lasts > 13*time.Second || v.MaxStep > 150*time.Millisecond {
		t.Errorf("a span of 9 s: %v, %+v", err, v)
	}
	plays(t, decodes(t, span), smokeBound, true)

	weir("subscribers", "suspend", "ann")
	suspended := time.Now()
	if live.awaitEnd() == nil {
		t.Error("the stream of a suspended subscriber looks complete")
	}
	_ = over.awaitEnd()
	tier.AtMost(t, "a suspension ends MPEG-TS after", time.Since(suspended), 2*time.Second)
	live.isFlawless()
	over.isFlawless()
}

// bigVideo adds a video of two minutes and some 60 MB, whose brightness tells its time.
func bigVideo(t *testing.T, weir func(...string) string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "sintel")
	plays(t, launch(t, "ffmpeg making a video", smokeFFmpeg("-f lavfi -i color=s=160x90:r=10:d=120,geq=lum=16+T:cb=128:cr=128 -f lavfi -i sine=r=8000:d=120 -map 0 -map 1 "+
		"-c:v libx264 -preset superfast -g 20 -b:v 4M -maxrate 4M -bufsize 1M -x264-params nal-hrd=cbr -c:a aac -aac_coder fast "+
		"-f hls -hls_time 2 -hls_playlist_type vod -hls_segment_type fmp4 -master_pl_name index.m3u8 -var_stream_map",
		"v:0,agroup:x a:0,agroup:x,default:yes", filepath.Join(dir, "%v", "index.m3u8"))), smokeBound, false)
	weir("vod", "add", dir)
}

// Players seek in a large video without reading all of it, and a suspension cuts off a viewer who has stopped reading.
func TestPlayersSeekInAVideoAsOneFile(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	tier.Need(t, "mpv")
	n, weir := servedVideos(t, "edge: {cache: {memory: 512MiB}}\n")
	bigVideo(t, weir)
	ann := linkIn(n, weir("subscribers", "add", "ann"))
	address := ann + "/vod/sintel/video.mp4"
	eventually(t, 20*time.Second, "the video", func() error { _, err := get(t.Context(), ann+"/vod/sintel/index.m3u8"); return err })

	frame := filepath.Join(t.TempDir(), "frame")
	ffmpeg := launch(t, "ffmpeg seeking", smokeFFmpeg("-v verbose -xerror -ss 100.5 -i "+address+" -t 0.1 -an -s 2x2 -pix_fmt yuv420p -f rawvideo "+frame+" -t 1 -vn -f null -"))
	plays(t, ffmpeg, smokeBound, false)
	pixels, err := os.ReadFile(frame)
	if read := regexp.MustCompile(`(\d+) bytes read`).FindStringSubmatch(ffmpeg.tail(4000)); err != nil || len(pixels) == 0 || pixels[0] != 116 || read == nil || len(read[1]) > 7 {
		t.Errorf("FFmpeg shows %v at 100.5 s, after %q: %v", pixels, read, err)
	}
	mpv := start(t, "mpv", "mpv", "--no-config", "--vo=null", "--ao=null", "--msg-level=all=warn,term-msg=info", "--start=100", "--length=0.5",
		"--term-playing-msg=at ${=time-pos} of ${=duration}", address)
	plays(t, mpv, smokeBound, false)
	if !regexp.MustCompile(`^at (99\.9|100\.)\d* of 120\.\d*\s*$`).MatchString(mpv.tail(4000)) {
		t.Errorf("mpv said:\n%s", mpv.tail(4000))
	}
	b := open(t, address)
	const state = "[video.currentTime, video.duration, video.error?.message]"
	b.awaitTruth("(window.video = document.querySelector('video'))?.duration > 119 && video.duration < 121", state)
	for _, at := range []int{100, 20} {
		evaluate[int](b, fmt.Sprintf("video.muted = true, video.play(), video.currentTime = %d", at))
		b.awaitTruth(fmt.Sprintf("video.currentTime > %d.3 && video.currentTime < %d && !video.seeking && video.webkitAudioDecodedByteCount", at, at+15), state)
		const shown = "(() => { const c = new OffscreenCanvas(1, 1).getContext('2d'); c.drawImage(video, 0, 0); return c.getImageData(0, 0, 1, 1).data[0] * 219 / 255 - video.currentTime })()"
		if off := evaluate[float64](b, shown); off < -3 || off > 3 {
			t.Errorf("Chromium shows a frame %.1f s from %d s", off, at)
		}
	}
	b.close()

	// The edge has all in its cache by the second round.
	h := &house{t: t, admin: map[string]string{"weir": n.Admin}}
	cost := func(paths ...string) float64 {
		before, total := 0.0, int64(0)
		for round := 0; round < 2 || tier.Timed() && total < 8<<30; round++ {
			if round == 1 {
				before, total = h.metric("weir", "process_cpu_seconds_total"), 0
			}
			for _, path := range paths {
				resp, err := http.Get(path)
				if err != nil || resp.StatusCode != http.StatusOK {
					t.Fatalf("%v, %v", resp, err)
				}
				size, err := io.Copy(io.Discard, resp.Body)
				total += size
				if err != nil || resp.Body.Close() != nil {
					t.Fatal(err)
				}
			}
		}
		return (h.metric("weir", "process_cpu_seconds_total") - before) / float64(total) * 1e9
	}
	index, _ := get(t.Context(), ann+"/vod/sintel/index.m3u8")
	var segments []string
	for i := range 60 {
		for _, track := range []string{"0", "1"} {
			segments = append(segments, fmt.Sprintf("%s/vod/sintel/%s/%s/index%d.m4s", ann, regexp.MustCompile(`[0-9a-f]{16}`).FindString(index), track, i))
		}
	}
	endless, hls := cost(ann+"/vod/sintel/index.ts"), cost(segments...)
	t.Logf("a gigabyte costs %.3f s as MPEG-TS and %.3f s as segments", endless, hls)
	tier.AtMost(t, "processor time of endless MPEG-TS, by that of segments", endless/max(hls, 0.001), 1.3)

	stalled := []*http.Response{request(t, "HTTP/1.1", ann+"/vod/sintel/index.ts"), request(t, "HTTP/1.1", address)}
	open := func() float64 { return h.metric("weir", `weir_http_in_flight{listener="viewers"}`) }
	if open() != 2 {
		t.Errorf("%v responses are under way", open())
	}
	weir("subscribers", "suspend", "ann")
	suspended := time.Now()
	eventually(t, 2*time.Second, "the edge cuts stalled viewers off", func() error {
		if n := open(); n > 0 {
			return fmt.Errorf("%v responses are under way", n)
		}
		return nil
	})
	tier.AtMost(t, "a suspension cuts a stalled viewer off after", time.Since(suspended), 2*time.Second)
	for _, resp := range stalled {
		if _, err := io.Copy(new(bytes.Buffer), resp.Body); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%s ends with %v", resp.Header.Get("Content-Type"), err)
		}
	}
}

// probedFrames returns the checksums of the frames of video that a receiver has.
func probedFrames(t *testing.T, r *receiver) string {
	t.Helper()
	cmd := exec.Command("ffprobe", strings.Fields("-v error -select_streams v -show_data_hash crc32 -show_entries packet=data_hash -of csv=p=0 -")...)
	cmd.Stdin = strings.NewReader(r.stream())
	out, err := cmd.Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("ffprobe finds no frames: %v", err)
	}
	return strings.NewReplacer(",", "", "\n", "").Replace(string(out)) // the last packet of a file has fewer separators
}

// Every way in gives MPEG-TS: pushes in both formats, radio, a channel that opens on demand, and a video that weir encodes.
// A push runs on over its encoder's restart, live and in catch-up from the disk, and an asset of it is one file too.
func TestEveryKindOfTitleIsMPEGTS(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg", "ffprobe")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `{public: true, origin: {encoder: {hardware: "off"}, vod: {ladder: [90p], preset: ultrafast, segment: 1s},
  channels: {defaults: {target_duration: 1s, window: 6s, dvr: 1h, stall: 1m}, sleepy: {input: "test:160x90@10", ladder: [90p], preset: ultrafast, on_demand: true, dvr: 0s}}}}`})
	weir := commandsOf(t, n)
	h := &house{t: t, dir: t.TempDir()}
	key := "/ingest/k/" + strings.TrimSpace(regexp.MustCompile(`(?m)^\S+$`).FindString(weir("publisher", "add", "studio", "*")))
	push := func(channel, options string) *process {
		return launch(t, "ffmpeg pushing "+channel, smokeFFmpeg(smokeSource("-re", "160x90")+options+" -f hls -hls_time 1 -method PUT "+n.Ingest+key+"/"+channel+"/index.m3u8"))
	}
	const reordered = "-tune film -bf 2 "
	options := map[string]string{"ts": reordered, "mp4": reordered + "-hls_segment_type fmp4", "radio": "-vn -c:a libmp3lame"}
	encoders, boxes, began := map[string]*process{}, map[string]*receiver{}, time.Now()
	for channel := range options {
		encoders[channel] = push(channel, options[channel])
	}
	for channel := range options {
		h.eventually(20*time.Second, channel, func() error { _, err := h.get(n.Viewers + "/live/" + channel + "/index.m3u8"); return err })
		boxes[channel] = receive(t, "HTTP/1.1", n.Viewers+"/live/"+channel+"/index.ts")
	}
	boxes["sleepy"] = receive(t, "HTTP/1.1", n.Viewers+"/live/sleepy/index.ts")
	boxes["mp4"].awaitFrames(20)
	ffmpeg := decodes(t, n.Viewers+"/live/ts/index.ts")
	encoders["ts"].end(smokeBound) // it writes EXT-X-ENDLIST
	encoders["mp4"].kill()
	for _, channel := range []string{"ts", "mp4"} {
		push(channel, options[channel])
	}
	plays(t, launch(t, "ffmpeg making a video", smokeFFmpeg(smokeSource("-t 3", "160x90")+filepath.Join(h.dir, "sintel.mp4"))), smokeBound, true)
	weir("vod", "add", filepath.Join(h.dir, "sintel.mp4"))
	boxes["ts"].awaitFrames(80)
	boxes["mp4"].awaitFrames(10)
	for channel, box := range boxes {
		if v := box.verdict(); v.Faults != nil || v.Lasts < 5*time.Second || len(v.Units) != 2 && channel != "radio" {
			t.Errorf("%s: %+v", channel, v)
		}
	}
	end := time.Now().Add(-3 * time.Second)
	span := fmt.Sprintf("%s/live/mp4/@%d-%d/index.ts", n.Viewers, began.Unix(), end.Unix())
	h.eventually(20*time.Second, "catch-up with a length", func() error {
		resp, err := http.Head(span)
		if err != nil || resp.StatusCode != http.StatusOK || resp.ContentLength <= 0 {
			return fmt.Errorf("%v: %w", resp, err)
		}
		return nil
	})
	past := receive(t, "HTTP/1.1", span)
	if past.awaitEnd() != nil || past.verdict().Faults != nil || !strings.HasPrefix(probedFrames(t, boxes["mp4"]), probedFrames(t, past)) {
		t.Errorf("catch-up differs from what was live: %+v and %+v", past.verdict(), boxes["mp4"].verdict())
	}
	t.Logf("the catch-up of %v has %d bytes", past.verdict().Lasts, len(past.stream()))
	weir("vod", "cut", "mp4", "clip", "--start", began.UTC().Format(time.RFC3339), "--end", end.UTC().Format(time.RFC3339))
	for _, path := range []string{"/vod/clip/video.mp4", "/vod/clip/index.ts", "/vod/sintel/video.mp4", "/vod/sintel/index.ts"} {
		h.eventually(20*time.Second, path, func() error { _, err := h.get(n.Viewers + path); return err })
		plays(t, decodes(t, n.Viewers+path), smokeBound, true)
	}
	n.Stop()
	plays(t, ffmpeg, smokeBound, true)
}
