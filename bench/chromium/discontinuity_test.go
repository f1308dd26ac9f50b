package chromium_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/chromium"
)

const (
	watching = 100 * time.Second
	target   = 2 * time.Second
	frame    = time.Second / 25

	// Encodes have segments of 38 to 50 frames, so that discontinuities meet the player's reloads at any phase.
	shortest, longest = 38, 50
	perEncode         = 24 // segments

	// The sound ends after the pictures where FFmpeg was stopped, and before them where it died between two chunks.
	stopped, early = 80 * time.Millisecond, -40 * time.Millisecond
)

// A layout is how encoders pack sound and pictures, and where they take over.
type layout struct {
	name     string
	ts       bool
	apart    bool // the sound is a rendition of its own
	rate     int  // of the sound
	bFrames  int
	doubled  bool // 50 frames a second
	restarts bool // each timeline begins with an encoder's first segment
	// If outlasts is not zero, each timeline ends with an encoder's last segment, whose sound is longer by that much.
	outlasts time.Duration
}

// A player is what the page has noticed of one. Times are in seconds.
type player struct {
	Reached, Back, Still float64
	Holds                []float64 // of pictures that hls.js showed for over a second
	Error                string
}

// BenchmarkDiscontinuities counts how often Chromium's own player fails at the discontinuities of a
// live stream. weir takes no part: FFmpeg's files are served as they are, under the plainest playlist.
func BenchmarkDiscontinuities(b *testing.B) {
	for _, l := range []layout{
		{name: "fmp4", rate: 48000, bFrames: 3},
		{name: "fmp4-restarts", rate: 48000, bFrames: 3, restarts: true},
		{name: "fmp4-44kHz", rate: 44100, bFrames: 3},
		{name: "fmp4-no-B-frames", rate: 48000},
		{name: "fmp4-no-B-frames-late-sound", rate: 48000, outlasts: stopped},
		{name: "fmp4-no-B-frames-early-end", rate: 48000, outlasts: early},
		{name: "fmp4-no-B-frames-24kHz", rate: 24000},
		{name: "fmp4-50fps", rate: 48000, bFrames: 3, doubled: true},
		{name: "fmp4-no-B-frames-50fps", rate: 48000, doubled: true},
		{name: "fmp4-apart", apart: true, rate: 48000, bFrames: 3},
		{name: "fmp4-apart-no-B-frames-24kHz-50fps", apart: true, rate: 24000, doubled: true},
		{name: "ts", ts: true, rate: 48000, bFrames: 3},
		{name: "ts-restarts", ts: true, rate: 48000, bFrames: 3, restarts: true},
		{name: "ts-apart", ts: true, apart: true, rate: 48000, bFrames: 3},
		{name: "ts-apart-restarts", ts: true, apart: true, rate: 48000, bFrames: 3, restarts: true},
	} {
		b.Run(l.name, func(b *testing.B) {
			var wentBack, stuck float64
			for _, p := range l.watch(b, 48, false) {
				if p.Back > target.Seconds() {
					wentBack++
				} else if p.Still > target.Seconds() {
					stuck++
				}
			}
			b.ReportMetric(wentBack, "went-back")
			b.ReportMetric(stuck, "stuck")
		})
	}
}

// BenchmarkHeldPictures counts how often hls.js holds a picture at a discontinuity, by where the sound ends before it.
func BenchmarkHeldPictures(b *testing.B) {
	for _, l := range []layout{
		{name: "fmp4", rate: 48000, bFrames: 3},
		{name: "fmp4-late-sound", rate: 48000, bFrames: 3, outlasts: stopped},
		{name: "fmp4-no-B-frames", rate: 48000},
		{name: "fmp4-no-B-frames-late-sound", rate: 48000, outlasts: stopped},
		{name: "fmp4-no-B-frames-early-end", rate: 48000, outlasts: early},
		{name: "fmp4-apart-late-sound", apart: true, rate: 48000, bFrames: 3, outlasts: stopped},
		{name: "fmp4-apart-no-B-frames-early-end", apart: true, rate: 48000, outlasts: early},
	} {
		b.Run(l.name, func(b *testing.B) {
			var held, longest float64
			for _, p := range l.watch(b, 12, true) {
				for _, hold := range p.Holds {
					held, longest = held+1, max(longest, hold)
				}
			}
			b.ReportMetric(held, "held")
			b.ReportMetric(longest, "s-longest")
		})
	}
}

// watch has viewers play streams of the layout, reports how many discontinuities they met and how many gave up, and
// returns the others.
func (l layout) watch(b *testing.B, viewers int, hlsJS bool) (played []player) {
	dir, streams := b.TempDir(), make([]stream, viewers)
	for frames := shortest; frames <= longest; frames++ {
		l.encode(b, filepath.Join(dir, strconv.Itoa(frames)), frames)
	}
	mux := http.NewServeMux()
	mux.Handle("/media/", http.StripPrefix("/media", http.FileServer(http.Dir(dir))))
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "discontinuity.html") })
	mux.HandleFunc("/hls.js", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, "../../cmd/weir/demo/vendor/hls.min.js")
	})
	server := httptest.NewServer(mux)
	b.Cleanup(server.Close)
	tab, _ := chromium.Open(b, server.URL)
	for i := range streams {
		streams[i] = l.stream(uint64(i))
		url := l.serve(mux, fmt.Sprintf("/%d/", i), streams[i])
		if _, err := chromedp.Run(tab, chromedp.Evaluate[bool](fmt.Sprintf("play(%q, %t)", url, hlsJS))); err != nil {
			b.Fatal(err)
		}
	}
	time.Sleep(watching)

	players, err := chromedp.Run(tab, chromedp.Evaluate[[]player]("players"))
	if err != nil {
		b.Fatal(err)
	}
	var met, gaveUp float64
	for i, p := range players {
		reached := time.Duration(p.Reached * float64(time.Second))
		met += float64(streams[i][streams[i].at(reached+target)].timeline)
		if p.Error == "" {
			played = append(played, p)
			continue
		}
		gaveUp++
		b.Logf("player %d at %.2f s: %s", i, p.Reached, p.Error)
	}
	for unit, n := range map[string]float64{"ns/op": 0, "discontinuities": met, "gave-up": gaveUp} {
		b.ReportMetric(n, unit)
	}
	return played
}

// encode writes the renditions 0 and, for sound that is apart, 1 into dir.
func (l layout) encode(b *testing.B, dir string, frames int) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		b.Fatal(err)
	}
	container, renditions, segment := "fmp4", "v:0,a:0", time.Duration(frames)*frame
	if l.ts {
		container = "mpegts"
	}
	if l.apart {
		renditions = "v:0 a:0"
	}
	fps := 25
	if l.doubled {
		fps = 50
	}
	length := (perEncode + 1) * segment
	args := strings.Fields(fmt.Sprintf(`-nostdin -v error -f lavfi -i testsrc=64x32:r=%d:d=%f -f lavfi -i sine=sample_rate=%d:d=%f -map 0:v -map 1:a
		-c:v libx264 -preset veryfast -pix_fmt yuv420p -bf %d -g %d -sc_threshold 0 -c:a aac -aac_coder fast -b:a 24k
		-f hls -hls_time %f -hls_list_size 0 -hls_segment_type %s -hls_segment_filename %s`,
		fps, length.Seconds(), l.rate, (length + l.outlasts).Seconds(), l.bFrames, frames*fps/25, segment.Seconds(), container, "%v-%d"+l.extension()))
	cmd := exec.Command("ffmpeg", append(args, "-var_stream_map", renditions, "%v.m3u8")...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
}

func (l layout) extension() string {
	if l.ts {
		return ".ts"
	}
	return ".m4s"
}

// serve puts a stream on the air under prefix, and returns the URL to play.
func (l layout) serve(mux *http.ServeMux, prefix string, s stream) string {
	began := time.Now().Add(-4 * target)
	for rendition := range 2 {
		mux.HandleFunc(fmt.Sprintf("%s%d.m3u8", prefix, rendition), func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprint(w, l.playlist(s, rendition, time.Since(began)))
		})
	}
	if !l.apart {
		return prefix + "0.m3u8"
	}
	mux.HandleFunc(prefix+"index.m3u8", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "#EXTM3U\n", `#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="a",DEFAULT=YES,URI="1.m3u8"`, "\n",
			`#EXT-X-STREAM-INF:BANDWIDTH=100000,CODECS="avc1.64000a,mp4a.40.2",AUDIO="a"`, "\n0.m3u8\n")
	})
	return prefix + "index.m3u8"
}

// playlist lists the last six segments that are complete at now.
func (l layout) playlist(s stream, rendition int, now time.Duration) string {
	to := s.at(now)
	from, init := max(0, to-6), "init.mp4"
	if l.apart {
		init = fmt.Sprintf("init_%d.mp4", rendition)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "#EXTM3U\n#EXT-X-VERSION:6\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-DISCONTINUITY-SEQUENCE:%d\n", from, s[from].timeline)
	for i := from; i < to; i++ {
		cut := i > from && s[i].timeline != s[i-1].timeline
		if cut {
			text.WriteString("#EXT-X-DISCONTINUITY\n")
		}
		if !l.ts && (cut || i == from) {
			fmt.Fprintf(&text, "#EXT-X-MAP:URI=\"/media/%d/%s\"\n", s[i].frames, init)
		}
		fmt.Fprintf(&text, "#EXTINF:%.3f,\n/media/%d/%d-%d%s\n", s[i].duration().Seconds(), s[i].frames, rendition, s[i].number, l.extension())
	}
	return text.String()
}

// A stream changes between encodes after five to seven segments.
type stream []segment

// A segment is the one with that number of the encode whose segments have that many frames.
type segment struct{ timeline, frames, number int }

func (s segment) duration() time.Duration { return time.Duration(s.frames) * frame }

func (l layout) stream(seed uint64) (s stream) {
	dice := rand.New(rand.NewPCG(seed, 0))
	for timeline := range int(watching / target) {
		frames, length := shortest+dice.IntN(longest-shortest+1), 5+dice.IntN(3)
		first := 1 + dice.IntN(perEncode-length)
		if l.restarts {
			first = 0
		} else if l.outlasts != 0 {
			first = perEncode + 1 - length
		}
		for i := range length {
			s = append(s, segment{timeline, frames, first + i})
		}
	}
	return s
}

// at returns the index of the segment that holds a time.
func (s stream) at(t time.Duration) (i int) {
	for ; t >= s[i].duration(); i++ {
		t -= s[i].duration()
	}
	return i
}
