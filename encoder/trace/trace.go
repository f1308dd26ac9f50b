// Package trace reads a watermark from a capture, and says whose code it spells.
//
// A [Detector] needs only the key: no original, channel or date. [Judge] names a viewer only if the chance that any
// innocent candidate fits as well is below [Threshold]. docs/internals/watermarks.md has the method.
package trace

import (
	"fmt"
	"time"

	"weir/internal/protocol/watermark"
)

// The frames that a [Detector] takes: one byte of luma for each pixel, row by row.
const (
	Width     = 160
	Height    = 90
	FrameSize = Width * Height
	Rate      = 10 // frames a second
)

// OutputArgs returns the arguments with which FFmpeg makes such frames of its first input. The output's URL follows them.
func OutputArgs() []string {
	filters := fmt.Sprintf("fps=%d,scale=%d:%d:flags=area,format=yuv420p,extractplanes=y", Rate, Width, Height)
	return []string{"-map", "0:V:0", "-vf", filters, "-fps_mode", "passthrough", "-f", "rawvideo"}
}

// A Reading is what one segment of a capture says.
type Reading struct {
	At, Duration time.Duration // in the capture
	Pattern      watermark.Pattern
	// Soft is positive for variant A and negative for B, in standard deviations of what an unmarked picture gives.
	Soft float64
}

// Evidence is what a capture has said so far.
type Evidence struct {
	Length   time.Duration // of the video that was read
	Segments int           // in which a mark was read
	Marked   time.Duration // how long those last
	Readings []Reading     // the first [MaxReadings] of them, in order
	// Weights sum up all readings of each pattern: positive for variant A, negative for B.
	Weights [watermark.Patterns]float64
}

// MaxReadings bounds the list of an endless capture.
const MaxReadings = 2048

// Add counts a reading.
func (e *Evidence) Add(r Reading) {
	e.Segments++
	e.Marked += r.Duration
	if len(e.Readings) < MaxReadings {
		e.Readings = append(e.Readings, r)
	}
	e.Weights[r.Pattern] += max(-sure, min(r.Soft, sure))
}

// sure is the soft bit beyond which a segment counts no more. Equal weights tell most where hardly a bit is wrong.
const sure = 3
