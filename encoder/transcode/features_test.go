package transcode

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/teletext/teletexttest"
)

func write(t testing.TB, dir, name, content string) string {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
	return filepath.Join(dir, name)
}

func (f *film) readImage(name string) image.Image {
	f.t.Helper()
	m, err := jpeg.Decode(strings.NewReader(f.read(name)))
	must(f.t, err)
	return m
}

func brightness(m image.Image, x, y int) int {
	return int(color.GrayModel.Convert(m.At(x, y)).(color.Gray).Y)
}

func numbers(list []string) (out []int) {
	for _, s := range list {
		n, _ := strconv.Atoi(s)
		out = append(out, n)
	}
	return out
}

func TestFilmKeepsAllThatItsFileHas(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir, "a.srt", "1\n00:00:00,500 --> 00:00:02,500\nGrüß <i>Gott</i>\nzweite Zeile\n\n2\n00:00:05,000 --> 00:00:05,500\nEnde < Anfang\n")
	write(t, dir, "tags", ";FFMETADATA1\ntitle=Der Film\ngenre=Drama, Road movie\n[CHAPTER]\nTIMEBASE=1/1000\nSTART=0\nEND=2500\ntitle=Aufbruch\n[CHAPTER]\nTIMEBASE=1/1000\nSTART=2500\nEND=6000\n")
	var cover bytes.Buffer
	must(t, jpeg.Encode(&cover, image.NewGray(image.Rect(0, 0, 60, 90)), nil))
	write(t, dir, "cover.jpg", cover.String())
	film := transcode(t, clipIn(t, dir, "film.mkv", "25/1", `-i a.srt -i tags -map_metadata 3 -map 0 -map 1 -map 1 -map 1 -map 2 -map 2 -map 2`+x264+
		`-c:a flac -c:a:1 ac3 -ac:a:1 6 -c:s:0 srt -c:s:1 ass -c:s:2 webvtt -attach cover.jpg -metadata:s:t mimetype=image/jpeg -output_ts_offset 100
		-metadata:s:a:0 language=ger -metadata:s:a:1 language=eng -metadata:s:a:2 language=eng -metadata:s:a:2 title="Director"
		-disposition:a:0 0 -disposition:a:1 default -disposition:a:2 comment
		-metadata:s:s language=ger -disposition:s:0 0 -disposition:s:1 forced -disposition:s:2 hearing_impaired -c:s:2 srt`), quick())
	film.has("index.m3u8",
		`GROUP-ID="aac",NAME="Deutsch",LANGUAGE="de",AUTOSELECT=YES,CHANNELS="2"`,
		`GROUP-ID="aac",NAME="English",LANGUAGE="en",DEFAULT=YES,AUTOSELECT=YES,CHANNELS="2"`,
		`GROUP-ID="ac3",NAME="English",LANGUAGE="en",DEFAULT=YES,AUTOSELECT=YES,CHANNELS="6"`,
		`GROUP-ID="aac",NAME="English - 'Director' \(commentary\)",LANGUAGE="en",CHARACTERISTICS="public.auxiliary-content",CHANNELS="2"`,
		`NAME="Deutsch",LANGUAGE="de",AUTOSELECT=YES,URI="subtitles-1/`,
		`NAME="Deutsch \(forced\)",LANGUAGE="de",AUTOSELECT=YES,FORCED=YES`,
		`NAME="Deutsch \(SDH\)".*describes-music-and-sound`,
		`CODECS="avc1.6400..,mp4a.40.2",RESOLUTION=192x108,FRAME-RATE=25.000.*AUDIO="aac",SUBTITLES="subtitles"`,
		`CODECS="avc1.6400..,ac-3",RESOLUTION=160x90.*AUDIO="ac3"`,
		`I-FRAME-STREAM-INF:.*RESOLUTION=160x90.*URI="90p/iframes.m3u8"`,
		`#EXT-X-SESSION-DATA:DATA-ID="com.apple.hls.chapters",URI="chapters.json"`)
	for _, name := range []string{"subtitles-1/0.vtt", "subtitles-1/2.vtt", "subtitles-2/1.vtt"} {
		film.has(name, `X-TIMESTAMP-MAP=LOCAL:00:00:1\d.000,MPEGTS:`, "\n00:00:10.500 --> 00:00:12.500\nGrüß <i>Gott</i>\nzweite Zeile\n$")
	}
	film.has("subtitles-3/3.vtt", "^WEBVTT\n.*\n$")
	film.has("subtitles-3/5.vtt", "00:00:15.000 --> 00:00:15.500\nEnde &lt; Anfang")
	film.has("chapters.json", `"chapter":1,"start-time":0,"duration":2.5,"titles":\[{"language":"de","title":"Aufbruch"`, `"start-time":2.5,"duration":3.5.*"Chapter 2"`)
	film.has("film.json", `^{"title":"Der Film","tags":\["Drama","Road movie"\]}`)
	if size := film.readImage("poster.jpg").Bounds().Size(); size != image.Pt(60, 90) {
		t.Errorf("the poster has %v, and is not the cover", size)
	}
	v := film.watch("", "audio-6-ac3")
	v.beepsAt(t, beepAt)
	film.checkThumbnails()
	film.checkIFrames()
	film.checkBandwidth()
}

// checkThumbnails reads the number of the frame that each shows.
func (f *film) checkThumbnails() {
	cues := regexp.MustCompile(`00:00:0(\d).000 --> 00:00:0(\d).000\n(.*)#xywh=(\d+),(\d+),160,90`).FindAllStringSubmatch(f.read("thumbnails.vtt"), -1)
	if len(cues) != 6 {
		f.t.Error(f.read("thumbnails.vtt"))
	}
	for i, cue := range cues {
		m, n, number := f.readImage(cue[3]), numbers(cue), 0
		for bit := range stripes {
			number |= brightness(m, n[4]+(2*bit+1)*80/stripes, n[5]+45) >> 7 << bit
		}
		if n[1] != i || n[2] != i+1 || number != 25*i {
			f.t.Errorf("%q shows frame %d", cue[0], number)
		}
	}
}

// checkIFrames decodes a range by itself.
func (f *film) checkIFrames() {
	m := regexp.MustCompile(`BYTERANGE:(\d+)@0\n.*\n3.m4s`).FindStringSubmatch(f.read("90p/iframes.m3u8"))
	if m == nil || numbers(m)[1] >= len(f.read("90p/3.m4s")) {
		f.t.Fatal(f.read("90p/iframes.m3u8"))
	}
	pixels, _ := run(f.t, "", []byte(f.read("90p/init.mp4")+f.read("90p/3.m4s")[:numbers(m)[1]]), "-i pipe:0 -vf scale=12:1:flags=area,format=gray -f rawvideo pipe:1")
	number := 0
	for bit, y := range pixels {
		number |= int(y>>7) << bit
	}
	if len(pixels) != stripes || number != 75 {
		f.t.Errorf("the fourth I-frame gives %d pixels of frame %d", len(pixels), number)
	}
}

// checkBandwidth compares with the sizes of the files: segments last a second.
func (f *film) checkBandwidth() {
	peak := 0
	for _, name := range []string{"108p/%d.m4s", "audio-6-ac3/%d.m4s", "subtitles-1/%d.vtt"} {
		most := 0
		for n := range 6 {
			most = max(most, 8*len(f.read(fmt.Sprintf(name, n))))
		}
		peak += most
	}
	stated := numbers(regexp.MustCompile(`INF:BANDWIDTH=(\d+),.*ac-3",RESOLUTION=192x108`).FindStringSubmatch(f.read("index.m3u8")))[1]
	if stated < peak*96/100 || stated > peak*104/100 {
		f.t.Errorf("BANDWIDTH=%d, and the files need %d", stated, peak)
	}
}

func TestPosterIsNotBlack(t *testing.T) {
	t.Parallel()
	film := transcode(t, clip(t, "night.mp4", "5/1", x264+"-g 10 -an -vf drawbox=c=black:t=fill:enable='lt(t,3.9)'"), Settings{Ladder: []string{"copy"}})
	if m := film.readImage("poster.jpg"); m.Bounds().Dx() != clipWidth || brightness(m, 2*16+8, 50) < 180 { // frame 20
		t.Errorf("the poster has %v and is black", m.Bounds())
	}
	if list := film.read("index.m3u8"); strings.Contains(list, "AUDIO") {
		t.Error(list)
	}
}

// pgs returns subtitles of a Blu-ray: a white bar at the bottom from one time to another.
func pgs(from, to time.Duration) string {
	var b []byte
	segment := func(at time.Duration, kind byte, content ...byte) {
		b = binary.BigEndian.AppendUint32(append(b, "PG"...), uint32(at.Milliseconds()*90))
		b = append(append(b, 0, 0, 0, 0, kind, byte(len(content)>>8), byte(len(content))), content...)
	}
	const w, h, top = clipWidth, 20, 80
	lines := bytes.Repeat([]byte{0, 0xc0, w, 1, 0, 0}, h) // a run of colour 1, and the end of the line
	segment(from, 0x16, 0, w, 0, clipHeight, 0x10, 0, 0, 0x80, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, top)
	segment(from, 0x17, 1, 0, 0, 0, 0, top, 0, w, 0, h)
	segment(from, 0x14, 0, 0, 1, 235, 128, 128, 255)
	segment(from, 0x15, append([]byte{0, 0, 0, 0xc0, 0, 0, byte(len(lines) + 4), 0, w, 0, h}, lines...)...)
	segment(from, 0x80)
	segment(to, 0x16, 0, w, 0, clipHeight, 0x10, 0, 1, 0, 0, 0, 0)
	segment(to, 0x80)
	return string(b)
}

// The subtitle starts long before the key frame at which the last piece could start.
func TestBitmapSubtitlesAreBurntInAcrossPieces(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir, "a.sup", pgs(1220*time.Millisecond, 4620*time.Millisecond))
	path := clipIn(t, dir, "disc.mkv", "25/1", "-i a.sup -copyts -map 0 -map 2"+x264+"-g 5 -c:s copy -metadata:s:s language=fre")
	s := quick()
	p, err := planOf(t, Source{Path: path}, s)
	must(t, err)
	matches(t, strings.Join(p.Warnings, "\n"), `subtitle track 1 \(fre hdmv_pgs_subtitle\) is left out.*--burn-subtitles 1`)
	s.Burn = "2"
	_, err = planOf(t, Source{Path: path}, s)
	refused(t, err, `disc.mkv: plan: --burn-subtitles: "2" is none.*track 1 \(fre`)
	s.Burn = "fr"
	film := transcode(t, path, s)
	v := film.watch("108p", "")
	v.shows(t, "25/1", 150, same)
	pixels, _ := run(t, film.dir, nil, "-i 108p/index.m3u8 -vf crop=4:4:184:88,scale=1:1,format=gray -fps_mode passthrough -f rawvideo pipe:1")
	for i, y := range pixels {
		late := i >= 31 && i < 35 || i > 115 && i < 120 // FFmpeg reads a subtitle behind reordered frames
		if shown := i >= 31 && i <= 115; y > 128 != shown && !late {
			t.Errorf("frame %d has the brightness %d where the subtitle goes", i, y)
		}
	}
}

func TestTeletextBecomesWebVTT(t *testing.T) {
	t.Parallel()
	path := clip(t, "tv.ts", "25/1", x264+"-g 25 -sc_threshold 0 -bf 0 -c:a aac")
	change(t, path, func(b []byte) []byte {
		return teletexttest.Add(t, b, teletexttest.Caption{At: time.Second, Text: "Guten Abend"}, teletexttest.Caption{At: 3 * time.Second},
			teletexttest.Caption{At: 4 * time.Second, Impaired: true, Text: "Musik"})
	})
	film := transcode(t, path, Settings{Ladder: []string{"copy"}, Segment: time.Second})
	film.has("index.m3u8", `NAME="Deutsch",.*subtitles-1`, `NAME="Deutsch \(SDH\)",.*subtitles-2`)
	film.has("subtitles-1/2.vtt", `00:00:(10.9|11.0)\d\d --> 00:00:(12.9|13.0)\d\d\nGuten Abend`)
	film.has("subtitles-2/4.vtt", "Musik")
}

func TestVideoIsMadeUprightSquareProgressiveAndSDR(t *testing.T) {
	s := Settings{Ladder: []string{"720p"}, Preset: "ultrafast"}
	f := func(name, rate, args string, check func(*testing.T, string)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check(t, clip(t, name, rate, "-an -t 1 "+args))
		})
	}
	f("phone.mp4", "25/1", x264, func(t *testing.T, path string) {
		change(t, path, func(b []byte) []byte { // the matrix of the track header: a quarter turn clockwise
			copy(b[bytes.LastIndex(b, []byte("tkhd"))+44:], "\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\xff\xff\x00\x00\x00\x00\x00\x00")
			return b
		})
		film := transcode(t, path, s)
		film.has("index.m3u8", "RESOLUTION=108x192")
		film.warns("it is rotated", "not scaled up")
		pixels, _ := run(t, film.dir, nil, "-i 108p/index.m3u8 -vf select='eq(n,1)',scale=1:12:flags=area,format=gray -fps_mode passthrough -f rawvideo pipe:1")
		if len(pixels) != stripes || pixels[0] < 128 || slices.Max(pixels[1:]) > 128 {
			t.Errorf("frame 1 is %v from top to bottom", pixels)
		}
	})
	f("wide.mkv", "50/1", "-vf trim=start_frame=1,setpts=PTS-STARTPTS,interlace=lowpass=0,setsar=4/3 -c:v mpeg2video -q:v 2 -pix_fmt yuv420p -flags +ildct+ilme", func(t *testing.T, path string) {
		film := transcode(t, path, Settings{Ladder: []string{"copy"}, Preset: "ultrafast"})
		film.has("index.m3u8", "RESOLUTION=256x108,FRAME-RATE=25.000")
		// The second stripe differs between the two fields of a frame, which are grey if they stay woven.
		pixels, _ := run(t, film.dir, nil, "-i 108p/index.m3u8 -vf crop=8:8:28:40,scale=1:1:flags=area,format=gray -fps_mode passthrough -f rawvideo pipe:1")
		if len(pixels) != 25 || slices.ContainsFunc(pixels, func(y byte) bool { return y > 80 && y < 170 }) {
			t.Errorf("the second stripe is %v", pixels)
		}
	})
	f("hdr.mkv", "100/1", "-c:v ffv1 -pix_fmt yuv420p10le -vf setparams=color_trc=smpte2084:color_primaries=bt2020:colorspace=bt2020nc:range=tv", func(t *testing.T, path string) {
		hevc := s
		hevc.Codec = "hevc"
		transcode(t, path, hevc).has("index.m3u8", `hvc1.2.*VIDEO-RANGE=PQ`)
		tier.FFmpegWith(t, "filter", "zscale")
		transcode(t, path, s).has("index.m3u8", `avc1.*FRAME-RATE=50.000,VIDEO-RANGE=SDR`)
	})
}

// A recording of a whole multiplex has other programmes, whose audio is no language of this one.
func TestOnlyOneProgrammeIsTaken(t *testing.T) {
	t.Parallel()
	p, err := planOf(t, Source{Path: clip(t, "mux.ts", "5/1", x264+"-map 1 -map 0 -map 1 -map 1 -c:a mp2 -c:a:2 ac3 -metadata:s:a language=eng -metadata:s:a:0 language=fra -program st=0 -program st=1:st=2:st=3")}, quick())
	must(t, err)
	var audioTracks []string
	for _, x := range p.Tracks[2:] {
		audioTracks = append(audioTracks, fmt.Sprint(x.Stream, x.Language, x.Codec))
	}
	if want := []string{"2engaac", "3engac3"}; !slices.Equal(audioTracks, want) { // one language in two codecs
		t.Errorf("audio %v, want %v", audioTracks, want)
	}
}

func TestClosedCaptionsAreKeptAndDeclared(t *testing.T) {
	t.Parallel()
	const sei = "\x00\x00\x01\x06\x04\x0e\xb5\x00\x31GA94\x03\x41\xff\xfc\xc8\x49\xff\x80" // "HI" in CEA-608
	path := clip(t, "a.h264", "5/1", x264+"-bf 0 -an")
	change(t, path, func(b []byte) []byte {
		return bytes.ReplaceAll(b, []byte("\x00\x00\x01\x41"), []byte(sei+"\x00\x00\x01\x41"))
	})
	run(t, filepath.Dir(path), nil, "-r 5 -i a.h264 -f lavfi -i sine=d=1 -c:v copy -metadata:s:a language=spa a.mp4")
	film := transcode(t, filepath.Join(filepath.Dir(path), "a.mp4"), Settings{Ladder: []string{"90p"}})
	film.has("index.m3u8", `TYPE=CLOSED-CAPTIONS,GROUP-ID="captions".*LANGUAGE="(es|spa)".*INSTREAM-ID="CC1"`, `CLOSED-CAPTIONS="captions"`)
	if !strings.Contains(film.read("90p/0.m4s"), "\xfc\xc8\x49") {
		t.Error("the captions are gone")
	}
}

// A recording starts with the programme's own audio, though the broadcaster lists the description first.
func TestTheDescriptionOfARecordingIsNotItsDefault(t *testing.T) {
	t.Parallel()
	film := transcode(t, clip(t, "a.ts", "25/1", "-map 0 -map 1 -map 1"+x264+"-c:a:0 mp2 -c:a:1 ac3 -metadata:s:a language=eng -disposition:a:0 visual_impaired"), quick())
	for _, group := range []string{"aac", "ac3"} {
		film.has("index.m3u8", group+`",NAME="English \(AD\)",LANGUAGE="en",AUTOSELECT=YES,CHARACTERISTICS="public.accessibility.describes-video"`,
			group+`",NAME="English",LANGUAGE="en",DEFAULT=YES`)
	}
}
