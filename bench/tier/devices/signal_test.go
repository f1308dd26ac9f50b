package devices

import (
	"fmt"
	"image/color"
	"math"
	"os/exec"
	"strings"
	"testing"
)

// A source is a publisher or a video. All have the same format.
type source int

const (
	nobody source = iota
	first
	second
	third
	sources
)

func (s source) String() string { return string("-ABC"[s]) }

// pitch returns the source's tone in Hz. They are far apart, because players resample to keep in sync.
func (s source) pitch() float64 { return 250 * math.Exp2(float64(s)) }

// A frameLabel is what a picture says of itself. The zero label is no picture of ours.
type frameLabel struct {
	source source
	second int
}

// Two bands cross the picture. The upper one has the label in black and white bars, and the lower one its negative.
const (
	width, height = 160, 90
	band          = 16 // the height of each
	bars          = 16
	secondBits    = 12
	sampleRate    = 48000
)

// encoder returns an FFmpeg that encodes the source as OBS would, with B-frames and a key frame every two seconds.
// A live one keeps to the clock.
func (s source) encoder(live bool, output ...string) *exec.Cmd {
	bit := fmt.Sprintf("mod(floor((%d+floor(T))/pow(2,X))+floor(Y/2),2)", int(s)<<secondBits)
	graph := fmt.Sprintf("nullsrc=s=%dx4:r=25,geq=lum='16+219*%s':cb=128:cr=128,scale=%d:%d:flags=neighbor[bands];", bars, bit, width, 2*band) +
		fmt.Sprintf("testsrc2=s=%dx%d:r=25[pattern];[pattern][bands]overlay=0:%d[out0];", width, height, height/2-band) +
		fmt.Sprintf("sine=f=%v:r=%d[out1]", s.pitch(), sampleRate)
	args := "-nostdin -v error"
	if live {
		args += " -re"
	}
	args += " -f lavfi -i " + graph + " -threads 1 -c:v libx264 -preset superfast -pix_fmt yuv420p -g 50 -sc_threshold 0 -ac 2 -c:a aac -aac_coder fast"
	return exec.Command("ffmpeg", append(strings.Fields(args), output...)...)
}

// readLabel reads a row of each band.
func readLabel(upper, lower []color.RGBA) frameLabel {
	black := func(c color.RGBA) bool { return max(c.R, c.G, c.B) < 64 }
	white := func(c color.RGBA) bool { return min(c.R, c.G, c.B) > 192 }
	code := 0
	for bar := range bars {
		x := (2*bar + 1) * width / bars / 2
		if white(upper[x]) && black(lower[x]) {
			code |= 1 << bar
		} else if !black(upper[x]) || !white(lower[x]) {
			return frameLabel{}
		}
	}
	if s := source(code >> secondBits); s < sources {
		return frameLabel{s, code % (1 << secondBits)}
	}
	return frameLabel{}
}

// readTone returns the source whose tone fills the samples, by how often they swing.
func readTone(samples []int16) source {
	const quiet = 300 // the tones have about ten times that
	swings, high := 0, false
	for _, v := range samples {
		if !high && v > quiet {
			swings++
			high = true
		} else if v < -quiet {
			high = false
		}
	}
	pitch := float64(swings) * sampleRate / float64(len(samples))
	for s := first; s < sources; s++ {
		if math.Abs(pitch/s.pitch()-1) < 0.15 {
			return s
		}
	}
	return nobody
}

// Silence, or a screen without our picture, must not count as playback.
func TestOnlyASourceIsSeenOrHeard(t *testing.T) {
	tone := make([]int16, sampleRate/10)
	if got := readTone(tone); got != nobody {
		t.Errorf("silence is %v", got)
	}
	for i := range tone {
		tone[i] = int16(3000 * math.Sin(2*math.Pi*second.pitch()*float64(i)/sampleRate))
	}
	if got := readTone(tone); got != second {
		t.Errorf("the tone of %v is %v", second, got)
	}
	row := make([]color.RGBA, width)
	if got := readLabel(row, row); got != (frameLabel{}) {
		t.Errorf("a black screen is %v", got)
	}
}
