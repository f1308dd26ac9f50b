package encoder

import (
	"bytes"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts"
	"weir/internal/format/scte35/scte35test"
	"weir/playlist"
)

// send has FFmpeg send a file in real time, over and over, with these output options.
func (h *house) send(file, output string) {
	h.t.Helper()
	cmd := exec.CommandContext(h.t.Context(), "ffmpeg", append([]string{"-nostdin", "-v", "fatal", "-re", "-stream_loop", "-1", "-i", file, "-map", "0", "-c", "copy"}, strings.Fields(output)...)...)
	if err := cmd.Start(); err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = cmd.Wait() })
}

// streamer serves a file as an endless stream that is sent once, and counts its requests.
func streamer(t *testing.T, file string) (url string, requests *atomic.Int32) {
	t.Helper()
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	requests = &atomic.Int32{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		_, _ = w.Write(content)
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}))
	t.Cleanup(server.Close)
	return server.URL, requests
}

const usualClip = "V A -t 30 -s 160x90 -c:v libx264 -preset ultrafast -g 25 -c:a aac"

// H.264 with AAC is copied by weir alone, whatever the URL looks like. FFmpeg runs only as the transport of SRT, and to
// read or convert what weir cannot.
func TestFFmpegRunsOnlyWhereItIsNeeded(t *testing.T) {
	t.Parallel()
	usual := clip(t, "a.ts", usualClip)
	sent := func(file, scheme, output string) func(*house) string {
		return func(h *house) string {
			url := fmt.Sprintf("%s://127.0.0.1:%d", scheme, h.port())
			h.send(file, fmt.Sprintf(output, url))
			return url
		}
	}
	served := func(file, path string) func(*house) string {
		return func(h *house) string {
			url, requests := streamer(h.t, file)
			h.t.Cleanup(func() {
				if n := requests.Load(); n != 1 {
					h.t.Errorf("%d requests for a URL that may work only once", n)
				}
			})
			return url + path
		}
	}
	for name, x := range map[string]struct {
		source func(*house) string
		want   string // in the command of the FFmpeg that reads; "": there is none
	}{
		"UDP":                           {sent(usual, "udp", "-f mpegts %s"), ""},
		"RTP":                           {sent(usual, "rtp", "-f rtp_mpegts -rtp_muxer_options rtpflags=skip_rtcp %s"), ""},
		"HTTP under the name of a film": {served(usual, "/live.mpg"), ""},
		"HEVC and LATM":                 {served(clip(t, "a.ts", usualClip+" -c:v libx265 -x265-params log-level=error -mpegts_flags latm"), "/play.php"), ""},
		"SRT":                           {sent(usual, "srt", "-f mpegts %s?mode=listener"), "-f data"},
		"FLV":                           {served(clip(t, "a.flv", usualClip+" -flvflags no_duration_filesize"), "/"), "pipe:0"},
		"Opus":                          {sent(clip(t, "a.ts", usualClip+" -c:a libopus"), "udp", "-f mpegts %s"), "-c:a:0 aac"},
		"SMPTE 302M":                    {sent(clip(t, "a.ts", usualClip+" -c:a s302m -ac 2 -strict -2"), "udp", "-f mpegts %s"), "-c:a:0 aac"},
		"AAC of a rare layout": {func(h *house) string { // which only its first frame describes
			url, _ := streamer(h.t, clip(h.t, "a.ts", usualClip+" -channel_layout 2.1"))
			return url
		}, "-c:a:0 aac"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name == "SRT" {
				tier.FFmpegWith(t, "protocol", "srt")
			}
			source := &house{t: t}
			url := x.source(source) // before the house, so that it ends after that
			h := newHouse(t)
			c := h.channel(url, "copy")
			c.Stall = time.Hour
			h.set(c)
			m := h.publishes("90p", 1)
			if got := h.decodes("90p", m.Segments[0]); !strings.Contains(got, ",160,90,") {
				t.Errorf("video: %s", got)
			}
			if got := h.decodes("audio", h.publishes("audio", 0).Segments[0]); !strings.HasPrefix(got, "aac,") {
				t.Errorf("audio: %s", got)
			}
			s := h.shows("on air", 0)
			if command := strings.Join(s.Command, " "); (command == "") != (x.want == "") || !strings.Contains(command, x.want) || s.Inputs[0].Health.Packets == 0 {
				t.Errorf("%+v", s)
			}
		})
	}
}

// An encoder with open GOPs has sent its only IDR frame long ago, and its parameter sets are in the header of FLV alone.
func TestKeyFramesNeedNoParameterSets(t *testing.T) {
	t.Parallel()
	whole := clip(t, "a.flv", usualClip+" -bf 2 -x264-params open-gop=1")
	url, _ := streamer(t, clip(t, "a.flv", "-ss 3 -i "+whole+" -c copy -flvflags no_duration_filesize"))
	h := newHouse(t)
	c := h.channel(url, "copy")
	c.Stall = time.Hour
	h.set(c)
	got := h.decodes("90p", h.publishes("90p", 1).Segments[0])
	if s := h.shows("on air", 0); !strings.Contains(got, ",160,90,") || s.Inputs[0].Restarts > 0 {
		t.Errorf("video: %s; %+v", got, s)
	}
}

// Two channels are programmes of one multiplex, on a port that only one socket can have. A third names a programme that is
// not there: its status says so, and the others notice nothing.
func TestAMultiplexIsReceivedOnce(t *testing.T) {
	t.Parallel()
	const programs = "-program program_num=1:st=0:st=1 -program program_num=2:st=2:st=3"
	h := newHouse(t)
	url := fmt.Sprint("udp://127.0.0.1:", h.port())
	h.send(clip(t, "a.ts", usualClip+" -map 0 -map 1 -map 0 -map 1 -s:v:1 128x72"), programs+" -f mpegts "+url)
	var channels []Channel
	for name, query := range map[string]string{"first": "", "c": "?program=2", "missing": "?program=9"} {
		c := h.channel(url+query, "copy")
		c.Name, c.Stall = name, time.Hour
		channels = append(channels, c)
	}
	h.set(channels...)
	h.until("the missing programme is named", func() bool {
		s, _ := h.e.Status("missing")
		return s.Restarts > 1 && s.Error == "programme 9 is not in the multiplex, which has [1 2] (program=)"
	})
	m := h.publishes("72p", 2)
	first, _ := h.e.Status("first")
	second, _ := h.e.Status("c")
	if status, _ := h.get("/live/first/90p/index.m3u8"); status != 200 || first.Restarts+second.Restarts > 0 || bytes.Contains(m.Append(nil), []byte("DISCONTINUITY\n")) {
		t.Errorf("%d, %+v, %+v", status, first, second)
	}
}

// What an operator has entered is no stream. The status says what it is.
func TestWhatIsNoStreamIsNamed(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const channels = "#EXTM3U\n#EXTINF:-1 tvg-id=\"one\",One\nhttp://%s/1.ts\n#EXTINF:-1 tvg-id=\"two\",Two\nhttp://%[1]s/2.ts\n"
		fmt.Fprint(w, map[string]string{"/a.m3u8": "\n<!DOCTYPE html><p>Sign in", "/b.m3u8": fmt.Sprintf(channels, r.Host)}[r.URL.Path])
	}))
	t.Cleanup(server.Close)
	address := fmt.Sprint("127.0.0.1:", h.port())
	conn, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	h.set(h.channel(fmt.Sprintf("udp://%s %s/a.m3u8 %[2]s/b.m3u8 %[2]s/c.ts", address, server.URL), "copy"))
	for i, want := range []string{"sends no MPEG-TS", "sends a web page", "weir channel import", "sends nothing"} {
		h.until("an error says "+want, func() bool {
			_, _ = conn.Write(bytes.Repeat([]byte("garbage "), 100)) // refused while the input rests
			s, _ := h.e.Status("c")
			return strings.Contains(s.Inputs[i].Error, want)
		})
	}
}

// An advertisement has another size, other PIDs and other timestamps. Viewers get each frame once. Copied video has a
// discontinuity at each end of it, and a ladder keeps its size and has none.
func TestAnAdvertisementCostsNoContent(t *testing.T) {
	t.Parallel()
	var stream []byte
	for _, part := range []string{"-t 5", "-t 3 -s 128x90 -mpegts_start_pid 600 -output_ts_offset 900", "-t 40"} {
		p, err := os.ReadFile(clip(t, "a.ts", usualClip+" "+part))
		if err != nil {
			t.Fatal(err)
		}
		stream = append(stream, p...)
	}
	file := t.TempDir() + "/all.ts"
	if err := os.WriteFile(file, stream, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, ladder := range []string{"copy", "90p"} {
		t.Run(ladder, func(t *testing.T) {
			t.Parallel()
			url, _ := streamer(t, file)
			h := newHouse(t)
			c := h.channel(url, ladder)
			c.Stall = time.Hour
			h.set(c)
			h.until("the programme is back", func() bool { m := h.media("90p"); return m != nil && len(m.Segments) > 7 })
			var shown time.Duration
			var ends, breaks []time.Duration
			for i, s := range h.media("90p").Segments {
				if s.Discontinuity && i > 0 {
					breaks = append(breaks, shown)
				}
				if !strings.HasSuffix(h.decodes("90p", s), ",1") { // else it is one frame that the origin holds between two runs
					shown += s.Duration
					ends = append(ends, shown)
				}
			}
			seams := []time.Duration{5 * time.Second, 8 * time.Second}
			whole := slices.Contains(ends, seams[0]) && slices.Contains(ends, seams[1])
			if ladder != "copy" {
				seams = nil
			}
			gap := slices.ContainsFunc(slices.Concat(h.media("90p").Segments, h.media("audio").Segments), func(s playlist.Segment) bool { return s.Gap })
			if s := h.shows("on air", 0); !whole || !slices.Equal(breaks, seams) || gap || s.Restarts > 0 || s.Inputs[0].Repairs.Changes != 2 {
				t.Errorf("segments end at %v, discontinuities at %v; gaps: %v; %+v", ends, breaks, gap, s)
			}
		})
	}
}

// A second language that weir cannot use costs only itself, and the operator reads why.
func TestAnUnusableTrackIsNamed(t *testing.T) {
	t.Parallel()
	whole, err := os.ReadFile(clip(t, "a.ts", "V A -map 0 -map 1 -map 1 -t 12 -c:a aac -c:v libx264 -preset ultrafast -g 25"))
	if err != nil {
		t.Fatal(err)
	}
	for why, spoil := range map[string]func(packet []byte){
		"it is scrambled":                         func(p []byte) { p[3] |= 0x80 },
		"the source announces it, and sends none": func(p []byte) { p[1], p[2] = 0x1f, 0xff },
		"it has no frames of the codec":           func(p []byte) { clear(p[min(188, 4+int(p[1]>>6&1)*16):]) },
	} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			stream := slices.Clone(whole)
			for p := range slices.Chunk(stream, 188) {
				if p[1]&0x1f == 1 && p[2] == 2 {
					spoil(p)
				}
			}
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				for piece := range slices.Chunk(stream, len(stream)/120) {
					if _, err := w.Write(piece); err != nil || http.NewResponseController(w).Flush() != nil {
						return
					}
					time.Sleep(100 * time.Millisecond)
				}
			}))
			t.Cleanup(server.Close)
			h := newHouse(t)
			h.set(h.channel(server.URL, "copy"))
			h.until("the status names the track", func() bool {
				s, _ := h.e.Status("c")
				return s.State == OnAir && strings.Contains(fmt.Sprint(s.Inputs[0].Tracks), "audio: PID 258; left out, because "+why)
			})
			h.publishes("audio", 1)
		})
	}
}

// Small devices send headers that net/http refuses.
func TestAServerWithMalformedHeadersIsRead(t *testing.T) {
	t.Parallel()
	content, err := os.ReadFile(clip(t, "a.ts", usualClip))
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		c, _, _ := http.NewResponseController(w).Hijack()
		defer c.Close()
		fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n%s", content)
		<-t.Context().Done()
	}))
	t.Cleanup(server.Close)
	h := newHouse(t)
	h.set(h.channel(server.URL, "copy"))
	h.publishes("90p", 1)
}

// Radio stations send MPEG audio in RTP without a transport stream.
func TestFFmpegReadsOtherPayloadsOfRTPAtTheNamedInterface(t *testing.T) {
	t.Parallel()
	loopback, err := net.InterfaceByIndex(1)
	if err != nil {
		t.Fatal(err)
	}
	h := newHouse(t)
	url := fmt.Sprintf("rtp://127.0.0.1:%d", h.port())
	h.send(clip(t, "a.ts", "A -t 30 -c:a mp2"), "-f rtp -rtpflags skip_rtcp "+url)
	h.set(h.channel(url+"?interface="+loopback.Name, "copy"))
	h.publishes("audio", 1)
}

// A channel with scte35: false has no break, and so no discontinuity for one.
func TestBreaksMayBeIgnored(t *testing.T) {
	for _, ignored := range []bool{false, true} {
		r := &reading{feed: newFeed(feedOptions{noBreaks: ignored, log: slog.New(slog.DiscardHandler)}), queue: newReadAhead()}
		p := r.newProgram(t.Context(), true)
		p.Streams([]mpegts.Stream{{PID: 1, Coding: mpegts.H264}, {PID: 2, Coding: mpegts.SCTE35}})
		p.Unit(&mpegts.Unit{PID: 1, PTS: 900000, DTS: 900000, Timed: true, Data: []byte("\x00\x00\x01\x65\x88\x84\x21\xff")})
		p.Unit(&mpegts.Unit{PID: 2, Data: scte35test.Insert(7, true, 14*90000, time.Minute, true)})
		if p.splices.Splices(14*time.Second) == ignored {
			t.Errorf("ignored: %v, and a splice: %[1]v", ignored)
		}
	}
}
