package ladder

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// sources returns a function that puts the next source of a channel on air. want has the top's size and frame rate, and the
// renditions, with a star if they are copied.
func sources(t *testing.T, codec string, words ...string) func(rank, width, height int, rate float64, want, note string) {
	l, err := Parse(words)
	must(t, err)
	s := &Settings{Codec: codec, Segment: 2 * time.Second, Chunk: time.Second, Tools: &ffmpeg.Tools{}}
	return func(rank, width, height int, rate float64, want, note string) {
		t.Helper()
		s.Rank = rank
		p, err := New(&l, &Media{Video: &VideoInfo{Width: width, Height: height, FrameRate: rate, Codec: "avc1.64001f"}}, s)
		must(t, err)
		got := fmt.Sprintf("%dx%d@%g", p.frames[0].width, p.frames[0].height, p.source.Video.FrameRate)
		for _, x := range p.Tracks[:len(p.frames)] {
			got += " " + x.Name + map[bool]string{true: "*"}[x.Copied]
		}
		notes := strings.Join(p.Notes, "\n")
		if got != want || !strings.Contains(notes, note) || note == "" && strings.Contains(notes, "viewers") {
			t.Errorf("input %d with %dx%d: %s and %q, want %s and %q", rank, width, height, got, p.Notes, want, note)
		}
		s.Published = s.Published.With(p, false)
	}
}

func named720p(t *testing.T) []string {
	words, err := Expand("720p")
	must(t, err)
	return words
}

// Viewers keep their renditions through a failover, unless it brings them a better one.
func TestALadderKeepsItsRenditions(t *testing.T) {
	f := sources(t, "h264", named720p(t)...)
	f(0, 640, 360, 25, "640x360@25 360p* 240p 160p", "")
	f(0, 1280, 720, 25, "1280x720@25 720p* 480p 360p 240p 160p", "")
	f(1, 640, 480, 15, "1280x720@25 720p 480p 360p 240p 160p", "has 640x480, and is scaled to the 1280x720")
	f(1, 640, 360, 25, "1280x720@25 720p 480p 360p 240p 160p", "more processor time")
	f(2, 1920, 1080, 25, "1280x720@25 720p 480p 360p 240p 160p", "")
	f(0, 1280, 720, 25, "1280x720@25 720p* 480p 360p 240p 160p", "")
}

// Once a backup or an advertisement is over, viewers have neither its bars nor its frame rate.
func TestNoSourceLeavesItsFormatBehind(t *testing.T) {
	for _, codec := range []string{"h264", "hevc"} {
		f := sources(t, codec, "720p")
		f(1, 1080, 1920, 30, "720x1280@30 720p", "") // a phone is the first on air
		f(0, 1920, 1080, 25, "1280x720@25 720p", "")
		f(1, 1920, 1080, 60, "1280x720@60 720p", "")
		f(2, 1920, 1080, 25, "1280x720@25 720p", "")
		f(0, 1920, 1080, 25, "1280x720@25 720p", "")
		f(0, 640, 360, 60, "1280x720@60 720p", "is scaled to")
		f(0, 1920, 1080, 25, "1280x720@25 720p", "")
		f(0, 960, 720, 25, "1280x720@25 720p", "is scaled to")
		f(0, 1080, 1920, 25, "720x1280@25 720p", "")
		f(0, 960, 720, 25, "960x720@25 720p", "")
		f(0, 1920, 800, 25, "1728x720@25 720p", "")
		f(0, 1920, 1080, 25, "1280x720@25 720p", "")
	}
	f := sources(t, "h264", named720p(t)...)
	f(1, 1280, 720, 25, "1280x720@25 720p* 480p 360p 240p 160p", "")
	f(0, 640, 360, 25, "640x360@25 360p* 240p 160p", "")
}

// A machine that copies many channels could not encode them all when their provider falls back to smaller video.
func TestASmallSourceDoesNotMakeACopiedChannelEncode(t *testing.T) {
	f := sources(t, "h264", "source", "1080p")
	f(0, 1920, 1080, 25, "1920x1080@25 1080p*", "")
	f(1, 640, 360, 25, "640x360@25 360p*", "viewers get a discontinuity")
	f(0, 1920, 1080, 25, "1920x1080@25 1080p*", "")
	f = sources(t, "h264", "source", "1080p", "240p")
	f(0, 1920, 1080, 25, "1920x1080@25 1080p* 240p", "")
	f(1, 1280, 720, 25, "1280x720@25 720p* 240p", "viewers get a discontinuity")
	f = sources(t, "h264", named720p(t)...) // a publisher returns with other settings
	f(0, 1280, 720, 25, "1280x720@25 720p* 480p 360p 240p 160p", "")
	f(0, 640, 360, 25, "640x360@25 360p* 240p 160p", "")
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
			s.Published, s.Rank = s.Published.With(p, false), 1
			h, err := fragment.NewReader(bytes.NewReader(pipe(t, file, p.Args))).Header()
			must(t, err)
			for _, track := range h.Tracks {
				inits = append(inits, cmaf.Neutral(track.Init))
			}
			return inits
		}
		want := encode("-f lavfi -i testsrc2=s=320x180:r=30 -f lavfi -i sine=r=48000 -ac 2 -vf setparams=color_primaries=bt709:color_trc=bt709:colorspace=bt709",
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
