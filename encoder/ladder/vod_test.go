package ladder

import (
	"fmt"
	"strings"
	"testing"
)

func videoTracks(t *testing.T, words, codec string, video *VideoInfo) []Track {
	t.Helper()
	l, err := Parse(strings.Split(words, ","))
	if err != nil {
		t.Fatal(err)
	}
	tracks, _ := Tracks(&l, &Media{Video: video, Audio: []AudioInfo{{}}}, codec)
	return tracks[:len(tracks)-1]
}

var defaultVOD = strings.Join(DefaultVOD(), ",")

// A device for Full HD decodes nothing larger than 1920x1080, and two sizes that hardly differ only cost storage.
func TestRenditionsOfATitleFitTheirBoxes(t *testing.T) {
	f := func(words string, width, height int, shape float64, want string) {
		t.Helper()
		video := &VideoInfo{Width: width, Height: height, Shape: shape, FrameRate: 25, Codec: "avc1.64", PeakRate: 50e6}
		var got []string
		for _, x := range videoTracks(t, words, "h264", video) {
			w, h := video.Fit(x.Height)
			got = append(got, fmt.Sprintf("%s=%dx%d%s", x.Name, w, h, map[bool]string{true: "*"}[x.Copied]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%dx%d in %s: %s, want %s", width, height, words, strings.Join(got, " "), want)
		}
	}
	f(defaultVOD, 1920, 1080, 1, "1080p=1920x1080 720p=1280x720 480p=854x480 360p=640x360 240p=426x240 160p=284x160")
	f(defaultVOD, 3840, 1600, 1, "1080p=1920x800 720p=1280x534 480p=854x356 360p=640x266 240p=426x178 160p=284x118")
	f(defaultVOD, 1920, 800, 1, "1080p=1920x800 720p=1280x534 480p=854x356 360p=640x266 240p=426x178 160p=284x118")
	f(defaultVOD, 1080, 2340, 1, "1080p=886x1920 720p=590x1280 480p=394x854 360p=296x640 240p=196x426 160p=132x284")
	f(defaultVOD, 720, 576, 16./15, "576p=768x576 360p=480x360 240p=320x240 160p=214x160")
	f(defaultVOD, 854, 480, 0, "480p=854x480 360p=640x360 240p=426x240 160p=284x160")
	f(defaultVOD, 1280, 534, 1, "720p=1280x534 480p=854x356 360p=640x268 240p=426x178 160p=284x118")
	f(defaultVOD, 720, 364, 32./27, "480p=852x364 360p=640x274 240p=426x182 160p=284x122")
	f(defaultVOD, 640, 266, 1, "360p=640x266 160p=284x118")
	f(defaultVOD, 1920, 280, 1, "1080p=1920x280")
	f("1080p,720p,480p,360p", 720, 576, 16./15, "576p=768x576 360p=480x360")
	f("1080p,720p,480p,360p", 720, 364, 32./27, "480p=852x364")
	f(defaultVOD, 333, 111, 1, "188p=332x110")
	f(defaultVOD, 1, 1, 1, "2p=2x2")
	f("source,720p,480p,360p,240p", 960, 540, 1, "540p=960x540* 360p=640x360 240p=426x240")
	f("source,1080p,720p", 2560, 1080, 1, "1080p=1920x810 720p=1280x540")
	f("copy", 2560, 1080, 1, "1080p=2560x1080*")
	// The operator's own renditions all stay.
	f("720p,480p,360p", 960, 540, 1, "540p=960x540 480p=854x480 360p=640x360")
	f("720p,700p", 1280, 720, 1, "720p=1280x720 700p=1244x700")
	f("720p,480p", 864, 486, 1, "480p=854x480")
}

func TestCapsFollowTheSourceAndNamedRatesStay(t *testing.T) {
	f := func(words, codec string, video VideoInfo, want string) {
		t.Helper()
		video.Width, video.Height, video.FrameRate = 1280, 720, 25
		var got []string
		for _, x := range videoTracks(t, words, codec, &video) {
			got = append(got, fmt.Sprint(x.Rate/1000, "+", x.Buffer/1000))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s of %+v: %s kbit, want %s", words, video, strings.Join(got, " "), want)
		}
	}
	f("720p,360p", "h264", VideoInfo{PeakRate: 50e6}, "2900+5800 950+1900")
	f("720p,360p", "h264", VideoInfo{PeakRate: 1e6}, "1500+3000 530+1060")
	f("720p", "h264", VideoInfo{PeakRate: 1e6, Codec: "hevc"}, "2307+4615")
	f("720p", "hevc", VideoInfo{PeakRate: 1e6}, "975+1950")
	f("720p", "h264", VideoInfo{PeakRate: 100e3, LargestFrame: 400e3}, "150+1200")
	f(defaultVOD, "h264", VideoInfo{PeakRate: 50e6}, "2900+5800 1500+3000 950+1900 500+1000 60+120")
	f(defaultVOD, "h264", VideoInfo{PeakRate: 100e3}, "150+300 81+163 53+106 28+57") // slides need no floor
	f("720p: 6Mbit/s,360p", "h264", VideoInfo{PeakRate: 1e6}, "6000+0 530+1060")
}

// Viewers mostly play the top rendition, so its rate is what an operator pays for.
func TestWideVideoHasNoHigherCapsThanAChannel(t *testing.T) {
	for _, size := range [][2]int{{1920, 800}, {1920, 1040}, {1280, 534}, {800, 332}, {1080, 2340}} {
		video := &VideoInfo{Width: size[0], Height: size[1], FrameRate: 24, PeakRate: 50e6}
		for _, x := range videoTracks(t, defaultVOD, "h264", video) {
			if live := UsualRate(min(video.Fit(x.Height)), 24); x.Rate != live && x.Height != floorHeight {
				t.Errorf("%s of %v has a cap of %d, and a channel has %d", x.Name, size, x.Rate, live)
			}
		}
	}
}
