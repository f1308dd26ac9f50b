package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An app of the Xtream Codes API seeks in catch-up, reads the subtitles of a movie, and connects again when the channel's
// audio changes. After that the channel is encrypted.
func TestAnAppSeeksAndReadsSubtitles(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg", "mpv")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `{edge: {xtream: {serve: true}, cache: {slice_over: 256KiB, slice: 256KiB}},
  origin: {encoder: {hardware: "off"}, vod: {ladder: [90p], preset: ultrafast, segment: 1s}, catalog: {max_age: 1s},
    channels: {defaults: {target_duration: 1s, window: 6s, dvr: 1h, stall: 1m}}}}`})
	weir, h := commandsOf(t, n), &house{t: t, dir: t.TempDir()}
	h.file("ann.csv", "name,password,streams\nann,secret12,1\n")
	weir("subscribers", "import", filepath.Join(h.dir, "ann.csv"))
	key := "/ingest/k/" + strings.TrimSpace(regexp.MustCompile(`(?m)^\S+$`).FindString(weir("publisher", "add", "studio", "*")))
	push := func(channels string) *process { // its brightness tells its time
		return launch(t, "ffmpeg pushing", smokeFFmpeg("-re -f lavfi -i color=s=160x90:r=10,geq=lum=16+10*T:cb=128:cr=128 -re -f lavfi -i sine=r=48000 "+
			"-c:v libx264 -preset ultrafast -g 10 -b:v 400k -maxrate 400k -bufsize 400k -x264-params nal-hrd=cbr -c:a aac -aac_coder fast -ac "+channels+
			" -f hls -hls_time 1 -hls_segment_type fmp4 -method PUT "+n.Ingest+key+"/tv/index.m3u8"))
	}
	began, encoder := time.Now().Add(-time.Second).UTC(), push("1")
	h.file("subtitles.lua", `mp.observe_property("sub-text", "string", function(_, text) if text and text ~= "" then print("shows " .. text) end end)`)
	mpv := func(options ...string) string {
		p := start(t, "mpv", "mpv", append([]string{"--no-config", "--vo=null", "--ao=null", "--msg-level=all=warn,term-msg=info,subtitles=info",
			"--script=" + filepath.Join(h.dir, "subtitles.lua")}, options...)...)
		plays(t, p, smokeBound, false)
		return p.tail(4000)
	}

	h.file("own.srt", "1\n00:00:00,500 --> 00:00:01,500\nEarly\n\n2\n00:00:04,500 --> 00:00:05,500\nLate\n")
	h.file("added.srt", "1\n00:00:04,500 --> 00:00:05,500\nSpät\n")
	movie := filepath.Join(h.dir, "sintel.mkv")
	plays(t, launch(t, "ffmpeg making a video", smokeFFmpeg("-i "+filepath.Join(h.dir, "own.srt")+" "+smokeSource("-t 6", "160x90")+movie)), smokeBound, true)
	weir("vod", "add", movie)
	var movies []struct {
		ID        int    `json:"stream_id"`
		Extension string `json:"container_extension"`
	}
	h.eventually(20*time.Second, "the movie", func() error {
		text, err := h.get(n.Viewers + "/player_api.php?username=ann&password=secret12&action=get_vod_streams")
		if err != nil || json.Unmarshal([]byte(text), &movies) != nil || len(movies) == 0 {
			return fmt.Errorf("%.200s: %w", text, err)
		}
		return nil
	})
	address := fmt.Sprintf("%s/movie/ann/secret12/%d.%s", n.Viewers, movies[0].ID, movies[0].Extension)
	if said := mpv("--sid=1", "--start=3", address); !strings.Contains(said, "shows Late") || strings.Contains(said, "Early") {
		t.Errorf("from the fourth second of %s, mpv said:\n%s", address, said)
	}
	weir("vod", "subtitles", "add", "sintel", filepath.Join(h.dir, "added.srt"), "--as", "de")
	h.eventually(30*time.Second, "the added subtitles", func() error {
		if file, err := h.get(address); err != nil || !strings.Contains(file, "Spät") {
			return fmt.Errorf("the file lacks them: %w", err)
		}
		return nil
	})
	if said := mpv("--slang=deu", "--start=4", address); !strings.Contains(said, "shows Spät") {
		t.Errorf("of the added subtitles, mpv said:\n%s", said)
	}

	weir("catalog", "set", "channel", "tv", "--stream-id", "7")
	catchUp := n.Viewers + "/timeshift/ann/secret12/0.25/" + began.Format("2006-01-02:15-04-05") + "/7.ts"
	h.eventually(60*time.Second, "catch-up with a length", func() error {
		resp, err := http.Head(catchUp)
		if err != nil || resp.StatusCode != http.StatusOK || resp.ContentLength < 256<<10 {
			return fmt.Errorf("%v: %w", resp, err)
		}
		return nil
	})
	frames := filepath.Join(h.dir, "frames")
	said := mpv("--start=8", "--frames=1", "--no-audio", "--of=rawvideo", "--ovc=rawvideo", "--o="+frames, "--vo=lavc", catchUp)
	if pixels, err := os.ReadFile(frames); err != nil || len(pixels) == 0 || pixels[0] < 16+80 || pixels[0] > 16+92 || strings.Contains(said, "seek") {
		t.Errorf("at 8 s mpv shows %v, and said:\n%s\n%v", pixels[:min(len(pixels), 1)], said, err)
	}

	live := n.Viewers + "/live/ann/secret12/7.ts"
	mono := receive(t, "HTTP/1.1", live)
	encoder.kill()
	push("2")
	h.eventually(60*time.Second, "the end of the stream", func() error {
		select {
		case <-mono.done:
			return nil
		default:
			return errors.New("it goes on")
		}
	})
	mono.isFlawless()
	if mono.err != nil {
		t.Errorf("the stream ends with %v", mono.err)
	}
	h.eventually(20*time.Second, "a stream in stereo", func() error {
		p := start(t, "ffprobe", "ffprobe", "-v", "error", "-analyzeduration", "500000", "-select_streams", "a", "-show_entries", "stream=channels", "-of", "csv=p=0", live)
		p.wait(smokeBound)
		if !strings.HasPrefix(p.tail(500), "2") {
			return errors.New(p.tail(500))
		}
		return nil
	})

	link := linkIn(n, weir("subscribers", "show", "ann"))
	weir("encryption", "set", "aes-128", "--all")
	for _, path := range []string{"/live/tv/index.ts", fmt.Sprintf("/live/tv/@%d-%d/index.ts", began.Unix(), began.Unix()+15), "/vod/sintel/video.mkv"} {
		h.eventually(30*time.Second, "the refusal of "+path, func() error {
			resp := request(t, "HTTP/1.1", link+path)
			defer resp.Body.Close()
			if text, _ := io.ReadAll(io.LimitReader(resp.Body, 10)); resp.StatusCode != http.StatusForbidden || string(text) != "encrypted:" {
				return fmt.Errorf("%s %q", resp.Status, text)
			}
			return nil
		})
	}
}
