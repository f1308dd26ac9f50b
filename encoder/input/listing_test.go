package input

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// FFmpeg's own words about a transport stream with two programmes.
const said = `Input #0, mpegts, from 'udp://127.0.0.1:1':
  Duration: N/A, start: 1.400000, bitrate: N/A
  Program 1
    Metadata:
      service_name    : One
  Stream #0:0[0x100]: Video: h264 (High) ([27][0][0][0] / 0x001B), yuv420p(progressive), 320x180, Closed Captions, 25 fps, 25 tbr, 90k tbn
  Stream #0:1[0x101](eng): Audio: aac (LC) ([15][0][0][0] / 0x000F), 48000 Hz, stereo, fltp, 72 kb/s
  Stream #0:4[0x104](nar): Audio: mp3 ([3][0][0][0] / 0x0003), 0 channels
  Program 2
  Stream #0:2[0x102]: Video: h264 (High) ([27][0][0][0] / 0x001B), yuv420p(progressive), 320x180, 25 fps, 25 tbr, 90k tbn
  Stream #0:1[0x101](eng): Audio: aac (LC) ([15][0][0][0] / 0x000F), 48000 Hz, stereo, fltp, 72 kb/s
  Stream #0:3[0x103](deu,deu): Subtitle: dvb_teletext ([6][0][0][0] / 0x0006), 492x250 (hearing impaired)
    Metadata:
      title           : Deutsch: für alle
Output #0, mp4, to 'pipe:1':
  Stream #0:7: Video: mpeg4
      title           : another`

// What is copied and what is encoded, and the names of subtitles, come from this list.
func TestListingHasTheStreamsOfAProgramme(t *testing.T) {
	f := func(program int, want ...Stream) {
		t.Helper()
		in := Input{Program: program}
		var l Listing
		complete := 0
		for line := range strings.Lines(said) {
			if l.Add(strings.TrimRight(line, "\n")) {
				complete++
			}
		}
		if got := in.Chosen(&l); complete != 1 || !slices.Equal(got, want) {
			t.Errorf("%d, %+v, want %+v", complete, got, want)
		}
	}
	one, audio := Stream{Type: "Video", Codec: "h264", PID: "0x100", Height: 180, Program: 1}, Stream{Index: 1, PID: "0x101", Type: "Audio", Codec: "aac", Language: "eng", Program: 1}
	two, text := Stream{Index: 2, PID: "0x102", Height: 180, Type: "Video", Codec: "h264", Program: 2}, Stream{Index: 3, PID: "0x103", Type: "Subtitle", Codec: "dvb_teletext", Language: "deu", Title: "Deutsch: für alle", Impaired: true, Program: 2}
	f(0, one, audio)
	f(1, one, audio)
	audio.Program = 2
	f(2, two, audio, text)
}

// A multiplex is joined at any moment, and FFmpeg numbers its streams in the order in which it finds them. Viewers
// get the same programme each time.
func TestStreamsOfAMultiplexAreMappedByPID(t *testing.T) {
	var l Listing
	for line := range strings.Lines(said) {
		l.Add(strings.TrimSpace(line))
	}
	in := Input{Kind: UDP, Program: 2}
	args := strings.Join(in.Read(&l, time.Second).Args, " ")
	if maps := regexp.MustCompile(`-map \S+`).FindAllString(args, -1); strings.Join(maps, " ") != "-map 0:i:0x102 -map 0:i:0x101 -map 0:i:0x103" {
		t.Error(args)
	}
}

// FFmpeg by itself takes the first video, which may be the smallest.
func TestTheLargestVideoIsMapped(t *testing.T) {
	f := func(want string, videos ...Stream) {
		t.Helper()
		for i := range videos {
			videos[i].Index, videos[i].Type = i, "Video"
		}
		in := Input{Kind: RTSP}
		if args := strings.Join(in.Read(&Listing{Streams: videos}, time.Second).Args, " "); !strings.Contains(args, want) {
			t.Errorf("%s is not in %s", want, args)
		}
	}
	small, large := Stream{Codec: "h264", Height: 360}, Stream{Codec: "h264", Height: 1080}
	f("-map 0:1 -c:v copy", small, large, small)
	f("-map 0:V:0?", large, small)
	f("-map 0:V:0?", small, Stream{Codec: "hevc", Height: 2160})
}

// A generator's speed says nothing about its clock, and a ticker that it draws must not be read a minute ahead.
func TestAGeneratorIsPlayedLikeAFile(t *testing.T) {
	for text, want := range map[string]bool{
		"args: -f lavfi -i testsrc2 -f lavfi -i sine":           true,
		"args: -re -f lavfi -i testsrc2":                        false,
		"args: -f lavfi -i anullsrc -i rtsp://camera.example/1": false,
	} {
		if in, err := Parse(text); err != nil || in.IsFile(&Listing{}) != want {
			t.Errorf("%s: want %v (%v)", text, want, err)
		}
	}
}
