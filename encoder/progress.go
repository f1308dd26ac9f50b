package encoder

import (
	"math"
	"time"
)

// Progress holds the rates and frame counts of a run.
type Progress struct {
	FPS        float64 // over the last seconds
	Speed      float64 // likewise; 1: real time
	Frames     int64
	Dropped    int64 // by FFmpeg, or before it because it was too slow
	Duplicated int64
}

// meterWindow is the time over which rates are measured. FFmpeg's own are averages since its start, which hide for
// hours that an encoder has become too slow.
const meterWindow = 10 * time.Second

// A meter measures how fast media is produced.
type meter struct{ samples []sample }

// A sample is how far a run had come at a moment.
type sample struct {
	at     time.Time
	media  time.Duration
	frames int64
}

func (m *meter) add(s sample) {
	m.samples = append(m.samples, s)
	for len(m.samples) > 2 && s.at.Sub(m.samples[1].at) >= meterWindow {
		m.samples = m.samples[1:]
	}
}

// rates returns frames and seconds of media per second; 0: too little is known yet.
func (m *meter) rates() (fps, speed float64) {
	if len(m.samples) == 0 {
		return 0, 0
	}
	first, last := m.samples[0], m.samples[len(m.samples)-1]
	took := last.at.Sub(first.at).Seconds()
	if took < 1 {
		return 0, 0
	}
	perSecond := func(n float64) float64 { return math.Round(100*n/took) / 100 }
	return perSecond(float64(last.frames - first.frames)), perSecond((last.media - first.media).Seconds())
}
