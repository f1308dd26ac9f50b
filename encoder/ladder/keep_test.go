package ladder

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
	"weir/internal/cmaf"
)

// Viewers keep their renditions through any change of input, unless it brings them a better one.
func TestALadderKeepsItsRenditions(t *testing.T) {
	words, err := Expand("720p")
	must(t, err)
	l, err := Parse(words)
	must(t, err)
	s := &Settings{Codec: "h264", Segment: 2 * time.Second, Chunk: time.Second, Tools: &ffmpeg.Tools{}}
	f := func(width, height int, want, note string) {
		t.Helper()
		p, err := New(&l, &Media{Video: &VideoInfo{Width: width, Height: height, FrameRate: 25, Codec: "avc1.64001f"}}, s)
		must(t, err)
		var got []string
		for _, x := range p.Tracks {
			got = append(got, x.Name+map[bool]string{true: "*"}[x.Copied])
		}
		if strings.Join(got, " ") != want+" audio" || strings.Contains(strings.Join(p.Notes, ""), "is scaled to") != (note != "") || !strings.Contains(strings.Join(p.Notes, ""), note) {
			t.Errorf("%dx%d: %q and %q, want %s", width, height, got, p.Notes, want)
		}
		s.Published = s.Published.With(p, false)
	}
	f(640, 360, "360p* 240p 160p", "")
	f(1280, 720, "720p* 480p 360p 240p 160p", "")
	f(640, 480, "720p 480p 360p 240p 160p", "has 640x480, and is scaled to the 1280x720")
	f(1920, 1080, "720p 480p 360p 240p 160p", "")
	f(1280, 720, "720p* 480p 360p 240p 160p", "")
}

// A backup with another size, shape, frame rate and audio gives the init segments of the input before it.
func TestAnotherInputGivesTheSameInitSegments(t *testing.T) {
	tier.Long(t)
	for _, tune := range []string{"", ZeroLatency} {
		s := &Settings{Codec: "h264", Preset: "ultrafast", Tune: tune, Segment: 2 * time.Second, Chunk: time.Second, Tools: &ffmpeg.Tools{}}
		l, err := Parse([]string{"180p", "90p"})
		must(t, err)
		encode := func(source string, video VideoInfo) (inits [][]byte) {
			args := strings.Fields(source + " -t 1 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -c:a aac")
			file := pipe(t, nil, slices.Concat(args, fragment.Flags(time.Second), []string{"-"}))
			video.Codec = "avc1.42c00d"
			p, err := New(&l, &Media{Video: &video, Audio: []AudioInfo{{Codec: "mp4a.40.2"}}}, s)
			must(t, err)
			s.Published = s.Published.With(p, false)
			h, err := fragment.NewReader(bytes.NewReader(pipe(t, file, p.Args))).Header()
			must(t, err)
			for _, track := range h.Tracks {
				inits = append(inits, cmaf.Neutral(track.Init))
			}
			return inits
		}
		want := encode("-f lavfi -i testsrc2=s=320x180:r=30 -f lavfi -i sine=r=48000 -ac 2 -color_primaries bt709 -color_trc bt709 -colorspace bt709",
			VideoInfo{Width: 320, Height: 180, FrameRate: 30, Colour: Colour{1, 1, 1}})
		for source, video := range map[string]VideoInfo{
			"s=160x120:r=25":              {Width: 160, Height: 120, FrameRate: 25},
			"s=90x160:r=15":               {Width: 90, Height: 160, FrameRate: 15},
			"s=360x288:r=25,setsar=64/45": {Width: 360, Height: 288, FrameRate: 25, Shape: 64. / 45},
		} {
			if got := encode("-f lavfi -i testsrc2="+source+" -f lavfi -i sine=r=44100", video); !slices.EqualFunc(got, want, bytes.Equal) {
				t.Errorf("tune %q, %s:\n got %q\nwant %q", tune, source, got, want)
			}
		}
	}
}
