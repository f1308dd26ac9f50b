package encoder

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/teletext/teletexttest"
	"weir/internal/protocol/seam"
	"weir/playlist"
)

// flash is a film that turns from black to white after some seconds, with a key frame after so many frames. args may
// name a third input.
func flash(t *testing.T, name string, length, white, group int, args ...string) string {
	t.Helper()
	tier.Long(t)
	name = filepath.Join(t.TempDir(), name)
	all := append([]string{"-v", "error", "-f", "lavfi", "-i", fmt.Sprintf("color=black:size=320x180:rate=25:d=%d,drawbox=t=fill:c=white:enable='gte(t,%d)'", length, white),
		"-f", "lavfi", "-i", fmt.Sprint("sine=sample_rate=48000:d=", length)}, args...)
	if out, err := exec.Command("ffmpeg", append(all, "-c:v", "libx264", "-preset", "ultrafast", "-g", strconv.Itoa(group), "-sc_threshold", "0", "-bf", "2", "-c:a", "aac", name)...).CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	return name
}

// shown is a cue with the media times at which it is shown.
type shown struct {
	from, to time.Duration
	text     string
}

var cueForm = regexp.MustCompile(`(?m)^([0-9:.]+) --> ([0-9:.]+).*\n((?:.+\n)+)`)

// cues waits until a rendition of subtitles has a text, and returns all that are shown up to it.
func (h *house) cues(channel, rendition, until string) (list []shown) {
	h.t.Helper()
	for range soon / (100 * time.Millisecond) {
		list = nil
		if _, text := h.get("/live/" + channel + "/" + rendition + "/index.m3u8"); strings.HasPrefix(text, "#EXTM3U") {
			m, err := playlist.ParseMedia([]byte(text))
			if err != nil {
				h.t.Fatal(err)
			}
			for _, s := range m.Segments {
				_, vtt := h.get("/live/" + channel + "/" + rendition + "/" + s.URI)
				list = append(list, read(h.t, vtt)...)
				if strings.Contains(vtt, until) {
					return list
				}
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	_, text := h.get("/live/" + channel + "/index.m3u8")
	h.t.Fatalf("%s has no %q but %v\n%s", rendition, until, list, text)
	return nil
}

// read reads a segment of subtitles.
func read(t *testing.T, vtt string) (list []shown) {
	t.Helper()
	_, mapping, _ := strings.Cut(vtt, "X-TIMESTAMP-MAP=LOCAL:")
	local, rest, _ := strings.Cut(mapping, ",MPEGTS:")
	rest, _, _ = strings.Cut(rest, "\n")
	ticks, err := strconv.Atoi(rest)
	at := func(s string) time.Duration {
		var h, m, sec, ms time.Duration
		if _, err := fmt.Sscanf(s, "%d:%d:%d.%d", &h, &m, &sec, &ms); err != nil {
			t.Fatal(err, vtt)
		}
		return h*time.Hour + m*time.Minute + sec*time.Second + ms*time.Millisecond
	}
	if !strings.HasPrefix(vtt, "WEBVTT\n") || err != nil {
		t.Fatal(vtt)
	}
	zero := time.Duration(ticks)*time.Second/90000 - at(local)
	for _, m := range cueForm.FindAllStringSubmatch(vtt, -1) {
		list = append(list, shown{zero + at(m[1]), zero + at(m[2]), strings.TrimSpace(m[3])})
	}
	return list
}

// white returns the media time at which the video turns white.
func (h *house) white(channel, rendition string) time.Duration {
	h.t.Helper()
	base := "/live/" + channel + "/" + rendition + "/"
	_, text := h.get(base + "index.m3u8")
	m, err := playlist.ParseMedia([]byte(text))
	if err != nil {
		h.t.Fatal(err)
	}
	for i := 0; i < len(m.Segments); {
		init := m.Segments[i].Map.URI
		_, film := h.get(base + init)
		for ; i < len(m.Segments) && m.Segments[i].Map.URI == init; i++ {
			_, media := h.get(base + m.Segments[i].URI)
			film += media
		}
		name := filepath.Join(h.t.TempDir(), "a.mp4")
		if err := os.WriteFile(name, []byte(film), 0o600); err != nil {
			h.t.Fatal(err)
		}
		out, err := exec.Command("ffmpeg", "-nostats", "-copyts", "-i", name, "-vf", "select='gt(scene,0.3)',showinfo", "-an", "-f", "null", "-").CombinedOutput()
		if err != nil {
			h.t.Fatal(err, string(out))
		}
		if at := regexp.MustCompile(`pts_time:([0-9.]+)`).FindSubmatch(out); at != nil {
			seconds, _ := strconv.ParseFloat(string(at[1]), 64)
			return time.Duration(seconds * float64(time.Second))
		}
	}
	h.t.Fatalf("%s/%s does not turn white:\n%s", channel, rendition, text)
	return 0
}

// inTime checks that a cue starts with the white frames.
func (h *house) inTime(channel, video string, cues []shown, text string) {
	h.t.Helper()
	for _, c := range cues {
		if c.text == text {
			white := h.white(channel, video)
			if (c.from - white).Abs() > 100*time.Millisecond {
				h.t.Errorf("%s/%s: %q is shown at %v, its frame at %v", channel, video, text, c.from, white)
			}
			return
		}
	}
	h.t.Errorf("%q is not among %v", text, cues)
}

// Teletext reaches viewers with the frame that it is for, in the language that the broadcaster signals, and is gone
// when the broadcaster clears it; whether the source is copied or encoded.
func TestTeletextIsInTime(t *testing.T) {
	t.Parallel()
	name := flash(t, "a.ts", 9, 3, 50)
	stream, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	const s = time.Second
	stream = teletexttest.Add(t, stream, teletexttest.Caption{}, teletexttest.Caption{At: s, Text: "first"}, teletexttest.Caption{At: 2 * s},
		teletexttest.Caption{At: 3 * s, Text: "at 3 s"}, teletexttest.Caption{At: 3*s + s/2, Impaired: true, Text: "\x03(thunder)"}, teletexttest.Caption{At: 5 * s}, teletexttest.Caption{At: 6 * s, Text: "last"})
	if err := os.WriteFile(name, stream, 0o600); err != nil {
		t.Fatal(err)
	}
	h := newHouse(t)
	copied, encoded := h.channel(name, "copy"), h.channel(name, "180p")
	encoded.Name = "d"
	if err := h.e.Set([]Channel{copied, encoded}); err != nil {
		t.Fatal(err)
	}
	for _, channel := range []string{"c", "d"} {
		cues := h.cues(channel, "subtitles-deu", "last")
		h.inTime(channel, "180p", cues, "at 3 s")
		next := slices.IndexFunc(cues, func(c shown) bool { return c.text != "first" }) // a cue may span two segments
		if next < 1 || cues[next-1].to-cues[0].from != s {
			t.Errorf("%v: the first is there for a second", cues)
		}
		h.cues(channel, "subtitles-deu-impaired", "<c.yellow>(thunder)</c>")
		_, text := h.get("/live/" + channel + "/index.m3u8")
		for _, want := range []string{`NAME="Deutsch",LANGUAGE="de"`, `NAME="Deutsch (hearing impaired)",LANGUAGE="de"`, "public.accessibility.describes-music-and-sound"} {
			if !strings.Contains(text, want) {
				t.Errorf("no %s in\n%s", want, text)
			}
		}
	}
}

// subtitled is a film of so many seconds with French subtitles, of which one starts with its white frames at 9 s.
func subtitled(t *testing.T, length, group int) string {
	t.Helper()
	const cues = "1\n00:00:01,000 --> 00:00:02,500\nearly\n\n2\n00:00:09,000 --> 00:00:10,000\n<i>white</i>\n"
	subs := filepath.Join(t.TempDir(), "a.srt")
	err := os.WriteFile(subs, []byte(cues), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	const args = "-map 0 -map 1 -map 2 -c:s subrip -metadata:s:s:0 language=fre -metadata:s:s:0 title=Dialogues"
	return flash(t, "b.mkv", length, 9, group, append([]string{"-i", subs}, strings.Fields(args)...)...)
}

// When an input with subtitles takes over, viewers get them in time with its video.
//
// No input follows it. On a busy machine that one would cut off an encoder that lags, or push the cue out of the window.
func TestSubtitlesGoOnWhenTheInputChanges(t *testing.T) {
	t.Parallel()
	first := flash(t, "a.ts", 7, 9, 50)
	h := newHouse(t)
	copied := h.channel(first+" "+subtitled(t, 11, 50), "copy")
	encoded := h.channel(first+" "+subtitled(t, 11, 125), "180p")
	encoded.Name = "d"
	h.set(copied, encoded)
	for _, channel := range []string{"c", "d"} {
		cues := h.cues(channel, "subtitles-fre", "white")
		h.inTime(channel, "180p", cues, "<i>white</i>")
		if _, text := h.get("/live/" + channel + "/index.m3u8"); !strings.Contains(text, `NAME="Dialogues",LANGUAGE="fr"`) {
			t.Error(text)
		}
	}
}

// When an input without subtitles takes over, players still find segments of them, which are empty.
func TestSubtitlesGoOnEmptyWhenTheNextInputHasNone(t *testing.T) {
	t.Parallel()
	inputs := subtitled(t, 11, 50) + " slate"
	h := newHouse(t)
	copied, encoded := h.channel(inputs, "copy"), h.channel(inputs, "180p")
	encoded.Name = "d"
	h.set(copied, encoded)
	for _, channel := range []string{"c", "d"} {
		h.emptyAfterChange(channel, "subtitles-fre", 11*time.Second)
	}
}

// emptyAfterChange waits until a rendition has segments of the next input, which have no cues. It tells them by
// the first input's length, since an encoder that started slowly dates that input's end after the change.
func (h *house) emptyAfterChange(channel, rendition string, length time.Duration) {
	h.t.Helper()
	base := "/live/" + channel + "/" + rendition + "/"
	h.until("the next input is on air", func() bool { s, _ := h.e.Status(channel); return s.Input == 1 })
	var changed time.Time
	h.until(base+" goes on after its source", func() bool {
		status, text := h.get(base + "index.m3u8")
		if status != http.StatusOK {
			return false
		}
		m, err := playlist.ParseMedia([]byte(text))
		if err != nil {
			h.t.Fatal(err)
		}
		if changed.IsZero() {
			changed = m.Segments[0].ProgramDateTime.Add(length)
		}
		last := m.Segments[len(m.Segments)-1]
		_, vtt := h.get(base + last.URI)
		if last.Gap || last.ProgramDateTime.Before(changed) || vtt == seam.NoText {
			return false
		}
		if len(read(h.t, vtt)) > 0 {
			h.t.Error(vtt)
		}
		return true
	})
}

// FFmpeg passes over the subtitles of HLS: viewers get them all the same, in time with the video.
func TestSubtitlesOfHLSAreInTime(t *testing.T) {
	t.Parallel()
	dir := filepath.Dir(flash(t, "a.ts", 9, 3, 50))
	for name, text := range map[string]string{
		"a.m3u8":   "#EXTM3U\n#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID=\"s\",NAME=\"Svenska\",LANGUAGE=\"sv\",URI=\"s/a.m3u8?b=c\"\n#EXT-X-STREAM-INF:BANDWIDTH=300000,SUBTITLES=\"s\"\nv.m3u8\n",
		"v.m3u8":   "#EXTM3U\n#EXT-X-TARGETDURATION:9\n#EXTINF:9,\na.ts\n#EXT-X-ENDLIST\n",
		"s/a.m3u8": "#EXTM3U\n#EXT-X-TARGETDURATION:5\n#EXTINF:4,\n0.vtt\n#EXTINF:5,\n1.vtt\n#EXT-X-ENDLIST\n",
		"s/0.vtt":  "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:127920,LOCAL:01:00:00.000\n\n01:00:03.000 --> 01:00:05.000\nvit\n",
		"s/1.vtt":  "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:127920,LOCAL:01:00:00.000\n\n01:00:03.000 --> 01:00:05.000\nvit\n\n01:00:06.000 --> 01:00:06.500\nslut\n",
	} {
		if err := os.MkdirAll(filepath.Join(dir, "s"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	web := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(web.Close)
	h := newHouse(t)
	if err := h.e.Set([]Channel{h.channel(web.URL+"/a.m3u8", "180p")}); err != nil {
		t.Fatal(err)
	}
	cues := h.cues("c", "subtitles-sv", "slut")
	h.inTime("c", "180p", cues, "vit")
	if len(cues) != 3 {
		t.Errorf("%v: the first is in two segments, and the other in one", cues)
	}
}

// An operator reads once that subtitles are left out, and not each time that the input is opened.
func TestSubtitlesThatAreBitmapsAreLoggedOnce(t *testing.T) {
	var log strings.Builder
	f := newFeed(feedOptions{log: slog.New(slog.NewTextHandler(&log, nil))})
	for range 3 {
		f.journal.noteBitmaps(true)
	}
	if n := strings.Count(log.String(), "\n"); n != 1 || !strings.Contains(log.String(), "they are left out") {
		t.Errorf("%d lines: %s", n, log.String())
	}
}
