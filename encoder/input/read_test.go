package input

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/transmux"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

// soon is how long a test waits for what takes a few seconds. It only catches a hang.
const soon = 2 * time.Minute

// start runs FFmpeg until the test is over.
func start(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.Command("ffmpeg", append([]string{"-nostdin", "-v", "error"}, args...)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
}

// film makes files that last some seconds: film.ts, film.mp4, film.m3u8, logo.png.
func film(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, args := range []string{
		"-f lavfi -i testsrc2=size=320x180:rate=25 -f lavfi -i sine -t 8 -c:v libx264 -preset ultrafast -g 25 -pix_fmt yuv420p -c:a aac -f mpegts film.ts",
		"-i film.ts -c copy -bsf:a aac_adtstoasc film.mp4",
		"-i film.ts -c copy -hls_time 2 -hls_list_size 0 film.m3u8",
		"-i film.ts -c copy bare.h264",
		"-i film.ts -c:v copy -c:a mp2 -f mpegts mp2.ts",
		"-f lavfi -i testsrc=size=501x333 -frames:v 1 logo.png",
		"-i film.ts -s 160x90 -preset ultrafast -c:a copy -hls_list_size 0 small.m3u8",
		"-i film.ts -map 0:v -map 0:a -map 0:a -c copy -bsf:a:1 noise=drop=1 idle.ts",
		"-f lavfi -i testsrc2=size=320x180 -frames:v 1 logo.jpg",
		// two programmes, of which the second has another size and audio that does not fit
		"-i film.ts -f lavfi -i testsrc2=size=160x90:rate=25 -map 0:v -map 0:a -map 1:v -map 0:a -t 8 -c:v:0 copy -c:v:1 libx264 -preset ultrafast -g 25 -pix_fmt yuv420p " +
			"-c:a:0 copy -c:a:1 mp2 -program program_num=1:st=0:st=1 -program program_num=2:st=2:st=3 -f mpegts two.ts",
	} {
		cmd := exec.Command("ffmpeg", append([]string{"-nostdin", "-v", "error", "-y"}, strings.Fields(args)...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", args, err, out)
		}
	}
	variants := "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=100000\nsmall.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=400000\nfilm.m3u8\n"
	if err := os.WriteFile(filepath.Join(dir, "variants.m3u8"), []byte(variants), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// listens waits until a process has bound a port, and reports whether that was before the test's end. It looks into
// the kernel's tables, since FFmpeg accepts one connection only. Without them it gives the process a second.
func listens(t *testing.T, port int) bool {
	bound := regexp.MustCompile(fmt.Sprintf(`(?m)^ *\d+: \w+:%04X 0+:0000 `, port))
	for end := time.Now().Add(soon); t.Context().Err() == nil && time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for _, name := range []string{"tcp", "udp", "udp6"} {
			table, err := os.ReadFile("/proc/net/" + name)
			if err != nil && name == "tcp" {
				time.Sleep(time.Second)
				return true
			}
			if bound.Match(table) {
				return true
			}
		}
	}
	return false
}

// read has FFmpeg read an input as a channel does: a second time, with what is known then, where the first does not
// fit. It returns the tracks that come of it, and when the first byte did.
func read(t *testing.T, in *Input, stdin io.Reader) (h *fragment.Header, first time.Duration, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), soon)
	defer cancel()
	began := time.Now()
	var found Listing
	for {
		how := in.Read(&found, 200*time.Millisecond)
		cmd := exec.CommandContext(ctx, "ffmpeg", how.Args...)
		cmd.Stdin, cmd.WaitDelay = stdin, time.Second
		out, errs, err := pipes(cmd)
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		said := make(chan []string, 1)
		var listing Listing
		fits := func() bool {
			return found.Streams != nil || listing.Streams == nil || slices.Equal(in.Read(&listing, 200*time.Millisecond).Args, how.Args)
		}
		go func() {
			var all []string
			for lines := bufio.NewScanner(errs); lines.Scan(); {
				all = append(all, lines.Text())
				_, line, _ := strings.Cut(lines.Text(), "[info] ")
				if listing.Add(line) && !fits() {
					_ = cmd.Process.Kill()
				}
			}
			said <- all
		}()
		watched := &firstByte{r: out}
		h, err := header(watched, how.Transport)
		_ = cmd.Process.Kill()
		lines := <-said
		_ = cmd.Wait()
		if !fits() {
			found = listing
			continue
		}
		if err != nil {
			err = fmt.Errorf("%w: %s", err, strings.Join(lines[max(0, len(lines)-6):], "\n"))
		}
		return h, watched.at.Sub(began), err
	}
}

// header reads what FFmpeg writes up to the first chunk.
func header(from io.Reader, transport bool) (h *fragment.Header, err error) {
	if !transport {
		r := fragment.NewReader(from)
		if h, err = r.Header(); err == nil {
			_, err = r.Next()
		}
		return h, err
	}
	mux := transmux.New(transmux.Options{Report: func(transmux.Event) {}, Write: func(x *fragment.Header, _ fragment.Chunk) { h = x }})
	d, buf := mpegts.NewDemuxer(mux, mpegts.DemuxerOptions{}), make([]byte, 4096)
	for n := 0; h == nil && err == nil; d.Write(buf[:n], time.Now()) {
		n, err = from.Read(buf)
	}
	return h, err
}

func pipes(cmd *exec.Cmd) (out, errs io.Reader, err error) {
	if out, err = cmd.StdoutPipe(); err != nil {
		return nil, nil, err
	}
	errs, err = cmd.StderrPipe()
	return out, errs, err
}

// firstByte notes when the first byte comes.
type firstByte struct {
	r  io.Reader
	at time.Time
}

func (f *firstByte) Read(p []byte) (int, error) {
	n, err := f.r.Read(p)
	if n > 0 && f.at.IsZero() {
		f.at = time.Now()
	}
	return n, err
}

// Each kind of input is read by the FFmpeg that is installed, with video and audio. It reads a transport stream or HLS
// only where weir cannot.
func TestFFmpegReadsEachKind(t *testing.T) {
	tier.Long(t)
	dir := film(t)
	web := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(web.Close)
	send := func(t *testing.T, file, format, to string, more ...string) {
		t.Helper()
		start(t, append(append([]string{"-re", "-stream_loop", "-1", "-i", filepath.Join(dir, file), "-map", "0", "-c", "copy", "-f", format}, more...), to)...)
	}
	const local = "127.0.0.1"
	for _, x := range []struct {
		name  string
		text  string // %d is a port
		begin func(t *testing.T, port int)
		width int
	}{
		{"a file", dir + "/film.ts", nil, 320},
		{"a file with other audio", dir + "/mp2.ts", nil, 320},
		{"a file over and over", "loop:" + dir + "/film.mp4", nil, 320},
		{"a test pattern", "test:320x180", nil, 320},
		{"a slate", "slate:" + dir + "/logo.png", nil, 320},
		{"a slate that is a photograph", "slate:" + dir + "/logo.jpg", nil, 320},
		{"a slate that is a clip", "slate:" + dir + "/film.mp4", nil, 320},
		{"a slate of weir's", "slate", nil, 320},
		{"args", "args: -re -i '" + dir + "/film.ts'", nil, 320},
		{"bare video without timestamps, and audio", "args: -re -i " + dir + "/bare.h264 -f lavfi -i sine", nil, 320},
		{"args with two inputs", "args: -f lavfi -i testsrc2=size=320x180:rate=25 -f lavfi -i sine", nil, 320},
		{"a file of a web server", web.URL + "/film.mp4", nil, 320},
		{"a transport stream of a web server", web.URL + "/film.ts", nil, 320},
		{"HLS", web.URL + "/film.m3u8", nil, 320},
		{"the best variant of HLS", web.URL + "/variants.m3u8", nil, 320},
		{"the first programme of several", dir + "/two.ts", nil, 320},
		{"audio that is announced and not sent", dir + "/idle.ts", nil, 320},
		{"UDP", "udp://" + local + ":%d", func(t *testing.T, port int) {
			send(t, "film.ts", "mpegts", fmt.Sprintf("udp://%s:%d?pkt_size=1316", local, port))
		}, 320},
		{"a programme of several", "udp://" + local + ":%d?program=2", func(t *testing.T, port int) {
			send(t, "two.ts", "mpegts", fmt.Sprintf("udp://%s:%d?pkt_size=1316", local, port), "-program", "program_num=1:st=0:st=1", "-program", "program_num=2:st=2:st=3")
		}, 160},
		{"RTP", "rtp://" + local + ":%d", func(t *testing.T, port int) {
			send(t, "film.ts", "rtp_mpegts", fmt.Sprintf("rtp://%s:%d", local, port))
		}, 320},
		{"RTMP", "rtmp://" + local + ":%d/live/news?a=b&&c", func(t *testing.T, port int) {
			send(t, "film.mp4", "flv", fmt.Sprintf("rtmp://%s:%d/live/news", local, port), "-listen", "1")
			listens(t, port)
		}, 320},
		{"SRT from a listener", "srt://" + local + ":%d?passphrase=one+two%%26three&streamid=#!::r=live/news,m=request", func(t *testing.T, port int) {
			send(t, "film.ts", "mpegts", fmt.Sprintf("srt://%s:%d?mode=listener", local, port), "-passphrase", "one+two&three")
			listens(t, port)
		}, 320},
		{"SRT to a listener", "srt://:%d?passphrase=one+two%%26three", func(t *testing.T, port int) {
			go func() {
				if listens(t, port) {
					send(t, "film.ts", "mpegts", fmt.Sprintf("srt://%s:%d", local, port), "-passphrase", "one+two&three")
				}
			}()
		}, 320},
		{"RTSP", "rtsp://admin:p@ss%%23@" + local + ":%d/ch0", func(t *testing.T, port int) { serveRTSP(t, port, dir+"/film.ts", "admin:p@ss#") }, 320},
	} {
		t.Run(x.name, func(t *testing.T) {
			t.Parallel()
			text := x.text
			if strings.HasPrefix(text, "srt:") {
				tier.FFmpegWith(t, "protocol", "srt")
			}
			if x.begin != nil {
				n := testport.Reserve(t, local, 2)[0] // RTP takes the next one too
				text = fmt.Sprintf(text, n)
				x.begin(t, n)
			}
			in, err := Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			if in.Kind == Slate {
				in = in.Slate("news", UsualLook(180), true)
			}
			h, first, err := read(t, &in, nil)
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("first byte after %d ms", first.Milliseconds())
			audio := slices.ContainsFunc(h.Tracks, func(s cmaf.Single) bool { return s.Kind == cmaf.Audio })
			if v := h.Video(); v < 0 || len(h.Tracks) != 2 || !audio || h.Tracks[v].Width != x.width {
				t.Errorf("%+v", h.Tracks)
			}
		})
	}
}

// FFmpeg heeds only the last filter of a stream, so weir adds none to the operator's.
func TestTheOperatorsFiltersStay(t *testing.T) {
	in, err := Parse("args: -i rtsp://camera.example/1 -af volume=2 -bsf:v h264_metadata=level=4")
	if err != nil {
		t.Fatal(err)
	}
	found := Listing{Streams: []Stream{{Type: "Video", Codec: "h264"}, {Index: 1, Type: "Audio", Codec: "pcm_alaw"}}}
	if args := strings.Join(in.Read(&found, time.Second).Args, " "); strings.Contains(args, "-filter:a") || strings.Count(args, "-bsf:v") != 1 {
		t.Error(args)
	}
}
