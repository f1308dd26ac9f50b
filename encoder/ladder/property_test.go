package ladder

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/encoder/ffmpeg"
)

// Whatever the source and the ladder are: no rendition is higher than the source, none is there twice, and the
// lower one has fewer bits, but for heights that hardly differ.
func TestRenditionsFallFromTheSourceDown(t *testing.T) {
	f := func(words []string, codec string, video VideoInfo) {
		t.Helper()
		l, err := Parse(words)
		if err != nil {
			return // rates that do not fall
		}
		p, err := New(&l, &Media{Video: &video}, &Settings{Codec: codec, Preset: "veryfast", Segment: 2 * time.Second, Chunk: time.Second, Tools: &ffmpeg.Tools{}})
		if err != nil {
			t.Fatal(err)
		}
		width, height := video.Width, video.Height
		if video.Shape > 0 {
			width = int(float64(width)*video.Shape + 0.5)
		}
		var last *Track
		for i := range p.Tracks {
			x := &p.Tracks[i]
			if x.Kind != "video" {
				continue
			}
			if x.Height > min(width, height) || x.Rate <= 0 || x.Height%2 != 0 && !x.Copied || x.Name != strconv.Itoa(x.Height)+"p" {
				t.Errorf("%q, %s, %+v: %+v", words, codec, video, *x)
			}
			if last != nil && (x.Height >= last.Height || x.Rate > last.Rate || x.Rate == last.Rate && x.Height*100 < last.Height*97) {
				t.Errorf("%q, %s, %+v: %+v behind %+v", words, codec, video, *x, *last)
			}
			last = x
		}
		if last == nil {
			t.Errorf("%q, %+v: no video", words, video)
		}
	}
	sizes := []VideoInfo{{Width: 1920, Height: 1080}, {Width: 1920, Height: 1081}, {Width: 1920, Height: 1088}, {Width: 1080, Height: 1920}, {Width: 720, Height: 576, Shape: 64. / 45},
		{Width: 480, Height: 576, Shape: 32. / 15}, {Width: 1440, Height: 1080, Shape: 4. / 3}, {Width: 3840, Height: 2160}, {Width: 321, Height: 241}, {Width: 64, Height: 48}, {Width: 7680, Height: 4320}}
	rates := []float64{0, 24000. / 1001, 25, 50, 60000. / 1001, 100, 120}
	for _, video := range sizes {
		for _, video.FrameRate = range rates {
			for _, video.Codec = range []string{"avc1.640028", "hvc1.1.6"} {
				for _, h := range heights {
					words, err := Expand(strconv.Itoa(h) + "p")
					if err != nil {
						t.Fatal(err)
					}
					f(words, "h264", video)
					f(words, "hevc", video)
				}
			}
		}
	}
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		var words []string
		for range 1 + r.IntN(5) {
			w := strconv.Itoa(90+2*r.IntN(1100)) + "p"
			if r.IntN(2) == 0 {
				w += ": " + strconv.Itoa(100+r.IntN(9000)) + "kbit/s"
			}
			words = append(words, w)
		}
		video := VideoInfo{Width: 16 + r.IntN(4000), Height: 16 + r.IntN(2200), FrameRate: rates[r.IntN(len(rates))], Codec: "avc1.640028"}
		if r.IntN(2) == 0 {
			words = append(words, Source)
		}
		f(words, "h264", video)
	}
}

// The rates that an operator leaves out go with those that are there, and so does the rendition of a source
// that is a little lower than the ladder.
func TestRatesThatAreLeftOut(t *testing.T) {
	f := func(ladder string, height int, want string) {
		t.Helper()
		l, err := Parse(strings.Split(ladder, ", "))
		if err != nil {
			t.Fatal(err)
		}
		p, err := New(&l, &Media{Video: &VideoInfo{Width: height * 16 / 9, Height: height, FrameRate: 25}}, &Settings{Codec: "h264", Segment: time.Second, Chunk: time.Second, Tools: &ffmpeg.Tools{}})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, x := range p.Tracks {
			if x.Kind == "video" {
				got = append(got, x.Name+":"+strconv.FormatInt(x.Rate/1000, 10))
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s of %d lines: %s, want %s", ladder, height, strings.Join(got, " "), want)
		}
	}
	f("1080p, 720p", 1080, "1080p:5500 720p:2900")
	f("1080P: 1Mbit/s, 720p", 1080, "1080p:1000 720p:527")
	f("1080p, 720p: 8 mbit/s", 1080, "1080p:15172 720p:8000")
	f("1080p: 3Mbit/s, 720p, 480p: 2900kbit/s", 1080, "1080p:3000 720p:2949 480p:2900")
	f("720p: 1500kbit/s, 360p", 700, "700p:1396 360p:491")
	f("1080p, 480p", 500, "500p:1600")
}

// Video is upright when it is shown so: 480x576 with broad pixels is television.
func TestBroadPixels(t *testing.T) {
	l, err := Parse([]string{"1080p", "360p"})
	if err != nil {
		t.Fatal(err)
	}
	for shape, want := range map[float64]string{32. / 15: "scale=w=trunc(576*dar/2+0.5)*2:h=576", 0: "scale=w=480:h=trunc(480/dar/2+0.5)*2"} {
		p, err := New(&l, &Media{Video: &VideoInfo{Width: 480, Height: 576, Shape: shape}}, &Settings{Codec: "h264", Segment: time.Second, Chunk: time.Second, Tools: &ffmpeg.Tools{}})
		if err != nil {
			t.Fatal(err)
		}
		if all := strings.Join(p.Args, " "); !strings.Contains(all, want) {
			t.Errorf("%v: %s, want %s", shape, all, want)
		}
	}
}
