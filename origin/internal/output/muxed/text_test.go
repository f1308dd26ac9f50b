package muxed_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/progressive"
)

// subtitle adds a track of WebVTT with segments that each last for so long.
func (f *folder) subtitle(t *testing.T, track, attributes string, seconds int, segments ...string) {
	t.Helper()
	dir := filepath.Join(f.dir, track)
	err := os.Mkdir(dir, 0o700)
	list := fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:%d\n", seconds)
	for i := 0; i < len(segments) && err == nil; i++ {
		list += fmt.Sprintf("#EXTINF:%d,\n%d.vtt\n", seconds, i)
		err = os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".vtt")), []byte("WEBVTT\n"+segments[i]), 0o600)
	}
	if err != nil || os.WriteFile(filepath.Join(dir, "index.m3u8"), []byte(list+"#EXT-X-ENDLIST\n"), 0o600) != nil {
		t.Fatalf("write %s: %v", dir, err)
	}
	f.edit(t, "index.m3u8", func(text string) string {
		if !strings.Contains(text, "SUBTITLES") {
			text = strings.ReplaceAll(text, "#EXT-X-STREAM-INF:", `#EXT-X-STREAM-INF:SUBTITLES="s",`)
		}
		return text + fmt.Sprintf("#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID=\"s\",NAME=%q,URI=\"%s/index.m3u8\",%s\n", track, track, attributes)
	})
}

func cue(from, to float64, text string) string {
	return fmt.Sprintf("\n00:00:%06.3f --> 00:00:%06.3f\n%s\n", from, to, text)
}

// shown returns what FFmpeg reads of a track of subtitles, with a line for each cue. It reads no ends from fragmented MP4.
// The times count from the first picture, which the priming of the audio delays by 21 ms.
func shown(t *testing.T, file []byte, options string, track int) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), file, 0o600); err != nil {
		t.Fatal(err)
	}
	text := run(t, dir, fmt.Sprintf("ffmpeg -nostdin -v warning -xerror -copyts %s -i file -map 0:v -f null - -map 0:s:%d -output_ts_offset -0.021 -f webvtt -", options, track))
	if bytes.HasPrefix(file[4:], []byte("ftyp")) {
		text = regexp.MustCompile(` --> .*`).ReplaceAllString(text, "")
	}
	text = strings.NewReplacer("WEBVTT\n\n", "", "00:0", "", " --> ", "-", "\n\n", "\n", "\r", "", "\n", "|").Replace(text)
	return strings.TrimSuffix(text, "|")
}

// Subtitles come in segments that repeat their cues, in FFmpeg's that do not, and in one file for a whole movie.
func TestAFileHasItsSubtitles(t *testing.T) {
	tier.Long(t)
	const mapped, greeting = "X-TIMESTAMP-MAP=LOCAL:00:00:10.000,MPEGTS:0\n", "Grüße, <i>schöne</i> Welt & so"
	f := encode(t, h264+" -bf 0 -map 1:a -c:a aac -avoid_negative_ts disabled"+mp4+apart)
	long := cue(11.5, 12.5, "Grüße, <i>schöne</i> Welt &amp; <c.red>so</c>")
	f.subtitle(t, "Deutsch", `LANGUAGE="de",DEFAULT=YES`, 2, mapped+long, mapped+long+cue(12.25, 12.75, "zwei\nZeilen"))
	f.subtitle(t, "ffmpeg", `LANGUAGE="fr"`, 1, cue(0.5, 3.5, "long"), "", "", "")
	f.subtitle(t, "added", `LANGUAGE="en",FORCED=YES`, 600, cue(0.25, 0.5, "first")+cue(3.25, 3.5, "last"))
	for file, want := range map[string]struct {
		codec, roles, sought string
		tracks               []string
	}{
		progressive.Matroska: {"subrip", "1,0 0,0 0,1", "3.250-3.500|last",
			[]string{"1.500-2.500|" + greeting + "\n2.250-2.750|zwei|Zeilen", "0.500-3.500|long", "0.250-0.500|first\n3.250-3.500|last"}},
		progressive.File: {"mov_text", "1,0 0,0 1,1", "3.250|last", []string{
			"1.500|" + greeting + "\n2.000|" + greeting + "\n2.250|" + greeting + "|zwei|Zeilen\n2.500|zwei|Zeilen",
			"0.500|long\n1.000|long\n2.000|long\n3.000|long", "0.250|first\n3.250|last"}},
	} {
		resp, p := get(t, f.viewers(), file)
		streams, times := play(t, p, "")
		if resp.Status != http.StatusOK || streams != strings.ReplaceAll("h264 aac,deu S,deu S,fra S,eng ", "S", want.codec) || len(times[0]) != 40 {
			t.Fatalf("%s is %d, and has %q with %d frames", file, resp.Status, streams, len(times[0]))
		}
		for track, cues := range want.tracks {
			if got := shown(t, p, "", track); got != cues {
				t.Errorf("track %d of %s shows\n%s\nwant\n%s", track, file, got, cues)
			}
		}
		if got := shown(t, p, "-ss 3.1", 2); got != want.sought {
			t.Errorf("%s after a seek: %q", file, got)
		}
		if err := os.WriteFile(filepath.Join(f.dir, "file"), p, 0o600); err != nil {
			t.Fatal(err)
		}
		roles := run(t, f.dir, "ffprobe -v error -select_streams s -show_entries stream_disposition=default,forced -of csv=p=0 file")
		if strings.Join(strings.Fields(roles), " ") != want.roles {
			t.Errorf("%s: default and forced are %q", file, roles)
		}
	}
}

// Apps look at the content, so a video that weir cannot put into Matroska still plays.
func TestAVideoWithAnotherCodecStaysMP4(t *testing.T) {
	f := encode(t, h264+" -map 1:a -c:a libopus -strict -2"+mp4+together)
	if resp, p := get(t, f.viewers(), progressive.Matroska); resp.Get("Content-Type") != "video/mp4" || !bytes.Contains(p, []byte("dOps")) {
		t.Errorf("%d with %s", resp.Status, resp.Get("Content-Type"))
	}
}

// A movie has thousands of small files of subtitles, which may be in a bucket.
func TestSubtitlesAreReadWhenTheyAreSent(t *testing.T) {
	f := encode(t, withAudio)
	f.subtitle(t, "en", `LANGUAGE="en"`, 1, cue(0.5, 1, "one"), "", "", cue(3, 4, "two"))
	resp, _ := get(t, f.viewers(), progressive.File, "Range", "bytes=0-99")
	if resp.Status != http.StatusPartialContent || f.read.Load() != 2 {
		t.Errorf("%d after reading %d files, want the first of the video and of the audio", resp.Status, f.read.Load())
	}
}

// Each sample repeats the cues that overlap, which here takes more room than their file does.
func TestSubtitlesThatOverlapLoseNoText(t *testing.T) {
	f, text := encode(t, withAudio), ""
	for i := range 30 {
		text += cue(1+float64(i)/50, 1.9, fmt.Sprintf("line %d %s", i, strings.Repeat("x", 100)))
	}
	f.subtitle(t, "en", `LANGUAGE="en"`, 4, text)
	_, p := get(t, f.viewers(), progressive.File)
	if lines := regexp.MustCompile(`line \d+`).FindAllString(shown(t, p, "", 0), -1); len(lines) != 30 || lines[29] != "line 29" {
		t.Errorf("it shows %q", lines)
	}
}

// Players keep the first index or the last. A seek has to land on video in either case.
func TestEachIndexLeadsToTheVideo(t *testing.T) {
	f := encode(t, h264+" -map 1:a -map 1:a -c:a aac"+mp4+apart+"␣a:1,agroup:x,language:fra")
	f.subtitle(t, "en", `LANGUAGE="en"`, 4, cue(1, 2, "one"))
	_, p := get(t, f.viewers(), progressive.File)
	number, references := binary.BigEndian.Uint32, 0
	for at := 0; at < len(p); at += int(number(p[at:])) {
		box := p[at:][:number(p[at:])]
		if string(box[4:8]) != "sidx" {
			continue
		}
		to := at + len(box) + int(binary.BigEndian.Uint64(box[28:]))
		for entries := box[40:]; len(entries) > 0; entries, to = entries[12:], to+int(number(entries)) {
			_, header, _ := bytes.Cut(p[to:], []byte("tfhd"))
			references++
			if string(p[to+4:to+8]) != "moof" || number(header[4:]) != 1 {
				t.Errorf("the index of track %d leads to %q of track %d", number(box[12:]), p[to+4:to+8], number(header[4:]))
			}
		}
	}
	if references != 16 {
		t.Errorf("4 tracks in 4 segments of video have %d references", references)
	}
}

func TestAVideoPlaysWithoutItsFaultySubtitles(t *testing.T) {
	f := encode(t, withAudio)
	f.subtitle(t, "en", `LANGUAGE="en"`, 2, cue(0.5, 1, "lost"), cue(3, 4, "kept"))
	f.subtitle(t, "de", `LANGUAGE="de"`, 4, cue(0.5, 1, "unlisted"))
	f.edit(t, "de/index.m3u8", func(string) string { return "damaged" })
	if err := os.Remove(filepath.Join(f.dir, "en", "0.vtt")); err != nil {
		t.Fatal(err)
	}
	resp, p := get(t, f.viewers(), progressive.Matroska)
	if resp.Status != http.StatusOK || !bytes.Contains(p, []byte("kept")) || bytes.Count(p, []byte("S_TEXT")) != 1 {
		t.Errorf("%d %.200q", resp.Status, p)
	}
}

// A CDN would pass the best rendition on to a viewer who may not have it.
func TestMatroskaAndCatchUpDoNotPassThroughACache(t *testing.T) {
	f := encode(t, withAudio)
	if resp, _ := get(t, f.viewers(), progressive.Matroska, "CDN-Loop", "weir"); resp.Status != http.StatusNotFound {
		t.Errorf("Matroska is %d", resp.Status)
	}
	if resp, _ := get(t, air(t, f).origin(), catchUp(4), "CDN-Loop", "weir"); resp.Status != http.StatusNotImplemented {
		t.Errorf("catch-up is %d", resp.Status)
	}
}

// weir's own videos have several segments of audio for one of video. A player that seeks misses none of them.
func TestASeekFindsAllAudioOfASegment(t *testing.T) {
	f := encode(t, withAudio)
	run(t, f.dir, "ffmpeg -nostdin -v error -f lavfi -i sine=r=48000:d=4 -hls_time 0.33 -hls_playlist_type vod"+mp4+" -f hls 1/index.m3u8")
	_, p := get(t, f.viewers(), progressive.File)
	_, times := play(t, p, "-ss 2.3")
	for i, at := range times[1] {
		if at > 30+i*22 {
			t.Fatalf("the audio is at %v", times[1])
		}
	}
	if len(times[0]) < 17 || len(times[1]) < 75 {
		t.Errorf("%d frames of video and %d of audio", len(times[0]), len(times[1]))
	}
}
