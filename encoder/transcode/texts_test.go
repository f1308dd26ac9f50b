package transcode

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// replaceIn changes bytes of a file, as FFmpeg would refuse to write them.
func replaceIn(t *testing.T, path, old, with string) {
	t.Helper()
	p, err := os.ReadFile(path)
	must(t, err)
	if !bytes.Contains(p, []byte(old)) {
		t.Fatalf("%s lacks %q", path, old)
	}
	must(t, os.WriteFile(path, bytes.ReplaceAll(p, []byte(old), []byte(with)), 0o644))
}

const twoCues = "1\n00:00:00,200 --> 00:00:00,500\nGrXXe\n\n2\n00:00:01,200 --> 00:00:01,800\nEnde\n"

func TestTracksSayWhatTheyAreAndHaveCleanText(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir, "a.srt", twoCues)
	write(t, dir, "a.ass", "[Script Info]\n[Events]\nFormat: Layer, Start, End, Style, Name, MarginL, MarginR, MarginV, Effect, Text\n"+
		`Dialogue: 0,0:00:00.10,0:00:00.90,Default,,0,0,0,,{\p1}m 0 0 l 1 1{\p0}Good{note} day,\hSato\N\NCome in`+"\n")
	write(t, dir, "a.vtt", "WEBVTT\n\n00:00.100 --> 00:00.900 line:0\nA &amp; B\n")
	path := clipIn(t, dir, "Amélie.mkv", "25/1", `-i a.srt -i a.ass -i a.vtt -t 2 -map 0 -map 1 -map 1 -map 2 -map 3 -map 4`+x264+`-c:a aac -c:s copy -write_crc32 0 -disposition 0
		-metadata:s:a language=eng -metadata:s:a:0 title=Audiodescription -metadata:s:a:1 title=Stereo -metadata:s:s language=ger -metadata:s:s:1 title=Forced -metadata:s:s:2 title=SDH
		-metadata date_released=2001-04-25 -metadata synopsis=Paris`)
	replaceIn(t, path, "GrXXe", "Gr\xfc\xdfe")
	film := transcode(t, path, Settings{Ladder: []string{"90p"}, Preset: "ultrafast"})
	film.has("index.m3u8", `NAME="English \(AD\)".*describes-video`, `NAME="English",LANGUAGE="en",DEFAULT=YES`, `NAME="Deutsch \(forced\)".*FORCED=YES`, `NAME="Deutsch \(SDH\)".*describes-music`)
	film.has("subtitles-1/0.vtt", "\nGrüße\n", "\nEnde\n")
	film.has("subtitles-2/0.vtt", "10.9\\d\\d\nGood day, Sato\nCome in\n$")
	film.has("subtitles-3/0.vtt", " line:0\nA &amp; B\n$")
	film.has("film.json", `^{"description":"Paris","year":2001}`)
}

func TestBadSubtitlesDoNotRefuseAnEpisode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir, "a.srt", twoCues)
	write(t, dir, "b.srt", "1\n00:00:00,000 --> 00:00:01,800\nAll XXd\n")
	path := clipIn(t, dir, "e.mp4", "25/1", `-i a.srt -i b.srt -t 2 -map 0 -map 2 -map 3`+x264+`-c:s mov_text -metadata:s:s:0 language=ger -metadata:s:s:1 language=eng
		-metadata show=Dragons -metadata season_number=2 -metadata episode_sort=5`)
	replaceIn(t, path, "GrXXe", "Gr\xfc\xdfe")
	replaceIn(t, path, "All XXd", "All \xfc\xdfd")
	film := transcode(t, path, Settings{Ladder: []string{"90p"}, Preset: "ultrafast"})
	film.has("subtitles-1/0.vtt", "\nEnde\n")
	film.has("film.json", `^{"series":"Dragons","season":2,"episode":5}`)
	film.warns(`subtitles \(eng\)`)
}

// A muxer takes the subtitles of an editing program with the times that they have.
func TestATimecodeIsTakenOffSubtitlesWithinTheFile(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "a.vtt", "WEBVTT\n\n01:00:11.000 --> 01:00:12.000\nOne\n\n01:30:00.000 --> 01:30:01.000\nFar\n")
	a := &assembly{spans: []time.Duration{time.Minute}}
	cues, err := a.cuesOf(filepath.Join(dir, "a.vtt"), Label{Language: "ger"})
	must(t, err)
	if said := fmt.Sprint(a.warnings); len(cues) != 1 || cues[0].Start != time.Second || !strings.Contains(said, "starts at 01:00:00") || !strings.Contains(said, "1 after the end") {
		t.Errorf("%+v, %s", cues, said)
	}
}

func TestSubtitlesWithinTheFileThatBeginLateAndFitAreNoted(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "a.vtt", "WEBVTT\n\n01:00:11.000 --> 01:00:12.000\nOne\n\n02:00:00.000 --> 02:00:01.000\nTwo\n")
	a := &assembly{spans: []time.Duration{130 * time.Minute}}
	cues, err := a.cuesOf(filepath.Join(dir, "a.vtt"), Label{Language: "ger"})
	must(t, err)
	if said := fmt.Sprint(a.warnings); len(cues) != 2 || cues[0].Start < time.Hour || !strings.Contains(said, "keep their times") {
		t.Errorf("%+v, %s", cues, said)
	}
}
