package encoder

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/encoder/internal/teletext/teletexttest"
	"weir/playlist"
)

// transportStream returns the segments of a variant in MPEG-TS, once there are so many.
func (h *house) transportStream(channel, variant string, segments int) (stream []byte) {
	h.t.Helper()
	base := "/live/" + channel + "/" + variant + "/"
	for range soon / (100 * time.Millisecond) {
		_, text := h.get(base + "ts.m3u8")
		if m, err := playlist.ParseMedia([]byte(text)); err == nil && len(m.Segments) >= segments {
			for _, s := range m.Segments {
				_, packets := h.get(base + s.URI)
				stream = append(stream, packets...)
			}
			return stream
		}
		time.Sleep(100 * time.Millisecond)
	}
	h.t.Fatalf("%s has fewer than %d segments", base, segments)
	return nil
}

// subtitlesIn returns the languages that FFmpeg finds for subtitles, and how long after the first frame it has packets of them.
func subtitlesIn(t *testing.T, stream []byte) (languages string, times []time.Duration) {
	t.Helper()
	probe := exec.Command("ffprobe", strings.Fields("-v error -of json -show_entries stream=codec_type:stream_tags:packet=codec_type,pts_time -fix_teletext_pts 0 -")...)
	probe.Stdin = bytes.NewReader(stream)
	out, err := probe.Output()
	var found struct {
		Packets, Streams []struct {
			Type string `json:"codec_type"`
			At   string `json:"pts_time"`
			Tags struct{ Language string }
		}
	}
	if err != nil || json.Unmarshal(out, &found) != nil {
		t.Fatal(err, string(out))
	}
	for _, s := range found.Streams {
		if s.Type == "subtitle" {
			languages += s.Tags.Language
		}
	}
	zero := time.Duration(-1)
	for _, p := range found.Packets {
		seconds, _ := strconv.ParseFloat(p.At, 64)
		at := time.Duration(seconds * float64(time.Second))
		if p.Type == "video" && zero < 0 {
			zero = at
		} else if p.Type == "subtitle" && zero >= 0 {
			times = append(times, at-zero)
		}
	}
	return languages, times
}

// An IPTV app gets the source's teletext with the frame that it is for, whether the video is copied or encoded.
func TestAppsGetTeletextInMPEGTS(t *testing.T) {
	t.Parallel()
	name := flash(t, "a.ts", 9, 3, 50)
	stream, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	stream = teletexttest.Add(t, stream, teletexttest.Caption{}, teletexttest.Caption{At: 3 * time.Second, Text: "at 3 s"}, teletexttest.Caption{At: 5 * time.Second})
	if err := os.WriteFile(name, stream, 0o600); err != nil {
		t.Fatal(err)
	}
	h := newHouse(t)
	copied, encoded, without := h.channel(name, "copy"), h.channel(name, "144p"), h.channel(name, "copy")
	encoded.Name, without.Name, without.NoTSSubtitles = "d", "e", true
	h.set(copied, encoded, without)
	for channel, variant := range map[string]string{"c": "180p", "d": "144p"} {
		languages, times := subtitlesIn(t, h.transportStream(channel, variant, 3))
		inTime := func(at time.Duration) bool { return (at - 3*time.Second).Abs() <= 100*time.Millisecond }
		if languages != "deu,deu" || !slices.ContainsFunc(times, inTime) {
			t.Errorf("%s has subtitles in %q at %v", channel, languages, times)
		}
	}
	if languages, times := subtitlesIn(t, h.transportStream("e", "180p", 3)); languages != "" || times != nil {
		t.Errorf("without ts_subtitles there are subtitles in %q at %v", languages, times)
	}
}
