package damagetest

import (
	"bytes"
	"cmp"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A Clapper describes a clip with a flash and a beep together every 2.4 s. Its zero value is 9.6 s of H.264 at 25 frames
// a second with mono AAC, and each PES packet has one frame. No two frames are alike.
type Clapper struct {
	Size       string        // "": 64x36
	FrameRate  string        // "": 25
	Codec      string        // FFmpeg's encoder of audio: aac, ac3 or mp2
	SampleRate int           // 0: 48000
	Channels   int           // 0: 1
	Length     time.Duration // whole frames of both tracks
	Options    string        // more for FFmpeg's output
}

// clap is how long a flash and a beep last.
const clap = 200 * time.Millisecond

// Clip has FFmpeg make the clip.
func (c Clapper) Clip(t testing.TB) Clip {
	t.Helper()
	length, rate, codec := cmp.Or(c.Length, 9600*time.Millisecond), cmp.Or(c.SampleRate, 48000), cmp.Or(c.Codec, "aac")
	samples := int(length.Seconds()*float64(rate) + 0.5)
	if codec == "aac" {
		samples -= 1024 // the encoder adds a frame
	}
	const now = "between(mod(t+0.0001,2.4),1.2,1.4)"
	video := fmt.Sprintf("testsrc2=s=%s:r=%s,trim=end=%f,drawbox=c=white:t=fill:enable='%s'", cmp.Or(c.Size, "64x36"), cmp.Or(c.FrameRate, "25"), length.Seconds()-0.005, now)
	audio := fmt.Sprintf("aevalsrc='0.6*%s*sin(6283*t)+0.01*sin(2000*t+90*t*t)':s=%d,atrim=end_sample=%d", now, rate, samples)
	stream, _ := ffmpeg(t, nil, fmt.Sprintf("-v error -f lavfi -i %s -f lavfi -i %s -threads 1 -c:v libx264 -preset ultrafast -crf 32 -g 24 -sc_threshold 0 -c:a %s -ac %d -b:a %dk "+
		"-avoid_negative_ts disabled -muxdelay 0.02 -pcr_period 10 -pat_period 0.3 -sdt_period 60 %s -f mpegts -", video, audio, codec, max(1, c.Channels), 32*max(1, c.Channels), c.Options))
	return Clip{Data: stream, Length: length}
}

// A Clap is a flash and the beep that is nearest to it.
type Clap struct {
	At   time.Duration // of the flash
	Late time.Duration // how much later the beep starts
}

var (
	brightness = regexp.MustCompile(`pts_time:(\S+)\s+.*YAVG=(\S+)`)
	audible    = regexp.MustCompile(`(?s)silence_end: (\S+).*?silence_start: (\S+)`)
)

// Claps has FFmpeg decode the MP4 of a Clapper's video and audio, which may be the same. Like a browser, it shows video
// by its timestamps and plays audio frames back to back. It leaves out flashes and beeps that are not whole.
func Claps(t testing.TB, video, audio []byte) (claps []Clap) {
	t.Helper()
	seconds := func(s string) time.Duration { d, _ := time.ParseDuration(s + "s"); return d }
	whole := func(from, to time.Duration) bool { return (to - from - clap).Abs() < 12*time.Millisecond }
	var beeps []time.Duration
	_, log := ffmpeg(t, audio, "-i - -map 0:a:0 -af asetpts=N/SR/TB,silencedetect=n=0.15:d=0.01 -f null -")
	for _, m := range audible.FindAllStringSubmatch(log, -1) {
		if whole(seconds(m[1]), seconds(m[2])) {
			beeps = append(beeps, seconds(m[1]))
		}
	}
	// FFmpeg prints times with six digits, so they count from the first frame of each track.
	audioStart, videoStart := firstFrame(t, audio, "a"), firstFrame(t, video, "v")
	_, log = ffmpeg(t, video, "-threads 1 -i - -map 0:v:0 -vf setpts=PTS-STARTPTS,scale=16:16,signalstats,metadata=print:key=lavfi.signalstats.YAVG -fps_mode passthrough -f null -")
	began := time.Duration(-1)
	for _, m := range brightness.FindAllStringSubmatch(log, -1) {
		at := seconds(m[1])
		if y, _ := strconv.ParseFloat(m[2], 64); y > 200 && began < 0 {
			began = at
		} else if y <= 200 && began >= 0 {
			for _, beep := range beeps {
				if late := audioStart + beep - videoStart - began; whole(began, at) && late.Abs() <= 1200*time.Millisecond {
					claps = append(claps, Clap{At: videoStart + began, Late: late})
				}
			}
			began = -1
		}
	}
	return claps
}

var frameLine = regexp.MustCompile(`(?s)#tb 0: 1/(\d+).*\n0, *-?\d+, *(-?\d+),`)

// firstFrame returns when the first frame of a kind of track is presented.
func firstFrame(t testing.TB, mp4 []byte, kind string) time.Duration {
	t.Helper()
	out, _ := ffmpeg(t, mp4, "-copyts -i - -map 0:"+kind+":0 -c copy -frames 1 -f framecrc -")
	m := frameLine.FindStringSubmatch(string(out))
	if m == nil {
		t.Fatalf("FFmpeg finds no frame: %s", out)
	}
	scale, _ := strconv.ParseFloat(m[1], 64)
	pts, _ := strconv.ParseFloat(m[2], 64)
	return time.Duration(pts / scale * float64(time.Second))
}

func ffmpeg(t testing.TB, input []byte, args string) (output []byte, log string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-nostdin -hide_banner -nostats "+args)...)
	var stderr strings.Builder
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), &stderr
	output, err := cmd.Output()
	log = stderr.String()
	if err != nil {
		t.Fatalf("ffmpeg %s: %v\n%s", args, err, log[max(0, len(log)-2000):])
	}
	return output, log
}
